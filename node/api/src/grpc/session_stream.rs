//! The two-way stream of an attached client.
//!
//! One task per attachment reads the client's frames and hands them to the session; the reply stream is the attachment
//! itself. Either end may go away at any time: the session does not notice.

use crate::convert::event::{
    executor_from_wire, incoming_from_wire, outgoing_to_wire, refusal_to_wire,
};
use crate::grpc::caller::session_id;
use crate::layers;
use crate::load_shedding::{Deferrable, RETRY_AFTER};
use crate::owner_routing::Way;
use crate::relay::Caller;
use crate::relayed_stream::RelayedStream;
use crate::services::Services;
use aiex_agent::{Attachment, AttachmentSender, Incoming};
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1;
use aiex_security::{Permit, SessionWrite};
use aiex_session::{EventStore as _, SessionId};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, StreamExt};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

/// What a client is sent.
pub(crate) type Frames = BoxStream<'static, Result<v1::ServerFrame, Status>>;

/// Refusals of a client's own frames that may wait to be sent.
const REFUSALS_WAITING_MAX: usize = 16;
/// Time a client has to say which session it wants.
const OPEN_WITHIN: Duration = Duration::from_secs(10);

/// What a client is attached to.
enum Attached {
    Here(Attachment),
    There(Box<RelayedStream>),
}

/// Attaches where the session is worked on, and gives the frames to send.
pub(crate) async fn attach(
    services: Arc<Services>,
    permit: Permit<SessionWrite>,
    caller: Caller,
    mut frames: Streaming<v1::ClientFrame>,
) -> Result<Frames, Status> {
    let open = read_open(&mut frames).await?;
    let session = session_id(&open.session_id)?;
    layers::trace::name_session(session, services.shard_of(session));
    services
        .security
        .policy
        .open_session(&permit.principal().user, session)
        .await?;
    aiex_governance::call_audit::shows_content();
    if let Some(executor) = &open.executor {
        let sandbox = format!("{:.32}", executor.sandbox_tier);
        aiex_governance::call_audit::describe(|record| {
            record.add(serde_json::json!({"sandbox": sandbox}));
        });
    }
    let relayed = caller.relayed();
    let mut search = services.owner_search(session, caller);
    let attached = loop {
        let tried = match search.way().await? {
            Way::Here => {
                let executor = open.executor.clone().map(executor_from_wire);
                let agent = &services.agent;
                let attached = async {
                    let attachment = agent
                        .attach(&permit, session, open.last_seq, executor)
                        .await?;
                    refuse_if_taken_back(&services, session, &open).await?;
                    Ok(Attached::Here(attachment))
                };
                attached.await
            }
            Way::There(relay) => {
                let stream = search
                    .unless_deposed(RelayedStream::open(relay, open.clone()))
                    .await;
                stream.map(|stream| Attached::There(Box::new(stream)))
            }
        };
        if let Some(attached) = search.settled(tried).await {
            break attached?;
        }
    };
    Ok(match attached {
        Attached::Here(attachment) => {
            if open.presence {
                let sender = attachment.sender();
                sender
                    .send(Incoming::FollowPresence)
                    .await
                    .map_err(Refusal::from)?;
            }
            live(services, permit, session, attachment, (frames, relayed))
        }
        Attached::There(stream) => {
            stream.join(frames, &services.client_address, services.stopping())
        }
    })
}

/// Refuses a client that continues after an event which a quorum restore has taken back. The numbers of such events are
/// given again, so the client would skip new events and keep showing lost ones.
async fn refuse_if_taken_back(
    services: &Services,
    session: SessionId,
    open: &v1::Open,
) -> Result<(), Refusal> {
    let Some(seen_unix_ms) = open.last_event_unix_ms else {
        return Ok(());
    };
    let names_an_event = (1..u64::MAX).contains(&open.last_seq);
    if !names_an_event || services.coordinator.table().removed_count() == 0 {
        return Ok(());
    }

    let stored = services
        .journal
        .read(session, open.last_seq - 1, 1)
        .await?
        .pop();
    if stored.is_some_and(|event| seen_unix_ms == 0 || seen_unix_ms == event.at_unix_ms) {
        return Ok(());
    }
    Err(Refusal::new(
        ErrorCode::Conflict,
        "the session has lost its last events, because an operator restored the cluster's quorum",
        format!("see what is left with `aiex show session {session}`, and open the session again"),
    ))
}

/// Records each frame of the client that it may not send. On the node that took the call, whichever one denies it.
pub(crate) fn with_denials_recorded(frames: Frames) -> Frames {
    let auditor = aiex_governance::call_audit::StreamAuditor::of_call();
    let record = move |frame: &Result<v1::ServerFrame, Status>| {
        if let Ok(v1::ServerFrame {
            frame: Some(v1::server_frame::Frame::Error(error)),
        }) = frame
            && error.code == ErrorCode::PermissionDenied.as_str()
        {
            auditor.refused(None, ErrorCode::PermissionDenied);
        }
    };
    frames.inspect(record).boxed()
}

/// The frames of a session that is worked on here.
fn live(
    services: Arc<Services>,
    permit: Permit<SessionWrite>,
    session: SessionId,
    attachment: Attachment,
    (frames, relayed): (Streaming<v1::ClientFrame>, bool),
) -> Frames {
    let opened = v1::ServerFrame {
        frame: Some(v1::server_frame::Frame::Opened(v1::Opened {
            session_id: session.to_string(),
            head_seq: attachment.head(),
            node_id: services.node_id(),
            shard: services.shard_of(session),
            // who came by another node may come straight here the next time; clients take a hint for plain HTTP
            owner_hint: match relayed && services.client_tls.is_none() {
                true => services.client_address.clone(),
                false => String::new(),
            },
        })),
    };
    let (refusals, refused) = mpsc::channel(REFUSALS_WAITING_MAX);
    let let_go = CancellationToken::new();
    let reading = read_frames(Arc::clone(&services), frames, attachment.sender(), refusals);
    services.spawn(let_go.clone().run_until_cancelled_owned(reading));
    let (stopping, tokens) = (services.stopping(), Arc::clone(&services.tokens));
    let live = Live {
        attachment,
        refused,
        token_ended: async move { tokens.ended(&permit.principal().token_id).await }.boxed(),
        let_go,
        ended: false,
    };
    let first = stream::iter([Ok(opened)]);
    first.chain(outgoing(live, stopping)).boxed()
}

async fn read_open(frames: &mut Streaming<v1::ClientFrame>) -> Result<v1::Open, Status> {
    let first = tokio::time::timeout(OPEN_WITHIN, frames.message()).await;
    let first = first.map_err(|_| {
        Refusal::invalid(
            format!(
                "the client sent no message on the session's stream within {} s",
                OPEN_WITHIN.as_secs()
            ),
            "start the gRPC stream with an Open message that has the session id",
        )
    })??;
    match first.and_then(|frame| frame.frame) {
        Some(v1::client_frame::Frame::Open(open)) => Ok(open),
        _ => Err(Refusal::invalid(
            "the first message on the session's gRPC stream must be Open",
            "start the gRPC stream with an Open message that has the session id",
        )
        .into()),
    }
}

/// Ends when the client closes its half or the session lets go.
async fn read_frames(
    services: Arc<Services>,
    mut frames: Streaming<v1::ClientFrame>,
    session: AttachmentSender,
    refusals: mpsc::Sender<Refusal>,
) {
    while let Ok(Some(frame)) = frames.message().await {
        match incoming_from_wire(frame) {
            Ok(incoming) => {
                if let Incoming::Prompt(prompt) = &incoming
                    && prompt
                        .task
                        .ask_options()
                        .is_none_or(|options| options.subtask_of.is_none())
                    && let Err(refusal) = services.load.admit(Deferrable::NewWork)
                {
                    // clients send it again as soon as they hear this, so the node does the waiting
                    let Ok(room) = refusals.clone().reserve_owned().await else {
                        return;
                    };
                    services.spawn(tokio::time::sleep(RETRY_AFTER).map(|()| room.send(refusal)));
                    continue;
                }
                if session.send(incoming).await.is_err() {
                    return;
                }
            }
            Err(refusal) => {
                if refusals.send(refusal).await.is_err() {
                    return;
                }
            }
        }
    }
}

struct Live {
    attachment: Attachment,
    refused: mpsc::Receiver<Refusal>,
    token_ended: BoxFuture<'static, Refusal>,
    /// Ends the task that reads the client's frames: nobody acts on them any more.
    let_go: CancellationToken,
    ended: bool,
}

impl Live {
    fn end(&mut self, why: Refusal) -> Result<v1::ServerFrame, Status> {
        self.ended = true;
        self.let_go.cancel();
        Err(why.into())
    }
}

fn outgoing(
    live: Live,
    stopping: CancellationToken,
) -> impl stream::Stream<Item = Result<v1::ServerFrame, Status>> + Send {
    stream::unfold((live, stopping), |(mut live, stopping)| async move {
        if live.ended {
            return None;
        }
        let frame = tokio::select! {
            biased;
            () = stopping.cancelled() => live.end(let_go()),
            refusal = &mut live.token_ended => live.end(refusal),
            Some(refusal) = live.refused.recv() => Ok(refusal_to_wire(refusal)),
            frame = live.attachment.next() => match frame {
                Ok(Some(frame)) => outgoing_to_wire(frame).map_err(Status::from),
                Ok(None) => live.end(let_go()),
                Err(error) => live.end(Refusal::from(error)),
            },
        };
        Some((frame, (live, stopping)))
    })
}

/// The client attaches again with the last event it has seen; nothing is lost.
fn let_go() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "the node closed this client's connection to the session",
        "reconnect to the session, resuming from the last event received",
    )
}
