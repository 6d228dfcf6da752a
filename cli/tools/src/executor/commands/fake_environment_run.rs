//! A test run on what looks like another machine at another time, with the project built there.
//!
//! What is built there stays for the next time, so that only changed files are compiled. Dependencies come compiled from here.

use std::{fs, io, path::Path, time::SystemTime};

use aiex_project::clock::{today, today_s};

use super::{
    super::Executor,
    tests_run::{Trial, preparing},
};
use crate::{
    error::Result,
    fake_environment::{FakeMachine, SCRIPT, TASK, other_commit},
    test_report::RawRun,
};

impl Executor {
    pub(super) fn run_elsewhere(&self, trial: &Trial<'_>, place: FakeMachine) -> Result<RawRun> {
        let copy = self.copy_project_elsewhere()?;
        copy.put(trial.path, trial.content)?;
        other_commit(&copy.tree()).map_err(preparing)?;
        let variables = place.prepare(&copy.side(), today_s()).map_err(preparing)?;
        let script = copy.side().join(SCRIPT).display().to_string();
        let words = ["-r", &script, "-S", "mix", "aiex.run", TASK].map(str::to_owned);
        let run = self.run_once(&copy, trial, &words, &variables)?;
        let build = self.build_directory(trial.project, copy.build_name());
        // Mix compares times: what was built in a year to come would never be older than its source
        bring_back(&build, today()).map_err(preparing)?;
        Ok(RawRun {
            elsewhere: true,
            ..run
        })
    }
}

/// Gives files of a later time the given one.
fn bring_back(directory: &Path, to: SystemTime) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let (path, kind) = entry.and_then(|it| Ok((it.path(), it.file_type()?)))?;
        if kind.is_dir() {
            bring_back(&path, to)?;
        } else if kind.is_file() && path.metadata()?.modified()? > to {
            fs::File::open(&path)?.set_modified(to)?;
        }
    }
    Ok(())
}
