//! The next step of the call whose turn it is.

use super::{CallAction, CallStage, Calls, OwnPlan, QueuedCall, Standing};
use crate::tool_host::{denied, failed};
use crate::{CallQuestion, Decision, Error, Mode};
use aiex_contract::background::WORKER;
use aiex_contract::{CallPlan, PlannedEffect};
use aiex_proto::v1::PlanOffer;
use aiex_tool_calls::needs_approval;
use aiex_tools::PreparedCall;
use std::sync::Arc;

/// Plans of one call that were out of date before it is given up.
const OUTDATED_MAX: u32 = 8;
const KEEPS_CHANGING: &str = "nothing was changed: the files of this change keep changing while it waits\nhint: stop the program that writes these files, then try again";
const NOW_PLANNING: &str = "not run: the user has switched to plan mode\nhint: change nothing more, and answer with a plan for the rest";
const STARTED_ELSEWHERE: &str = "not run again: this call was approved for another machine or state directory and may have run there; its effect is unknown\nhint: look at the state of the project, then call again with a new id";

/// What happens next to a call that does nothing right now.
enum CallStep {
    Prepare,
    Refuse(String),
    Fail(String),
    Offer(String),
    Ask(Box<CallQuestion>),
    Allow(Box<CallQuestion>),
    /// Its tool needs no approval, and its guards have nothing to ask.
    Run,
}

impl Calls {
    /// False when there is nothing to do until more is heard.
    pub(super) fn step(&mut self) -> Result<bool, Error> {
        let Some(queued) = self.queue.front() else {
            return Ok(false);
        };
        if !matches!(queued.stage, CallStage::Idle) || matches!(queued.standing, Standing::Nothing)
        {
            return Ok(false);
        }
        let (step, call) = (self.next_step(queued), queued.call.clone());
        let Some(queued) = self.queue.front_mut() else {
            return Ok(false);
        };
        match step {
            CallStep::Prepare => {
                queued.stage = CallStage::Preparing;
                let restrictions = queued.restrictions.clone().unwrap_or_default();
                self.actions.push(CallAction::Prepare(
                    call,
                    restrictions,
                    self.approver.answers_by_auto_mode(),
                ));
            }
            CallStep::Refuse(reason) => {
                let plan = queued.prepared().map(|it| it.effect.clone());
                let (call_id, outcome) = (call.call_id.clone(), denied(&reason));
                self.actions
                    .push(CallAction::Refused { call, reason, plan });
                self.reply(&call_id, outcome);
            }
            CallStep::Fail(reason) => self.reply(&call.call_id, failed(&reason)),
            CallStep::Offer(plan_json) => {
                queued.standing = Standing::Nothing;
                let call_id = call.call_id;
                self.actions
                    .push(CallAction::Offer(PlanOffer { call_id, plan_json }));
            }
            CallStep::Run => {
                queued.stage = CallStage::Running;
                self.actions.push(CallAction::Run(
                    call,
                    queued.restrictions.clone().unwrap_or_default(),
                    queued.prepared().cloned(),
                ));
            }
            CallStep::Allow(question) => {
                let decision = self.approver.allow_read_only(&question)?;
                self.carry_out(decision);
            }
            CallStep::Ask(question) => match self.approver.at_once(&question)? {
                Some(decision) => self.carry_out(decision),
                None => {
                    queued.stage = CallStage::Asking(question.clone());
                    self.actions.push(CallAction::Ask(question));
                }
            },
        }
        Ok(true)
    }

    /// Answers the cluster if it asks; else runs the call, or says that it was denied.
    pub(super) fn carry_out(&mut self, decision: Decision) {
        let Some(queued) = self
            .queue
            .iter_mut()
            .find(|it| it.call.call_id == decision.call_id)
        else {
            return;
        };
        let tool = queued.call.name.clone();
        self.actions.push(CallAction::Decided {
            tool,
            decision: decision.clone(),
        });
        match &queued.standing {
            Standing::Answer(request)
                if decision.counts_elsewhere
                    && !request.is_for_planner
                    && !request.plan_digest.is_empty() =>
            {
                queued.standing = Standing::Nothing;
                self.actions.push(CallAction::ApproveForOther(decision));
            }
            Standing::Answer(request) => {
                let recorded = Some(request.plan_digest.clone()).filter(|it| !it.is_empty());
                queued.standing = Standing::Nothing;
                self.actions.push(CallAction::Answer(decision, recorded));
            }
            Standing::Outcome
                if let Some(reason) = self.head.refusal.clone().filter(|_| decision.granted) =>
            {
                self.reply(&decision.call_id, failed(&reason));
            }
            Standing::Outcome if decision.granted => {
                queued.stage = CallStage::Running;
                let (mut call, mut prepared) = (queued.call.clone(), queued.prepared().cloned());
                if let Some(partial) = &decision.partial {
                    call = partial.call(call.call_id);
                    prepared = prepared
                        .map(|all| Arc::new(all.reduced_to(partial.of_changes(all.changes()))));
                }
                if decision.is_unasked {
                    prepared = prepared.map(|prepared| Arc::new(prepared.unasked()));
                }
                let restrictions = queued.restrictions.clone().unwrap_or_default();
                self.actions
                    .push(CallAction::Run(call, restrictions, prepared));
            }
            Standing::Outcome => self.reply(&decision.call_id, denied(&decision.reason)),
            Standing::Nothing => {}
        }
    }

    fn next_step(&self, queued: &QueuedCall) -> CallStep {
        let request = match &queued.standing {
            Standing::Answer(request) => Some(request),
            Standing::Nothing | Standing::Outcome => None,
        };
        let mut question = Box::new(CallQuestion {
            call: queued.call.clone(),
            reason: request.map(|it| it.reason.clone()).unwrap_or_default(),
            plan: None,
            digest: String::new(),
            changes: Vec::new(),
            is_repeated: queued.outdated > 0,
            open_needs: Vec::new(),
            cautions: Vec::new(),
            is_confined: false,
            is_irreversible: false,
        });
        let only_reads = queued
            .prepared()
            .is_some_and(|prepared| is_read_only(&prepared.effect));
        if let Some(reason) = self.limits.refusal_of(&queued.call.name, only_reads) {
            let is_to_be_shown = self.limits.dry_run && matches!(queued.plan, OwnPlan::None);
            return if is_to_be_shown {
                CallStep::Prepare
            } else {
                CallStep::Refuse(reason)
            };
        }
        // another executor has the call, and this person is asked like anybody else
        if let Some(request) = request.filter(|it| !it.is_for_planner && !it.plan_digest.is_empty())
        {
            let plan = serde_json::from_str::<CallPlan>(&request.plan_json);
            question.plan = plan.ok().map(|it| it.effect);
            question.digest.clone_from(&request.plan_digest);
            return CallStep::Ask(question);
        }
        let (prepared, json, digest) = match &queued.plan {
            OwnPlan::None if queued.outdated > OUTDATED_MAX => {
                return CallStep::Fail(KEEPS_CHANGING.to_owned());
            }
            OwnPlan::None => return CallStep::Prepare,
            OwnPlan::Postponed => return CallStep::Ask(question),
            OwnPlan::Made {
                prepared,
                json,
                digest,
            } => (prepared, json, digest),
        };
        let recorded = match request {
            Some(request) => request.records_plans.then_some(&*request.plan_digest),
            None if self.may_have_run_elsewhere(&queued.call.call_id, prepared) => {
                return CallStep::Fail(STARTED_ELSEWHERE.to_owned());
            }
            None => self.history.digest(&queued.call.call_id),
        };
        let is_harmless = only_reads || !needs_approval(&queued.call.name);
        if request.is_none() && !needs_approval(&queued.call.name) && prepared.cautions.is_empty() {
            return CallStep::Run;
        }
        if let Some(reason) = &self.head.refusal {
            return CallStep::Fail(reason.clone());
        }
        let is_undecided = || self.approver.decision(&queued.call.call_id).is_none();
        if self.approver.mode() == Mode::Plan && !is_harmless && is_undecided() {
            return CallStep::Fail(NOW_PLANNING.to_owned());
        }
        if recorded.is_some_and(|recorded| recorded != digest) {
            return CallStep::Offer(json.clone());
        }
        question.digest.clone_from(digest);
        self.step_of_plan(question, prepared)
    }

    fn step_of_plan(&self, mut question: Box<CallQuestion>, prepared: &PreparedCall) -> CallStep {
        question.plan = Some(prepared.effect.clone());
        question.changes = prepared.changes();
        question.cautions.clone_from(&prepared.cautions);
        question.is_irreversible = !prepared.reasons_to_ask.is_empty();
        // A command that auto mode tried and reverted is planned again too, but the user has not answered it before.
        question.is_repeated &= !question.is_irreversible;
        question.is_confined =
            prepared.is_confined && !self.guarded.contains(&question.call.call_id);
        question.open_needs = self
            .approver
            .open_needs(&prepared.effect, question.is_confined);
        if self.needs_no_question(&question) {
            return CallStep::Allow(question);
        }
        CallStep::Ask(question)
    }

    fn needs_no_question(&self, own: &CallQuestion) -> bool {
        let is_scratch = !own.changes.is_empty()
            && own
                .changes
                .iter()
                .all(|change| change.path.starts_with(aiex_tools::SCRATCH));
        (is_scratch || own.plan.as_ref().is_some_and(is_read_only))
            && own.cautions.is_empty()
            && !self.guarded.contains(&own.call.call_id)
    }

    /// For an approved call that the ledger here does not know.
    fn may_have_run_elsewhere(&self, call_id: &str, prepared: &PreparedCall) -> bool {
        // when a session moves, the node itself ends the calls that may have run
        if self.own_name == WORKER
            || self
                .history
                .plan(call_id)
                .is_some_and(|it| it.made_by == WORKER)
        {
            return false;
        }
        let Some(recorded) = self.history.plan(call_id) else {
            let is_known =
                self.history.was_decided_live(call_id) || self.approver.decision(call_id).is_some();
            // without a recorded plan, nothing tells whether an edit is in the file already
            let edits = self.history.decided_earlier.contains(call_id)
                && prepared
                    .changes()
                    .iter()
                    .any(|it| it.before.is_some() && it.after.is_some());
            return (edits || !prepared.is_repeatable) && !is_known;
        };
        let is_applied = match (&recorded.effect, &prepared.effect) {
            (PlannedEffect::Change { files: then }, PlannedEffect::Change { files: now }) => {
                let then = then.iter().map(|file| (&file.path, &file.after));
                then.eq(now.iter().map(|file| (&file.path, &file.before)))
            }
            _ => false,
        };
        recorded.made_by != self.own_name && (is_applied || !prepared.is_repeatable)
    }
}

const fn is_read_only(effect: &PlannedEffect) -> bool {
    matches!(
        effect,
        PlannedEffect::Command {
            read_only: true,
            ..
        }
    )
}

impl QueuedCall {
    pub(super) const fn prepared(&self) -> Option<&Arc<PreparedCall>> {
        match &self.plan {
            OwnPlan::Made { prepared, .. } => Some(prepared),
            OwnPlan::None | OwnPlan::Postponed => None,
        }
    }
}
