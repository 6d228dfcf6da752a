//! Carries out what was decided about calls, and keeps one question open at a time.

use super::Driver;
use crate::calls::CallAction;
use crate::tool_host::HostEvent;
use crate::{Asking, Decision, Frontend, Notice, PersonChoice, request_id};
use aiex_proto::v1::{ApprovalAnswer, PlanApproval, ToolResult};
use aiex_tools::ToolOutcome;

impl<F: Frontend> Driver<F> {
    pub(crate) async fn act(&mut self) -> Result<(), F::Error> {
        for action in self.calls.actions()? {
            self.await_radar_before(&action).await?;
            match action {
                CallAction::Prepare(..) | CallAction::Offer(_) | CallAction::Ask(_)
                    if self.is_leaving => {}
                CallAction::Prepare(call, restrictions, is_auto_mode) => {
                    self.host.prepare(call, restrictions, is_auto_mode)?;
                }
                CallAction::Run(call, restrictions, prepared) => {
                    self.host.run_under(call, restrictions, prepared)?;
                }
                CallAction::Offer(offer) => self.stream.offer_plan(offer),
                CallAction::Ask(question) => self.ask(Asking::Call(question))?,
                CallAction::Withdraw(call_id) => self.withdraw(&call_id)?,
                CallAction::Decided { tool, decision } => {
                    if !decision.granted {
                        self.progress.note_denied();
                    }
                    self.frontend.show(Notice::Decided {
                        tool: &tool,
                        decision: &decision,
                    })?;
                }
                CallAction::Answer(decision, plan) => self.answer(decision, plan),
                CallAction::ApproveForOther(decision) => self.approve_for_other(decision).await,
                CallAction::Refused { call, reason, plan } => {
                    if self.config.limits.dry_run {
                        self.progress.note_only_shown();
                    }
                    self.frontend.show(Notice::Refused {
                        call: &call,
                        reason: &reason,
                        plan: plan.as_ref(),
                    })?;
                }
                CallAction::Reply(call_id, mut outcome) => {
                    let tree = self.frontend.before_outcome(&mut outcome).await?;
                    self.reply(call_id, &outcome, tree);
                }
            }
        }
        Ok(())
    }

    pub(super) fn host_event(&mut self, event: HostEvent) -> Result<(), F::Error> {
        // the call has gone on without an answer
        if let Some((id, _)) = self.offer.take() {
            self.withdraw(&id)?;
        }
        match event {
            HostEvent::Prepared(call_id, preparation) => self.calls.prepared(&call_id, preparation),
            HostEvent::Outdated(call_id) => self.calls.outdated(&call_id),
            HostEvent::Finished(finished) => {
                if let Some(warning) = &finished.warning {
                    self.frontend.show(Notice::Warning(warning))?;
                }
                self.calls.reply(&finished.call_id, finished.outcome);
            }
            HostEvent::Offer(offer) if self.config.asks_for_grants && !self.is_leaving => {
                let (id, grants) = (request_id(), offer.grants.clone());
                self.offer = Some((id.clone(), offer));
                self.ask(Asking::Grants { id, grants })?;
            }
            HostEvent::Offer(_) => {}
        }
        Ok(())
    }

    pub(super) fn chosen(&mut self, choice: PersonChoice) -> Result<(), F::Error> {
        match self.questions.pop_front() {
            Some(Asking::Call(question)) => self.calls.chosen(&question.call.call_id, choice)?,
            Some(Asking::Grants { .. }) => {
                if let Some((_, offer)) = self.offer.take() {
                    offer.answer(matches!(choice, PersonChoice::Yes | PersonChoice::All));
                }
            }
            None => return Ok(()),
        }
        self.ask_first()
    }

    /// At most two wait: one about a call, one about grants.
    fn ask(&mut self, asking: Asking) -> Result<(), F::Error> {
        self.questions.push_back(asking);
        if self.questions.len() == 1 {
            self.ask_first()?;
        }
        Ok(())
    }

    fn ask_first(&mut self) -> Result<(), F::Error> {
        self.questions
            .front()
            .map_or(Ok(()), |first| self.frontend.ask(first))
    }

    fn withdraw(&mut self, id: &str) -> Result<(), F::Error> {
        let was_open = self.questions.front().is_some_and(|it| it.id() == id);
        self.questions.retain(|it| it.id() != id);
        if was_open {
            self.frontend.withdraw();
            self.ask_first()?;
        }
        Ok(())
    }

    /// If that call fails, the stream carries the yes, and the other terminal asks its own person, too.
    async fn approve_for_other(&mut self, decision: Decision) {
        let Decision {
            call_id,
            plan,
            reason,
            ..
        } = decision.clone();
        let change = aiex_contract::SessionChange::ApprovePlan {
            call_id,
            plan: plan.clone(),
            reason,
        };
        let request = aiex_proto::v1::UpdateSessionRequest {
            session_id: self.config.session_id.clone(),
            change_json: serde_json::json!(change).to_string(),
        };
        if self.client.update(request).await.is_err() {
            self.answer(decision, Some(plan));
        }
    }

    fn answer(&mut self, decision: Decision, plan: Option<String>) {
        let Decision {
            call_id,
            granted,
            reason,
            ..
        } = decision;
        self.answers_in_doubt += 1;
        match plan.filter(|_| granted) {
            Some(plan_digest) => self.stream.approve_plan(PlanApproval {
                call_id,
                plan_digest,
                reason,
            }),
            None => self.stream.answer_approval(ApprovalAnswer {
                call_id,
                granted,
                reason,
            }),
        }
    }

    fn reply(&mut self, call_id: String, outcome: &ToolOutcome, tree: Option<String>) {
        self.progress
            .note_verdict(&call_id, outcome.verdict.as_ref());
        self.answered.insert(call_id.clone());
        let mut outcome = serde_json::json!(outcome);
        if let Some(tree) = tree {
            outcome[aiex_contract::background::TREE_FIELD] = tree.into();
        }
        let outcome_json = outcome.to_string();
        self.stream.tool_result(ToolResult {
            call_id,
            outcome_json,
        });
    }
}
