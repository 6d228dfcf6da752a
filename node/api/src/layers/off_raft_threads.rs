//! Moves a call that came in at the peer port, whose threads are Raft's, to those that serve clients.

use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use http_body::Frame;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::AbortOnDropHandle;

type BodyFrame = Result<Frame<Bytes>, axum::Error>;

pub(crate) async fn hand_over(
    State(runtime): State<Handle>,
    request: Request,
    next: Next,
) -> Response {
    // a message and its trailers
    let ((tell, head), (pass_on, frames)) = (oneshot::channel(), mpsc::channel(2));
    let _task = crate::tasks::spawn_on(&runtime, async move {
        let (parts, mut body) = next.run(request).await.into_parts();
        tell.send((parts, body.is_end_stream())).ok();
        while let Ok(room) = pass_on.reserve().await
            && let Some(frame) =
                std::future::poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await
        {
            room.send(frame);
        }
    });
    match head.await {
        Ok((parts, true)) => Response::from_parts(parts, Body::empty()),
        Ok((parts, false)) => Response::from_parts(parts, Body::new(PassedOn { frames, _task })),
        Err(_) => tonic::Status::unavailable("the node did not finish the call").into_http(),
    }
}

struct PassedOn {
    frames: mpsc::Receiver<BodyFrame>,
    _task: AbortOnDropHandle<()>,
}

impl HttpBody for PassedOn {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<BodyFrame>> {
        self.frames.poll_recv(context)
    }
}
