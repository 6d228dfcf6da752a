//! The clients of a session: who is there, what they are sent, and when they are let go.

use super::{ModelCall, SessionActor};
use crate::client_frames::{
    AttachmentId, DeltaKind, ExecutorInfo, Outgoing, Presence, PresentClient,
};
use crate::error::Error;
use crate::frame_queue::{FrameSender, NotTaken};
use crate::metrics::{self, Counted};
use aiex_session::{ErrorCode, Participant, Seq, SessionRole};
use tokio::sync::oneshot;

/// Most clients of one session at a time.
pub const ATTACHMENTS_PER_SESSION_MAX: usize = 64;

/// One attached client.
pub(super) struct Client {
    pub(super) person: Participant,
    follows_presence: bool,
    /// What it was told last.
    presence: Option<Presence>,
    pub(super) executor: Option<ExecutorInfo>,
    frames: FrameSender,
    _counted: Counted,
}

impl SessionActor {
    pub(super) fn attach(
        &mut self,
        attachment: AttachmentId,
        person: Participant,
        executor: Option<ExecutorInfo>,
        frames: FrameSender,
        reply: oneshot::Sender<Result<Seq, Error>>,
    ) {
        let admitted = self.need_role(&person, SessionRole::Watch);
        if let Err(refusal) =
            admitted.and_then(|()| self.check_executor(&person, executor.as_ref()))
        {
            let _ = reply.send(Err(refusal));
            return;
        }
        if self.clients.len() >= ATTACHMENTS_PER_SESSION_MAX {
            self.forget_gone();
        }
        if self.clients.len() >= ATTACHMENTS_PER_SESSION_MAX {
            let _ = reply.send(Err(Error::LimitReached {
                what: "the number of clients attached to the session",
                hint: "close another client of this session, then try again",
                actual: self.clients.len() + 1,
                limit: ATTACHMENTS_PER_SESSION_MAX,
            }));
            return;
        }
        if reply.send(Ok(self.state.head)).is_err() {
            return;
        }
        let client = Client {
            person,
            follows_presence: false,
            presence: None,
            executor,
            frames,
            _counted: Counted::one(metrics::ATTACHMENTS),
        };
        self.clients.insert(attachment, client);
        self.presence_is_stale = true;
        self.repeat_answer_so_far(attachment);
    }

    /// Uncommitted text is in no log: who comes in the middle of an answer gets its beginning from here.
    fn repeat_answer_so_far(&mut self, attachment: AttachmentId) {
        let text = self.model_call.as_ref().and_then(ModelCall::said_so_far);
        let (Some(text), Some(turn)) = (text, &self.state.turn) else {
            return;
        };
        let (turn, text) = (turn.number, text.to_owned());
        self.send(attachment, Outgoing::AnswerRestarted { turn });
        let kind = DeltaKind::Text;
        self.send(attachment, Outgoing::Delta { turn, kind, text });
    }

    pub(super) fn follow_presence(&mut self, attachment: AttachmentId) {
        if let Some(client) = self.clients.get_mut(&attachment) {
            client.follows_presence = true;
            self.presence_is_stale = true;
        }
    }

    /// Tells those who follow it what changed of who is here.
    pub(super) fn tell_presence(&mut self) {
        if !std::mem::take(&mut self.presence_is_stale) {
            return;
        }
        let state = &self.state;
        let present = |client: &Client| {
            Some(PresentClient {
                user: client.person.user.clone(),
                role: state.access.role_of(&state.owner, &client.person)?,
                has_tools: client.executor.is_some(),
            })
        };
        let clients: Vec<_> = self.clients.values().filter_map(present).collect();
        let mut news = Vec::new();
        for (attachment, client) in self
            .clients
            .iter_mut()
            .filter(|(_, client)| client.follows_presence)
        {
            let presence = Presence {
                title: state.title.clone(),
                project: state.project.clone(),
                driver: state.access.driver(&state.owner).to_owned(),
                running_turn: state.turn.as_ref().map_or(0, |turn| turn.number),
                you: client.person.user.clone(),
                clients: clients.clone(),
            };
            if client.presence.replace(presence.clone()).as_ref() != Some(&presence) {
                news.push((*attachment, presence));
            }
        }
        for (attachment, presence) in news {
            self.send(attachment, Outgoing::Presence(presence));
        }
    }

    /// Lets go of those who have lost their role; they see nothing of what follows.
    pub(super) fn dismiss_strangers(&mut self) {
        let refusal = |(attachment, client): (&AttachmentId, &Client)| {
            Some((
                *attachment,
                self.need_role(&client.person, SessionRole::Watch).err()?,
            ))
        };
        let strangers: Vec<_> = self.clients.iter().filter_map(refusal).collect();
        for (attachment, refusal) in strangers {
            let _only_told = self.refuse_or_fail(attachment, Err(refusal));
            self.forget_client(attachment);
        }
    }

    pub(super) fn broadcast(&mut self, frame: &Outgoing) {
        let attachments: Vec<AttachmentId> = self.clients.keys().copied().collect();
        for attachment in attachments {
            self.send(attachment, frame.clone());
        }
    }

    /// Sends to one client; a client that does not read is let go.
    pub(super) fn send(&mut self, attachment: AttachmentId, frame: Outgoing) {
        let Some(client) = self.clients.get(&attachment) else {
            return;
        };
        if let Err(why) = client.frames.offer(frame) {
            let (reason, slow) = match why {
                NotTaken::Slow => ("slow", true),
                NotTaken::Gone => ("gone", false),
            };
            metrics::let_go(reason);
            if slow {
                tracing::info!(attachment, "disconnected a client that reads too slowly");
            }
            self.forget_client(attachment);
        }
    }

    /// Drops a client. Its calls are handed to another executor at the next step.
    pub(super) fn forget_client(&mut self, attachment: AttachmentId) {
        self.clients.remove(&attachment);
        self.presence_is_stale = true;
        self.dispatched
            .retain(|_, dispatched| dispatched.holder != attachment);
        self.asked.retain(|(_, asked)| *asked != attachment);
    }

    /// What no message tells: clients whose farewell was lost, executors that never answer.
    pub(super) fn look_after_clients(&mut self) {
        self.forget_gone();
        for attachment in self.holders_of_overdue_calls() {
            tracing::warn!(
                attachment,
                "disconnected an unresponsive client that was running the session's tools"
            );
            metrics::let_go("overdue");
            self.forget_client(attachment);
        }
    }

    fn forget_gone(&mut self) {
        let gone: Vec<AttachmentId> = self
            .clients
            .iter()
            .filter(|(_, client)| client.frames.is_closed())
            .map(|(attachment, _)| *attachment)
            .collect();
        for attachment in gone {
            self.forget_client(attachment);
        }
    }

    /// What one client asked for and may not have is told to it alone; only a broken log ends the actor.
    pub(super) fn refuse_or_fail(
        &mut self,
        attachment: AttachmentId,
        outcome: Result<(), Error>,
    ) -> Result<(), Error> {
        let (code, message, hint) = match outcome {
            Err(Error::Rejected {
                code,
                message,
                hint,
            }) => (code, message, hint),
            Err(error @ Error::LimitReached { .. }) => (
                ErrorCode::LimitReached,
                error.to_string(),
                "send a smaller request".to_owned(),
            ),
            other => return other,
        };
        let frame = Outgoing::Refused {
            code,
            message,
            hint,
            retryable: false,
        };
        self.send(attachment, frame);
        Ok(())
    }

    pub(super) fn refuse_all(&mut self, error: &Error) {
        let frame = Outgoing::Refused {
            code: ErrorCode::Unavailable,
            message: error.to_string(),
            hint: "attach to the session again; completed steps are saved".to_owned(),
            retryable: true,
        };
        self.broadcast(&frame);
    }
}
