//! Makes jobs: what a command sees of the project, the toolchain and the state, and its environment.

use std::{
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use super::super::{Executor, create_private};
use crate::{
    digest::parts_hash,
    error::Result,
    path::WorkspacePath,
    sandbox::{Access, Job, Mount},
    verification_plan::mixfile,
    walk::{WalkFilter, walk},
};

/// Not searched for protected entries: build output that commands own.
const UNSEARCHED: &[&str] = &["_build", "node_modules", ".git"];

/// How much older a build is taken to be than it is, when files were put back.
const DOUBT: Duration = Duration::from_secs(2);

/// What to start.
pub(super) struct Start<'s> {
    /// The Mix project it is for, or the workspace itself; has a build directory of its own.
    pub(super) project: &'s WorkspacePath,
    pub(super) program: &'s Path,
    pub(super) words: &'s [String],
    /// The Mix environment; each has a build directory of its own.
    pub(super) environment: &'s str,
    pub(super) limit: Duration,
}

impl Executor {
    /// A job in the project itself, with the protected entries of every depth read-only.
    pub(super) fn project_job(&self, start: &Start<'_>) -> Result<Job> {
        let root = self.workspace.project();
        let mut mounts = vec![Mount::same(root.location(), Access::WriteUnprotected)];
        if self.sandbox().can_move_mounts() {
            let found = walk(root, &WorkspacePath::root(), WalkFilter::AllBut(UNSEARCHED))?;
            mounts.extend(
                found
                    .protected
                    .iter()
                    .map(|path| Mount::same(root.location().join(path.as_str()), Access::Read)),
            );
        }
        // last, since a protected entry may be or hold one of them
        let hidden = root.hidden().filter(|directory| directory.is_dir());
        mounts.extend(hidden.map(|directory| Mount::same(directory, Access::Hidden)));
        let directory = root.location().join(start.project.as_str());
        self.job(directory, start, mounts)
    }

    /// A job with the given mounts besides the toolchain, the build directory, the Mix home and what may be read outside.
    pub(super) fn job(
        &self,
        directory: PathBuf,
        start: &Start<'_>,
        project: Vec<Mount>,
    ) -> Result<Job> {
        let environment = start.environment;
        let build = self.build_directory(start.project, environment);
        create_private(&build)?;
        let kept = [
            self.config.state_dir.as_path(),
            self.config.project_root.as_path(),
        ];
        let mut mounts: Vec<Mount> = self
            .toolchain()
            .directories_apart_from(&kept)
            .map(|directory| Mount::same(directory, Access::Read))
            .collect();
        mounts.extend(self.outside_mounts());
        mounts.extend(project);
        mounts.push(Mount::same(&build, Access::Write));
        let home = self.sandbox().home();
        // A state directory in the project was covered by it.
        mounts.push(Mount::same(home, Access::Write));
        let mix_home = match self.config.mix_home.as_deref().filter(|path| path.is_dir()) {
            Some(path) => {
                mounts.push(Mount::same(path, Access::Read));
                path.to_owned()
            }
            None => home.join(".mix"),
        };
        let env = [
            ("PATH", self.toolchain().path().to_owned()),
            ("HOME", shown(home)),
            ("TMPDIR", shown(self.sandbox().temporary())),
            ("LANG", "C.UTF-8".to_owned()),
            ("TERM", "dumb".to_owned()),
            ("NO_COLOR", "1".to_owned()),
            ("MIX_ENV", environment.to_owned()),
            ("MIX_BUILD_PATH", shown(&build)),
            ("MIX_HOME", shown(&mix_home)),
            ("HEX_HOME", shown(&home.join(".hex"))),
            ("HEX_OFFLINE", "1".to_owned()),
        ];
        Ok(Job {
            program: start.program.to_owned(),
            arguments: start.words.to_vec(),
            directory,
            env: env
                .into_iter()
                .map(|(name, value)| (name.to_owned(), value))
                .collect(),
            broker: None,
            mounts,
            time_limit: start.limit,
        })
    }

    /// For dependencies by `path:`; commands write there no more than in the toolchain.
    pub(super) fn outside_mounts(&self) -> Vec<Mount> {
        let outside = self.workspace.outside();
        let mut mounts: Vec<Mount> = outside
            .map(|directory| Mount::same(directory, Access::Read))
            .collect();
        if self.sandbox().can_move_mounts() {
            let hidden = self.workspace.hidden_outside();
            mounts.extend(hidden.map(|directory| Mount::same(directory, Access::Hidden)));
        }
        mounts
    }

    /// Build output of our own, so that a developer's `_build` is neither locked nor spoilt. Projects that stand
    /// apart may want other versions of a dependency; the applications of an umbrella share theirs.
    pub(super) fn build_directory(&self, project: &WorkspacePath, environment: &str) -> PathBuf {
        let umbrella = self.umbrella(project);
        let name = match umbrella.as_ref().unwrap_or(project).as_str() {
            "" => environment.to_owned(),
            apart => format!("{environment}-{}", &parts_hash(&[apart])[..16]),
        };
        self.config.state_dir.join("sandbox/build").join(name)
    }

    /// Has Mix compare the files that were written in the last seconds with what it compiled. Times alone do not tell it
    /// of a text that was put back within the second, and has the size of the one before.
    pub(in crate::executor) fn doubt_builds(&self) {
        let entries = |place: &Path| fs::read_dir(place).into_iter().flatten().flatten();
        for build in entries(&self.config.state_dir.join("sandbox/build")) {
            for application in entries(&build.path().join("lib")) {
                let manifest = application.path().join(".mix/compile.elixir");
                let aged = fs::File::options()
                    .write(true)
                    .open(manifest)
                    .and_then(|file| {
                        let compiled = file.metadata()?.modified()?;
                        file.set_modified(compiled.checked_sub(DOUBT).unwrap_or(compiled))
                    });
                // one without a manifest is compiled anew
                aged.ok();
            }
        }
    }

    /// Held while Mix works in a build directory: its own lock does not reach across sandboxes.
    pub(super) fn build_lock(&self, environment: &str) -> PathBuf {
        self.config
            .state_dir
            .join(format!("build-{environment}.lock"))
    }

    /// The umbrella that a project is an application of.
    pub(super) fn umbrella(&self, project: &WorkspacePath) -> Option<WorkspacePath> {
        let (applications, _) = project.split_last()?;
        let mut place = applications.clone();
        loop {
            let mixfile = self.workspace.project().read_text(&place.child("mix.exs"));
            let holds = mixfile.is_ok_and(|file| {
                mixfile::apps_path(&file.content).is_some_and(|apps| {
                    WorkspacePath::parse(apps).is_ok_and(|apps| {
                        applications.as_str() == place.child(apps.as_str()).as_str()
                    })
                })
            });
            if holds {
                return Some(place);
            }
            place = place.split_last()?.0;
        }
    }

    /// The nearest directory at or above `path` that holds a `mix.exs`.
    pub(super) fn mix_project(&self, path: &WorkspacePath) -> Option<WorkspacePath> {
        let mut place = path.clone();
        loop {
            if self
                .workspace
                .project()
                .kind(&place.child("mix.exs"))
                .is_ok()
            {
                return Some(place);
            }
            place = place.split_last()?.0;
        }
    }
}

fn shown(path: &Path) -> String {
    path.display().to_string()
}
