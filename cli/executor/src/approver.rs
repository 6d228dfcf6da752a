//! Turns `--yes`, rules and a person's choices into decisions. Each is stored before it has an effect, and holds for one
//! plan of one call.

use crate::grants::ProjectGrants;
use crate::hunks::PartialEdit;
use crate::project_state::ProjectState;
use crate::rules::AllowRule;
use crate::{CallQuestion, Error, Mode, SharedMode, now_unix_ms};
use aiex_contract::{Need, PlannedEffect};
use aiex_tools::Grant;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// How the reasons of grants begin that are no person's yes to the whole call. Terminals before 0.4.0 read them.
const BY_FLAG: &str = "approved with --yes";
const BY_RULE: &str = "approved by the rule";
const IN_PART: &str = "approved by the person, without";
const IN_ADVANCE: &str = "approved in advance, with all of this turn";
const BY_MODE: &str = "approved in advance, as edits are accepted";
/// Begins as the former, so that no earlier terminal takes it for a person's yes.
const BY_AUTO: &str = "approved in advance, as edits are accepted and the sandbox is trusted";
/// Given by 0.2.0.
const DRY_RUN: &str = "a dry run";
const OWN_YES: &str = "denied: access beyond the sandbox needs a yes of its own";
/// Characters of an instruction that a reason quotes.
const QUOTED_CHARS_MAX: usize = 2_000;

/// What a person says to a question.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PersonChoice {
    Yes,
    /// Also to the later questions of the turn.
    All,
    /// Also to this command from now on.
    Rule,
    /// Only to the hunks of these numbers, counted from 1.
    Hunks(Vec<usize>),
    No,
    /// No, and do this instead.
    Instead(String),
}

/// The answer about one call.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub call_id: String,
    pub granted: bool,
    pub reason: String,
    /// The digest of the plan that was answered.
    #[serde(default)]
    pub plan: String,
    /// Set when only some hunks were agreed to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partial: Option<PartialEdit>,
    /// A person's yes to all of this very call, which also counts at another terminal.
    #[serde(default)]
    pub counts_elsewhere: bool,
    /// Given at this machine, to a question that showed the needs of the plan.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gives_needs: bool,
    /// Given by auto mode, so the call runs with less.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unasked: bool,
}

/// The answers of one run; its subtasks have clones.
#[derive(Debug, Clone)]
pub struct Approver {
    state: ProjectState,
    yes: bool,
    has_person: bool,
    /// The person said yes to the rest of the turn.
    all: Arc<AtomicBool>,
    mode: SharedMode,
}

impl Approver {
    /// `yes` answers every question about a call. Without it and without a person the answer is no.
    pub fn new(state: ProjectState, yes: bool, has_person: bool) -> Self {
        Self {
            state,
            yes,
            has_person,
            all: Arc::default(),
            mode: SharedMode::default(),
        }
    }

    #[must_use]
    pub fn in_mode(self, mode: SharedMode) -> Self {
        Self { mode, ..self }
    }

    pub(crate) fn mode(&self) -> Mode {
        self.mode.get()
    }

    /// Returns true if auto mode answers the questions that it can. `--yes` answers all of them first.
    pub(crate) fn answers_by_auto_mode(&self) -> bool {
        !self.yes && self.mode() == Mode::Auto
    }

    /// The decision, unless a person has to make it.
    ///
    /// # Errors
    /// When it cannot be stored.
    pub fn at_once(&self, question: &CallQuestion) -> Result<Option<Decision>, Error> {
        let earlier = self.decision(&question.call.call_id);
        if let Some(earlier) = earlier.filter(|it| {
            !it.granted
                || it.plan == question.digest && (it.gives_needs || !question.needs_own_yes())
        }) {
            return Ok(Some(earlier));
        }
        let call = &question.call;
        let rules = AllowRule::allowing(&call.name, &call.arguments, &self.state, now_unix_ms());
        let (granted, reason) = match rules {
            _ if question.needs_own_yes() && self.has_person => return Ok(None),
            _ if question.needs_own_yes() => (false, OWN_YES.to_owned()),
            Some(rules) => {
                let named = rules
                    .iter()
                    .map(|rule| format!("{}: {}", rule.id, rule.allows));
                (
                    true,
                    format!("{BY_RULE} {}", Vec::from_iter(named).join("; ")),
                )
            }
            None if self.yes => (true, BY_FLAG.to_owned()),
            // This comes before a yes to the rest of the turn, which would run the call with fewer protections.
            None if self.mode() == Mode::Auto && question.is_confined && !question.is_repeated => {
                return self
                    .store(Decision {
                        is_unasked: true,
                        ..Decision::of(question, true, BY_AUTO.to_owned())
                    })
                    .map(Some);
            }
            None if self.all.load(Ordering::Relaxed) && may_be_agreed_in_advance(question) => {
                (true, IN_ADVANCE.to_owned())
            }
            None if self.mode() == Mode::AcceptEdits && is_plain_edit(question) => {
                (true, BY_MODE.to_owned())
            }
            None if self.has_person => return Ok(None),
            None => (
                false,
                "denied: nobody to ask, and --yes was not given".to_owned(),
            ),
        };
        self.store(Decision::of(question, granted, reason))
            .map(Some)
    }

    /// The decision that a person's choice comes to; one that the question did not offer is a no.
    ///
    /// # Errors
    /// When it cannot be stored.
    pub fn decide(
        &mut self,
        question: &CallQuestion,
        choice: &PersonChoice,
    ) -> Result<Decision, Error> {
        const YES: &str = "approved by the person";
        const NO: &str = "denied by the person";
        let mut partial = None;
        let granted = match choice {
            PersonChoice::Yes => Ok(YES.to_owned()),
            PersonChoice::All if question.needs_own_yes() => Err(OWN_YES.to_owned()),
            PersonChoice::All => {
                self.all.store(true, Ordering::Relaxed);
                Ok(format!("{YES}, with the rest of this turn"))
            }
            PersonChoice::Rule if !question.grants().is_empty() => {
                ProjectGrants::decide(&self.state, &question.grants(), true)?;
                question
                    .rules()
                    .iter()
                    .try_for_each(|it| it.store(&self.state, now_unix_ms()))?;
                Ok(format!(
                    "{YES}, who chose to always {}",
                    question.lasting_answer().unwrap_or_default()
                ))
            }
            PersonChoice::Rule if question.rules().is_empty() => Err(NO.to_owned()),
            PersonChoice::Rule => {
                let rules = question.rules();
                rules
                    .iter()
                    .try_for_each(|rule| rule.store(&self.state, now_unix_ms()))?;
                let named = rules
                    .iter()
                    .map(|rule| format!("{}: {}", rule.id, rule.allows));
                Ok(format!(
                    "{YES}, who made the rule {}",
                    Vec::from_iter(named).join("; ")
                ))
            }
            PersonChoice::Hunks(numbers) => {
                partial =
                    PartialEdit::of(&question.changes, numbers).filter(|_| question.is_divisible());
                let reason = partial
                    .as_ref()
                    .map(|it| format!("{IN_PART} {}", it.declined()));
                reason.ok_or_else(|| NO.to_owned())
            }
            PersonChoice::No => Err(NO.to_owned()),
            PersonChoice::Instead(text) => Err(format!("{NO}: {text:.QUOTED_CHARS_MAX$}")),
        };
        let is_granted = granted.is_ok();
        self.store(Decision {
            gives_needs: is_granted && question.needs_own_yes(),
            counts_elsewhere: is_granted && partial.is_none(),
            partial,
            ..Decision::of(question, is_granted, granted.unwrap_or_else(|it| it))
        })
    }

    /// See [`CallQuestion::open_needs`].
    pub(crate) fn open_needs(&self, plan: &PlannedEffect, is_confined: bool) -> Vec<Need> {
        // no checkpoint takes a commit back
        let commits_unasked =
            is_confined && self.answers_by_auto_mode() && matches!(plan, PlannedEffect::Commit(_));
        let granted = std::cell::LazyCell::new(|| ProjectGrants::read(&self.state).granted);
        plan.needs()
            .iter()
            .chain(commits_unasked.then_some(&Need::Git))
            .filter(|need| !Grant::of_need(need).is_some_and(|it| granted.contains(&it)))
            .cloned()
            .collect()
    }

    pub(crate) fn allow_read_only(&self, question: &CallQuestion) -> Result<Decision, Error> {
        self.store(Decision::of(
            question,
            true,
            format!("{BY_RULE} for read-only commands"),
        ))
    }

    /// What was decided about a call, in this run or an earlier one.
    pub(crate) fn decision(&self, call_id: &str) -> Option<Decision> {
        self.state.decision(call_id)
    }

    /// Makes an answer from another terminal this machine's own, unless it means something only where it was given.
    pub(crate) fn adopt(&self, decision: &Decision) -> Result<(), Error> {
        if decision.granted && !decision.counts_elsewhere {
            return Ok(());
        }
        self.state.remember_decision(decision)
    }

    fn store(&self, decision: Decision) -> Result<Decision, Error> {
        self.state.remember_decision(&decision).map(|()| decision)
    }
}

impl Decision {
    pub(crate) fn of(question: &CallQuestion, granted: bool, reason: String) -> Self {
        Self {
            call_id: question.call.call_id.clone(),
            granted,
            reason,
            plan: question.digest.clone(),
            partial: None,
            counts_elsewhere: false,
            gives_needs: false,
            is_unasked: false,
        }
    }
}

/// Whether an answer counts here, of a peer before 0.4.0, which says that only by its reason.
pub(crate) fn counts_by_reason(reason: &str) -> bool {
    ![BY_FLAG, BY_RULE, IN_PART, IN_ADVANCE, BY_MODE, DRY_RUN]
        .iter()
        .any(|start| reason.starts_with(start))
}

/// Not what outlasts the turn without an undo, nor where what the person saved meanwhile may be at stake.
fn may_be_agreed_in_advance(question: &CallQuestion) -> bool {
    let outlasts = matches!(
        question.plan,
        Some(
            PlannedEffect::Commit(_)
                | PlannedEffect::Command {
                    background: true,
                    ..
                }
        )
    );
    !question.is_repeated && !question.is_irreversible && !outlasts
}

fn is_plain_edit(question: &CallQuestion) -> bool {
    let Some(PlannedEffect::Change { files }) = &question.plan else {
        return false;
    };
    !question.is_repeated && files.iter().all(|file| file.after.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_tools::ToolCall;

    #[test]
    fn a_yes_holds_for_its_plan_and_a_no_for_good() {
        let dir = tempfile::tempdir().unwrap();
        let state = ProjectState::open(dir.path()).unwrap();
        for (yes, call_id, digest, is_granted) in [
            (true, "a", "1", true),
            (false, "a", "1", true),
            (false, "a", "2", false),
            (false, "b", "1", false),
            (true, "b", "2", false),
        ] {
            let question = CallQuestion {
                call: ToolCall {
                    call_id: call_id.into(),
                    name: "edit_file".into(),
                    arguments: "{}".into(),
                },
                reason: String::new(),
                plan: None,
                digest: digest.into(),
                changes: Vec::new(),
                is_repeated: false,
                open_needs: Vec::new(),
                cautions: Vec::new(),
                is_confined: false,
                is_irreversible: false,
            };
            let decision = Approver::new(state.clone(), yes, false).at_once(&question);
            assert_eq!(
                decision.unwrap().unwrap().granted,
                is_granted,
                "{yes} {call_id} {digest}"
            );
        }
    }
}
