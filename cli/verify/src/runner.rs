//! The interface between a verdict and the machine. The verdict decides what to run, and a [`Runner`] runs it.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    rc::Rc,
    sync::{Arc, MutexGuard},
    time::Duration,
};

use aiex_checkpoints::{BaseTree, Overlay};
use aiex_contract::{TestStandings, VerdictStep};
use aiex_project::{FileRules, Lock, MixProjects, Root, Workspace, WorkspacePath};
use aiex_sandbox::{Finished, Grant};

use crate::{
    Echo, FileChange, MixAnswer, MixRequest, SyntaxCheck, VerdictMemory,
    beam::CompiledModule,
    inputs::{FileHashes, IgnoredFiles},
    obstacles::{Blocked, HostMachine},
    outside_files::OutsideFiles,
    tally::Tally,
};

/// Questions about grants in one piece of work. Each grant may uncover the next need.
const OFFERS_MAX: usize = 3;

/// Everything that a verdict needs from the machine: the project's files, Mix, the person's grants and a memory.
///
/// A runner either works on the working tree, or on a copy that [`Runner::copy`] has made.
pub trait Runner {
    fn settings(&self) -> &VerdictSettings;

    /// Returns what is needed to explain why a run could not reach something outside of the sandbox.
    fn machine(&self) -> &dyn HostMachine;

    /// Returns the project's files, as far as the caller may read them.
    fn workspace(&self) -> &Workspace;

    /// Returns the rules that close some files to the caller.
    fn file_rules(&self) -> &FileRules;

    /// Hashes the files that the project's code can see, including the ignored files that differ from `base`.
    ///
    /// The result is empty for a tree that is too large, and nothing is recorded for such a tree.
    fn file_hashes(&self, base: &BaseTree) -> FileHashes;

    /// Returns the files that Git ignores, as they are at this moment.
    fn ignored_files(&self) -> Rc<dyn IgnoredFiles>;

    /// Returns the files outside of the project, as they were when the present attempt began.
    fn outside_files(&self) -> Rc<dyn OutsideFiles>;

    /// Returns the wanted files that differ from the last commit, or none if Git cannot tell.
    fn uncommitted_changes(&self, is_wanted: &dyn Fn(&str) -> bool) -> Vec<FileChange>;

    /// Prepares for one attempt at a verdict. The returned function ends the attempt, and reports its side effects.
    fn begin_attempt(&self) -> Box<dyn FnOnce() -> Vec<VerdictStep> + '_>;

    /// Returns a text that changes when another installation of Elixir is used, or says why Elixir cannot run.
    fn toolchain(&self) -> Result<String, Blocked>;

    /// Returns the environment variables and the local services that the project's code gets.
    fn granted_access(&self) -> (Vec<(String, String)>, Vec<u16>);

    /// Waits until nobody else compiles in this Mix environment. Requests to Mix need this lock.
    fn lock_build(&self, environment: &str) -> Result<Option<Lock>, Blocked>;

    /// Sends one request to the project's VM, and starts that VM if necessary.
    fn ask_mix(&self, request: &MixRequest<'_>) -> Result<MixAnswer, Blocked>;

    /// Does the same as [`Runner::ask_mix`] for the tests that the verdict selected, whose output a person may watch.
    fn run_selected_tests(
        &self,
        request: &MixRequest<'_>,
        _echo: Option<Echo>,
    ) -> Result<MixAnswer, Blocked> {
        self.ask_mix(request)
    }

    /// Ends the VMs that have compiled the project, so that the next request gets a VM that has run none of its code.
    fn end_warm_vms(&self);

    /// Ends all VMs, so that the next one starts with the present grants.
    fn end_vms(&self);

    /// Returns the directory at which the VM sees the project's root.
    fn root_in_vm(&self) -> PathBuf;

    /// Makes a throw-away copy of the project with other `files`, and returns a runner for that copy.
    fn copy(&self, kind: CopyKind, files: &Overlay) -> Result<Box<dyn Runner + '_>, Blocked>;

    /// Returns true if the project's code runs in a copy, which has a build of its own.
    fn is_copy(&self) -> bool;

    /// Lets later copies of the base start from the present build, which has not seen the change yet.
    fn keep_build_for_base(&self, project: &WorkspacePath, base: u64) -> Result<(), Blocked>;

    /// Reads the compiled modules of these applications from the project's build.
    fn compiled_modules(
        &self,
        project: &WorkspacePath,
        applications: &[String],
    ) -> Result<Vec<Arc<CompiledModule>>, Blocked>;

    /// Returns true if dependencies have ever been fetched for this project.
    fn has_dependencies(&self, project: &WorkspacePath) -> bool;

    /// Hashes the content of the project's fetched dependencies.
    fn dependencies_hash(&self, project: &WorkspacePath) -> String;

    /// Runs one of the project's own checks, such as `mix credo`, in a copy.
    fn run_check(&self, script: &str) -> Result<Finished, Blocked>;

    /// Returns the scripts that the person has granted as checks.
    fn granted_checks(&self) -> Vec<String>;

    /// Asks the person for all of these grants. Returns false if there are none, or if nobody agrees.
    fn offer(&self, grants: &[Grant]) -> bool;

    fn is_cancelled(&self) -> bool;

    /// Returns what earlier verdicts of this program have found out.
    fn memory(&self) -> MutexGuard<'_, VerdictMemory>;

    /// Returns true if the whole suite has just passed on these very files, outside of a verdict.
    fn has_suite_passed(&self) -> bool {
        false
    }

    /// Returns the test files that the session has seen failing, each with whether that failed a verdict.
    fn red_files(&self) -> BTreeMap<String, bool> {
        BTreeMap::new()
    }

    /// Tells the session about a run. Returns the tests that it has seen failing and that pass now.
    fn note_run(
        &self,
        _project: &WorkspacePath,
        _ran: &Tally,
        _standings: &TestStandings,
    ) -> Vec<String> {
        Vec::new()
    }

    /// Is called after a test map was saved, so that other checkouts can start from it.
    fn share_test_maps(&self) {}
}

/// What the person's settings say about verdicts.
#[derive(Clone, Default)]
pub struct VerdictSettings {
    /// The directory for records. The project's code cannot write there.
    pub state_dir: PathBuf,
    /// The parser of the parse step, which is skipped without one.
    pub syntax: Option<Arc<dyn SyntaxCheck>>,
    /// How long the tests of one verdict may run.
    pub tests_limit: Duration,
    /// A refactoring stays even if it could not be checked.
    pub allow_unchecked: bool,
    /// A warning about a migration fails the verdict.
    pub strict_migrations: bool,
    /// The scripts that the project wants to be run after a change. Each is offered as a grant.
    pub proposed_checks: Vec<String>,
    /// The person's own `MIX_TEST_PARTITION`.
    pub partition: Option<String>,
    /// The number of days since 1970, by which records expire.
    pub today: u32,
}

/// What a copy of the project is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyKind {
    /// An earlier tree. Each request gets a new VM.
    Earlier,
    /// The present code with the base's tests. The requests share a VM.
    OldTests,
}

impl dyn Runner + '_ {
    pub(crate) fn root(&self) -> &Root {
        self.workspace().project()
    }

    pub(crate) fn mix_projects(&self) -> MixProjects<'_> {
        MixProjects(self.root())
    }
}

/// Does some work, and does it again for as long as the person grants what kept the work from finishing.
pub fn with_offers<T>(
    offer: impl Fn(&[Grant]) -> bool,
    mut work: impl FnMut() -> (T, Option<Blocked>),
) -> (T, Option<Blocked>) {
    for _ in 0..OFFERS_MAX {
        let (result, blocked) = work();

        let is_granted = blocked
            .as_ref()
            .is_some_and(|blocked| offer(&blocked.offers));
        if !is_granted {
            return (result, blocked);
        }
    }

    work()
}
