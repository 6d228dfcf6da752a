//! The directory in which one VM leaves its results, and what a job needs to load our scripts into that VM.

use std::{fs, io::Read, os::unix::fs::PermissionsExt, path::Path};

use aiex_checkpoints::Blob;
use aiex_project::{Root, WorkspacePath, file_copy::COPY_BYTES_MAX, listing::names};
use aiex_sandbox::{Access, Job, Mount};
use aiex_verify::project_vm::{BOOT, SCRIPT};
use rustix::{
    io::Errno,
    process::{Pid, test_kill_process},
};

use super::super::Executor;
use crate::{
    compiled_modules::content,
    error::{Error, Result},
};

const PREFIX: &str = "exchange-";
const NEEDS_FILE: &str = "needs";
/// Bytes read of one result; those of 100,000 tests fit.
const RESULT_BYTES_MAX: u64 = 32 << 20;

/// Removed when dropped.
pub(super) struct Exchange {
    place: tempfile::TempDir,
}

fn is_running(pid: &str) -> bool {
    let pid = pid.parse().ok().and_then(Pid::from_raw);
    pid.is_some_and(|pid| test_kill_process(pid) != Err(Errno::SRCH))
}

impl Exchange {
    /// Also removes those of programs that ended with a VM still running.
    pub(super) fn new(parent: &Path) -> Result<Self> {
        for name in names(parent) {
            let owner = name
                .strip_prefix(PREFIX)
                .and_then(|rest| rest.split('-').next());
            if owner.is_some_and(|pid| !is_running(pid)) {
                fs::remove_dir_all(parent.join(&name)).ok();
            }
        }
        let place = tempfile::Builder::new()
            .prefix(&format!("{PREFIX}{}-", std::process::id()))
            .tempdir_in(parent)
            .map_err(|error| Error::io("preparing a run of Mix", error))?;
        Ok(Self { place })
    }

    /// Reads what the run left there, following no link that its code may have made.
    pub(super) fn text(&self, name: &str) -> Option<String> {
        let root = Root::open(self.place.path(), false).ok()?;
        let file = root.open_file(&WorkspacePath::parse(name).ok()?).ok()?;
        let mut bytes = Vec::new();
        fs::File::from(file)
            .take(RESULT_BYTES_MAX)
            .read_to_end(&mut bytes)
            .ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// A list that Git wrote with `-z`.
    pub(super) fn names(&self, name: &str) -> Vec<String> {
        self.text(name)
            .unwrap_or_default()
            .split_terminator('\0')
            .map(str::to_owned)
            .collect()
    }

    /// A file or link that Git checked out there.
    pub(super) fn blob(&self, name: &str) -> Option<Blob> {
        let root = Root::open(self.place.path(), false).ok()?;
        let path = WorkspacePath::root().child(name);
        if let Some(target) = root.read_link(&path) {
            return Some(Blob::Link(target));
        }
        let file = fs::File::from(root.open_file(&path).ok()?);
        let is_executable = file.metadata().ok()?.permissions().mode() & 0o100 != 0;
        Some(Blob::File {
            bytes: content(file, COPY_BYTES_MAX)?,
            is_executable,
        })
    }

    /// The lines of `Aiex.Needs`.
    pub(super) fn needs(&self) -> String {
        self.text(NEEDS_FILE).unwrap_or_default()
    }

    pub(super) fn shown(&self) -> String {
        self.place.path().display().to_string()
    }
}

impl Executor {
    /// Has a job of `elixir` load our scripts before it reads its other arguments.
    pub(super) fn load_scripts(&self, job: &mut Job, exchange: &Exchange) -> Result<()> {
        job.arguments
            .splice(..0, ["-e".to_owned(), BOOT.to_owned()]);
        self.lend_scripts(job, exchange)
    }

    /// Gives a job what [`BOOT`] needs.
    pub(super) fn lend_scripts(&self, job: &mut Job, exchange: &Exchange) -> Result<()> {
        let script = self.sandbox().script("aiex.exs", SCRIPT.as_bytes())?;
        let variables = [
            ("AIEX_SCRIPT", script.clone()),
            ("AIEX_SCRIPT_CACHE", self.sandbox().home().to_owned()),
            ("AIEX_NEEDS", exchange.place.path().join(NEEDS_FILE)),
        ];
        job.env
            .extend(variables.map(|(name, path)| (name.to_owned(), path.display().to_string())));
        job.env.push(("AIEX_BOOT".to_owned(), BOOT.to_owned()));
        job.mounts.push(Mount::same(script, Access::Read));
        job.mounts
            .push(Mount::same(exchange.place.path(), Access::Write));
        Ok(())
    }
}
