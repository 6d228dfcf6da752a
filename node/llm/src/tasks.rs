//! Where this crate leaves the async workers: for the offline engine and for key files.

use crate::error::{Error, ErrorKind};
use crate::provider::OfflineEngine;
use crate::request::ModelRequest;
use crate::stream::Reply;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;

/// Task `llm-offline`: one reply of the offline engine on a blocking thread.
///
/// Owned by the caller's future; it ends with the engine's answer. A blocking thread cannot be
/// cancelled, so an abandoned call finishes in the background and gives `permit` back then.
pub(crate) async fn offline_reply(
    engine: Arc<dyn OfflineEngine>,
    request: ModelRequest,
    permit: OwnedSemaphorePermit,
) -> Result<Reply, Error> {
    let task = tokio::task::spawn_blocking(move || {
        let reply = engine.reply(&request);
        drop(permit);
        reply
    });
    match task.await {
        Ok(reply) => reply,
        Err(_) => Err(Error::new(
            ErrorKind::Offline,
            "the offline engine crashed on this request",
        )
        .with_hint("this is a bug in Aiex: please report it with the file you asked about")),
    }
}

/// Task `llm-key-files`: reads key files on a blocking thread. Owned by the caller's future; ends when they are read.
pub(crate) async fn read_key_files(read: impl FnOnce() + Send + 'static) {
    if let Err(error) = tokio::task::spawn_blocking(read).await {
        tracing::warn!(%error, "could not read the providers' key files");
    }
}
