//! The uploads of project files on one node share a limit.
//!
//! Bytes count as they arrive, because a message that is never completed takes memory, too.

use crate::load_shedding::RETRY_AFTER;
use crate::metrics;
use aiex_governance::Refusal;
use axum::BoxError;
use axum::body::Body;
use bytes::Bytes;
use futures_util::StreamExt;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::Status;

/// The path of the call that is limited.
pub(crate) const UPLOAD_RPC: &str = "/aiex.v1.Workspaces/Upload";
/// Most bytes that the unfinished uploads have sent together: twice the limit of one.
const TOTAL_BYTES_MAX: usize = 512 << 20;

/// The bytes that are still free.
#[derive(Debug)]
pub(crate) struct UploadMemory(Arc<Semaphore>);

impl Default for UploadMemory {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(TOTAL_BYTES_MAX)))
    }
}

impl UploadMemory {
    /// Counts what is read of `body` until the result is dropped. At the limit, reading fails with a refusal.
    ///
    /// Never waits: uploads that each hold a part would wait for one another.
    pub(crate) fn counted(&self, body: Body) -> Body {
        let free = Arc::clone(&self.0);
        let mut reserved: Option<OwnedSemaphorePermit> = None;
        let count = move |chunk: Result<Bytes, axum::Error>| -> Result<Bytes, BoxError> {
            let chunk = chunk?;
            let permit = Arc::clone(&free)
                .try_acquire_many_owned(u32::try_from(chunk.len())?)
                .map_err(|_| refuse())?;
            match &mut reserved {
                Some(earlier) => earlier.merge(permit),
                None => reserved = Some(permit),
            }
            Ok(chunk)
        };
        Body::from_stream(body.into_data_stream().map(count))
    }
}

fn refuse() -> Status {
    metrics::shed("new_work");
    Status::from(Refusal {
        message: format!(
            "concurrent uploads of project files on this node exceed {} MiB",
            TOTAL_BYTES_MAX >> 20
        ),
        ..Refusal::overloaded(RETRY_AFTER)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::code::RETRY_AFTER_HEADER;

    #[tokio::test]
    async fn uploads_share_their_memory_until_they_end() {
        let memory = UploadMemory(Arc::new(Semaphore::new(5)));
        let upload = |text: &'static str| memory.counted(Body::from(text)).into_data_stream();
        let mut first = upload("abcd");
        first.next().await.unwrap().unwrap();
        let error = upload("ef").next().await.unwrap().unwrap_err();
        // as tonic reads the error of a request's body
        let status = Status::from_error(Box::new(error));
        assert_eq!(status.code(), tonic::Code::Unavailable);
        assert!(status.message().contains("512 MiB"), "{status}");
        assert!(status.metadata().contains_key(RETRY_AFTER_HEADER));
        drop(first);
        upload("efghi").next().await.unwrap().unwrap();
    }
}
