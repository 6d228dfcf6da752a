//! What the executor needs of whoever shows a turn and answers its questions: a terminal, an editor, a worker.

use crate::{Decision, Error, PersonChoice, Progress, hunks::hunks, rules::AllowRule};
use aiex_client::Client;
use aiex_contract::{Event, Need, PlannedEffect};
use aiex_proto::v1::{Delta, SessionEvent};
use aiex_tool_calls::Tool;
use aiex_tools::{FileChange, Grant, ToolCall};
use serde_json::Value;

/// One question is open at a time.
pub trait Frontend {
    /// Its own failures, such as a reader that went away, end the turn here like the executor's.
    type Error: From<Error>;

    /// Tells what happened.
    ///
    /// # Errors
    /// When it can show nothing any more.
    fn show(&mut self, notice: Notice<'_>) -> Result<(), Self::Error>;

    /// Puts a question, whose answer comes from [`Frontend::next`].
    ///
    /// # Errors
    /// As [`Frontend::show`].
    fn ask(&mut self, asking: &Asking) -> Result<(), Self::Error>;

    /// The open question needs no answer any more.
    fn withdraw(&mut self);

    /// The next thing that the person says. Must be cancel-safe.
    fn next(&mut self) -> impl Future<Output = PersonInput>;

    /// Called before a call's outcome is sent. A worker stores its tree, and names it.
    fn before_outcome(
        &mut self,
        _outcome: &mut aiex_tools::ToolOutcome,
    ) -> impl Future<Output = Result<Option<String>, Self::Error>> {
        async { Ok(None) }
    }

    /// Called before each attempt to reach the session again.
    fn before_reconnecting(&mut self, _client: &Client) -> impl Future<Output = ()> {
        async {}
    }
}

/// What a person says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PersonInput {
    /// To the open question.
    Answer(PersonChoice),
    /// For the model to read at its next step.
    Steer(String),
    /// Ends the turn; said twice, leaves at once.
    Cancel,
    /// Leaves the turn to the cluster.
    Detach,
}

/// What a frontend is told.
#[derive(Debug)]
pub enum Notice<'n> {
    /// The turn was asked for, or has no news yet.
    Waiting,
    /// A committed event as it came, whichever turn it belongs to.
    Recorded(&'n SessionEvent, Value),
    /// A committed event of the followed turn.
    Event(&'n Event, &'n Progress),
    /// The same of a subtask of that turn.
    OfSubtask(&'n Event, &'n Progress),
    Delta(&'n Delta),
    AnswerRestarted {
        turn: u32,
    },
    Attached {
        node_id: &'n str,
        again: bool,
    },
    Reconnecting {
        attempt: u32,
        waited_ms: u64,
        reason: &'n str,
    },
    /// What the running program said last.
    Progress(&'n str),
    /// The last lines of the running command.
    Output(&'n str),
    Warning(&'n str),
    /// Less than a warning.
    Remark(&'n str),
    Decided {
        tool: &'n str,
        decision: &'n Decision,
    },
    /// A call that this run may not make, with what it would have done if that is known.
    Refused {
        call: &'n ToolCall,
        reason: &'n str,
        plan: Option<&'n PlannedEffect>,
    },
    Cancelling,
}

/// What needs an answer.
#[derive(Debug, Clone)]
pub enum Asking {
    Call(Box<CallQuestion>),
    /// A check waits for them.
    Grants {
        id: String,
        grants: Vec<Grant>,
    },
}

impl Asking {
    /// What an answer names.
    pub fn id(&self) -> &str {
        match self {
            Self::Call(question) => &question.call.call_id,
            Self::Grants { id, .. } => id,
        }
    }
}

/// May this call do that?
#[derive(Debug, Clone)]
pub struct CallQuestion {
    pub call: ToolCall,
    /// Why the cluster asks; empty when only this executor does.
    pub reason: String,
    /// `None` only with a node of an earlier release, for a call that cannot be planned before it is handed over.
    pub plan: Option<PlannedEffect>,
    /// Empty without a plan.
    pub digest: String,
    /// The whole texts behind the plan's diffs, if it was made here.
    pub changes: Vec<FileChange>,
    /// It had a yes, and its files have changed since.
    pub is_repeated: bool,
    /// The needs of its plan that no grant covers. Only a yes to this very question gives them.
    pub open_needs: Vec<Need>,
    /// What hooks and the person's settings say against it. These take such a yes, too.
    pub cautions: Vec<String>,
    /// Auto mode may answer it.
    pub is_confined: bool,
    /// True if the call's plan names something that undo cannot restore. A yes to the rest of the turn does not cover such a call.
    pub is_irreversible: bool,
}

impl CallQuestion {
    pub const fn needs_own_yes(&self) -> bool {
        !self.open_needs.is_empty() || !self.cautions.is_empty()
    }

    /// The rules that would allow it from now on.
    pub fn rules(&self) -> Vec<AllowRule> {
        let may_last = self.cautions.is_empty()
            && (self.open_needs.is_empty() || self.call.name == aiex_tool_calls::FetchPage::NAME);
        if may_last {
            AllowRule::to_allow(&self.call.name, &self.call.arguments)
        } else {
            Vec::new()
        }
    }

    /// The grants that would remember its open needs; none if one of them cannot be remembered.
    pub fn grants(&self) -> Vec<Grant> {
        self.open_needs
            .iter()
            .map(Grant::of_need)
            .collect::<Option<_>>()
            .unwrap_or_default()
    }

    /// What [`PersonChoice::Rule`] would allow from now on.
    pub fn lasting_answer(&self) -> Option<String> {
        let grants = Vec::from_iter(self.grants().iter().map(Grant::to_string));
        let grants = (!grants.is_empty()).then(|| format!("grant {}", grants.join(", ")));
        grants
            .into_iter()
            .chain(self.rules().into_iter().map(|it| it.allows))
            .reduce(|one, other| format!("{one} and {other}"))
    }

    /// True when single hunks can be taken. A refactoring proves itself as a whole, and an undo is byte for byte.
    pub fn is_divisible(&self) -> bool {
        let terms = Tool::of(&self.call).map(|tool| tool.terms());
        terms.is_ok_and(|it| !it.put_back && !it.unverified) && hunks(&self.changes).len() > 1
    }
}
