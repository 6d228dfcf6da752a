//! What a turn has come to, computed from its events alone.

mod replies;

use aiex_contract::StepStatus;
use aiex_contract::{
    AskOptions, Event, Obstacle, StopReason, TurnEnd, Usage, Verdict, VerdictOutcome, text_of,
};
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::{RunSubtask, RunTests};
pub use replies::Replies;
use serde::Serialize;
use std::collections::{BTreeSet, HashMap};

/// Which turn is followed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Follow {
    /// The turn this request starts.
    Request(String),
    /// The turn started last.
    Latest,
}

/// A turn so far. Events of other turns change nothing.
#[derive(Debug, Clone)]
pub struct Progress {
    follow: Follow,
    turn: Option<u32>,
    is_free_request: bool,
    calls: HashMap<String, ToolUse>,
    /// Calls for which one yes is not enough.
    guarded: BTreeSet<String>,
    report: TurnReport,
    end: Option<TurnEnd>,
    denied: bool,
    /// It goes on at a worker.
    pub(crate) is_sent: bool,
    /// A change was shown and refused because this is a dry run.
    only_shown: bool,
    /// The person wants a change also when it could not be checked.
    allows_unchecked: bool,
    /// The turn's last check was denied, or ended without a verdict.
    lacks_last_check: bool,
    /// The node was asked for a last check, and no verdict has come since.
    pub(crate) awaits_check: bool,
    /// Verdicts as they were given here: a node of 0.2.0 drops their obstacles.
    own_verdicts: HashMap<String, Verdict>,
    /// Why `run_tests` could not run, if that was the last call.
    unrun_tests: Option<Obstacle>,
    /// Those of subtasks too.
    pub replies: Replies,
    /// The cost with subtasks, also with those before a resume; `None` once a model had no price.
    pub(crate) spent_micro_usd: Option<u64>,
    /// What a subtask inherits: the route, and the options without images.
    pub(crate) asked: (String, AskOptions),
}

/// What a turn has come to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ending {
    Done,
    /// Through no fault of the code; with what can be done about it.
    NotChecked(Obstacle),
    Denied,
    VerificationFailed,
    Failed(ErrorCode),
    Cancelled,
    LimitReached,
    /// It still runs.
    Open,
}

/// A tool call as it was asked for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ToolUse {
    pub name: String,
    pub arguments: String,
}

/// The outcome of a turn, as `--json` prints it in its last line.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct TurnReport {
    pub turn: u32,
    /// The answer; empty when the turn only did something.
    pub text: String,
    pub model_calls: u32,
    pub tool_calls: u32,
    pub usage: Usage,
    pub changed_files: BTreeSet<String>,
    /// Those of `changed_files` that are gone.
    #[serde(skip)]
    pub deleted_files: BTreeSet<String>,
    /// Of the last change; none when nothing was verified.
    pub verdict: Option<Verdict>,
}

impl TurnReport {
    fn note_changes(&mut self, changes: &[aiex_contract::FileChange]) {
        for change in changes {
            self.changed_files.insert(change.path.clone());
            if change.after.is_none() {
                self.deleted_files.insert(change.path.clone());
            } else {
                self.deleted_files.remove(&change.path);
            }
        }
    }

    /// `changed: a, b`, and a line for deleted files.
    #[must_use]
    pub fn files_text(&self) -> String {
        let kept = Vec::from_iter(self.changed_files.difference(&self.deleted_files).cloned());
        let deleted = Vec::from_iter(self.deleted_files.iter().cloned());
        let lines = [("changed", kept), ("deleted", deleted)]
            .into_iter()
            .filter(|(_, files)| !files.is_empty())
            .map(|(what, files)| format!("{what}: {}", files.join(", ")));
        Vec::from_iter(lines).join("\n")
    }
}

impl Progress {
    pub(crate) fn new(follow: Follow) -> Self {
        Self {
            follow,
            turn: None,
            is_free_request: false,
            calls: HashMap::new(),
            guarded: BTreeSet::new(),
            report: TurnReport::default(),
            end: None,
            denied: false,
            is_sent: false,
            only_shown: false,
            allows_unchecked: false,
            lacks_last_check: false,
            awaits_check: false,
            own_verdicts: HashMap::new(),
            unrun_tests: None,
            replies: Replies::default(),
            spent_micro_usd: Some(0),
            asked: Default::default(),
        }
    }

    pub fn allowing_unchecked(self, allows_unchecked: bool) -> Self {
        Self {
            allows_unchecked,
            ..self
        }
    }

    pub fn note_verdict(&mut self, call_id: &str, verdict: Option<&Verdict>) {
        self.own_verdicts
            .extend(verdict.map(|it| (call_id.to_owned(), it.clone())));
    }

    /// Takes an event in; true when it belongs to the followed turn.
    pub fn apply(&mut self, event: &Event) -> bool {
        if let Event::TurnStarted {
            turn,
            request_id,
            task,
            model,
            ..
        } = event
        {
            let ours = match &self.follow {
                Follow::Request(id) => id == request_id,
                Follow::Latest => true,
            };
            if ours {
                // a node before 0.4.0 drops them
                let sent = std::mem::take(&mut self.asked.1.must_pass);
                *self = Self {
                    turn: Some(*turn),
                    is_free_request: task.ask_options().is_some(),
                    allows_unchecked: self.allows_unchecked,
                    awaits_check: self.awaits_check && self.turn.is_none(),
                    ..Self::new(self.follow.clone())
                };
                self.report.turn = *turn;
                self.asked = (
                    model.clone(),
                    task.ask_options()
                        .map(AskOptions::lasting)
                        .unwrap_or_default(),
                );
                if self.follow != Follow::Latest && !sent.is_empty() {
                    self.asked.1.must_pass = sent;
                }
            }
            return ours;
        }
        if turn_of(event).is_none() || turn_of(event) != self.turn {
            return false;
        }
        self.replies.apply(event);
        self.note_cost(event);
        self.advance(event);
        true
    }

    fn note_cost(&mut self, event: &Event) {
        let is_subtask = |id: &str| self.call(id).is_some_and(|it| it.name == RunSubtask::NAME);
        let cost = match event {
            Event::ModelReplied {
                provider, usage, ..
            } if provider != "offline" && (usage.has_tokens() || usage.micro_usd.is_some()) => {
                usage.micro_usd
            }
            Event::ToolCallFinished {
                call_id, output, ..
            } if is_subtask(call_id) => RunSubtask::micro_usd_of(&output.shown()),
            _ => return,
        };
        let both = self.spent_micro_usd.zip(cost);
        self.spent_micro_usd = both.map(|(spent, cost)| spent.saturating_add(cost));
    }

    fn advance(&mut self, event: &Event) {
        match event {
            Event::ModelReplied {
                content,
                stop,
                usage,
                ..
            } => {
                self.report.model_calls += 1;
                self.report.usage = self.report.usage.plus(*usage);
                let text = text_of(content);
                // What is said before a tool call is the way, not the answer.
                if !text.is_empty() && *stop != StopReason::ToolUse {
                    self.report.text = text;
                }
            }
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                ..
            } => {
                self.unrun_tests = None;
                let used = ToolUse {
                    name: name.clone(),
                    arguments: arguments.clone(),
                };
                self.calls.insert(call_id.clone(), used);
            }
            Event::ToolCallFinished {
                call_id,
                changes,
                verdict,
                status,
                ..
            } => {
                self.note_last_check(call_id, status == "ok" || verdict.is_some());
                self.report.tool_calls += 1;
                self.report.note_changes(changes);
                self.awaits_check |= *verdict == Some(Verdict::POSTPONED);
                let verdict = self
                    .own_verdicts
                    .remove(call_id)
                    .or_else(|| verdict.clone());
                if self
                    .call(call_id)
                    .is_some_and(|call| call.name == RunTests::NAME)
                {
                    self.unrun_tests = verdict.and_then(|it| it.obstacle().cloned());
                } else if verdict
                    .as_ref()
                    .is_some_and(|given| *given != Verdict::POSTPONED)
                {
                    self.awaits_check = false;
                    self.report.verdict = verdict;
                }
            }
            Event::ApprovalRequested { call_id, .. } => {
                self.guarded.insert(call_id.clone());
            }
            Event::ApprovalDecided { granted: false, .. } => self.denied = true,
            Event::TurnFinished { end, .. } => self.end = Some(end.clone()),
            _ => {}
        }
    }

    /// Whether the followed turn has started.
    pub fn has_begun(&self) -> bool {
        self.turn.is_some()
    }

    /// Whether the turn is a free request that has ended well, and was not just sent to a worker.
    pub fn is_answered(&self) -> bool {
        self.is_free_request && self.end.is_some() && self.ending() == Ending::Done
    }

    /// Notes that a person or a rule refused a change.
    pub fn note_denied(&mut self) {
        self.denied = true;
    }

    /// Notes that a change was shown and refused because this is a dry run.
    pub fn note_only_shown(&mut self) {
        self.only_shown = true;
    }

    /// True when the turn failed for no other reason than the refusals of a dry run.
    pub fn ended_as_dry_run(&self) -> bool {
        let refused = matches!(&self.end, Some(TurnEnd::Failed { code, .. })
            if *code == ErrorCode::ApprovalDenied);
        self.only_shown && refused
    }

    pub fn is_guarded(&self, call_id: &str) -> bool {
        self.guarded.contains(call_id)
    }

    /// The call behind an id.
    pub fn call(&self, call_id: &str) -> Option<&ToolUse> {
        self.calls.get(call_id)
    }

    /// How the turn ended, once it did.
    pub fn end(&self) -> Option<&TurnEnd> {
        self.end.as_ref()
    }

    /// See [`AskOptions::lasting`].
    pub const fn options(&self) -> &AskOptions {
        &self.asked.1
    }

    pub fn report(&self) -> &TurnReport {
        &self.report
    }

    /// The route and the options; of the money, what is left. `None` when that is limited and unknown.
    pub(crate) fn for_subtask(&self) -> Option<(String, AskOptions)> {
        let (model, mut options) = self.asked.clone();
        options.must_pass.clear();
        if let Some(left) = &mut options.limits.micro_usd {
            *left = left.saturating_sub(self.spent_micro_usd?);
        }
        Some((model, options))
    }

    fn note_last_check(&mut self, call_id: &str, has_run: bool) {
        let confirms = |call: &ToolUse| {
            serde_json::from_str(&call.arguments)
                .is_ok_and(|it: serde_json::Value| it["confirm"] == true)
        };
        if self
            .call(call_id)
            .is_some_and(|it| it.name == aiex_tool_calls::Verify::NAME && confirms(it))
        {
            self.lacks_last_check = !has_run;
        }
    }

    /// Set when nothing failed, and a command of `--must-pass` has not passed.
    fn unrun_requirement(&self) -> Option<Obstacle> {
        let verdict = self.report.verdict.clone().unwrap_or_default();
        let has_passed = |command: &&String| {
            verdict
                .steps
                .iter()
                .any(|it| it.name == **command && it.status == StepStatus::Passed)
        };
        let command = self
            .asked
            .1
            .must_pass
            .iter()
            .find(|it| !verdict.has_failed() && !has_passed(it))?;
        Some(verdict.obstacle().cloned().unwrap_or_else(|| Obstacle { cause: format!("`{command}` was not run"), remedy: "--must-pass needs a model, a node of 0.4.0 or later, and a policy that allows the command".to_owned() }))
    }

    /// That of the last verdict, unless a later one is missing.
    fn outcome(&self) -> VerdictOutcome {
        match self
            .report
            .verdict
            .as_ref()
            .map_or(VerdictOutcome::NothingToCheck, Verdict::outcome)
        {
            outcome @ (VerdictOutcome::Failed | VerdictOutcome::Unchecked(_)) => outcome,
            _ if self.lacks_last_check => VerdictOutcome::Unchecked(Obstacle {
                cause: "the turn's last check was denied or could not run".to_owned(),
                remedy: "run mix test yourself".to_owned(),
            }),
            // the offline engine only answers, and has no last check
            _ if self.awaits_check
                && (self.replies.route != "offline" || self.report.tool_calls > 0) =>
            {
                Verdict::POSTPONED.outcome()
            }
            outcome @ (VerdictOutcome::Passed | VerdictOutcome::NothingToCheck) => outcome,
        }
    }

    /// Set when the turn's end is that something could not be checked.
    fn not_checked(&self) -> Option<Obstacle> {
        match &self.end {
            Some(TurnEnd::Completed)
                if !self.denied
                    && let Some(obstacle) = self.unrun_requirement() =>
            {
                Some(obstacle)
            }
            Some(TurnEnd::Completed) if !self.denied && !self.allows_unchecked => {
                let VerdictOutcome::Unchecked(obstacle) = self.outcome() else {
                    return None;
                };
                let otherwise = if self.report.changed_files.is_empty() {
                    "with --allow-unchecked the change is made without a check"
                } else {
                    "the change was kept, and `aiex undo` reverts it; with --allow-unchecked this is not an error"
                };
                Some(obstacle.otherwise(otherwise))
            }
            // the offline engine gives up when its tests cannot run
            Some(TurnEnd::Failed { .. }) if self.replies.route == "offline" => {
                self.unrun_tests.clone()
            }
            _ => None,
        }
    }

    /// What the turn has come to.
    pub fn ending(&self) -> Ending {
        if let Some(obstacle) = self.not_checked() {
            return Ending::NotChecked(obstacle);
        }
        let verified = self.outcome() != VerdictOutcome::Failed;
        match &self.end {
            Some(TurnEnd::Completed) if self.denied => Ending::Denied,
            Some(TurnEnd::Completed) if !verified => Ending::VerificationFailed,
            Some(TurnEnd::Completed) => Ending::Done,
            Some(TurnEnd::Failed { .. }) if self.ended_as_dry_run() => Ending::Done,
            Some(TurnEnd::Failed { code, .. }) => Ending::Failed(*code),
            Some(TurnEnd::Cancelled { .. }) => Ending::Cancelled,
            Some(TurnEnd::LimitReached { .. }) => Ending::LimitReached,
            None if self.is_sent => Ending::Done,
            None => Ending::Open,
        }
    }
}

fn turn_of(event: &Event) -> Option<u32> {
    match event {
        Event::TurnStarted { turn, .. }
        | Event::ModelCallIntended { turn, .. }
        | Event::ModelReplied { turn, .. }
        | Event::ModelCallFailed { turn, .. }
        | Event::ToolCallIntended { turn, .. }
        | Event::ApprovalRequested { turn, .. }
        | Event::CallPlanned { turn, .. }
        | Event::ApprovalGiven { turn, .. }
        | Event::TurnSteered { turn, .. }
        | Event::ApprovalDecided { turn, .. }
        | Event::ToolCallFinished { turn, .. }
        | Event::TurnFinished { turn, .. } => Some(*turn),
        Event::SessionCreated { .. }
        | Event::SessionRetitled { .. }
        | Event::SessionArchived
        | Event::SessionUnarchived
        | Event::Background(_)
        | Event::ConversationCompacted(_)
        | Event::SessionShared { .. }
        | Event::ToolsOffered { .. }
        | Event::NoteAdded { .. } => None,
    }
}

#[cfg(test)]
mod tests;
