//! Every task the edge starts. All but connections and the health notice also end when the node stops.
//!
//! | task | owner | ends |
//! |---|---|---|
//! | connection | the client port | the client leaves or is silent for too long, or its last call on a stopping node ends |
//! | frames of a client | the attachment | the client's half closes, or it is let go |
//! | copy of an upload | the upload | the other node has answered |
//! | backup | the call | with the backup, or when the client is gone |
//! | answer over plain HTTP | the request | with the turn, or soon after the client is gone |
//! | cluster settings, key rotation, certificate, the node's problems | the services | never by themselves; a rotation may be cut between any two steps |
//! | audit spool, sinks, retention and admissions, freshness of tokens, key service | the services | never by themselves |
//! | sealing of older files of projects | the services | when all are sealed |
//! | recording of metrics, signals for the console | the services | never by themselves |
//! | copies and expiry of footprints | the services | never by themselves |
//! | supervision of workers, cleaning of their seeds | the services | never by itself |
//! | call at the peer port | its answer | with the answer, or when that is dropped |
//! | measuring the load | the services | never by itself |
//! | refusal of a prompt | the attachment | after a second |
//! | health notice | the services | when watchers were told that the node drains |

use aiex_governance::Refusal;
use std::future::Future;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use tracing::Instrument;

/// Starts work that ends by itself.
pub(crate) fn spawn(tracker: &TaskTracker, work: impl Future<Output = ()> + Send + 'static) {
    tracker.spawn(work);
}

/// Starts work that is dropped when `stopping` is cancelled.
pub(crate) fn spawn_until(
    tracker: &TaskTracker,
    stopping: CancellationToken,
    work: impl Future + Send + 'static,
) -> JoinHandle<()> {
    let work = async move {
        stopping.run_until_cancelled(work).await;
    };
    tracker.spawn(work.in_current_span())
}

/// Starts work on other threads, for as long as its handle lives.
pub(crate) fn spawn_on(
    runtime: &tokio::runtime::Handle,
    work: impl Future<Output = ()> + Send + 'static,
) -> AbortOnDropHandle<()> {
    AbortOnDropHandle::new(runtime.spawn(work))
}

/// Runs work that computes for long off the async workers.
pub(crate) async fn computing<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, Refusal> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(Refusal::internal)
}
