//! Who answers questions, and how an answer is read.

use crate::environment::Environment;
use crate::output::Output;
use std::sync::mpsc::Receiver;
use std::sync::{Arc, Mutex};

/// Who answers what neither `--yes` nor an earlier run has answered.
#[derive(Debug, Clone)]
pub(crate) enum Person {
    Nobody,
    Terminal,
    /// The client of a served request; it names the call it answers.
    Client(Arc<Mutex<Receiver<ApprovalChoice>>>),
}

/// What a client says to a question, in the words of the terminal: `yes`, `all`, `rule`, `hunks 1 3`; anything else is no.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ApprovalChoice {
    pub(crate) call_id: String,
    pub(crate) words: String,
    /// The digest of the plan that was shown; an answer to another one is dropped.
    pub(crate) plan: Option<String>,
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

    /// The next answer, in lower case.
    pub(crate) async fn words(self) -> Option<String> {
        let answer = tokio::task::spawn_blocking(move || self.answer()).await;
        Some(answer.ok()??.words.trim().to_lowercase())
    }

    /// The same for one question. A client's late answer to another one is dropped.
    pub(crate) async fn words_about(self, call_id: &str) -> Option<String> {
        let call_id = call_id.to_owned();
        let answer = tokio::task::spawn_blocking(move || self.answer_to(&call_id)).await;
        Some(answer.ok()??.words.trim().to_lowercase())
    }

    fn answer_to(&self, call_id: &str) -> Option<ApprovalChoice> {
        std::iter::from_fn(|| self.answer())
            .find(|answer| matches!(self, Self::Terminal) || answer.call_id == call_id)
    }

    /// Waits for the next answer; `None` when none will come. One from the terminal names no call. Blocks.
    pub(crate) fn answer(&self) -> Option<ApprovalChoice> {
        match self {
            Self::Nobody => None,
            Self::Terminal => {
                let mut words = String::new();
                std::io::stdin().read_line(&mut words).ok()?;
                Some(ApprovalChoice {
                    words,
                    ..Default::default()
                })
            }
            Self::Client(answers) => answers.lock().ok()?.recv().ok(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_late_yes_to_another_question_confirms_nothing() {
        let (client, answers) = std::sync::mpsc::channel();
        for (call_id, words) in [("earlier", "yes"), ("grant", "no")] {
            let answer = ApprovalChoice {
                call_id: call_id.to_owned(),
                words: words.to_owned(),
                plan: None,
            };
            client.send(answer).unwrap();
        }
        let person = Person::Client(Arc::new(Mutex::new(answers)));
        assert_eq!(person.answer_to("grant").unwrap().words, "no");
    }
}
