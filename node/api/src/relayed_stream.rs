//! The two-way stream of a client whose session is worked on by another node.
//!
//! Frames pass one by one in both directions, each only when the other side has room for it; nothing is stored here.
//! When the owner goes away the client gets one retryable end and attaches again after the last event it has seen.
//! When the client goes away the owner sees its stream close.

use crate::relay::Relay;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1;
use futures_util::future::ready;
use futures_util::stream::{self, BoxStream, Stream, StreamExt};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio_util::sync::CancellationToken;
use tonic::{Status, Streaming};

/// Time the owner has to open a session: it may have to load it first. Clients wait a little longer.
const OPENED_WITHIN: Duration = Duration::from_secs(8);

/// A stream that the owner has opened.
pub(crate) struct RelayedStream {
    relay: Relay,
    opened: v1::ServerFrame,
    replies: Streaming<v1::ServerFrame>,
    /// Takes the client's frames after `Open`. They are lent to no owner that did not open the session.
    rest: oneshot::Sender<Streaming<v1::ClientFrame>>,
}

impl RelayedStream {
    /// Opens the session at its owner.
    ///
    /// # Errors
    /// The owner's refusal, or that it does not answer.
    pub(crate) async fn open(relay: Relay, open: v1::Open) -> Result<Self, Refusal> {
        let (rest, frames) = oneshot::channel();
        let first = v1::ClientFrame {
            frame: Some(v1::client_frame::Frame::Open(open)),
        };
        let request = relay.request(stream::iter([first]).chain(when_opened(frames)));
        let opening = async {
            let mut replies = relay.heard(relay.sessions().attach(request).await)?;
            let first = replies.message().await;
            let first = first.map_err(|status| relay.refusal(&status))?;
            Ok((first.ok_or_else(silent)?, replies))
        };
        let opened = tokio::time::timeout(OPENED_WITHIN, opening).await;
        let (opened, replies) = opened.unwrap_or_else(|_| Err(silent()))?;
        Ok(Self {
            relay,
            opened,
            replies,
            rest,
        })
    }

    /// Connects the client; `own_address` is where clients reach this node.
    pub(crate) fn join(
        mut self,
        frames: Streaming<v1::ClientFrame>,
        own_address: &str,
        stopping: CancellationToken,
    ) -> BoxStream<'static, Result<v1::ServerFrame, Status>> {
        if let Some(v1::server_frame::Frame::Opened(opened)) = &mut self.opened.frame
            && !leads_there(own_address, &opened.owner_hint)
        {
            opened.owner_hint.clear();
        }
        // an owner that went away in between ends the replies too
        let _ = self.rest.send(frames);
        let live = Live {
            relay: self.relay,
            replies: self.replies,
            stopping,
            ended: false,
        };
        stream::iter([Ok(self.opened)])
            .chain(stream::unfold(live, Live::next))
            .boxed()
    }
}

struct Live {
    relay: Relay,
    replies: Streaming<v1::ServerFrame>,
    stopping: CancellationToken,
    ended: bool,
}

impl Live {
    async fn next(mut self) -> Option<(Result<v1::ServerFrame, Status>, Self)> {
        if self.ended {
            return None;
        }
        let frame = tokio::select! {
            biased;
            () = self.stopping.cancelled() => Err(stopping_here()),
            frame = self.replies.message() => match frame {
                Ok(frame) => Ok(frame?),
                Err(status) => Err(self.relay.refusal(&status)),
            },
        };
        self.ended = frame.is_err();
        Some((frame.map_err(Status::from), self))
    }
}

/// The client's frames, once the owner has opened the session; their end when it never does.
fn when_opened(
    frames: oneshot::Receiver<Streaming<v1::ClientFrame>>,
) -> impl Stream<Item = v1::ClientFrame> + Send + 'static {
    stream::once(frames)
        .filter_map(|frames| ready(frames.ok()))
        .flatten()
        // a broken link ends the frames, as a client that closes its half does
        .take_while(|frame| ready(frame.is_ok()))
        .filter_map(|frame| ready(frame.ok()))
}

/// True when a client that reached this node at `own` can be expected to reach another one at `hint`.
fn leads_there(own: &str, hint: &str) -> bool {
    let ip = |address: &str| address.parse::<SocketAddr>().map(|address| address.ip());
    match ip(hint) {
        Ok(ip_of_hint) if ip_of_hint.is_unspecified() => false,
        Ok(ip_of_hint) if ip_of_hint.is_loopback() => ip(own).is_ok_and(|own| own.is_loopback()),
        // a name, or an address that others can dial
        _ => true,
    }
}

fn silent() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "the node that owns the session did not open it in time",
        "reconnect to the session, resuming from the last event received",
    )
}

fn stopping_here() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "this node is stopping",
        "reconnect to the session, resuming from the last event received",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_is_kept_only_when_clients_can_use_it() {
        for (own, hint, kept) in [
            ("127.0.0.1:7400", "127.0.0.1:7410", true),
            ("10.0.0.1:7400", "127.0.0.1:7410", false),
            ("0.0.0.0:7400", "127.0.0.1:7410", false),
            ("10.0.0.1:7400", "0.0.0.0:7400", false),
            ("127.0.0.1:7400", "[::]:7400", false),
            ("10.0.0.1:7400", "10.0.0.2:7400", true),
            ("10.0.0.1:7400", "aiex-1.example:7400", true),
        ] {
            assert_eq!(leads_there(own, hint), kept, "{own} -> {hint}");
        }
    }
}
