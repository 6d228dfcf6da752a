//! Asks the person before something changes. Every answer is stored before it has an effect.
//!
//! Answers come from `--yes`, from an earlier run, or from a person: a line typed at the terminal, or what a served
//! client sends. Without any of them the answer is no.

use crate::environment::Environment;
use crate::error::Error;
use crate::output::Output;
use crate::present::preview::preview;
use crate::project_state::{Decision, ProjectState};
use aiex_tools::ToolCall;
use serde_json::json;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};
use tokio::task::JoinHandle;

/// Questions that may wait behind the one being asked.
const WAITING_MAX: usize = 256;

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
}

/// Who answers what neither `--yes` nor an earlier run has answered.
#[derive(Debug, Clone)]
pub(crate) enum Person {
    Nobody,
    Terminal,
    /// The client of a served request; it names the call it answers.
    Client(Arc<Mutex<Receiver<ApprovalChoice>>>),
}

/// What a client says to a question, in the words of the terminal: `yes`, `all`, anything else is no.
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

    /// Waits for the answer to the call; `None` when none will come. Blocks.
    fn answer(&self, call_id: &str) -> Option<String> {
        match self {
            Self::Nobody => None,
            Self::Terminal => {
                let mut line = String::new();
                std::io::stdin().read_line(&mut line).ok().map(|_| line)
            }
            Self::Client(answers) => {
                let answers = answers.lock().ok()?;
                let answer = answers.iter().find(|answer| answer.call_id == call_id)?;
                Some(answer.words)
            }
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
    /// The question at the terminal and the thread that reads the line.
    asking: Option<(ApprovalPrompt, JoinHandle<Option<String>>)>,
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
        let at_once = match (self.yes, &self.person) {
            (true, _) => Some((true, "approved with --yes")),
            (false, Person::Nobody) => {
                Some((false, "denied: nobody to ask, and --yes was not given"))
            }
            (false, Person::Terminal | Person::Client(_)) => None,
        };
        if let Some((granted, reason)) = at_once {
            let decision = self.store(&question, granted, reason)?;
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

    /// The answer of the person; never while nothing is asked. Cancel-safe. `None` when it could not be
    /// stored, in which case the question stays unanswered.
    pub(crate) async fn answered(&mut self) -> Option<(ApprovalPrompt, Decision)> {
        let line = match &mut self.asking {
            Some((_, reader)) => reader.await.ok().flatten(),
            None => std::future::pending().await,
        };
        let (question, _) = self.asking.take()?;
        let answer = line.unwrap_or_default().trim().to_lowercase();
        let (granted, reason) = match answer.as_str() {
            "y" | "yes" => (true, "approved by the person"),
            "a" | "all" => {
                self.yes = true;
                (
                    true,
                    "approved by the person, with the rest of this command",
                )
            }
            _ => (false, "denied by the person"),
        };
        let decision = self.store(&question, granted, reason).ok()?;
        Some((question, decision))
    }

    fn start(&mut self, question: ApprovalPrompt, root: &Path) -> Result<(), Error> {
        let theme = self.output.side_theme;
        let preview = preview(&question.tool, &question.arguments, root, theme);
        if matches!(self.person, Person::Client(_)) {
            self.output.line(&json!({
                "type": "question", "call_id": question.call_id, "name": question.tool,
                "reason": question.reason, "preview": preview,
            }))?;
        } else {
            self.ask_terminal(&question, &preview);
        }
        let (person, call_id) = (self.person.clone(), question.call_id.clone());
        let reader = tokio::task::spawn_blocking(move || person.answer(&call_id));
        self.asking = Some((question, reader));
        Ok(())
    }

    /// With `--quiet`, too: nobody can agree to what is not shown.
    fn ask_terminal(&self, question: &ApprovalPrompt, preview: &str) {
        let asked = match question.tool.as_str() {
            "run_command" => "Run this command".to_owned(),
            "write_file" | "edit_file" | "edit_files" => "Make this change".to_owned(),
            tool if question.reason.is_empty() => format!("Allow {tool}"),
            tool => format!("Allow {tool} ({})", question.reason),
        };
        let text = format!("{asked}? [y]es, [a]ll of this command, [N]o: ");
        let text = self.output.side_theme.strong(&text);
        self.output
            .question(&format!("{}\n{text}", preview.trim_end_matches('\n')));
    }

    fn store(
        &self,
        question: &ApprovalPrompt,
        granted: bool,
        reason: &str,
    ) -> Result<Decision, Error> {
        let decision = Decision {
            call_id: question.call_id.clone(),
            granted,
            reason: reason.to_owned(),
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
        assert!(decide(true, &state, "c-2").granted);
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
