//! Every task this crate spawns.
//!
//! | task | owner | ends |
//! |---|---|---|
//! | proposer with the compaction of the log | [`crate::Group`] | when the group is shut down and its queue is empty |
//! | leadership watcher | [`crate::Group`] | when the group has stopped |
//! | snapshot view, a thread | who took the view | when its handle is dropped |
//! | peer server | [`crate::PeerLink`] | when the link is shut down and every connection is closed |
//! | client connection, two per peer | [`crate::PeerLink`] | when the link is shut down or forgets the peer |
//! | server connection, one per accepted connection | [`crate::PeerLink`] | when the link is shut down, or the peer is gone and followed |
//! | incoming snapshot | [`crate::PeerLink`] | when the snapshot is installed or refused, or as above |

use std::future::Future;

use tokio::{
    runtime::Handle,
    task::{JoinError, JoinHandle, spawn_blocking},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// Starts the proposer of a group.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_proposer(
    proposer: impl Future<Output = ()> + Send + 'static,
) -> JoinHandle<()> {
    tokio::spawn(proposer)
}

/// Starts to follow who leads a group.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_leadership_watcher(watcher: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(watcher);
}

/// Runs `work` on a blocking thread, or here and now if it `never_blocks` for a disk.
pub(crate) async fn run_on_disk<T: Send + 'static>(
    never_blocks: bool,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    match never_blocks {
        true => Ok(work()),
        false => spawn_blocking(work).await,
    }
}

/// Starts what holds a view: a thread, unless it `never_blocks` for a disk.
#[allow(clippy::disallowed_methods, reason = "the one file that spawns")]
pub(crate) fn spawn_snapshot_view(
    never_blocks: bool,
    holder: impl Future<Output = ()> + Send + 'static,
) {
    match never_blocks {
        true => drop(tokio::spawn(holder)),
        false => drop(spawn_blocking(|| Handle::current().block_on(holder))),
    }
}

/// Starts the server of a peer link, which ends by itself when the link is cancelled.
pub(crate) fn spawn_peer_server(
    tasks: &TaskTracker,
    server: impl Future<Output = ()> + Send + 'static,
) {
    tasks.spawn(server);
}

/// Starts a connection or a snapshot transfer of a peer link.
pub(crate) fn spawn_until_cancelled(
    tasks: &TaskTracker,
    cancel: CancellationToken,
    work: impl Future<Output = ()> + Send + 'static,
) {
    tasks.spawn(cancel.run_until_cancelled_owned(work));
}
