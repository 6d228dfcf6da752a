//! Follows a session's stored events. The session's actor is not involved, so watching starts nothing.

use crate::convert::event::event_to_wire;
use crate::grpc::session_service::SessionService;
use aiex_agent::EventRange;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1;
use aiex_security::{Permit, SessionRead};
use aiex_session::{EventStore as _, SessionId};
use futures_util::stream::{self, BoxStream, StreamExt as _, TryStreamExt as _};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Least time between two reads: every session of the shard wakes a watcher.
const READ_EVERY: Duration = Duration::from_millis(100);
/// The same for a shard without a replica on this node, which has to be polled.
const POLL_EVERY: Duration = Duration::from_secs(2);
/// A replica that is cut off announces nothing.
const SILENCE_MAX: Duration = Duration::from_secs(15);

pub(crate) type Updates = BoxStream<'static, Result<v1::ReadEventsReply, tonic::Status>>;

struct SessionWatch {
    sessions: SessionService,
    permit: Permit<SessionRead>,
    session: SessionId,
    range: EventRange,
}

/// Ends with the token, with the right to read the session, or with the node.
pub(super) async fn watch(
    sessions: SessionService,
    permit: Permit<SessionRead>,
    wanted: v1::WatchRequest,
) -> Result<Updates, Refusal> {
    let session = sessions.readable(&permit, &wanted.session_id).await?;
    let range = EventRange {
        after: wanted.after_seq,
        until: 0,
        last: wanted.summary_only.then_some(0),
    };
    let mut watch = SessionWatch {
        sessions,
        permit,
        session,
        range,
    };
    let first = watch.read().await?;
    let services = std::sync::Arc::clone(&watch.sessions.services);
    let token_id = watch.permit.principal().token_id.clone();
    let ended = Box::pin(async move {
        let stopping = || {
            Refusal::new(
                ErrorCode::Unavailable,
                "the node is stopping",
                "use another node",
            )
        };
        services
            .stopping
            .run_until_cancelled(services.tokens.ended(&token_id))
            .await
            .unwrap_or_else(stopping)
    });
    let rest = stream::try_unfold((watch, ended), |(mut watch, mut ended)| async move {
        tokio::select! {
            biased;
            refusal = &mut ended => return Err(refusal),
            news = watch.wait() => news?,
        }
        Ok(Some((watch.read().await?, (watch, ended))))
    });
    Ok(stream::iter([Ok(first)]).chain(rest).err_into().boxed())
}

impl SessionWatch {
    async fn read(&mut self) -> Result<v1::ReadEventsReply, Refusal> {
        let services = &self.sessions.services;
        services
            .security
            .policy
            .check_session(&self.permit.principal().user, self.session)
            .await?;
        let (summary, events) = services
            .agent
            .events(&self.permit, self.session, self.range)
            .await?;
        self.range.after = events
            .last()
            .map_or(summary.head_seq, |it| it.seq)
            .max(self.range.after);
        Ok(v1::ReadEventsReply {
            summary: Some(self.sessions.summary_to_wire(self.session, &summary)),
            events: events.iter().map(event_to_wire).collect::<Result<_, _>>()?,
        })
    }

    async fn wait(&self) -> Result<(), Refusal> {
        let services = &self.sessions.services;
        loop {
            sleep(READ_EVERY).await;
            let mut applied = services
                .coordinator
                .applied(services.journal.shard_of(self.session));
            if let Ok(applied) = &mut applied {
                applied.mark_unchanged();
            }
            // the summary, because that of an erased session is gone
            if services.journal.summary(self.session).await?.head_seq > self.range.after {
                return Ok(());
            }
            match applied {
                Ok(mut applied) => drop(timeout(SILENCE_MAX, applied.changed()).await),
                Err(_elsewhere) => sleep(POLL_EVERY).await,
            }
        }
    }
}
