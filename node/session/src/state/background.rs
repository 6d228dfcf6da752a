//! Where a session that was sent stands, and which worker it needs.

use super::{OpenToolCall, State, Status};
use aiex_contract::background::{
    BackgroundPhase as Phase, BackgroundStatus, SentWork, WORKER, WorkerJob,
};
use aiex_contract::{Event, TurnEnd};

impl OpenToolCall {
    /// A plan from another machine says nothing about the worker's tree.
    pub fn is_planned_by_worker(&self) -> bool {
        #[derive(serde::Deserialize)]
        struct Author {
            made_by: String,
        }
        let text = self.plan.as_ref().and_then(|plan| plan.text.text());
        text.is_some_and(|it| {
            serde_json::from_str::<Author>(it).is_ok_and(|it| it.made_by == WORKER)
        })
    }
}

impl State {
    /// The call whose turn it is; a worker gets one at a time.
    pub fn first_open_call(&self) -> Option<&OpenToolCall> {
        self.turn.as_ref()?.open_tool_calls.first()
    }

    /// `None` also while a person has to answer.
    pub fn needed_job(&self) -> Option<WorkerJob> {
        let work = self.background.work.as_ref().filter(|it| {
            !it.is_recalled && it.failure.is_none() && self.status != Status::Archived
        })?;
        if work.tree.is_empty() || work.is_follow_due {
            Some(WorkerJob::Fetch)
        } else if work.is_check_due {
            Some(WorkerJob::Tools)
        } else if work.is_publish_due {
            Some(WorkerJob::Publish)
        } else {
            let awaits_person = self
                .first_open_call()
                .is_some_and(|call| call.approval.is_none() && call.is_planned_by_worker());
            (self.turn.is_some() && !awaits_person).then_some(WorkerJob::Tools)
        }
    }

    /// As far as the log knows it.
    pub fn background_status(&self, is_attached: bool) -> BackgroundStatus {
        let work = self.background.work.as_deref();
        let (phase, reason, hint) = work
            .map(|work| self.phase(work, is_attached))
            .unwrap_or_default();
        BackgroundStatus {
            phase,
            reason,
            hint,
            is_attached,
            needs: self.needed_job(),
            state: self.background.clone(),
            head_seq: self.head,
            turns: self.turns,
            may_pick_up: self.may_pick_up(),
            project: self.project.clone(),
            title: self.title.clone(),
            driver: self.access.driver(&self.owner).to_owned(),
            is_turn_running: self.turn.is_some(),
            ..BackgroundStatus::default()
        }
    }

    /// The team of a task while it has access, and then also the owner.
    pub(crate) fn may_pick_up(&self) -> Vec<String> {
        let team = self
            .background
            .work
            .as_ref()
            .and_then(|it| it.request.terms.team.as_ref())
            .map(|it| format!("team:{it}"));
        let owner = team.as_ref().map(|_| format!("user:{}", self.owner));
        team.filter(|it| self.access.members.get(it) >= Some(&aiex_contract::SessionRole::Approve))
            .into_iter()
            .chain(owner)
            .collect()
    }

    /// What a worker needs of the running turn's events.
    pub fn open_turn(&self) -> Vec<Event> {
        let Some(turn) = &self.turn else {
            return Vec::new();
        };
        let started = Event::TurnStarted {
            turn: turn.number,
            request_id: turn.request_id.clone(),
            task: turn.task.clone(),
            model: turn.model.clone(),
            workspace_id: turn.workspace_id.clone(),
        };
        let plans = turn.open_tool_calls.iter().filter_map(|call| {
            let plan = call.plan.clone()?;
            Some(Event::CallPlanned {
                turn: turn.number,
                call_id: call.call_id.clone(),
                digest: plan.digest,
                plan: plan.text,
            })
        });
        std::iter::once(started).chain(plans).collect()
    }

    fn phase(&self, work: &SentWork, is_attached: bool) -> (Phase, String, String) {
        const GO_ON: &str = "continue with: aiex ask --background --continue TEXT; or get the files with: aiex take session";
        let told = |phase, reason: &str, hint: &str| (phase, reason.to_owned(), hint.to_owned());
        if let Some(failure) = &work.failure {
            let is_cancelled = failure.cause == aiex_contract::background::CANCELLED;
            return told(
                if is_cancelled {
                    Phase::Cancelled
                } else {
                    Phase::Failed
                },
                &failure.cause,
                &failure.remedy,
            );
        }
        match (self.needed_job(), self.first_open_call(), &work.last_end) {
            _ if work.is_recalled => told(
                Phase::Recalled,
                "the session is being taken back",
                "finish that with: aiex take session",
            ),
            (Some(_), ..) if work.is_queued => told(Phase::Queued, &work.waiting, ""),
            (Some(WorkerJob::Publish), ..) => told(Phase::Publishing, &work.waiting, ""),
            (Some(_), ..) if work.is_check_due => {
                told(Phase::Working, "checking the result with all tests", "")
            }
            (Some(_), ..) if is_attached => told(Phase::Working, "", ""),
            (Some(_), ..) => told(Phase::Starting, &work.waiting, ""),
            (None, Some(call), _) => told(
                Phase::WaitingForApproval,
                &format!("a call of {} needs approval", call.name),
                "see: aiex list approvals",
            ),
            (.., Some(TurnEnd::Failed { message, hint, .. })) => told(Phase::Failed, message, hint),
            (.., Some(TurnEnd::Cancelled { reason })) => told(Phase::Cancelled, reason, GO_ON),
            (.., Some(TurnEnd::LimitReached { limit })) => told(
                Phase::Failed,
                &format!("the turn reached its limit of {limit}"),
                GO_ON,
            ),
            (.., Some(TurnEnd::Completed) | None) => told(Phase::Done, why_no_pass(work), GO_ON),
        }
    }
}

fn why_no_pass(work: &SentWork) -> &str {
    let doubt = work.publication.as_ref().and_then(|it| it.doubt.as_deref());
    match work.present_report() {
        Some((_, report)) => Some(report.why()).filter(|it| !it.is_empty()).or(doubt),
        None => work.unverified.as_deref(),
    }
    .unwrap_or_default()
}
