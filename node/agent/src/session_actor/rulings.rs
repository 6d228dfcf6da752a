//! Holds open tool calls to the cluster's policy, again and again until an executor has them: a call may wait for hours.

use super::SessionActor;
use super::append_events::Staged;
use super::steps::not_run;
use crate::error::Error;
use crate::offline_fallback::speaker;
use aiex_llm::OFFLINE;
use aiex_policy::{Approvals, Deed, PolicyDecision};
use aiex_session::{Actor, Command, ErrorCode, Event, OpenToolCall, RESTRICTIONS_TERM, TurnEnd};

const TOO_OLD: &str =
    "the policy has rules about files, which this version of aiex cannot enforce; upgrade it";

/// Bytes of decisions that share the append of their calls; more are recorded one by one.
const STAGED_BYTES_MAX: usize = 128 << 10;

impl SessionActor {
    /// Decides about calls that were staged just now, so that the records need no entries of their own.
    pub(super) fn stage_rulings(&mut self, staged: &mut Staged) {
        let (Some(enforcer), Some(turn)) = (&self.dependencies.enforcer, &self.state.turn) else {
            return;
        };
        let (driver, mut bytes) = (self.state.access.driver(&self.state.owner), 0);
        for call in &turn.open_tool_calls {
            let deed = Deed::of_call(&call.name, &call.arguments);
            let ruling = enforcer.decide(driver, &self.state.project, deed);
            let recorded = enforcer.without_secrets(&self.dependencies.gateway, driver, &ruling);
            let record = enforcer.audit_record(self.session, &call.call_id, &recorded);
            bytes += serde_json::to_vec(&record).map_or(0, |json| json.len());
            if bytes > STAGED_BYTES_MAX {
                return;
            }
            staged.decisions.push(record);
            self.rulings.insert(call.call_id.clone(), ruling);
        }
    }

    /// Records each new decision, and answers the calls that are denied; true when there were some.
    pub(super) async fn apply_rulings(&mut self) -> Result<bool, Error> {
        let (Some(enforcer), Some(turn)) = (&self.dependencies.enforcer, &self.state.turn) else {
            return Ok(false);
        };
        let (driver, mut denials) = (self.state.access.driver(&self.state.owner), Vec::new());
        let mut stricter = Vec::new();
        for call in turn
            .open_tool_calls
            .iter()
            .filter(|call| !self.dispatched.contains_key(&call.call_id))
        {
            let ruling = enforcer.decide(driver, &self.state.project, deed_of(call));
            let known = self.rulings.insert(call.call_id.clone(), ruling.clone());
            // the terms came from its arguments, and its plan says more
            let is_replanned = call.approval.is_none()
                && known.as_ref().is_some_and(|it| {
                    matches!(it.decision, PolicyDecision::Approve(_))
                        && it.request.deed != ruling.request.deed
                });
            let is_new = known.is_none_or(|known| {
                known.summary() != ruling.summary() || known.request.who != ruling.request.who
            });
            if is_new {
                let recorded =
                    enforcer.without_secrets(&self.dependencies.gateway, driver, &ruling);
                let record = enforcer.audit_record(self.session, &call.call_id, &recorded);
                enforcer.record(self.session, record).await?;
            }
            let reason = match ruling.decision {
                PolicyDecision::Deny { explanation } => explanation,
                PolicyDecision::Approve(wanted)
                    if (is_new || is_replanned) && self.was_put_to_fewer(call, &wanted) =>
                {
                    if is_replanned {
                        let terms = wanted.terms(self.dependencies.clock.now_unix_ms());
                        stricter.push(Event::ApprovalRequested {
                            turn: turn.number,
                            call_id: call.call_id.clone(),
                            terms,
                        });
                        continue;
                    }
                    format!(
                        "{} now requires different approvals; ask again",
                        wanted.explanation
                    )
                }
                _ if self.cannot_enforce(call) => TOO_OLD.to_owned(),
                _ => continue,
            };
            denials.push(not_run(call.call_id.clone(), "denied", reason.clone()));
            // a model may find another way; the offline engine has none
            if speaker(turn) == OFFLINE {
                let end = TurnEnd::Failed {
                    code: ErrorCode::PermissionDenied,
                    message: reason,
                    hint: "see: aiex show policy".to_owned(),
                };
                denials.push(Command::FinishTurn { end });
                break;
            }
        }
        self.commit(stricter, &Actor::Node).await?;
        if denials.is_empty() {
            return Ok(false);
        }
        self.commands(denials).await.map(|()| true)
    }

    /// True when the call's terms were set, or it was granted, before these people had to agree.
    fn was_put_to_fewer(&self, call: &OpenToolCall, wanted: &Approvals) -> bool {
        if call.approval.is_none() && !self.state.access.approvals.contains_key(&call.call_id) {
            return false;
        }
        let was_asked = call
            .terms
            .as_ref()
            .is_some_and(|(terms, _)| wanted.are_met_by(terms));
        !was_asked && (wanted.people > 1 || !wanted.from.is_empty())
    }

    /// True when the executor that would get the call would ignore its restrictions.
    pub(super) fn cannot_enforce(&self, call: &OpenToolCall) -> bool {
        let restrictions = self
            .rulings
            .get(&call.call_id)
            .map(|ruling| &ruling.restrictions);
        let executor = self
            .executor_for(&call.name)
            .and_then(|holder| self.clients.get(&holder)?.executor.as_ref());
        restrictions.is_some_and(|it| !it.unreadable.is_empty() || !it.unwritable.is_empty())
            && executor.is_some_and(|it| !it.terms.iter().any(|term| term == RESTRICTIONS_TERM))
    }
}

fn deed_of(call: &OpenToolCall) -> Deed {
    let deed = Deed::of_call(&call.name, &call.arguments);
    match call
        .plan
        .as_ref()
        .and_then(|it| serde_json::from_str::<aiex_contract::CallPlan>(it.text.text()?).ok())
    {
        Some(plan) => deed.with_plan(&plan.effect),
        None => deed,
    }
}
