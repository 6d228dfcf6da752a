//! Work that must not run on an async worker.

use crate::Refusal;
use aiex_proto::code::ErrorCode;

/// Runs file and analysis work off the async workers.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, aiex_context::Error> + Send + 'static,
) -> Result<Result<T, Refusal>, Refusal> {
    // what it asks other nodes belongs to the same trace
    let span = tracing::Span::current();
    let work = tokio::task::spawn_blocking(move || span.in_scope(work));
    let done = work.await.map_err(|error| {
        tracing::error!(%error, "a background job on uploaded project files was aborted");
        Refusal::new(
            ErrorCode::Internal,
            "the task was aborted",
            "see the node's log",
        )
    })?;
    Ok(done.map_err(Refusal::from))
}
