//! Asks the person before something changes. Every answer is stored before it has an effect.
//!
//! Answers come from `--yes`, from a rule, from an earlier run, or from a person: a line typed at the terminal, or what a served
//! client sends. Without any of them the answer is no.

pub(crate) mod rules;

use crate::environment::{Environment, now_unix_ms};
use crate::error::Error;
use crate::grants;
use crate::hunks::{PartialEdit, hunks};
use crate::invocation::Invocation;
use crate::output::Output;
use crate::output::printable;
use crate::present::preview::preview;
use crate::project_state::{Decision, ProjectState};
use aiex_tool_calls::{Effect, Tool, effect_of};
use aiex_tools::{FileChange, ToolCall};
use rules::AllowRule;
use rustix::termios::{QueueSelector, tcflush};
use serde_json::{Value, json};
use std::collections::VecDeque;
use std::path::Path;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};
use tokio::task::JoinHandle;

/// Questions that may wait behind the one being asked.
const WAITING_MAX: usize = 256;
/// Whole files that a question carries.
const CHANGES_BYTES_MAX: usize = 1 << 20;

/// How the reasons of grants begin that are no person's yes to the whole call. Other terminals read them.
const BY_FLAG: &str = "approved with --yes";
const BY_RULE: &str = "approved by the rule";
const IN_PART: &str = "approved by the person, without";
pub(crate) const DRY_RUN: &str = "a dry run: the change is shown and refused";

/// True when a grant with this reason means something only where it was given.
pub(crate) fn is_local_grant(reason: &str) -> bool {
    [BY_FLAG, BY_RULE, IN_PART, DRY_RUN]
        .iter()
        .any(|start| reason.starts_with(start))
}

/// One thing that needs an answer.
#[derive(Debug, Clone)]
pub(crate) struct ApprovalPrompt {
    pub(crate) call_id: String,
    pub(crate) tool: String,
    pub(crate) arguments: String,
    /// Why the cluster asks; empty when this program asks on its own.
    pub(crate) reason: String,
    /// The call that waits here for the answer; none when the cluster waits.
    pub(crate) call: Option<ToolCall>,
    /// What an edit would make of its files; empty when that is not known.
    pub(crate) changes: Vec<FileChange>,
}

impl ApprovalPrompt {
    /// The line that a served client answers.
    pub(crate) fn line(&self, preview: &str) -> Value {
        let texts = self
            .changes
            .iter()
            .flat_map(|change| change.before.iter().chain(&change.after));
        let fits = texts.map(String::len).sum::<usize>() <= CHANGES_BYTES_MAX;
        json!({
            "type": "question", "call_id": self.call_id, "name": self.tool, "reason": self.reason, "preview": preview,
            "changes": if fits { &self.changes[..] } else { &[] }, "by_hunk": fits && self.is_divisible(),
            "rule": self.rule().map(|rule| rule.allows),
        })
    }

    /// Its arguments are then the text to show. Only a person answers it, and for nothing else.
    fn is_about_grants(&self) -> bool {
        self.tool == grants::QUESTION && self.call.is_none()
    }

    fn rule(&self) -> Option<AllowRule> {
        AllowRule::of_call(&self.tool, &self.arguments)
    }

    /// A refactoring proves itself as a whole, and an undo is byte for byte.
    fn is_divisible(&self) -> bool {
        let terms = Tool::parse(&self.tool, &self.arguments).map(|tool| tool.terms());
        terms.is_ok_and(|terms| !terms.put_back && !terms.unverified)
            && hunks(&self.changes).len() > 1
    }
}

/// Asks about something that is no tool call.
pub(crate) fn confirm(invocation: &Invocation, name: &str, preview: &str) -> Result<bool, Error> {
    Ok(invocation.block_on(confirmed(invocation, name, preview))? == Some(true))
}

/// The same within a runtime; `None` when nobody answers.
pub(crate) async fn confirmed(
    invocation: &Invocation,
    name: &str,
    preview: &str,
) -> Result<Option<bool>, Error> {
    let (output, person) = (&invocation.output, invocation.person.clone());
    match person {
        Person::Nobody => return Ok(None),
        Person::Terminal => {
            output.question(&format!("{preview}\n{}? [y]es, [N]o: ", wording(name)));
        }
        Person::Client(_) => output.line(
            &json!({"type": "question", "call_id": name, "name": name, "preview": preview}),
        )?,
    }
    let answer = tokio::task::spawn_blocking(move || person.answer()).await;
    let answer = answer.ok().flatten();
    Ok(answer.map(|answer| matches!(answer.words.trim(), "y" | "Y" | "yes" | "all")))
}

/// What a person is asked, without the question mark.
pub(crate) fn wording(tool: &str) -> String {
    match tool {
        _ if effect_of(tool) == Some(Effect::Execute) => "Run this command".to_owned(),
        _ if effect_of(tool) == Some(Effect::Write) => "Make this change".to_owned(),
        grants::QUESTION => "Allow this".to_owned(),
        "erase" => "Erase it".to_owned(),
        "restore" => "Put these files back".to_owned(),
        tool => format!("Allow {}", printable(tool)),
    }
}

/// Who answers what neither `--yes` nor an earlier run has answered.
#[derive(Debug, Clone)]
pub(crate) enum Person {
    Nobody,
    Terminal,
    /// The client of a served request; it names the call it answers.
    Client(Arc<Mutex<Receiver<ApprovalChoice>>>),
}

/// What a client says to a question, in the words of the terminal: `yes`, `all`, `rule`, `hunks 1 3`; anything else is no.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ApprovalChoice {
    pub(crate) call_id: String,
    pub(crate) words: String,
}

impl Person {
    /// The person at the terminal, if one sits there and reads text.
    pub(crate) fn at_terminal(environment: &Environment, output: &Output) -> Self {
        if environment.stdin_is_terminal && environment.stderr_is_terminal && !output.json {
            Self::Terminal
        } else {
            Self::Nobody
        }
    }

    /// Waits for the next answer; `None` when none will come. One from the terminal names no call. Blocks.
    fn answer(&self) -> Option<ApprovalChoice> {
        match self {
            Self::Nobody => None,
            Self::Terminal => {
                let mut words = String::new();
                std::io::stdin().read_line(&mut words).ok()?;
                Some(ApprovalChoice {
                    call_id: String::new(),
                    words,
                })
            }
            Self::Client(answers) => answers.lock().ok()?.recv().ok(),
        }
    }
}

/// Collects answers, one question at a time.
#[derive(Debug)]
pub(crate) struct Approver<'a> {
    yes: bool,
    person: Person,
    output: &'a Output,
    state: ProjectState,
    waiting: VecDeque<ApprovalPrompt>,
    asking: Option<ApprovalPrompt>,
    /// The thread that reads the next answer. It outlasts a question that somebody else answered.
    reader: Option<JoinHandle<Option<ApprovalChoice>>>,
}

impl<'a> Approver<'a> {
    pub(crate) fn new(yes: bool, person: Person, output: &'a Output, state: ProjectState) -> Self {
        Self {
            yes,
            person,
            output,
            state,
            waiting: VecDeque::new(),
            asking: None,
            reader: None,
        }
    }

    /// Answers at once, or starts to ask; the answer then comes from [`Approver::answered`].
    ///
    /// # Errors
    /// When the answer cannot be stored, or too many questions wait.
    pub(crate) fn ask(
        &mut self,
        question: ApprovalPrompt,
        root: &Path,
    ) -> Result<Option<(ApprovalPrompt, Decision)>, Error> {
        if let Some(decision) = self.state.decision(&question.call_id) {
            return Ok(Some((question, decision)));
        }
        let rule = question
            .rule()
            .filter(|rule| rule.is_in_force(&self.state, now_unix_ms()));
        let by_rule = rule.map(|rule| format!("{BY_RULE} {}: {}", rule.id, rule.allows));
        let at_once = match (self.yes && !question.is_about_grants(), &self.person) {
            _ if by_rule.is_some() => by_rule.as_deref().map(|reason| (true, reason)),
            (true, _) => Some((true, BY_FLAG)),
            (false, Person::Nobody) => {
                Some((false, "denied: nobody to ask, and --yes was not given"))
            }
            (false, Person::Terminal | Person::Client(_)) => None,
        };
        if let Some((granted, reason)) = at_once {
            let decision = self.store(&question, granted, reason, None)?;
            return Ok(Some((question, decision)));
        }
        if self.asking.is_some() {
            if self.waiting.len() >= WAITING_MAX {
                return Err(Error::internal(format!(
                    "more than {WAITING_MAX} questions wait"
                )));
            }
            self.waiting.push_back(question);
        } else {
            self.start(question, root)?;
        }
        Ok(None)
    }

    /// Goes on with the questions that wait, after one was answered.
    ///
    /// # Errors
    /// As [`Approver::ask`].
    pub(crate) fn next(
        &mut self,
        root: &Path,
    ) -> Result<Option<(ApprovalPrompt, Decision)>, Error> {
        if self.asking.is_some() {
            return Ok(None);
        }
        self.waiting
            .pop_front()
            .map_or(Ok(None), |question| self.ask(question, root))
    }

    /// True when somebody would answer a question about grants. A client that said `--yes` expects no question.
    pub(crate) fn can_ask_for_grants(&self) -> bool {
        matches!(self.person, Person::Terminal) || self.shows_changes()
    }

    /// True when a question would go to a client, which draws whole files itself.
    pub(crate) fn shows_changes(&self) -> bool {
        !self.yes && matches!(self.person, Person::Client(_))
    }

    /// What was decided about a call, in this run or an earlier one.
    pub(crate) fn decision(&self, call_id: &str) -> Option<Decision> {
        self.state.decision(call_id)
    }

    /// Takes back the cluster's question about a call, which was answered elsewhere; true when it was open here.
    pub(crate) fn withdraw(&mut self, call_id: &str) -> bool {
        let is_it =
            |question: &ApprovalPrompt| question.call_id == call_id && question.call.is_none();
        let waiting = self.waiting.len();
        self.waiting.retain(|question| !is_it(question));
        let was_shown = self.asking.take_if(|question| is_it(question)).is_some();
        if was_shown && matches!(self.person, Person::Terminal) {
            // a half-typed yes is not for the next question
            let _may_be_gone = tcflush(std::io::stdin(), QueueSelector::IFlush);
        }
        was_shown || self.waiting.len() < waiting
    }

    /// Makes an answer from elsewhere this machine's own.
    pub(crate) fn adopt(&self, decision: &Decision) -> Result<(), Error> {
        self.state.remember_decision(decision)
    }

    /// The answer of the person; never while nothing is asked. Cancel-safe.
    ///
    /// # Errors
    /// When it cannot be stored.
    pub(crate) async fn answered(&mut self) -> Result<(ApprovalPrompt, Decision), Error> {
        loop {
            if self.reader.is_none() && self.asking.is_none() {
                std::future::pending::<()>().await;
            }
            let person = self.person.clone();
            let reader = self
                .reader
                .get_or_insert_with(|| tokio::task::spawn_blocking(move || person.answer()));
            let choice = reader.await.ok().flatten();
            self.reader = None;
            let names_calls = matches!(self.person, Person::Client(_));
            let is_meant = |question: &mut ApprovalPrompt| {
                !names_calls
                    || choice
                        .as_ref()
                        .is_none_or(|choice| choice.call_id == question.call_id)
            };
            if let Some(question) = self.asking.take_if(is_meant) {
                let words = choice.map(|choice| choice.words.trim().to_lowercase());
                return self
                    .decide(&question, &words.unwrap_or_default())
                    .map(|decision| (question, decision));
            }
        }
    }

    fn decide(&mut self, question: &ApprovalPrompt, words: &str) -> Result<Decision, Error> {
        let numbers = words
            .strip_prefix("hunks ")
            .filter(|_| question.is_divisible());
        let numbers =
            numbers.map(|numbers| Vec::from_iter(numbers.split(' ').flat_map(str::parse)));
        let partial = numbers.and_then(|numbers| PartialEdit::of(&question.changes, &numbers));
        let reason = match (words, question.rule(), &partial) {
            (_, _, Some(partial)) => {
                format!("{IN_PART} {}", partial.declined())
            }
            ("y" | "yes", ..) => "approved by the person".to_owned(),
            ("a" | "all", ..) if question.is_about_grants() => "approved by the person".to_owned(),
            ("a" | "all", ..) => {
                self.yes = true;
                "approved by the person, with the rest of this command".to_owned()
            }
            ("r" | "rule", Some(rule), _) => {
                rule.store(&self.state, now_unix_ms())?;
                format!(
                    "approved by the person, who made the rule {}: {}",
                    rule.id, rule.allows
                )
            }
            _ => return self.store(question, false, "denied by the person", None),
        };
        self.store(question, true, &reason, partial)
    }

    fn start(&mut self, question: ApprovalPrompt, root: &Path) -> Result<(), Error> {
        let preview = if question.is_about_grants() {
            question.arguments.clone()
        } else {
            preview(
                &question.tool,
                &question.arguments,
                Some(root),
                self.output.side_theme,
            )
        };
        if matches!(self.person, Person::Client(_)) {
            self.output.line(&question.line(&preview))?;
        } else {
            self.ask_terminal(&question, &preview);
        }
        self.asking = Some(question);
        Ok(())
    }

    /// With `--quiet`, too: nobody can agree to what is not shown.
    fn ask_terminal(&self, question: &ApprovalPrompt, preview: &str) {
        let rule = question
            .rule()
            .map(|rule| format!("[r]ule: always {}, ", printable(&rule.allows)));
        let all = if question.is_about_grants() {
            ""
        } else {
            "[a]ll of this command, "
        };
        let text = format!(
            "{}? [y]es, {all}{}[N]o: ",
            wording(&question.tool),
            rule.unwrap_or_default()
        );
        let text = self.output.side_theme.strong(&text);
        self.output
            .question(&format!("{}\n{text}", preview.trim_end_matches('\n')));
    }

    fn store(
        &self,
        question: &ApprovalPrompt,
        granted: bool,
        reason: &str,
        partial: Option<PartialEdit>,
    ) -> Result<Decision, Error> {
        let decision = Decision {
            call_id: question.call_id.clone(),
            granted,
            reason: reason.to_owned(),
            partial,
        };
        self.state.remember_decision(&decision)?;
        Ok(decision)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn question(call_id: &str) -> ApprovalPrompt {
        ApprovalPrompt {
            call_id: call_id.into(),
            tool: "edit_file".into(),
            arguments: "{}".into(),
            reason: String::new(),
            call: None,
            changes: Vec::new(),
        }
    }

    fn decide(yes: bool, state: &ProjectState, call_id: &str) -> Decision {
        let environment = Environment::default();
        let output = Output::new(&environment, false, true, true);
        let mut approver = Approver::new(yes, Person::Nobody, &output, state.clone());
        let answer = approver
            .ask(question(call_id), Path::new("/"))
            .expect("stored");
        answer.expect("answered at once").1
    }

    #[test]
    fn nobody_there_means_no_and_yes_means_yes() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = ProjectState::open(dir.path()).expect("a state");
        assert!(!decide(false, &state, "c-1").granted);
        let by_flag = decide(true, &state, "c-2");
        assert!(by_flag.granted && is_local_grant(&by_flag.reason));
    }

    #[test]
    fn an_answer_is_never_changed_by_a_later_run() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = ProjectState::open(dir.path()).expect("a state");
        assert!(decide(true, &state, "c-1").granted);
        assert!(
            decide(false, &state, "c-1").granted,
            "an applied change must not be reported as denied"
        );
        assert!(!decide(false, &state, "c-2").granted);
        assert!(!decide(true, &state, "c-2").granted);
    }
}
