//! Tells when a group has stopped: a failed disk must not leave a group that only looks alive.

use std::future::Future;

use openraft::{async_runtime::watch::WatchReceiver as _, errors::Fatal};

use super::Group;
use crate::{Error, proposer::fatal_error};

impl Group {
    /// Resolves when the group has stopped on this node: with the reason if its log or its state failed, with nothing
    /// after a [`Group::shutdown`]. Keeps no store open.
    pub fn stopped(&self) -> impl Future<Output = Option<Error>> + Send + use<> {
        let (mut leadership, metrics) = (self.leadership(), self.raft.metrics());
        async move {
            // It ends with the group, and has little other news.
            while leadership.changed().await.is_ok() {}
            match &metrics.borrow_watched().running_state {
                Err(failed @ Fatal::StorageError(_)) => Some(fatal_error(failed)),
                // A machine that panics does so again after a new start.
                Err(Fatal::Panicked | Fatal::Stopped) | Ok(()) => None,
            }
        }
    }
}
