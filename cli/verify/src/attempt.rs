//! One attempt at a verdict: the tree as it was when the attempt began, and what its steps have found out so far.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use aiex_checkpoints::{BaseTree, Blob, Overlay};
use aiex_project::{Workspace, WorkspacePath, clock::Stopwatch, digest::parts_hash};

use crate::{
    Caller, FileChange, Runner, VerdictPurpose, VerdictRequest,
    file_roles::FileRoles,
    inputs::{FileHashes, hash, tree_hash, with_mode},
    outside_files::SURROUNDINGS,
    suite_request::SuiteRequest,
};

/// ExUnit chooses its own seeds up to this number.
const SEED_MAX: u64 = 999_999;

/// What the steps of one attempt share. A verdict needs another attempt after a grant, or after a failure in a warm VM.
pub(crate) struct Attempt<'a> {
    pub(crate) runner: &'a dyn Runner,
    pub(crate) request: &'a VerdictRequest,
    /// The text files among the changed and the named paths.
    pub(crate) changes: Vec<FileChange>,
    /// The files as they were before anything was compiled.
    pub(crate) files: FileHashes,
    /// The tests that have just failed in a warm VM, so that this attempt is their second run.
    pub(crate) failed_warm: Vec<String>,
    /// The project's test files turned out to need each other, so all of them have to run.
    pub(crate) runs_whole: Cell<bool>,
    /// The paths that are handed to `mix test`, for each project.
    pub(crate) named_tests: RefCell<BTreeMap<WorkspacePath, Vec<String>>>,
    /// What Mix has said about the changed files of each project.
    pub(crate) roles: RefCell<BTreeMap<WorkspacePath, FileRoles>>,
    pub(crate) stopwatch: Stopwatch,
    /// Whether the first VM that compiled had compiled the project before.
    is_warm: Cell<Option<bool>>,
}

impl<'a> Attempt<'a> {
    pub(crate) fn begin(runner: &'a dyn Runner, request: &'a VerdictRequest) -> Self {
        Self {
            runner,
            request,
            changes: changed_texts(runner.workspace(), &request.base, &request.paths),
            files: runner.file_hashes(&request.base),
            failed_warm: Vec::new(),
            runs_whole: Cell::new(false),
            named_tests: RefCell::default(),
            roles: RefCell::default(),
            stopwatch: Stopwatch::start(),
            is_warm: Cell::new(None),
        }
    }

    /// Returns the same attempt for a copy of the project, in which `overlay` has replaced some files.
    pub(crate) fn in_copy<'c>(&'c self, copy: &'c dyn Runner, overlay: &Overlay) -> Attempt<'c> {
        Attempt {
            runner: copy,
            request: self.request,
            changes: self.changes.clone(),
            files: self.files_of(overlay),
            failed_warm: Vec::new(),
            runs_whole: self.runs_whole.clone(),
            named_tests: self.named_tests.clone(),
            roles: self.roles.clone(),
            stopwatch: Stopwatch::start(),
            is_warm: Cell::new(None),
        }
    }

    pub(crate) const fn purpose(&self) -> VerdictPurpose {
        self.request.purpose
    }

    /// Returns the present text of a file, or an empty text if it cannot be read.
    pub(crate) fn text(&self, path: &str) -> String {
        self.runner.root().text_or_empty(path)
    }

    /// Returns true if the VM had run the project before. A failure is then not final until a new VM shows it, too.
    pub(crate) fn is_warm(&self) -> bool {
        self.is_warm.get() == Some(true)
    }

    /// Notes whether a VM was warm when it compiled. The first VM decides this for the whole attempt.
    pub(crate) fn note_compile(&self, was_warm: bool) {
        self.is_warm.update(|known| known.or(Some(was_warm)));
    }

    /// Returns true if the request of the session names this test file, which then has to pass.
    pub(crate) fn must_pass(&self, file: &WorkspacePath) -> bool {
        let Caller::Session { named_tests } = &self.request.caller else {
            return false;
        };

        let file = self.runner.root().location().join(file.as_str());
        named_tests.iter().any(|name| file.ends_with(name))
    }

    /// Hashes everything that decides whether a failure is an old one.
    pub(crate) fn base_hash(&self) -> u64 {
        let base = &self.request.base;
        let trees = Vec::from_iter(base.trees().map(|tree| self.hash_of(tree)));
        let is_lenient = self.purpose() == VerdictPurpose::Refactoring;
        let can_excuse = base.is_whole && !self.purpose().counts_every_failure();

        hash(format!("{trees:?} {} {can_excuse} {is_lenient}", base.sides.len()).as_bytes())
    }

    /// Returns ExUnit's seed. It follows from the base, so that every further edit meets a counterexample again.
    pub(crate) fn seed(&self) -> u64 {
        let working_tree = Overlay::new();
        let tree = self.request.base.without_work.first();

        // The entry for the rest of the repository is another one in each checkout.
        let mut files = self.files_of(tree.unwrap_or(&working_tree));
        files.remove(SURROUNDINGS);

        // A seed of 0 would turn the shuffling off.
        1 + tree_hash(&files) % SEED_MAX
    }

    /// Hashes everything that a run of `project` in another tree depends on.
    pub(crate) fn key_of(&self, project: &WorkspacePath, tree: &Overlay) -> String {
        // The dependencies of that run follow from the tree's own lock and from the present one.
        let owner = self.runner.mix_projects().owner_of(project);
        let lock = self.files.get(owner.child("mix.lock").as_str());

        let toolchain = self.runner.toolchain().ok();
        let machine = format!("{toolchain:?} {lock:?} {:?}", self.runner.granted_access());

        parts_hash(&[project.as_str(), &self.hash_of(tree).to_string(), &machine])
    }

    /// Returns false if a file was saved since this attempt began, or if the tree is too large to tell.
    pub(crate) fn is_tree_steady(&self) -> bool {
        !self.files.is_empty() && self.files == self.runner.file_hashes(&self.request.base)
    }

    /// Returns the time that is left for a run of tests, after earlier runs have `spent` a part of the limit.
    pub(crate) fn tests_limit(&self, spent: Duration) -> Duration {
        let by_settings = self.runner.settings().tests_limit.saturating_sub(spent);

        match self.request.deadline {
            Some(deadline) => by_settings.min(deadline.time_left()),
            None => by_settings,
        }
    }

    /// Returns all the words for `mix test` in this project: the named tests, and then the options.
    pub(crate) fn mix_test_words(&self, project: &WorkspacePath) -> Vec<String> {
        let named_tests = self.named_tests.borrow();
        let paths = named_tests.get(project).into_iter().flatten();

        Vec::from_iter(paths.chain(&self.request.tests.arguments).cloned())
    }

    /// Returns the request for an extra run of these files, with the verdict's seed and options.
    pub(crate) fn suite_request(&self, project: &WorkspacePath, files: &[String]) -> SuiteRequest {
        // No files means all that Mix finds.
        let files = if self.runs_whole.get() { &[] } else { files };

        SuiteRequest {
            files: files.to_vec(),
            arguments: self.mix_test_words(project),
            seed: Some(self.seed()),
            is_extra: true,
            partition: self.runner.settings().partition.clone(),
            limit: self.tests_limit(Duration::ZERO),
            ..SuiteRequest::default()
        }
    }

    fn hash_of(&self, tree: &Overlay) -> u64 {
        tree_hash(&self.files_of(tree))
    }

    fn files_of(&self, tree: &Overlay) -> FileHashes {
        let mut files = self.files.clone();

        for (path, blob) in tree {
            match blob {
                Some(Blob::File {
                    bytes,
                    is_executable,
                }) => files.insert(path.clone(), with_mode(hash(bytes), *is_executable)),
                Some(Blob::Link(target)) => {
                    files.insert(path.clone(), hash(target.as_os_str().as_encoded_bytes()))
                }
                None => files.remove(path),
            };
        }
        files
    }
}

/// Returns the text files that differ from a base, and the `named` ones. Files that may not be read are left out.
pub fn changed_texts(workspace: &Workspace, base: &BaseTree, named: &[String]) -> Vec<FileChange> {
    let changed = base.without_work.iter().flat_map(Overlay::keys);
    let paths = BTreeSet::from_iter(changed.chain(named));

    let read_change = |path: &String| {
        let place = workspace.place(path).ok()?;
        let present = place.root.read_text_if_any(&place.path).ok()?;
        let after = present.map(|file| file.content);

        let before = match base.without_work.iter().find_map(|tree| tree.get(path)) {
            Some(blob) => blob.as_ref().and_then(Blob::text).map(str::to_owned),
            None => after.clone(),
        };

        Some(FileChange {
            path: path.clone(),
            before,
            after,
        })
    };
    paths.into_iter().filter_map(read_change).collect()
}

/// Returns those of the paths that lie in a project, relative to that project.
pub(crate) fn within<'p>(
    project: &WorkspacePath,
    paths: impl IntoIterator<Item = &'p String>,
) -> BTreeSet<String> {
    paths
        .into_iter()
        .flat_map(|path| WorkspacePath::parse(path))
        .filter(|path| path.is_beneath(project))
        .map(|path| path.relative_to(project).to_owned())
        .collect()
}
