//! The files of `mix phx.new`, where the person has installed it. It runs in an empty temporary directory, so it finds no
//! project's code and writes nothing before the approval.

use crate::error::Error;
use crate::invocation::Invocation;
use aiex_analysis::project_gen::{GeneratedFile, GeneratedProject};
use aiex_proto::code::ErrorCode;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

const TIME_LIMIT: Duration = Duration::from_secs(120);

/// Contents by path.
pub(super) type FileBytes = BTreeMap<String, Vec<u8>>;

/// `None` where Mix or the task is not installed.
///
/// # Errors
/// When the task fails.
pub(super) fn generate(
    invocation: &Invocation,
    project: &GeneratedProject,
) -> Result<Option<FileBytes>, Error> {
    let place = tempfile::tempdir()
        .map_err(|error| Error::internal(format!("no temporary directory: {error}")))?;
    let mut command = tokio::process::Command::new("mix");
    command
        .arg("phx.new")
        .arg(place.path().join(&project.app))
        .args(["--module", &project.module, "--no-install"])
        .current_dir(place.path())
        .stdin(Stdio::null())
        .kill_on_drop(true);
    invocation.output.progress("looking for mix phx.new");
    let ran =
        invocation.block_on(async { Ok(tokio::time::timeout(TIME_LIMIT, command.output()).await) });
    invocation.output.rest();
    let failed = |reason: &str| {
        let hint = "update it with: mix archive.install hex phx_new";
        Error::refused(
            ErrorCode::Internal,
            format!("mix phx.new failed: {reason}"),
            hint,
        )
    };
    let Ok(ran) = ran?.map_err(|_| failed("it timed out after two minutes"))? else {
        return Ok(None);
    };
    let said = String::from_utf8_lossy(&ran.stderr);
    if ran.status.success() {
        read(&place.path().join(&project.app)).map(Some)
    } else if said.contains("\"phx.new\" could not be found") {
        Ok(None)
    } else {
        Err(failed(said.trim()))
    }
}

/// For the question and the report, which show text.
pub(super) fn shown(files: &FileBytes) -> Vec<GeneratedFile> {
    let shown = |(path, bytes): (&String, &Vec<u8>)| GeneratedFile {
        path: path.clone(),
        content: String::from_utf8(bytes.clone())
            .unwrap_or_else(|_| format!("(binary, {} bytes)\n", bytes.len())),
    };
    files.iter().map(shown).collect()
}

fn read(top: &Path) -> Result<FileBytes, Error> {
    let mut walk = ignore::WalkBuilder::new(top);
    walk.standard_filters(false)
        .filter_entry(|it| it.file_name() != ".git");
    let mut files = FileBytes::new();
    for entry in walk.build() {
        let entry = entry.map_err(|error| {
            Error::internal(format!("cannot read the output of mix phx.new: {error}"))
        })?;
        if entry.file_type().is_some_and(|it| it.is_file()) {
            let path = entry.path();
            let bytes = std::fs::read(path).map_err(|error| Error::file("read", path, &error))?;
            files.insert(
                path.strip_prefix(top).unwrap_or(path).display().to_string(),
                bytes,
            );
        }
    }
    Ok(files)
}
