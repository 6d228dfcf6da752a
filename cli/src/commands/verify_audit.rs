//! `aiex verify audit` and `aiex prove audit`. Neither asks a cluster.

mod kept_checkpoints;
mod lost_records;

use super::export_audit::OWN_KEYS;
use super::list_audit::{NumberedRecord, shown};
use super::saved_file;
use crate::args::VerifyAudit;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::{Output, printable};
use crate::present::table::{pairs, time};
use aiex_audit::{RecordId, SignedHead, TrustedKeys, Verified, Verifier, verify_proof};
use aiex_proto::code::ErrorCode;
use kept_checkpoints::kept_checkpoints;
use lost_records::LostRecords;
use serde_json::json;
use std::cell::RefCell;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

const KEYS_BYTES_MAX: u64 = 1 << 20;
const FILE_BYTES_MAX: u64 = 1 << 30;

pub(super) fn run(invocation: &Invocation, args: &VerifyAudit) -> Result<Exit, Error> {
    let (cwd, output) = (&invocation.environment.cwd, &invocation.output);
    let (path, keys) = (cwd.join(&args.path), cwd.join(&args.keys));
    if !path.is_dir() {
        of_proof(output, &path, &keys, args)?;
        return Ok(Exit::Done);
    }
    let mut earlier = Vec::new();
    let ((verified, uncovered), losses) = with_export(&path, &keys, |export| {
        let later = args
            .later_keys
            .as_ref()
            .map(|file| trusted(&cwd.join(file)));
        let keys = export.keys.of_all_times(later.transpose()?.as_ref());
        for place in &args.against {
            let mut kept = kept_checkpoints(&cwd.join(place), &keys)?;
            if args.skip_newer {
                skip_newer(&mut kept, &export, output)?;
            }
            earlier.extend(kept);
        }
        let export = Verifier {
            cosigners: args.cosigners,
            ..export
        };
        let conflict = match verify(&path, &export, &earlier) {
            Ok(found) => return Ok((found, Vec::new())),
            Err(error) if earlier.is_empty() => return Err(error),
            Err(error) => error,
        };

        // A quorum restore may explain the conflict. All other checkpoints must still hold.
        let losses = lost_records::take_out(&export, &mut earlier)?;
        if losses.is_empty() {
            return Err(conflict);
        }
        let found = verify(&path, &export, &earlier)?;
        lost_records::require_acceptance(&losses, &args.accept_loss)?;
        Ok((found, losses))
    })?;
    report(output, &verified, earlier.len(), &uncovered, &losses)
}

fn report(
    output: &Output,
    verified: &Verified,
    earlier: usize,
    uncovered: &[String],
    losses: &[LostRecords],
) -> Result<Exit, Error> {
    let times = verified
        .checkpoints
        .iter()
        .map(|signed| &signed.cosigned_unix_s);
    let cosigners = times.clone().map(Vec::len).min().unwrap_or(0);
    let as_of = times
        .flatten()
        .min()
        .filter(|_| cosigners > 0)
        .map(|s| (*s as i64).saturating_mul(1000));
    let document = json!({
        "records": verified.records, "destroyed": verified.destroyed, "logs": verified.checkpoints.len(),
        "cosigners": cosigners, "as_of_unix_ms": as_of, "earlier_checkpoints": earlier, "uncovered_files": uncovered,
        "lost_records": losses,
    });
    output.either(&document, |theme| {
        let rows = [
            (
                "verified",
                format!(
                    "{} records in {} logs",
                    verified.records,
                    verified.checkpoints.len()
                ),
            ),
            ("erased or expired", verified.destroyed.to_string()),
            ("cosigning nodes", cosigners.to_string()),
            (
                "as of",
                as_of.map_or_else(|| "unknown".to_owned(), |at| time(at, &time_zone())),
            ),
            ("earlier checkpoints", earlier.to_string()),
        ];
        pairs(&rows, theme)
    })?;
    for loss in losses {
        output.warn(&loss.to_string());
    }
    for file in uncovered {
        output.warn(&printable(&format!(
            "{file} is not part of the signed log, and was not verified"
        )));
    }
    if earlier == 0 {
        output.note(
            "no earlier checkpoint was compared (--against), so this does not prove that the cluster has not rewritten its earlier history",
        );
    }
    Ok(Exit::Done)
}

fn of_proof(output: &Output, path: &Path, keys: &Path, args: &VerifyAudit) -> Result<(), Error> {
    let proof = saved_file::text(path, FILE_BYTES_MAX)?;
    if !args.against.is_empty() {
        return Err(Error::usage(
            "--against works with a full audit export, not with the proof of one record",
            "name the directory of an audit export",
        ));
    }
    let (id, record) = verify_proof(
        &format!("{}\n", proof.trim_end()),
        &trusted(keys)?,
        args.cosigners,
    )?;
    let records = [NumberedRecord {
        id: id.to_string(),
        record,
    }];
    output.either(&json!({"record": records[0]}), |theme| {
        format!(
            "this record is in the signed log:\n{}",
            shown(&records, theme)
        )
    })
}

pub(super) fn prove(
    invocation: &Invocation,
    directory: &Path,
    id: RecordId,
) -> Result<Exit, Error> {
    let root = invocation.environment.cwd.join(directory);
    let proof = with_export(&root, &root.join(OWN_KEYS), |export| {
        Ok(aiex_audit::prove(&export, id)?)
    })?;
    let proof = proof.ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            format!("the audit export has no record {id}"),
            "a newer export may have it: aiex export audit",
        )
    })?;
    invocation
        .output
        .either(&json!({"proof": proof}), |_| proof.trim_end().to_owned())?;
    Ok(Exit::Done)
}

pub(super) fn with_export<T>(
    root: &Path,
    keys: &Path,
    work: impl FnOnce(Verifier<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    let read = |path: &str| {
        saved_file::bytes(&root.join(path), FILE_BYTES_MAX).map_err(|error| error.to_string())
    };
    work(Verifier {
        keys: &trusted(keys)?,
        cosigners: 0,
        earlier: &[],
        read: &read,
    })
}

/// By the times of the cosignatures; a checkpoint without one is never left out.
fn skip_newer(
    kept: &mut Vec<SignedHead>,
    export: &Verifier<'_>,
    output: &Output,
) -> Result<(), Error> {
    let all = kept.len();
    let logs = export.checkpoint(0)?.head.logs;
    for log in 0..logs {
        let own = export.checkpoint(log)?;
        let is_later = |it: &SignedHead| {
            own.cosigned_unix_s
                .iter()
                .min()
                .is_some_and(|at| it.cosigned_unix_s.iter().any(|kept| kept >= at))
        };
        // Logs that a split has added since are held against the time of the first.
        let is_ahead = |it: &SignedHead| match it.head.log < logs {
            true => it.head.log == log && it.head.size > own.head.size,
            false => log == 0,
        };
        kept.retain(|it| !(is_ahead(it) && is_later(it)));
    }
    if kept.len() < all {
        output.warn(&format!(
            "{} checkpoints are newer than the export and were skipped; later records are not verified",
            all - kept.len()
        ));
    }
    Ok(())
}

fn trusted(file: &Path) -> Result<TrustedKeys, Error> {
    TrustedKeys::parse(&saved_file::text(file, KEYS_BYTES_MAX)?).map_err(|error| {
        Error::usage(
            format!("{}: {error}", file.display()),
            "create the public keys file with: aiex show audit --keys",
        )
    })
}

/// The files below `root`, also hidden ones.
fn files_below(root: &Path, depth_max: Option<usize>) -> Result<Vec<PathBuf>, Error> {
    let mut files = Vec::new();
    for entry in ignore::WalkBuilder::new(root)
        .standard_filters(false)
        .max_depth(depth_max)
        .sort_by_file_path(Path::cmp)
        .build()
    {
        let entry = entry.map_err(|error| Error::usage(error.to_string(), "check the path"))?;
        if !entry.file_type().is_some_and(|kind| kind.is_dir()) {
            files.push(entry.into_path());
        }
    }
    Ok(files)
}

/// Verifies an export, and lists the files in it that the verification did not read.
fn verify(
    root: &Path,
    export: &Verifier<'_>,
    earlier: &[SignedHead],
) -> Result<(Verified, Vec<String>), Error> {
    let earlier = Vec::from_iter(earlier.iter().map(|signed| signed.head.clone()));
    let covered = RefCell::new(HashSet::from([OWN_KEYS.to_owned()]));
    let read = |path: &str| {
        covered.borrow_mut().insert(path.to_owned());
        (export.read)(path)
    };
    let verified = Verifier {
        read: &read,
        earlier: &earlier,
        ..*export
    }
    .verify(|_| {})?;
    let covered = covered.into_inner();
    let files = files_below(root, None)?;
    let names = files
        .iter()
        .flat_map(|file| file.strip_prefix(root))
        .map(|name| name.display().to_string());
    Ok((
        verified,
        names
            .filter(|name| !name.is_empty() && !covered.contains(name))
            .collect(),
    ))
}
