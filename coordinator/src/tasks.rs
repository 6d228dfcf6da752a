//! Every task this crate spawns.
//!
//! | task | owner | ends |
//! |---|---|---|
//! | table watcher, limits watcher, lease refresh, ledger clock, placement loop, replica and membership reconcilers, deferral of elections, blob repair, disk maintenance | [`crate::Coordinator`] | when the node stops; they end before the stores are closed |
//! | remote read | the reading node | when it is done, silent or gone, or the group stops |
//! | failure watch of a group | nobody waits | when the group has stopped |
//! | remaining copies of a blob | nobody waits | when each replica has answered or timed out |

use std::future::Future;

/// Serves a remote read.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_view(view: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(view);
}

/// Sends a blob to the remaining replicas after a quorum has it.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_remaining_copies(rest: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(rest);
}

/// Records the failure of the node once a group's storage has failed.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_failure_watch(watch: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(watch);
}

/// Stops a replica and starts it again. Owner: Raft's runtime. Ends: when the replica is ready, or at its time limit.
pub(crate) fn spawn_replica_restart<T: Send + 'static>(
    runtime: &tokio::runtime::Handle,
    restart: impl Future<Output = T> + Send + 'static,
) -> tokio::task::JoinHandle<T> {
    runtime.spawn(restart)
}
