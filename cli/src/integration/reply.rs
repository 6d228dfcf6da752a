//! What the model and the person are told when another agent wants to stop. Runs nothing.

use crate::present::verification_line::ladder;
use crate::theme::Theme;
use aiex_contract::{StepStatus, Verdict, VerdictOutcome};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A model that trades one failure for another is let go after so many rounds.
const BLOCKS_MAX: usize = 5;
/// Both clients cut or set aside a text of more than 10,000.
const TEXT_CHARS_MAX: usize = 9_000;

/// Of one session in one working tree.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct LastStop {
    /// Names the work that the person has had a verdict on.
    pub(crate) told: String,
    /// What the model was last sent back for.
    failures: BTreeSet<String>,
    /// Since the person was last told.
    blocks: usize,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum StopReply {
    /// For the model, which has to go on.
    Block(String),
    /// For the person.
    Tell(String),
}

impl LastStop {
    pub(crate) fn reply(&mut self, key: &str, verdict: &Verdict) -> StopReply {
        let failures = failures(verdict);
        if !failures.is_empty() && failures != self.failures && self.blocks < BLOCKS_MAX {
            self.failures = failures;
            self.blocks += 1;
            self.told.clear();
            return StopReply::Block(format!(
                "Aiex verified this session's changes, and they fail. Fix the cause; do not skip, remove or weaken a test for it. \
                 If the failure is intended or not yours, tell the user and stop.\n\n{}",
                cut(&aiex_tools::describe(verdict))
            ));
        }
        key.clone_into(&mut self.told);
        self.blocks = 0;
        let steps = cut(&ladder(verdict, Theme { enabled: false }));
        StopReply::Tell(match verdict.outcome() {
            VerdictOutcome::Passed => {
                self.failures.clear();
                format!("Aiex: {}\n{steps}", verdict.headline())
            }
            VerdictOutcome::Failed => format!("Aiex: still failing\n{steps}"),
            VerdictOutcome::Unchecked(obstacle) => not_checked(&obstacle.cause, &obstacle.remedy),
            VerdictOutcome::NothingToCheck => {
                not_checked("nothing was compiled or tested", "see: aiex doctor")
            }
        })
    }
}

pub(crate) fn not_checked(cause: &str, remedy: &str) -> String {
    format!("Aiex: not checked: {cause}\n  {remedy}")
}

fn cut(text: &str) -> String {
    match text.chars().count().saturating_sub(TEXT_CHARS_MAX) {
        0 => text.to_owned(),
        more => format!("{text:.TEXT_CHARS_MAX$}\n… {more} more characters"),
    }
}

/// Without the numbers of lines, seeds and times, which differ for the same failure.
fn failures(verdict: &Verdict) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for step in verdict
        .steps
        .iter()
        .filter(|step| step.status == StepStatus::Failed)
    {
        let tests = Vec::from_iter(step.tests.iter().flat_map(|tests| tests.counted()).cloned());
        if tests.is_empty() {
            found.insert(format!(
                "{}: {}",
                step.name,
                step.detail
                    .replace(|letter: char| letter.is_ascii_digit(), "")
            ));
        }
        found.extend(tests);
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_long_verdict_says_what_is_left_out() {
        assert!(cut(&"é".repeat(TEXT_CHARS_MAX + 7)).ends_with("é\n… 7 more characters"));
    }

    /// Each word is a failure, a pass (`+`) or an obstacle (`?`); `B` stands for a block.
    #[test]
    fn the_model_is_sent_back_once_for_each_failure_and_never_for_the_machine() {
        for (stops, replies) in [
            ("a a a", "B--"),
            ("a1 a2 b", "B-B"),
            ("a + a", "B-B"),
            ("? a ? a", "-B--"),
            ("a b a b a b b", "BBBBB-B"),
        ] {
            let mut last = LastStop::default();
            let reply = |word| {
                let status = match word {
                    "+" => "passed",
                    "?" => "skipped",
                    _ => "failed",
                };
                let obstacle = (word == "?").then(|| json!({"cause": "", "remedy": ""}));
                let verdict = json!({"steps": [{"name": "compile", "status": status, "detail": word, "duration_ms": 0, "obstacle": obstacle}]});
                match last.reply(word, &serde_json::from_value(verdict).unwrap()) {
                    StopReply::Block(_) => 'B',
                    StopReply::Tell(text) => {
                        assert_eq!(text.contains("passed"), word == "+", "{text}");
                        '-'
                    }
                }
            };
            assert_eq!(
                String::from_iter(stops.split(' ').map(reply)),
                replies,
                "{stops}"
            );
        }
    }
}
