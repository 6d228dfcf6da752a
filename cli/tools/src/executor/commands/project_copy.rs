//! A throw-away copy of the project, for runs that must not see or touch the tree itself; removed when dropped.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
};

use aiex_checkpoints::{Blob, Overlay};
use aiex_project::{
    ProjectError, Root, WalkFilter, WorkspacePath,
    file_copy::{COPY_BYTES_MAX, copy_file, copy_tree, relative_link},
    walk,
};
use aiex_sandbox::{Access, CONTAINER_FOLDER, Job, Mount, Tier};

use super::{
    super::Executor, earlier_siblings::EarlierSiblings,
    replaced_dependencies::ReplacedDependencies, sandbox_job_builder::Start,
};
use crate::{
    compiled_modules::ReadFiles,
    error::{Error, Result},
};

/// `None` for a file that cannot be read.
pub(super) type CopyHashes = BTreeMap<WorkspacePath, Option<u64>>;

/// Files one copy may have.
const COPY_FILES_MAX: usize = 50_000;
/// Not copied: history, build output, and dependencies, which are lent read-only instead.
pub(super) const LEFT_OUT: &[&str] = &[
    ".git",
    "_build",
    "deps",
    "node_modules",
    "cover",
    ".elixir_ls",
    ".lexical",
    ".expert",
    CONTAINER_FOLDER,
];
/// What a program says that may not write to the lent dependencies.
pub(super) const NOT_WRITABLE: [&str; 4] = [
    "read-only file system",
    "permission denied",
    "operation not permitted",
    "not owner",
];

/// One for each program that evaluates code in a project at the same time.
pub(super) const EVALUATIONS: [&str; 4] = [
    "evaluation-1",
    "evaluation-2",
    "evaluation-3",
    "evaluation-4",
];

/// Each has a folder and a build of its own, at the same path each time, so that what was built there stays good.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum CopyPurpose {
    /// The runs of one generated test file, which share a VM.
    Generated,
    Trial,
    /// The present code with the base's tests.
    OldTests,
    /// Shown where it stands, not at the project's own place.
    Elsewhere,
    /// A verdict that nobody was asked about; it may need a trial beside it.
    Check,
    /// A command that nobody was asked about.
    ReadOnly,
    /// By its place in [`EVALUATIONS`].
    Evaluation(usize),
}

impl CopyPurpose {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Trial => "copy",
            Self::OldTests => "old-tests",
            Self::Generated => "generated",
            Self::Elsewhere => "elsewhere",
            Self::Check => "check",
            Self::ReadOnly => "read-only",
            Self::Evaluation(number) => EVALUATIONS[number],
        }
    }
}

/// The copy, in a directory of its own with room for the run's other files.
pub(in crate::executor) struct Copy {
    place: tempfile::TempDir,
    purpose: CopyPurpose,
    /// Has dependencies of its own, not the lent ones.
    has_dependencies: AtomicBool,
    /// It is of the present tree, and nothing has run in it.
    is_new: AtomicBool,
    /// For the projects whose lock is not the present one.
    older_dependencies: Vec<(WorkspacePath, PathBuf)>,
    /// The project's path from the top of its repository, which the copy repeats so that `..` can lead to the siblings.
    folder: PathBuf,
    earlier_siblings: EarlierSiblings,
}

impl Copy {
    /// The copied tree.
    pub(super) fn tree(&self) -> std::path::PathBuf {
        self.top().iter().chain(&self.folder).collect()
    }

    /// Returns the directory that stands for the top of the repository.
    fn top(&self) -> PathBuf {
        self.place.path().join("tree")
    }

    /// Where the formatter and the results of the run stand.
    pub(super) fn side(&self) -> std::path::PathBuf {
        self.place.path().join("run")
    }

    /// Puts a file into the copied tree, over the copied one if there is one. Follows no link.
    pub(super) fn put(&self, path: &WorkspacePath, content: &str) -> Result<()> {
        Ok(Root::open(&self.tree(), true)?.write_text(path, content, None, ".aiex-trial.tmp")?)
    }

    /// Only before the links are made, as it would follow them.
    fn write(&self, path: &WorkspacePath, bytes: &[u8], is_executable: bool) -> Result<()> {
        let target = self.tree().join(path.as_str());
        let mode = fs::Permissions::from_mode(if is_executable { 0o755 } else { 0o644 });
        let written = target
            .parent()
            .map_or(Ok(()), fs::create_dir_all)
            .and_then(|()| fs::write(&target, bytes))
            .and_then(|()| fs::set_permissions(&target, mode));
        written.map_err(|error| Error::io(format!("writing {path} into the copy"), error))
    }

    /// Also before the links are made.
    fn add_older_dependencies(&self) -> Result<()> {
        for (project, older) in &self.older_dependencies {
            let place = self.tree().join(project.child("deps").as_str());
            copy_tree(
                &Root::open(older, false)?,
                &WorkspacePath::root(),
                &place,
                &|_, link| link,
                &mut 0,
            )?;
            self.has_dependencies.store(true, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Adds what the overlay has, and the links of the working tree.
    fn complete(&self, root: &Root, links: &[WorkspacePath], overlay: &Overlay) -> Result<()> {
        let links = links
            .iter()
            .filter(|path| !overlay.contains_key(path.as_str()));
        let mut links =
            Vec::from_iter(links.filter_map(|path| Some((path.clone(), root.read_link(path)?))));
        // a file outside of the project or in its dependencies is not copied
        let is_copied = |path: &&String| !path.split('/').any(|name| LEFT_OUT.contains(&name));
        for path in overlay
            .keys()
            .filter(is_copied)
            .flat_map(|path| WorkspacePath::parse(path))
        {
            match overlay.get(path.as_str()).and_then(Option::as_ref) {
                Some(_)
                    if matches!(root.open_file(&path), Err(ProjectError::Restricted { .. })) =>
                {
                    self.write(&path, &[], false)?;
                }
                Some(Blob::File {
                    bytes,
                    is_executable,
                }) => self.write(&path, bytes, *is_executable)?,
                Some(Blob::Link(target)) => links.push((path, target.clone())),
                None => {}
            }
        }
        let tree = Root::open(&self.tree(), true)?;
        Ok(links
            .iter()
            .try_for_each(|(path, target)| tree.link(path, target))?)
    }

    /// Changes with any file of it that Git does not ignore.
    pub(super) fn signature(&self) -> String {
        let paths = self.sources().into_iter();
        aiex_project::listing::signature(paths.map(|path| self.tree().join(path.as_str())))
    }

    /// The content of the same files. Mix also touches files that it does not change.
    pub(super) fn hashes(&self, read: &mut ReadFiles) -> CopyHashes {
        let root = Root::open(&self.tree(), false).ok();
        let hashed = self.sources().into_iter().map(|path| {
            let hash = root.as_ref().and_then(|root| read.hash(root, &path));
            (path, hash)
        });
        hashed.collect()
    }

    fn sources(&self) -> Vec<WorkspacePath> {
        Root::open(&self.tree(), false)
            .and_then(|root| walk(&root, &WorkspacePath::root(), WalkFilter::Sources))
            .unwrap_or_default()
            .files
    }

    fn is_elsewhere(&self) -> bool {
        self.purpose == CopyPurpose::Elsewhere
    }

    pub(super) const fn build_name(&self) -> &'static str {
        self.purpose.name()
    }
}

impl Executor {
    /// A tree of the base: what is wrong there, the change did not bring.
    pub(super) fn copy_before(&self, tree: &Overlay) -> Result<Copy> {
        self.copy_with(CopyPurpose::Trial, tree)
    }

    pub(super) fn copy_with_tests(&self, tests: &Overlay) -> Result<Copy> {
        self.copy_with(CopyPurpose::OldTests, tests)
    }

    /// Where commands see the project, or a copy. That is shown at the project's own place where possible: same paths in
    /// messages, and nothing compiles anew.
    pub(super) fn shown_root(&self, copy: Option<&Copy>) -> PathBuf {
        match copy.or(self.check_copy.as_deref()) {
            Some(copy) if copy.is_elsewhere() || !self.sandbox().can_move_mounts() => copy.tree(),
            _ => self.config.project_root.clone(),
        }
    }

    /// A job in the copy, in the `test` environment, with a build that starts from the project's.
    pub(super) fn copied_job(&self, copy: &Copy, start: &Start<'_>) -> Result<Job> {
        let root = self.workspace.project().location();
        let shown_at = self.shown_root(Some(copy));
        let seed = self.build_directory(start.project, "test");
        let mut build = self.build_seed(
            start.project,
            copy.build_name(),
            Some(seed),
            !copy.is_elsewhere(),
        )?;
        build.follow()?;
        // at another path, Mix would compile all of a refreshed build
        if copy.is_new.swap(false, Ordering::Relaxed) && shown_at == root {
            build.refresh()?;
        }
        // after the present ones, so that the seed is known not to be built from these
        if let Some((_, older)) = copy
            .older_dependencies
            .iter()
            .find(|(project, _)| *project == self.mix_projects().owner_of(start.project))
        {
            build.dependencies = Some(older.clone());
            build.follow()?;
        }
        let mut borrowed = Vec::new();
        if let Some(place) = self.dependencies(start.project) {
            borrowed.push((root.join(place.as_str()), place));
        }
        // in a container the copy lies in the project, where Git finds it
        if !copy.is_elsewhere() && self.sandbox().tier() != Tier::Container {
            let git = self.git_directories().into_iter().next();
            let git = git.filter(|it| shown_at != root || it.starts_with(root));
            borrowed.extend(git.map(|it| (it, WorkspacePath::root().child(".git"))));
        }
        let mut mounts = self.masked_copy(Mount {
            from: copy.tree(),
            to: shown_at.clone(),
            access: Access::Write,
        })?;
        for (from, place) in borrowed {
            let inner = copy.tree().join(place.as_str());
            let is_own = copy.has_dependencies.load(Ordering::Relaxed)
                && inner.is_dir()
                && !place.is_protected();
            if shown_at != root && inner.symlink_metadata().is_err() {
                symlink(relative_link(&inner, &from), &inner)
                    .map_err(|error| Error::io("copying the project", error))?;
            }
            // the build's links lead to the project's own dependencies
            let is_lent = from.starts_with(root) && !(is_own && shown_at == root);
            mounts.extend(is_lent.then(|| Mount::same(from, Access::Read)));
        }
        mounts.push(Mount::same(copy.side(), Access::Write));
        if shown_at != root {
            mounts.splice(..0, self.mounts_around(copy));
        }
        let start = Start {
            environment: copy.build_name(),
            ..*start
        };
        let directory = shown_at.join(start.project.as_str());
        let mut job = self.job(directory, &start, self.surroundings_mounts()?, mounts)?;
        job.mounts = copy.earlier_siblings.over(job.mounts);
        job.env.push(("MIX_ENV".to_owned(), "test".to_owned()));
        Ok(job)
    }

    /// Returns the mounts by which `..` leads from a copy at another path to what lies beside the project.
    fn mounts_around(&self, copy: &Copy) -> Vec<Mount> {
        let has_links = copy.top() != copy.tree();
        let mut mounts = Vec::from_iter(has_links.then(|| Mount::same(copy.top(), Access::Read)));
        if !self.sandbox().can_move_mounts() {
            return mounts;
        }

        // The links already lead to the granted folders in the repository. Those outside of it are shown a second time.
        let (root, tree) = (&self.config.project_root, copy.tree());
        let beside = self.outside_mounts().into_iter().filter_map(|mount| {
            let to = as_seen_from(&tree, root, &mount.from)?;
            let is_linked =
                has_links && (to.starts_with(copy.top()) || copy.top().starts_with(&to));
            (!is_linked).then_some(Mount { to, ..mount })
        });
        mounts.extend(beside);
        mounts
    }

    /// After a run that failed because a dependency writes into its own folder: gives the copy dependencies of its own.
    /// True when another run is worth it.
    pub(super) fn lend_own_dependencies(
        &self,
        copy: &Copy,
        project: &WorkspacePath,
        output: &str,
    ) -> bool {
        let output = output.to_lowercase();
        let is_wanted = NOT_WRITABLE.iter().any(|said| output.contains(said));
        let Some(place) = self.dependencies(project).filter(|_| is_wanted) else {
            return false;
        };
        if copy.has_dependencies.swap(true, Ordering::Relaxed) {
            return false;
        }
        // made beside the tree and moved in, as the run may have left links there
        let copied = || {
            let failed = |errno| Error::io("copying the dependencies", errno);
            let staged = copy.place.path().join("deps");
            copy_tree(
                self.workspace.project(),
                &place,
                &staged,
                &|_, link| link,
                &mut 0,
            )?;
            let (parent, name) = place
                .split_last()
                .unwrap_or((WorkspacePath::root(), "deps"));
            let parent = Root::open(&copy.tree(), true)?.open_directory(&parent)?;
            rustix::fs::unlinkat(&parent, name, rustix::fs::AtFlags::empty()).ok();
            rustix::fs::renameat(rustix::fs::CWD, &staged, &parent, name).map_err(failed)
        };
        copied().is_ok()
    }

    /// Where a project's fetched dependencies stand, if it has any.
    pub(in crate::executor) fn dependencies(
        &self,
        project: &WorkspacePath,
    ) -> Option<WorkspacePath> {
        let root = self.workspace.project().location();
        let chosen = self
            .chosen_dependencies(project)
            .and_then(|it| WorkspacePath::parse(it.strip_prefix(root).ok()?.to_str()?).ok());
        chosen
            .into_iter()
            .chain(
                [project, &self.mix_projects().owner_of(project)].map(|place| place.child("deps")),
            )
            .find(|place| self.workspace.may_lend(&root.join(place.as_str())))
    }

    /// The `MIX_DEPS_PATH` of the person's shell, if commands may read it.
    pub(super) fn chosen_dependencies(&self, project: &WorkspacePath) -> Option<PathBuf> {
        let place = self
            .config
            .project_root
            .join(self.mix_projects().owner_of(project).as_str())
            .join(self.config.variables.get("MIX_DEPS_PATH")?);
        place
            .canonicalize()
            .ok()
            .filter(|it| self.workspace.may_lend(it))
    }

    /// Copies the project, keeping times so that Mix need not compile it again. Needs the build lock.
    pub(super) fn copy_project(&self) -> Result<Copy> {
        self.copy_beneath(CopyPurpose::Trial)
    }

    /// The same for a run that is shown another folder.
    pub(super) fn copy_project_elsewhere(&self) -> Result<Copy> {
        self.copy_beneath(CopyPurpose::Elsewhere)
    }

    /// Has `check` done by an executor that runs the project's code in a copy, and never lets it write the tree.
    pub(super) fn in_copy<T>(&self, check: impl FnOnce(&Self) -> T) -> Result<T> {
        let lock = self.build_lock(CopyPurpose::Check.name());
        let _one_at_a_time = aiex_project::Lock::wait_unless(&lock, &self.cancellation)?;
        Ok(check(&Self {
            check_copy: Some(self.copy_beneath(CopyPurpose::Check)?.into()),
            may_write: AtomicBool::new(false).into(),
            vms: Default::default(),
            ..self.clone()
        }))
    }

    pub(super) fn copy_beneath(&self, purpose: CopyPurpose) -> Result<Copy> {
        self.copy_with(purpose, &Overlay::new())
    }

    fn copy_with(&self, purpose: CopyPurpose, overlay: &Overlay) -> Result<Copy> {
        let failed = |error| Error::io("copying the project", error);
        let (runs, name) = (self.sandbox().place(), purpose.name());
        if runs.join(name).exists() {
            let failed = |error| Error::io("removing an old copy of the project", error);
            fs::remove_dir_all(runs.join(name)).map_err(failed)?;
        }
        let place = tempfile::Builder::new()
            .prefix(name)
            .rand_bytes(0)
            .tempdir_in(runs);
        let surroundings = self.surroundings();
        let mut copy = Copy {
            place: place.map_err(failed)?,
            purpose,
            has_dependencies: false.into(),
            is_new: (overlay.is_empty() || purpose == CopyPurpose::OldTests).into(),
            older_dependencies: ReplacedDependencies { tools: self }.of_tree(overlay),
            folder: surroundings
                .iter()
                .map(|around| around.tree.project_folder())
                .collect(),
            earlier_siblings: EarlierSiblings::default(),
        };
        fs::create_dir_all(copy.tree())
            .and_then(|()| fs::create_dir(copy.side()))
            .map_err(failed)?;

        if let Some(surroundings) = &surroundings {
            if copy.is_elsewhere() || !self.sandbox().can_move_mounts() {
                surroundings.link_siblings(&copy.top()).map_err(failed)?;
            } else {
                let store = copy.place.path().join("siblings");
                copy.earlier_siblings =
                    EarlierSiblings::write(surroundings, overlay, &store).map_err(failed)?;
            }
        }

        self.fill_copy(&copy, overlay)?;
        Ok(copy)
    }

    /// Copies the project's files, with those of `overlay` in their place.
    fn fill_copy(&self, copy: &Copy, overlay: &Overlay) -> Result<()> {
        let failed = |error| Error::io("copying the project", error);
        let root = self.workspace.project();
        let found = walk(root, &WorkspacePath::root(), WalkFilter::AllBut(LEFT_OUT))?;
        if found.truncated || found.files.len() > COPY_FILES_MAX {
            let bytes = found.files.len() as u64;
            return Err(ProjectError::TooLarge {
                path: "the project (files)".into(),
                bytes,
                limit: COPY_FILES_MAX as u64,
            }
            .into());
        }
        let mut total = 0;
        for path in found
            .files
            .iter()
            .filter(|path| !overlay.contains_key(path.as_str()))
        {
            let mut source = match root.open_file(path) {
                Ok(file) => File::from(file),
                Err(ProjectError::Restricted { .. }) => {
                    copy.write(path, &[], false)?;
                    continue;
                }
                // closed to us, so also to the project's own commands
                Err(
                    ProjectError::Unreadable { .. }
                    | ProjectError::Missing { .. }
                    | ProjectError::Escape { .. },
                ) => {
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            total += copy_file(&mut source, &copy.tree().join(path.as_str())).map_err(failed)?;
            if total > COPY_BYTES_MAX {
                return Err(ProjectError::TooLarge {
                    path: "the project".into(),
                    bytes: total,
                    limit: COPY_BYTES_MAX,
                }
                .into());
            }
        }
        copy.add_older_dependencies()?;
        copy.complete(root, &found.links, overlay)
    }
}

/// The place that is to `place` what `other` is to `root`.
fn as_seen_from(place: &Path, root: &Path, other: &Path) -> Option<PathBuf> {
    let common = root.ancestors().find(|above| other.starts_with(above))?;
    let levels = root.strip_prefix(common).ok()?.components().count();
    Some(
        place
            .ancestors()
            .nth(levels)?
            .join(other.strip_prefix(common).ok()?),
    )
}
