//! A test run on what looks like another machine at another time, with the project built there.
//!
//! What is built there stays for the next time, so that only changed files are compiled. Dependencies come compiled from here.

use std::{fs, io, path::Path, time::SystemTime};

use super::{
    super::{Executor, create_private},
    project_copy::copy_directory,
    tests_run::{Trial, preparing},
};
use crate::{
    clock::{today, today_s},
    error::Result,
    fake_environment::{FakeMachine, SCRIPT, TASK, other_commit},
    path::WorkspacePath,
    test_report::RawRun,
};

/// The name of the build directory, beside those of Mix's environments.
const BUILD: &str = "elsewhere";

impl Executor {
    pub(super) fn run_elsewhere(&self, trial: &Trial<'_>, place: FakeMachine) -> Result<RawRun> {
        let copy = self.copy_project_elsewhere()?;
        copy.put(trial.path, trial.content)?;
        other_commit(&copy.tree()).map_err(preparing)?;
        let build = self.build_directory(trial.project, BUILD);
        self.take_dependencies(trial.project, &build)?;
        let mut variables = place.prepare(&copy.side(), today_s()).map_err(preparing)?;
        variables.push(("MIX_ENV".to_owned(), "test".to_owned()));
        let script = copy.side().join(SCRIPT).display().to_string();
        let words = ["-r", &script, "-S", "mix", TASK].map(str::to_owned);
        let run = self.run_once(&copy, trial, BUILD, &words, variables)?;
        // Mix compares times: what was built in a year to come would never be older than its source
        bring_back(&build, today()).map_err(preparing)?;
        Ok(RawRun {
            elsewhere: true,
            ..run
        })
    }

    /// Copies the compiled dependencies that are not there yet; the project's own applications are built anew.
    fn take_dependencies(&self, project: &WorkspacePath, build: &Path) -> Result<()> {
        create_private(build)?;
        let Some(fetched) = self.dependencies(project) else {
            return Ok(());
        };
        let fetched = self.workspace.project().location().join(fetched.as_str());
        let compiled = self.build_directory(project, "test").join("lib");
        for entry in fs::read_dir(&compiled).into_iter().flatten() {
            let name = entry.map_err(preparing)?.file_name();
            let taken = build.join("lib").join(&name);
            // commands write in both builds, and a link of theirs could lead anywhere
            let is_linked = [&compiled, &compiled.join(&name), &build.join("lib"), &taken]
                .iter()
                .any(|path| path.is_symlink());
            if !is_linked && fetched.join(&name).is_dir() && !taken.exists() {
                copy_directory(&compiled.join(&name), &taken, &mut 0).map_err(preparing)?;
            }
        }
        Ok(())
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
