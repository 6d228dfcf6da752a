//! Carries out what members change of a session, and holds waiting calls to the team's policy.

use super::SessionActor;
use super::append_events::rejected;
use crate::client_frames::AttachmentId;
use crate::error::Error;
use crate::offline_fallback::speaker;
use aiex_contract::OWN_ANSWERS_TERM;
use aiex_llm::OFFLINE;
use aiex_policy::{PolicyDecision, check_approver};
use aiex_session::{
    Actor, Command, ErrorCode, Event, Participant, Seq, SessionChange, SessionRole, Status,
    decide_change, need_role,
};
use tokio::sync::oneshot;

impl SessionActor {
    pub(super) fn need_role(&self, person: &Participant, role: SessionRole) -> Result<(), Error> {
        need_role(&self.state, person, role).map_err(rejected)
    }

    pub(super) async fn change_and_reply(
        &mut self,
        person: &Participant,
        change: SessionChange,
        reply: oneshot::Sender<Result<Seq, Error>>,
    ) -> Result<(), Error> {
        let changed = self.change(person, change, Some(true)).await;
        let _ = reply.send(changed.clone().map(|()| self.state.head));
        match changed {
            Err(Error::Rejected { .. } | Error::LimitReached { .. }) => Ok(()),
            other => other,
        }
    }

    /// An answer on a session's stream.
    pub(super) async fn answer_of(
        &mut self,
        from: AttachmentId,
        person: &Participant,
        answer: SessionChange,
    ) -> Result<(), Error> {
        let executor = self.clients.get(&from).and_then(|it| it.executor.as_ref());
        let is_own = executor
            .is_some_and(|it| it.terms.iter().any(|term| term == OWN_ANSWERS_TERM))
            && self.dependencies.records_plans();
        self.change(person, answer, is_own.then_some(false)).await
    }

    async fn change(
        &mut self,
        person: &Participant,
        change: SessionChange,
        answer_counts_elsewhere: Option<bool>,
    ) -> Result<(), Error> {
        // after a takeover an answer may come before the first step
        self.apply_approval_policy().await?;
        self.check_possible(&change)?;
        let now = self.dependencies.clock.now_unix_ms();
        let mut events = decide_change(&self.state, change, person, now).map_err(rejected)?;
        if let [
            Event::ApprovalDecided {
                counts_elsewhere, ..
            },
        ] = &mut events[..]
        {
            *counts_elsewhere = answer_counts_elsewhere;
        }
        let actor = Actor::User(person.user.clone());
        if let [Event::ConversationCompacted(asked)] = events[..] {
            return self.compact(asked, &actor).await;
        }
        self.commit(events, &actor).await?;
        if self.state.turn.is_none() {
            self.end_model_call();
        }
        Ok(())
    }

    /// A repeat finds the session archived and is content: the first answer may have been lost.
    pub(super) async fn archive(
        &mut self,
        actor: Actor,
        reply: oneshot::Sender<Result<(), Error>>,
    ) -> Result<(), Error> {
        let outcome = match self.state.status {
            Status::Archived => Ok(()),
            _ => self.command(Command::Archive, &actor).await,
        };
        let _ = reply.send(outcome.clone());
        match outcome {
            Err(Error::Rejected { .. }) => Ok(()),
            other => other,
        }
    }

    /// Records the terms of calls that the policy names, and denies those whose time is up. True when it wrote anything.
    pub(super) async fn apply_approval_policy(&mut self) -> Result<bool, Error> {
        let has_denied = self.apply_rulings().await?;
        let (turn, now) = (self.state.turns, self.dependencies.clock.now_unix_ms());
        let open = self
            .state
            .turn
            .iter()
            .flat_map(|turn| &turn.open_tool_calls);
        let events: Vec<Event> = open
            .filter(|call| call.approval.is_none())
            .filter_map(|call| {
                let call_id = call.call_id.clone();
                if let Some(waiting) = self.state.access.approvals.get(&call_id) {
                    return (waiting.terms.expires_unix_ms <= now).then(|| {
                        Event::ApprovalDecided {
                            counts_elsewhere: None,
                            turn,
                            call_id,
                            granted: false,
                            by: Actor::Node.to_string(),
                            plan: None,
                            reason: "it was not approved in time".to_owned(),
                        }
                    });
                }
                let PolicyDecision::Approve(wanted) = &self.rulings.get(&call_id)?.decision else {
                    return None;
                };
                let terms = wanted.terms(now);
                Some(Event::ApprovalRequested {
                    turn,
                    call_id,
                    terms,
                })
            })
            .collect();
        let writes = has_denied || !events.is_empty();
        self.commit(events, &Actor::Node).await.map(|()| writes)
    }

    /// What the aggregate cannot know: the cluster's roles, and which model listens.
    fn check_possible(&self, change: &SessionChange) -> Result<(), Error> {
        let subjects = match change {
            SessionChange::Share { with, role } => match (with.as_str(), role) {
                ("role:viewer", None | Some(SessionRole::Watch)) => &[],
                _ if with.starts_with("role:") => std::slice::from_ref(with),
                _ => &[],
            },
            SessionChange::RequestApproval { from, .. } => from,
            SessionChange::Steer { .. }
                if self
                    .state
                    .turn
                    .as_ref()
                    .is_some_and(|turn| speaker(turn) == OFFLINE) =>
            {
                return Err(Error::Rejected {
                    code: ErrorCode::Conflict,
                    message: "cannot add instructions to a turn that runs without a model"
                        .to_owned(),
                    hint: "ask again after the turn has ended".to_owned(),
                });
            }
            _ => &[],
        };
        subjects
            .iter()
            .try_for_each(|subject| check_approver(subject))
            .map_err(|message| Error::Rejected {
                code: ErrorCode::InvalidArgument,
                message,
                hint: "name a user, or a role such as role:lead".to_owned(),
            })
    }
}
