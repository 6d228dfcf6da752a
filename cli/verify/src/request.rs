//! What a caller asks of a verdict. The command, the hook, MCP, a turn and a task all send this one request.

use std::{collections::BTreeSet, time::Duration};

use aiex_checkpoints::{BaseTree, Overlay};
use aiex_project::clock::Stopwatch;

use crate::{TestOptions, VerdictPurpose, test_changes::TestChangeRule};

/// Everything that a verdict depends on, apart from the working tree and the machine.
#[derive(Debug, Clone)]
pub struct VerdictRequest {
    pub purpose: VerdictPurpose,
    pub caller: Caller,
    /// The trees that the change is compared with.
    pub base: BaseTree,
    /// These paths are verified even if they are the same as in the base. A directory stands for its Mix project.
    pub paths: Vec<String>,
    /// What a refactoring claims about the compiled modules, as `Terms::claim` of `aiex-tool-calls` describes it.
    pub claim: Vec<String>,
    /// The project's code runs in a copy, and so cannot write to the working tree.
    pub in_copy: bool,
    pub tests: TestOptions,
    pub test_changes: TestChangeRule,
    /// How long the caller waits. Tests end before that, so that the finished ones keep their records.
    pub deadline: Option<Deadline>,
}

/// Who asks for a verdict.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caller {
    /// A person or a script at the command line.
    Command,
    /// A person who runs `--watch`. The VM stays between verdicts, and failures are not confirmed in a new one.
    Watcher,
    /// Another agent, through the hook or MCP. It may never ask for a last check.
    OtherAgent,
    /// One of Aiex's own sessions, in a turn or as a task.
    Session {
        /// The test files that the person's request names, by their paths or the ends of those. They must pass.
        named_tests: BTreeSet<String>,
    },
}

/// The end of the time that a caller waits.
#[derive(Debug, Clone, Copy)]
pub struct Deadline {
    began: Stopwatch,
    limit: Duration,
}

impl Deadline {
    /// Returns the deadline that lies `limit` after the present moment.
    pub fn after(limit: Duration) -> Self {
        Self {
            began: Stopwatch::start(),
            limit,
        }
    }

    pub(crate) fn time_left(self) -> Duration {
        self.limit.saturating_sub(self.began.elapsed())
    }
}

impl VerdictRequest {
    /// Returns a request from the command line, without any options.
    pub fn new(purpose: VerdictPurpose, base: BaseTree) -> Self {
        Self {
            purpose,
            caller: Caller::Command,
            base,
            paths: Vec::new(),
            claim: Vec::new(),
            in_copy: false,
            tests: TestOptions::default(),
            test_changes: TestChangeRule::Ignore,
            deadline: None,
        }
    }

    /// Returns the changed and the named paths, in order.
    pub fn all_paths(&self) -> Vec<String> {
        let paths = BTreeSet::from_iter(self.base.paths().chain(&self.paths));
        paths.into_iter().cloned().collect()
    }

    pub(crate) fn is_watched(&self) -> bool {
        self.caller == Caller::Watcher
    }

    pub(crate) const fn is_of_session(&self) -> bool {
        matches!(self.caller, Caller::Session { .. })
    }

    /// Returns true if every test file has to run, whatever the records say.
    pub(crate) fn runs_every_test(&self) -> bool {
        self.tests.ignores_records || self.purpose == VerdictPurpose::Delivery
    }

    /// Returns true if a later verdict follows soon, so that this one may take short cuts in a warm VM.
    pub(crate) fn may_be_quick(&self) -> bool {
        self.claim.is_empty() && (self.purpose == VerdictPurpose::Edit || self.is_watched())
    }

    /// Returns the trees whose builds decide whether a project was already broken before the change.
    pub(crate) fn trees_to_compile(&self) -> &[Overlay] {
        if self.base.sides.is_empty() {
            &self.base.without_work
        } else {
            &self.base.sides
        }
    }
}
