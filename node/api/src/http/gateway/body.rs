//! Takes a client's body, within limits of size, time and memory.

use super::admission::busy;
use aiex_dialect::{Refusal, RefusalKind, without_half_characters};
use axum::body::{Body, HttpBody};
use bytes::{Bytes, BytesMut};
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

/// Most bytes of a request; providers take no more either.
const BODY_BYTES_MAX: usize = 32 << 20;
/// KiB of bodies held at once, over all calls.
pub(super) const HELD_KIB_MAX: usize = 512 << 10;
/// Longest silence inside a body.
const BODY_SILENCE: Duration = Duration::from_secs(30);
/// Most bytes read of a request that is refused anyway.
const IGNORED_BYTES_MAX: usize = 64 << 20;
/// Longest silence inside them.
const IGNORED_SILENCE: Duration = Duration::from_secs(1);
/// Longest time spent on them, however steadily they drip.
const IGNORED_WITHIN: Duration = Duration::from_secs(10);

/// The code of a refusal for size.
pub(super) const TOO_LARGE: &str = "request_too_large";

/// A whole body and its share of the node's memory.
pub(in crate::http) struct Held {
    pub(in crate::http) bytes: Bytes,
    _share: OwnedSemaphorePermit,
}

/// Reads a body to its end. Half characters in it, which nobody behind takes, are replaced.
pub(in crate::http) async fn read(
    headers: &HeaderMap,
    body: &mut Body,
    memory: &Arc<Semaphore>,
) -> Result<Held, Refusal> {
    let encoding = headers.get(CONTENT_ENCODING);
    if encoding.is_some_and(|encoding| encoding != "identity") {
        let message = "content-encoding: compressed bodies are not supported; send it uncompressed";
        return Err(Refusal::new(RefusalKind::Invalid, message));
    }
    let length = headers
        .get(CONTENT_LENGTH)
        .and_then(|value| value.to_str().ok());
    let length = length.and_then(|text| text.parse().ok()).unwrap_or(0_usize);
    if length > BODY_BYTES_MAX {
        return Err(too_large());
    }
    let mut share = take(memory, length)?;
    let mut bytes = BytesMut::with_capacity(length);
    while let Some(chunk) = next(body, BODY_SILENCE).await? {
        if bytes.len() + chunk.len() > BODY_BYTES_MAX {
            return Err(too_large());
        }
        if bytes.len() + chunk.len() > share.num_permits() << 10 {
            // a body that does not tell its length pays as it grows
            share.merge(take(memory, bytes.len() + chunk.len())?);
        }
        bytes.extend_from_slice(&chunk);
    }
    Ok(Held {
        bytes: without_half_characters(bytes.freeze()),
        _share: share,
    })
}

/// The next bytes; none at the end.
async fn next(body: &mut Body, silence: Duration) -> Result<Option<Bytes>, Refusal> {
    let broken = |message: &str| Refusal::new(RefusalKind::Invalid, message);
    loop {
        let frame = poll_fn(|context| Pin::new(&mut *body).poll_frame(context));
        let frame = timeout(silence, frame).await.map_err(|_| {
            let seconds = silence.as_secs();
            let message = format!("the request body stalled for {seconds} s");
            Refusal::new(RefusalKind::Timeout, message)
        })?;
        match frame {
            None => return Ok(None),
            Some(Err(_)) => return Err(broken("the request body was cut off")),
            // trailers mean nothing here
            Some(Ok(frame)) => match frame.into_data() {
                Ok(bytes) => return Ok(Some(bytes)),
                Err(_) => continue,
            },
        }
    }
}

/// Reads what nobody wants to know: a client that still sends does not hear why it was refused.
pub(in crate::http) async fn ignore(body: &mut Body) {
    let all = async {
        let mut ignored = 0;
        while let Ok(Some(bytes)) = next(body, IGNORED_SILENCE).await {
            ignored += bytes.len();
            if ignored > IGNORED_BYTES_MAX {
                break;
            }
        }
    };
    // the refusal goes out whether or not the client came to its end
    let _ = timeout(IGNORED_WITHIN, all).await;
}

fn too_large() -> Refusal {
    let mib = BODY_BYTES_MAX >> 20;
    let message = format!("the request is larger than {mib} MiB");
    Refusal {
        code: Some(TOO_LARGE.to_owned()),
        ..Refusal::new(RefusalKind::TooLarge, message)
    }
}

fn take(memory: &Arc<Semaphore>, bytes: usize) -> Result<OwnedSemaphorePermit, Refusal> {
    let kib = u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX);
    let share = Arc::clone(memory).try_acquire_many_owned(kib);
    share.map_err(|_| busy("this node has reached its memory limit for requests"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn memory(kib: usize) -> Arc<Semaphore> {
        Arc::new(Semaphore::new(kib))
    }

    #[tokio::test]
    async fn a_body_holds_its_share_until_it_is_let_go() {
        let memory = memory(8);
        let body = || Body::from(vec![b' '; 5 << 10]);
        let held = read(&HeaderMap::new(), &mut body(), &memory).await.unwrap();
        assert_eq!((held.bytes.len(), memory.available_permits()), (5 << 10, 3));
        let refused = read(&HeaderMap::new(), &mut body(), &memory)
            .await
            .err()
            .unwrap();
        assert_eq!(refused.kind, RefusalKind::Overloaded);
        drop(held);
        assert_eq!(memory.available_permits(), 8);
    }

    #[tokio::test]
    async fn half_a_character_is_replaced_on_the_way_in() {
        let mut body = Body::from(r#"{"text":"a\ud83d"}"#);
        let held = read(&HeaderMap::new(), &mut body, &memory(8))
            .await
            .unwrap();
        assert_eq!(held.bytes, r#"{"text":"a\ufffd"}"#);
    }

    #[tokio::test]
    async fn a_body_beyond_the_limit_is_refused_by_name() {
        for declared in [false, true] {
            let mut headers = HeaderMap::new();
            if declared {
                headers.insert(CONTENT_LENGTH, (BODY_BYTES_MAX + 1).into());
            }
            let mut body = Body::from(vec![b' '; BODY_BYTES_MAX + 1]);
            let refused = read(&headers, &mut body, &memory(HELD_KIB_MAX)).await;
            let refused = refused.err().unwrap();
            assert_eq!(refused.code.as_deref(), Some(TOO_LARGE));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_stops_is_given_up() {
        let mut body =
            Body::from_stream(futures_util::stream::pending::<Result<Bytes, axum::Error>>());
        let refused = read(&HeaderMap::new(), &mut body, &memory(8)).await;
        assert_eq!(refused.err().unwrap().kind, RefusalKind::Timeout);
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_client_that_drips_is_not_heard_for_ever() {
        let beat = tokio::time::interval(IGNORED_SILENCE / 2);
        let drip = futures_util::stream::unfold(beat, |mut beat| async {
            beat.tick().await;
            Some((Ok::<_, axum::Error>(Bytes::from_static(b" ")), beat))
        });
        let mut body = Body::from_stream(drip);
        let heard = timeout(2 * IGNORED_WITHIN, ignore(&mut body)).await;
        assert!(heard.is_ok());
    }
}
