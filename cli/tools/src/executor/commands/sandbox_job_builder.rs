//! Makes jobs: what a command sees of the project, the toolchain and the state, and its environment.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    time::Duration,
};

use aiex_project::git::{borrowed_objects, git_directories};
use aiex_project::{WalkFilter, WorkspacePath, mixfile, walk};
use aiex_project_files::Directory;
use aiex_sandbox::{Access, Job, Mount, Tier};
use aiex_verify::obstacles::{GrantStanding, HostMachine};

use super::{
    super::{Executor, create_private},
    is_in_tmp_dir,
};
use crate::{
    Grant,
    error::{Error, Result},
    toolchain::SearchPath,
};

/// Not searched for protected entries: build output that commands own.
const UNSEARCHED: &[&str] = &["_build", "node_modules", ".git"];

/// What to start.
pub(super) struct Start<'s> {
    /// The Mix project it is for, or the workspace itself; has a build directory of its own.
    pub(super) project: &'s WorkspacePath,
    /// `elixir` and `mix` stand for those of the toolchain.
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
        let may_write = self.may_write.load(std::sync::atomic::Ordering::Relaxed);
        let access = if may_write {
            Access::WriteUnprotected
        } else {
            Access::Read
        };
        let mut mounts = vec![Mount::same(root.location(), access)];
        // some dependencies build into their own folder
        let dependencies = self.dependencies(start.project).filter(|_| !may_write);
        mounts
            .extend(dependencies.map(|it| {
                Mount::same(root.location().join(it.as_str()), Access::WriteUnprotected)
            }));
        if may_write && self.sandbox().tier().can_hide_files() {
            mounts.extend(self.git().settings_mounts());
        }
        if self.sandbox().can_cover_mounts() {
            let found = walk(root, &WorkspacePath::root(), WalkFilter::AllBut(UNSEARCHED))?;
            let protected = found
                .protected
                .iter()
                .map(|path| root.location().join(path.as_str()));

            // ExUnit has to remove what a test has made in its `tmp_dir`, whatever its name is.
            let lasting = protected.filter(|place| !is_in_tmp_dir(root.location(), place));
            mounts.extend(lasting.map(|place| Mount::same(place, Access::Read)));
        }
        if may_write && !self.sandbox().tier().can_write_top() && self.ignores_tmp() {
            // ExUnit's `:tmp_dir`; a command cannot make a folder at the top there
            std::fs::create_dir(root.location().join("tmp")).ok();
        }
        // last, since a protected entry may be or hold one of them
        let hidden = root.hidden().filter(|directory| directory.is_dir());
        mounts.extend(hidden.map(|directory| Mount::same(directory, Access::Hidden)));
        let directory = root.location().join(start.project.as_str());
        let job = self.job(directory, start, self.surroundings_mounts()?, mounts)?;
        self.git().with_ignore_rules(job)
    }

    fn ignores_tmp(&self) -> bool {
        let root = &self.config.project_root;
        root.join("mix.exs").exists() && Directory::top(root).enter("tmp".as_ref()).is_none()
    }

    /// A job with the given mounts besides the toolchain, the build directory, the Mix home and what may be read outside.
    ///
    /// Every other mount covers those of the `surroundings`.
    pub(super) fn job(
        &self,
        directory: PathBuf,
        start: &Start<'_>,
        surroundings: Vec<Mount>,
        project: Vec<Mount>,
    ) -> Result<Job> {
        self.check_prefix()?;
        let program = match start.program.to_str() {
            Some(name @ ("elixir" | "mix")) => self.toolchain()?.program(name),
            _ => start.program.to_owned(),
        };
        let build = self.build_directory(start.project, start.environment);
        create_private(&build)?;
        let lent = self
            .toolchain_directories()
            .into_iter()
            .chain(self.link_into_home())
            .chain(self.history(start.project));
        let mut mounts = surroundings;
        mounts.extend(lent.map(|directory| Mount::same(directory, Access::Read)));
        mounts.extend(self.outside_mounts());
        let withheld = self.hex_keys();
        if self.sandbox().tier() != Tier::Bubblewrap {
            let shown = super::hex_keys::shown_by(&mounts, &withheld).into_iter();
            mounts.extend(shown.map(|it| Mount::same(it, Access::Hidden)));
        }
        mounts.extend(project);
        mounts.push(Mount::same(&build, Access::Write));
        mounts.extend(
            self.build_tools(start.project)?
                .into_iter()
                .map(|it| Mount::same(it, Access::Read)),
        );
        // A state directory in the project was covered by it.
        mounts.push(Mount::same(self.sandbox().home(), Access::Write));
        let mut env = self.variables(start.environment, &build);
        env.extend(self.database_variables(start.project));
        env.extend(
            self.chosen_dependencies(start.project)
                .map(|it| ("MIX_DEPS_PATH".to_owned(), shown(&it))),
        );
        Ok(Job {
            program,
            arguments: start.words.to_vec(),
            directory,
            env,
            services: self.services(),
            mounts,
            withheld,
            time_limit: start.limit,
            ..Job::default()
        })
    }

    /// The same without services, and with no variable but `PATH`: for programs that run no project code.
    pub(super) fn plain_job(
        &self,
        directory: PathBuf,
        start: &Start<'_>,
        lent: Vec<Mount>,
    ) -> Result<Job> {
        let mut job = self.job(directory, start, Vec::new(), lent)?;
        job.services.clear();
        job.env.retain(|(name, _)| name == "PATH");
        Ok(job)
    }

    fn check_prefix(&self) -> Result<()> {
        let prefix = self
            .config
            .policy
            .prefix()
            .map(|it| Grant::Prefix(it.to_vec()));
        match prefix.map(|grant| (self.standing(&grant), grant)) {
            Some((GrantStanding::Forbidden(explanation), grant)) => Err(Error::Ungranted {
                grant: grant.to_string(),
                explanation,
            }),
            _ => Ok(()),
        }
    }

    fn variables(&self, environment: &str, build: &Path) -> Vec<(String, String)> {
        let (sandbox, mut set) = (self.sandbox(), Vec::new());
        let mut variables = Vec::new();
        if sandbox.tier() != Tier::Container {
            set.extend([
                ("PATH", self.path_inside().text()),
                ("HOME", shown(sandbox.home())),
                ("TMPDIR", shown(sandbox.temporary())),
                ("LANG", "C.UTF-8".to_owned()),
                // the project is a mount of its own, and Git's directory may be above it
                ("GIT_DISCOVERY_ACROSS_FILESYSTEM", "1".to_owned()),
                // under Landlock that file is there and cannot be read, which ends Git
                ("GIT_CONFIG_NOSYSTEM", "1".to_owned()),
                ("HEX_HOME", shown(&sandbox.home().join(".hex"))),
            ]);
            let places = self.toolchain().into_iter().flat_map(|it| &it.places);
            set.extend(places.map(|(name, place)| (*name, shown(place))));
            variables = self.passed_variables();
        }
        set.extend([
            ("TERM", "dumb".to_owned()),
            ("NO_COLOR", "1".to_owned()),
            ("MIX_ENV", environment.to_owned()),
            ("MIX_BUILD_PATH", shown(build)),
            ("HEX_OFFLINE", "1".to_owned()),
        ]);
        set.extend(
            self.config
                .policy
                .worker
                .clone()
                .map(|it| ("AIEX_WORKER", it)),
        );
        set.extend(
            self.config
                .policy
                .repository
                .as_ref()
                .map(|_| ("AIEX_WORKTREE", "1".to_owned())),
        );
        variables.extend(
            set.into_iter()
                .map(|(name, value)| (name.to_owned(), value)),
        );
        variables
    }

    /// The caller's `PATH`, as far as commands see it.
    pub(super) fn path_inside(&self) -> SearchPath {
        let own = self.toolchain_directories();
        let mut lent: Vec<&Path> = own.iter().map(PathBuf::as_path).collect();
        lent.extend(self.workspace.outside());
        let first = self.toolchain().map_or(&[][..], |it| &it.path);
        self.search_path().within(first, &lent)
    }

    /// `HEX_HOME` may lie in what may be read outside, or in the toolchain, as when it is also `MIX_HOME`.
    fn hex_keys(&self) -> Vec<PathBuf> {
        let of_shim = self.toolchain().into_iter().map(|it| &it.variables);
        let variables = of_shim.chain([&self.config.variables]);
        let files = variables.flat_map(super::hex_keys::files);
        let project = self.workspace.project().location();
        let real = files.flat_map(super::hex_keys::real_paths);
        let outside: BTreeSet<PathBuf> = real.filter(|it| !it.starts_with(project)).collect();
        Vec::from_iter(outside)
    }

    /// None of them holds the project or the state: a home directory is never lent whole.
    pub(super) fn toolchain_directories(&self) -> Vec<PathBuf> {
        let kept = [&self.config.state_dir, &self.config.project_root];
        let found = self.toolchain().into_iter();
        let all = found.flat_map(|it| it.directories.iter().chain(it.places.values()));
        let home = self
            .config
            .variables
            .get("HOME")
            .and_then(|it| Path::new(it).canonicalize().ok());
        let may_lend = |it: &Path| {
            self.config.policy.worker.is_none()
                && !self.overlaps_own(it)
                && home.as_ref().is_none_or(|home| !home.starts_with(it))
                && it != Path::new("/tmp")
        };
        let of_shell = self
            .shell_programs
            .get_or_init(|| self.search_path().installations(may_lend));
        of_shell
            .iter()
            .chain(all)
            .filter(|it| !kept.iter().any(|kept| kept.starts_with(it)))
            .cloned()
            .collect()
    }

    /// Git's directories outside of the project, for a `mix.exs` that runs Git.
    fn history(&self, project: &WorkspacePath) -> Vec<PathBuf> {
        let root = self.workspace.project();
        let runs_git = |place: WorkspacePath| {
            let file = root.read_text(&place.child("mix.exs"));
            file.is_ok_and(|it| mixfile::runs_git(&it.content))
        };
        if !runs_git(project.clone()) && !runs_git(self.mix_projects().owner_of(project)) {
            return Vec::new();
        }
        let mut directories = self.git_directories();
        directories.extend(borrowed_objects(&directories));
        directories.retain(|it| !it.starts_with(root.location()));
        directories
    }

    pub(in crate::executor) fn git_directories(&self) -> Vec<PathBuf> {
        let home = self
            .config
            .variables
            .get("HOME")
            .and_then(|it| Path::new(it).canonicalize().ok());
        git_directories(&self.config.project_root, home.as_deref())
    }

    /// Returns the mounts for the folders of `read_outside`. Commands cannot write there.
    pub(super) fn outside_mounts(&self) -> Vec<Mount> {
        let outside = self.workspace.outside();
        let mut mounts: Vec<Mount> = outside
            .map(|directory| Mount::same(directory, Access::Read))
            .collect();
        if self.sandbox().can_cover_mounts() {
            let hidden = self.workspace.hidden_outside();
            mounts.extend(hidden.map(|directory| Mount::same(directory, Access::Hidden)));
        }
        mounts
    }
}

fn shown(path: &Path) -> String {
    path.display().to_string()
}
