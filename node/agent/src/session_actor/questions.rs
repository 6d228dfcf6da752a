//! Questions about calls: first to the executor, which plans the call, then with that plan to everybody whose word counts.

use super::SessionActor;
use super::steps::told;
use crate::client_frames::{AttachmentId, Outgoing, Planning};
use crate::error::Error;
use aiex_contract::{CallPlan, PLANS_TERM};
use aiex_session::{Actor, ErrorCode, Event, OpenToolCall, decide_plan};
use aiex_tool_calls::needs_approval;

impl SessionActor {
    /// Puts the question to every client whose word counts and that was not asked yet.
    pub(super) fn ask_for_approval(&mut self, call_ids: &[String]) {
        let attachments: Vec<AttachmentId> = self.clients.keys().copied().collect();
        for call in self.open_calls(call_ids) {
            let planner = self.planner_for(&call.name);
            // the one that was to plan it may only be reconnecting
            let is_expected = call.awaits_plan && self.executor_for(&call.name).is_none();
            let awaits_plan = if self.is_sent() {
                !call.is_planned_by_worker()
            } else {
                call.plan.is_none() && (is_expected || self.will_be_planned(&call.name))
            };
            for &attachment in &attachments {
                let is_planner = planner == Some(attachment);
                let is_wanted = if awaits_plan {
                    is_planner
                } else {
                    let (access, owner) = (&self.state.access, &self.state.owner);
                    let client = self
                        .clients
                        .get(&attachment)
                        .filter(|it| !it.person.is_worker());
                    client.is_some_and(|it| access.waits_for(owner, &call.call_id, &it.person))
                };
                if is_wanted && self.asked.insert((call.call_id.clone(), attachment)) {
                    let frame = self.question(&call, is_planner.then_some(attachment));
                    self.send(attachment, frame);
                }
            }
        }
    }

    /// Records a plan of one of the driver's executors; a newer one may have attached while it was made.
    pub(super) async fn plan_offered(
        &mut self,
        from: AttachmentId,
        call_id: &str,
        plan: String,
    ) -> Result<(), Error> {
        let driver = self.state.access.driver(&self.state.owner);
        let client = self.clients.get(&from);
        if !client.is_some_and(|it| it.executor.is_some() && it.person.user == driver) {
            return Ok(());
        }
        serde_json::from_str::<CallPlan>(&plan).map_err(|error| Error::Rejected {
            code: ErrorCode::InvalidArgument,
            message: format!("the tool call's plan cannot be read: {error}"),
            hint: "send the JSON that docs/approvals.md describes".to_owned(),
        })?;
        let now = self.dependencies.clock.now_unix_ms();
        let events = decide_plan(&self.state, call_id, plan, now);
        if events.is_empty() {
            return Ok(());
        }
        self.dispatched.remove(call_id);
        self.asked.retain(|(asked, _)| asked != call_id);
        match self.commit(events, &Actor::Node).await {
            Err(error @ Error::LimitReached { .. }) => {
                let text = format!(
                    "nothing was changed: the tool call's planned changes cannot be recorded: {error}"
                );
                self.command(told(call_id.to_owned(), text), &Actor::Node)
                    .await
            }
            other => other,
        }
    }

    /// Has the log say of new calls that a plan will come, so that nobody answers without one.
    pub(super) fn announce_plans(&self, events: &mut [Event]) {
        for event in events {
            if let Event::ToolCallIntended {
                name, awaits_plan, ..
            } = event
            {
                *awaits_plan = needs_approval(name) && self.will_be_planned(name);
            }
        }
    }

    fn will_be_planned(&self, tool: &str) -> bool {
        self.is_sent() || self.planner_for(tool).is_some() && self.dependencies.records_plans()
    }

    fn planner_for(&self, tool: &str) -> Option<AttachmentId> {
        let holder = self.executor_for(tool)?;
        let executor = self.clients.get(&holder)?.executor.as_ref()?;
        executor
            .terms
            .iter()
            .any(|term| term == PLANS_TERM)
            .then_some(holder)
    }

    fn question(&self, call: &OpenToolCall, planner: Option<AttachmentId>) -> Outgoing {
        let (arguments, restrictions) = planner.map(|it| self.as_understood_by(it, call)).unzip();
        Outgoing::ApprovalRequest {
            call_id: call.call_id.clone(),
            name: call.name.clone(),
            arguments: arguments.unwrap_or_else(|| call.arguments.clone()),
            reason: format!("{} changes files or runs a command", call.name),
            plan: call.plan.clone(),
            planning: restrictions.map(|restrictions| Planning {
                restrictions,
                is_recorded: self.dependencies.records_plans(),
            }),
        }
    }
}
