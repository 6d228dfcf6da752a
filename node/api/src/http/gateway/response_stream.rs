//! The answer on its way to the client: as it comes, never faster than the client reads.

use super::call_metrics::Account;
use aiex_dialect::Dialect;
use aiex_llm::{ClientAnswer, ClientBody, ClientChunk};
use axum::body::Body;
use axum::response::Response;
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use http::HeaderValue;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use std::convert::Infallible;
use tokio::sync::OwnedSemaphorePermit;

/// Keeps proxies from collecting a stream.
const BUFFERING: &str = "x-accel-buffering";
/// The output limit that a budget added. A stream's headers leave before it is known whether the answer reaches it.
const OUTPUT_LIMIT: &str = "aiex-output-limit";

/// The response. It owns the account and the call's place; dropping it cancels the call.
pub(super) fn response(
    answer: ClientAnswer,
    dialect: Dialect,
    account: Account,
    place: OwnedSemaphorePermit,
) -> Response {
    let (body, kind) = match answer.body {
        ClientBody::Whole { bytes, usage } => {
            account.ended(&Ok(usage));
            (Body::from(bytes), "application/json")
        }
        ClientBody::Stream(chunks) => {
            let sending = Sending {
                chunks,
                account: Some(account),
                _place: place,
            };
            let chunks = stream::unfold(sending, |mut sending| async move {
                let bytes = sending.next().await?;
                Some((Ok::<_, Infallible>(bytes), sending))
            });
            (Body::from_stream(chunks), dialect.stream_type())
        }
    };
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    if let Some(tokens) = answer.added_output_limit {
        headers.insert(OUTPUT_LIMIT, HeaderValue::from(tokens));
    }
    if kind == dialect.stream_type() {
        headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        headers.insert(BUFFERING, HeaderValue::from_static("no"));
    }
    response
}

/// A stream under way.
struct Sending {
    chunks: BoxStream<'static, ClientChunk>,
    /// Closed with the last chunk.
    account: Option<Account>,
    _place: OwnedSemaphorePermit,
}

impl Sending {
    async fn next(&mut self) -> Option<Bytes> {
        self.account.as_ref()?; // ended
        let ClientChunk { bytes, end } = self.chunks.next().await?;
        if let Some(end) = end {
            self.account.take()?.ended(&end);
        }
        Some(bytes)
    }
}
