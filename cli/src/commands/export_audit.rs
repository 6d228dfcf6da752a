//! `aiex export audit DIRECTORY`

use super::verify_audit::with_export;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_audit::{REPLACED_KEY, TILE_WIDTH, TileWriter, TreeHead, Verified, VerifiedRecord};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{ReadAuditRequest, ShowAuditReply, ShowAuditRequest};
use serde_json::json;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

/// The public keys as the cluster told them. They prove nothing: who can change an export can change them too.
pub(super) const OWN_KEYS: &str = "keys";

pub(super) fn run(invocation: &Invocation, directory: &Path) -> Result<Exit, Error> {
    let (shown, verified) = new_directory(&invocation.environment.cwd.join(directory), |root| {
        export(invocation, root, |_| {})
    })?;
    let document = json!({"directory": directory.to_string_lossy(), "records": verified.records, "destroyed": verified.destroyed, "absent_nodes": shown.absent_nodes});
    invocation.output.either(&document, |_| {
        format!(
            "{} records are in {}",
            verified.records,
            directory.display()
        )
    })?;
    Ok(Exit::Done)
}

/// Makes a private directory that appears whole or not at all.
pub(super) fn new_directory<T>(
    path: &Path,
    fill: impl FnOnce(&Path) -> Result<T, Error>,
) -> Result<T, Error> {
    let failed = |error| Error::file("create", path, &error);
    if path.symlink_metadata().is_ok() {
        return Err(failed(std::io::ErrorKind::AlreadyExists.into()));
    }
    let unfinished = tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o700))
        .tempdir_in(path.with_file_name("."))
        .map_err(failed)?;
    let filled = fill(unfinished.path())?;
    fs::rename(unfinished.path(), path)
        .map_err(failed)
        .map(|()| filled)
}

/// Writes all logs below `root`, and reads them back.
pub(super) fn export(
    invocation: &Invocation,
    root: &Path,
    visit: impl FnMut(VerifiedRecord<'_>),
) -> Result<(ShowAuditReply, Verified), Error> {
    let shown = invocation.call(async |client| {
        let shown = client.show_audit(ShowAuditRequest {}).await?;
        for (note, log) in shown.checkpoints.iter().zip(0..) {
            let (size, mut tiles) = (
                TreeHead::parse(note).map_or(0, |head| head.size),
                TileWriter::default(),
            );
            let folder = root.join(log.to_string());
            let write_all = |files: Vec<(String, Vec<u8>)>| {
                files
                    .iter()
                    .try_for_each(|(path, bytes)| write(&folder.join(path), bytes))
            };
            for first in (0..size).step_by(TILE_WIDTH as usize) {
                invocation
                    .output
                    .progress(&format!("log {log}: {first} of {size} records"));
                let page = client
                    .read_audit(ReadAuditRequest {
                        log,
                        first,
                        count: TILE_WIDTH.min(size - first) as u32,
                    })
                    .await?;
                write_all(
                    tiles.tile(
                        page.entries
                            .iter()
                            .map(|entry| (&*entry.leaf, entry.body.as_deref())),
                    ),
                )?;
            }
            write_all(tiles.finish())?;
            write(&folder.join("checkpoint"), note.as_bytes())?;
        }
        Ok(shown)
    })?;
    invocation.output.rest();
    warn_of_absent_nodes(invocation, &shown);
    write(&root.join(OWN_KEYS), (key_file(&shown) + "\n").as_bytes())?;
    let verified = with_export(
        root,
        &root.join(OWN_KEYS),
        |export| Ok(export.verify(visit)),
    )?;
    let hint = "records may have been erased or expired during the export: export again under a hold (aiex create hold export); if this persists, the log was tampered with";
    Ok((
        shown,
        verified.map_err(|error| {
            Error::refused(ErrorCode::VerificationFailed, error.to_string(), hint)
        })?,
    ))
}

pub(super) fn write(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let written = path
        .parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::write(path, bytes));
    written.map_err(|error| Error::file("write", path, &error))
}

/// Names the nodes whose keys and cosignatures `shown` lacks.
pub(super) fn warn_of_absent_nodes(invocation: &Invocation, shown: &ShowAuditReply) {
    for node in &shown.absent_nodes {
        invocation.output.warn(&printable(&format!(
            "node {node} did not answer, so its cosigning key is missing; run this again when it is up"
        )));
    }
}

/// The public keys as `verify audit` reads them.
pub(super) fn key_file(shown: &ShowAuditReply) -> String {
    let replaced = shown
        .replaced_keys
        .iter()
        .map(|key| format!("{REPLACED_KEY}{key}"));
    let lines: Vec<_> = shown
        .verifier_keys
        .iter()
        .cloned()
        .chain(replaced)
        .collect();
    lines.join("\n")
}
