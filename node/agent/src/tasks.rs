//! Every task the agent starts: its name, its owner and its end.

use crate::error::Error;
use std::future::Future;
use tokio_util::task::TaskTracker;
use tracing::{Instrument, Span};

/// Starts a session's actor, which the agent's table owns, or a part of a model call, which its actor owns and cancels.
pub(crate) fn spawn(
    tracker: &TaskTracker,
    span: Span,
    work: impl Future<Output = ()> + Send + 'static,
) {
    tracker.spawn(work.instrument(span));
}

/// Carries a piece of work to its end although the caller may go away in the middle. Owner: the agent.
/// Ends: with the work, which must be bounded.
///
/// # Errors
/// The work's, or [`Error::Unavailable`] when it panicked.
pub(crate) async fn to_the_end<T: Send + 'static>(
    tracker: &TaskTracker,
    work: impl Future<Output = Result<T, Error>> + Send + 'static,
) -> Result<T, Error> {
    let done = tracker.spawn(work.in_current_span()).await;
    done.map_err(|error| Error::Unavailable(error.to_string()))?
}

/// Runs work that computes for long off the async workers. Owner: the caller. Ends: with the work.
///
/// # Errors
/// The work's, or [`Error::Unavailable`] when it panicked.
pub(crate) async fn computing<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Error::Unavailable(error.to_string()))?
}
