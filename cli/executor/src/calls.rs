//! The way of a call that needs a yes: planned when its turn comes, recorded, asked about, carried out as planned.
//!
//! It only decides; the driver carries out its [`CallAction`]s. One call is in hand at a time, so that each is planned
//! against the files as the one before left them.

mod head_watch;
mod history;
mod steps;
#[cfg(test)]
mod tests;

use crate::tool_host::{Limits, Preparation, denied};
use crate::{Approver, CallQuestion, Decision, Error, PersonChoice};
use aiex_contract::background::BackgroundEvent;
use aiex_contract::{CallPlan, Event, Need, PlannedEffect, Restrictions};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{ApprovalRequest, PlanOffer};
use aiex_tool_calls::needs_approval;
use aiex_tools::{PreparedCall, ToolCall, ToolOutcome};
use history::CallHistory;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

/// What the driver is to do.
#[derive(Debug)]
pub(crate) enum CallAction {
    /// The last field is true if auto mode may answer the call.
    Prepare(ToolCall, Restrictions, bool),
    Run(ToolCall, Restrictions, Option<Arc<PreparedCall>>),
    Offer(PlanOffer),
    Ask(Box<CallQuestion>),
    Withdraw(String),
    /// Tells the frontend.
    Decided {
        tool: String,
        decision: Decision,
    },
    /// Tells the cluster; with the digest, if it has recorded the plan.
    Answer(Decision, Option<String>),
    /// Gives a person's yes to another executor's plan.
    ApproveForOther(Decision),
    /// Tells the frontend of a call that this run may not make.
    Refused {
        call: ToolCall,
        reason: String,
        plan: Option<PlannedEffect>,
    },
    Reply(String, ToolOutcome),
}

/// The calls of one turn that wait here, in the order of the model's reply.
#[derive(Debug)]
pub(crate) struct Calls {
    approver: Approver,
    limits: Limits,
    /// A yes from another terminal is not enough.
    approve_here: bool,
    /// See [`CallPlan::made_by`].
    pub(crate) own_name: String,
    history: CallHistory,
    /// Calls for which the policy wants a person's yes.
    guarded: std::collections::HashSet<String>,
    /// Those that a hook or `permissions.ask` is about.
    with_guards: std::collections::HashSet<String>,
    head: head_watch::HeadWatch,
    queue: VecDeque<QueuedCall>,
    actions: Vec<CallAction>,
    /// By call: an outcome that is sent again must be the same, also in what was added to the ledger's.
    replied: HashMap<String, (String, Vec<aiex_contract::FileAccess>)>,
    /// What the person wants in place of the call whose denial ends the turn.
    pub(crate) instead: Option<String>,
}

#[derive(Debug)]
struct QueuedCall {
    call: ToolCall,
    /// Unknown until a node of an earlier release hands the call over.
    restrictions: Option<Restrictions>,
    standing: Standing,
    stage: CallStage,
    plan: OwnPlan,
    /// How often its files changed between a yes and the write.
    outdated: u32,
}

/// What the cluster expects of this executor.
#[derive(Debug)]
enum Standing {
    Nothing,
    Answer(Box<ApprovalRequest>),
    Outcome,
}

#[derive(Debug)]
enum CallStage {
    Idle,
    Preparing,
    Asking(Box<CallQuestion>),
    Running,
}

#[derive(Debug)]
enum OwnPlan {
    None,
    /// It failed without the restrictions, so the cause may quote a closed file and stays here.
    Postponed,
    Made {
        prepared: Arc<PreparedCall>,
        json: String,
        digest: String,
    },
}

impl Calls {
    pub(crate) fn new(
        approver: Approver,
        limits: Limits,
        approve_here: bool,
        own_name: String,
    ) -> Self {
        Self {
            approver,
            limits,
            approve_here,
            own_name,
            history: CallHistory::default(),
            guarded: Default::default(),
            with_guards: Default::default(),
            head: head_watch::HeadWatch::default(),
            queue: VecDeque::new(),
            actions: Vec::new(),
            replied: HashMap::new(),
            instead: None,
        }
    }

    /// What is to be done after what it was told.
    pub(crate) fn actions(&mut self) -> Result<Vec<CallAction>, Error> {
        while self.step()? {}
        Ok(std::mem::take(&mut self.actions))
    }

    /// True when no call is in hand.
    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// Notes where `HEAD` is; gives a warning if it has moved.
    pub(crate) fn head_is(&mut self, head: Option<aiex_project_files::Head>) -> Option<String> {
        let is_committing = |it: &QueuedCall| {
            let needs = it.prepared().map_or(&[][..], |it| it.effect.needs());
            (it.call.name == aiex_tool_calls::Commit::NAME
                || needs
                    .iter()
                    .any(|it| matches!(it, Need::Git | Need::Outside)))
                && matches!(it.stage, CallStage::Running)
        };
        self.head.look(head?, self.queue.iter().any(is_committing))
    }

    /// Takes in an event from before this run attached.
    pub(crate) fn earlier(&mut self, event: &Event) {
        self.note(event, false);
    }

    fn note(&mut self, event: &Event, is_live: bool) {
        if let Event::ApprovalRequested { call_id, .. } = event {
            self.guarded.insert(call_id.clone());
        }
        self.history.apply(event, is_live);
    }

    pub(crate) fn event(&mut self, event: &Event) -> Result<(), Error> {
        self.note(event, true);
        match event {
            Event::ModelCallIntended { .. } => self.head.model_is_asked(),
            Event::CallPlanned { call_id, .. } => self.stand(call_id, Standing::Nothing),
            Event::ApprovalDecided {
                call_id,
                granted,
                by,
                reason,
                counts_elsewhere,
                ..
            } => self.decided_elsewhere(
                call_id,
                *granted,
                by,
                counts_elsewhere.unwrap_or_else(|| crate::approver::counts_by_reason(reason)),
            )?,
            Event::ToolCallFinished { call_id, .. } => self.forget(|id| id == call_id),
            Event::TurnFinished { .. }
            | Event::Background(BackgroundEvent::WorkerRequested { .. }) => self.forget(|_| true),
            _ => {}
        }
        Ok(())
    }

    /// The cluster asks about a call.
    pub(crate) fn requested(&mut self, request: ApprovalRequest) -> Result<(), Error> {
        let restrictions = request
            .is_for_planner
            .then(|| restrictions(&request.restrictions_json))
            .transpose()?;
        let call = ToolCall {
            call_id: request.call_id.clone(),
            name: request.name.clone(),
            arguments: request.arguments_json.clone(),
        };
        self.enter(call, restrictions, Standing::Answer(Box::new(request)));
        Ok(())
    }

    /// The call may need a yes although its tool needs none. Say so before it is handed over.
    pub(crate) fn expect_guards(&mut self, call_id: &str) {
        self.with_guards.insert(call_id.to_owned());
    }

    /// The cluster hands a call over.
    pub(crate) fn called(&mut self, call: ToolCall, restrictions_json: &str) -> Result<(), Error> {
        let restrictions = restrictions(restrictions_json)?;
        if needs_approval(&call.name)
            || self.with_guards.contains(&call.call_id)
            || self.limits.refusal(&call.name).is_some()
        {
            self.enter(call, Some(restrictions), Standing::Outcome);
        } else {
            // the policy may have had it asked about
            self.forget(|id| id == call.call_id);
            self.actions.push(CallAction::Run(call, restrictions, None));
        }
        Ok(())
    }

    pub(crate) fn prepared(&mut self, call_id: &str, preparation: Preparation) {
        let own_name = self.own_name.clone();
        let Some(queued) = self.queued(call_id) else {
            return;
        };
        queued.stage = CallStage::Idle;
        match preparation {
            Preparation::Ready(prepared) => {
                let plan = CallPlan {
                    made_by: own_name,
                    effect: prepared.effect.clone(),
                };
                let json = serde_json::json!(plan).to_string();
                let digest = aiex_tool_calls::content_hash(&json);
                queued.plan = OwnPlan::Made {
                    prepared,
                    json,
                    digest,
                };
            }
            Preparation::Refused(_) if queued.restrictions.is_none() => {
                queued.plan = OwnPlan::Postponed;
            }
            Preparation::Refused(outcome) => self.reply(call_id, *outcome),
            // the ledger has its outcome, or completes it
            Preparation::Started => {
                queued.stage = CallStage::Running;
                let (call, restrictions) = (queued.call.clone(), queued.restrictions.clone());
                let call = self.as_approved(call);
                self.actions.push(CallAction::Run(
                    call,
                    restrictions.unwrap_or_default(),
                    None,
                ));
            }
        }
    }

    /// The person answered the open question.
    pub(crate) fn chosen(&mut self, call_id: &str, choice: PersonChoice) -> Result<(), Error> {
        let Some(question) = self.take_question(call_id) else {
            return Ok(());
        };
        let decision = self.approver.decide(&question, &choice)?;
        let is_undecided = !self.history.is_decided(call_id);
        // the cluster has not asked about a call that only a guard is about, but takes a no, and then ends the turn
        if let Some(queued) = self.queued(call_id)
            && !decision.granted
            && is_undecided
            && !needs_approval(&queued.call.name)
            && matches!(queued.standing, Standing::Outcome)
        {
            queued.standing = Standing::Answer(Box::default());
        }
        let ends_turn = self
            .queued(call_id)
            .is_some_and(|it| matches!(it.standing, Standing::Answer(_)));
        if let (PersonChoice::Instead(text), true) = (choice, ends_turn) {
            self.instead = Some(text);
        }
        self.carry_out(decision);
        Ok(())
    }

    /// Its files changed between the plan and the write.
    pub(crate) fn outdated(&mut self, call_id: &str) {
        match self.queued(call_id) {
            Some(queued) => {
                (queued.stage, queued.plan) = (CallStage::Idle, OwnPlan::None);
                queued.outdated += 1;
            }
            None => self.reply(call_id, denied("nothing was changed: the turn has ended")),
        }
    }

    /// Sends a call's outcome.
    pub(crate) fn reply(&mut self, call_id: &str, mut outcome: ToolOutcome) {
        if !outcome.changes.is_empty()
            && let Some(partial) = self.approver.decision(call_id).and_then(|it| it.partial)
        {
            outcome.output += &format!("\n{} {}\n", crate::hunks::DECLINED, partial.declined());
        }
        let first = self.replied.entry(call_id.to_owned()).or_insert_with(|| {
            self.head.tell_with(&mut outcome.output);
            (outcome.output.clone(), outcome.accesses.clone())
        });
        (outcome.output, outcome.accesses) = first.clone();
        self.forget(|id| id == call_id);
        self.actions
            .push(CallAction::Reply(call_id.to_owned(), outcome));
    }

    /// The call, or the part of it that the person agreed to.
    pub(crate) fn as_approved(&self, call: ToolCall) -> ToolCall {
        match self
            .approver
            .decision(&call.call_id)
            .and_then(|it| it.partial)
        {
            Some(partial) => partial.call(call.call_id),
            None => call,
        }
    }

    /// A question that is open here was answered at another terminal. Any other grant is asked about again when its call
    /// comes: it may have been meant for another machine.
    fn decided_elsewhere(
        &mut self,
        call_id: &str,
        granted: bool,
        by: &str,
        counts_elsewhere: bool,
    ) -> Result<(), Error> {
        let is_open = self
            .queued(call_id)
            .is_some_and(|it| matches!(it.standing, Standing::Answer(_)));
        if !is_open {
            return Ok(());
        }
        if let Some(question) = self.take_question(call_id) {
            let decision = Decision {
                call_id: call_id.to_owned(),
                granted,
                reason: format!("answered by {}", by.trim_start_matches("user:")),
                plan: question.digest,
                partial: None,
                counts_elsewhere,
                gives_needs: false,
                is_unasked: false,
            };
            if !self.approve_here {
                self.approver.adopt(&decision)?;
            }
            let tool = question.call.name;
            self.actions.push(CallAction::Withdraw(call_id.to_owned()));
            self.actions.push(CallAction::Decided { tool, decision });
        }
        self.stand(call_id, Standing::Nothing);
        Ok(())
    }

    fn enter(&mut self, call: ToolCall, restrictions: Option<Restrictions>, standing: Standing) {
        let call_id = call.call_id.clone();
        if self.queued(&call_id).is_none() {
            self.queue.push_back(QueuedCall {
                call,
                restrictions: None,
                standing: Standing::Nothing,
                stage: CallStage::Idle,
                plan: OwnPlan::None,
                outdated: 0,
            });
        }
        self.stand(&call_id, standing);
        if let Some(queued) = self.queued(&call_id).filter(|_| restrictions.is_some()) {
            queued.restrictions = restrictions;
            if matches!(queued.plan, OwnPlan::Postponed) {
                queued.plan = OwnPlan::None;
            }
        }
    }

    /// A question that was put under another standing is taken back.
    fn stand(&mut self, call_id: &str, standing: Standing) {
        if self.take_question(call_id).is_some() {
            self.actions.push(CallAction::Withdraw(call_id.to_owned()));
        }
        if let Some(queued) = self.queued(call_id) {
            queued.standing = standing;
        }
    }

    fn forget(&mut self, is_over: impl Fn(&str) -> bool) {
        let (over, open) = self
            .queue
            .drain(..)
            .partition(|it| is_over(&it.call.call_id));
        self.queue = open;
        let asked = over
            .into_iter()
            .filter(|it| matches!(it.stage, CallStage::Asking(_)));
        self.actions
            .extend(asked.map(|it| CallAction::Withdraw(it.call.call_id)));
    }

    fn take_question(&mut self, call_id: &str) -> Option<Box<CallQuestion>> {
        let queued = self.queued(call_id)?;
        match std::mem::replace(&mut queued.stage, CallStage::Idle) {
            CallStage::Asking(question) => Some(question),
            other => {
                queued.stage = other;
                None
            }
        }
    }

    fn queued(&mut self, call_id: &str) -> Option<&mut QueuedCall> {
        self.queue.iter_mut().find(|it| it.call.call_id == call_id)
    }
}

/// Rules that cannot be read are not ignored.
fn restrictions(json: &str) -> Result<Restrictions, Error> {
    if json.is_empty() {
        return Ok(Restrictions::default());
    }
    serde_json::from_str(json).map_err(|_| {
        let message = "the policy has rules that this version cannot enforce";
        Error::refused(ErrorCode::PermissionDenied, message, "upgrade aiex")
    })
}
