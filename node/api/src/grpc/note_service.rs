//! Notes on the wire: one in a call, or many on a stream that pays for headers, span and token once for all of them.
//!
//! A stream has no task: its notes go on while its answers are read. It ends when the client's half has, or the token, or
//! the node stops; notes that were taken by then are answered first.

use crate::convert::event::stream_error;
use crate::grpc::caller::{permit, session_id};
use crate::load_shedding::Deferrable;
use crate::owner_routing::Way;
use crate::relay::Caller;
use crate::services::Services;
use aiex_agent::{Note, NoteAdded};
use aiex_governance::Refusal;
use aiex_governance::call_audit::StreamAuditor;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{self, note_answer::Outcome, notes_server::Notes};
use aiex_security::{Action, Permit, SessionWrite, authorize};
use aiex_session::SessionId;
use futures_util::future::{BoxFuture, FutureExt};
use futures_util::stream::{self, BoxStream, FuturesUnordered, StreamExt};
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// Notes of one message.
const BATCH_NOTES_MAX: usize = 256;
/// Notes without an answer from which on a stream is not read.
const UNDER_WAY_MAX: usize = 256;

/// Serves `aiex.v1.Notes`.
pub(crate) struct NoteService(pub(crate) Arc<Services>);

impl Notes for NoteService {
    type AddStream = BoxStream<'static, Result<v1::NoteAnswers, Status>>;

    async fn add(
        &self,
        request: Request<Streaming<v1::NoteBatch>>,
    ) -> Result<Response<Self::AddStream>, Status> {
        permit(&request, SessionWrite)?;
        let notes = NoteStream {
            services: Arc::clone(&self.0),
            caller: Caller::of(&request),
            auditor: StreamAuditor::of_call(),
            batches: request.into_inner(),
            under_way: FuturesUnordered::new(),
            end: None,
        };
        let answers = stream::unfold(Some(notes), async |notes| {
            let mut notes = notes?;
            let answers = notes.next().await.transpose()?;
            let goes_on = answers.is_ok();
            Some((answers, goes_on.then_some(notes)))
        });
        Ok(Response::new(answers.boxed()))
    }
}

/// Leaves a note at the node that works on its session.
pub(crate) async fn add_note(
    services: &Services,
    permit: &Permit<SessionWrite>,
    caller: Caller,
    session: SessionId,
    wanted: &v1::AddNoteRequest,
) -> Result<v1::AddNoteReply, Refusal> {
    let policy = &services.security.policy;
    policy
        .check_session(&permit.principal().user, session)
        .await?;
    let mut search = services.owner_search(session, caller);
    loop {
        let tried = match search.way().await? {
            Way::Here => {
                let note = Note {
                    request_id: wanted.request_id.clone(),
                    expected_seq: wanted.expected_seq,
                    text: wanted.text.clone(),
                };
                let added = services.agent.add_note(permit, session, note).await;
                added
                    .map(|NoteAdded { seq, repeated }| v1::AddNoteReply { seq, repeated })
                    .map_err(Refusal::from)
            }
            // boxed, so that notes for this node do not pay for its size
            Way::There(relay) => {
                let request = relay.request(wanted.clone());
                Box::pin(search.unless_deposed(async move {
                    relay.heard(relay.sessions().add_note(request).await)
                }))
                .await
            }
        };
        if let Some(added) = search.settled(tried).await {
            return added;
        }
    }
}

struct NoteStream {
    services: Arc<Services>,
    caller: Caller,
    auditor: StreamAuditor,
    batches: Streaming<v1::NoteBatch>,
    under_way: FuturesUnordered<BoxFuture<'static, v1::NoteAnswer>>,
    /// How it ends, once nothing is read any more.
    end: Option<Result<(), Status>>,
}

impl NoteStream {
    /// All answers that are ready, as soon as there is one; `None` after the last.
    async fn next(&mut self) -> Result<Option<v1::NoteAnswers>, Status> {
        loop {
            if self.under_way.is_empty()
                && let Some(end) = self.end.take()
            {
                return end.map(|()| None);
            }
            let is_open = self.end.is_none();
            let has_room = self.under_way.len() < UNDER_WAY_MAX;
            tokio::select! {
                biased;
                Some(first) = self.under_way.next() => {
                    let more = std::iter::from_fn(|| self.under_way.next().now_or_never()?);
                    let answers = std::iter::once(first).chain(more).collect();
                    return Ok(Some(v1::NoteAnswers { answers }));
                }
                () = self.services.stopping.cancelled(), if is_open => {
                    self.end = Some(Err(Refusal::from(aiex_agent::Error::ShuttingDown).into()));
                }
                batch = self.batches.message(), if is_open && has_room => match batch {
                    Ok(Some(batch)) => {
                        if let Err(refusal) = self.take(batch).await {
                            self.auditor.refused(None, refusal.code);
                            self.end = Some(Err(refusal.into()));
                        }
                    }
                    ended => self.end = Some(ended.map(drop)),
                },
            }
        }
    }

    /// Each message needs the token to be good still, so that a stream outlives no revocation and no change of roles.
    async fn take(&mut self, batch: v1::NoteBatch) -> Result<(), Refusal> {
        if batch.notes.len() > BATCH_NOTES_MAX {
            return Err(Refusal::new(
                ErrorCode::LimitReached,
                format!(
                    "{} notes in one message; the limit is {BATCH_NOTES_MAX}",
                    batch.notes.len()
                ),
                "send them in several messages",
            ));
        }
        let token = self.caller.token()?;
        let principal = self
            .services
            .authenticate(token, Action::SessionWrite)
            .await?;
        let permit = Arc::new(authorize(&principal, SessionWrite)?);
        for v1::NumberedNote { number, note } in batch.notes {
            let (services, permit) = (Arc::clone(&self.services), Arc::clone(&permit));
            let (caller, auditor) = (self.caller.clone(), self.auditor.clone());
            self.under_way.push(Box::pin(async move {
                let note = note.unwrap_or_default();
                let admitted = services.load.admit(Deferrable::NewWork);
                let added =
                    match admitted.and_then(|place| Ok((session_id(&note.session_id)?, place))) {
                        Ok((session, _place)) => {
                            add_note(&services, &permit, caller, session, &note).await
                        }
                        Err(refusal) => Err(refusal),
                    };
                let outcome = added.map_or_else(
                    |refusal| {
                        if refusal.retry_after.is_none() {
                            auditor.refused(note.session_id.parse().ok(), refusal.code);
                        }
                        Outcome::Refused(stream_error(refusal))
                    },
                    Outcome::Added,
                );
                v1::NoteAnswer {
                    number,
                    outcome: Some(outcome),
                }
            }));
        }
        Ok(())
    }
}
