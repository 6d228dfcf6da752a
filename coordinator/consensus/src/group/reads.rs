//! Reads of a group's state: linearizable on the leader, at a position on any replica, or as it is.

use std::time::Duration;

use aiex_placement::NodeId;
use openraft::{
    LinearizerOption,
    errors::{LinearizableReadError, RaftError},
};

use super::{Group, fatal_error};
use crate::{Error, StateReader, transaction::ReadTx, types::TypeConfig};

/// Bytes that [`Group::scrub`] reads at once, and its pause after them.
const SCRUB_BYTES: usize = 1 << 20;
const SCRUB_PAUSE: Duration = Duration::from_millis(20);

impl Group {
    /// The lease if it is fresh, a round of heartbeats if not.
    fn linearizable(&self) -> LinearizerOption {
        LinearizerOption::new(Some(self.read_lease), true)
    }

    /// Runs `read` on a state that shows every write acknowledged before the call. Runs on a blocking thread.
    ///
    /// # Errors
    /// [`Error::NotLeader`], [`Error::Unavailable`], or [`Error::Storage`] when the disk failed under `read`.
    pub async fn read<R, F>(&self, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        let confirmed = self.raft.ensure_linearizable(self.linearizable()).await;
        confirmed.map_err(read_error)?;
        self.read_local(read).await
    }

    /// Returns the position that a state must have applied to show every write acknowledged before the call. Together
    /// with [`Group::read_at`] on any replica that is a linearizable read.
    ///
    /// # Errors
    /// [`Error::NotLeader`] or [`Error::Unavailable`].
    pub async fn read_index(&self) -> Result<u64, Error> {
        let position = self.raft.get_read_linearizer(self.linearizable()).await;
        Ok(position.map_err(read_error)?.read_log_id().index())
    }

    /// Returns a term in which this node led the group at some moment after the call began.
    pub(super) async fn confirm_leadership(&self) -> Result<u64, Error> {
        let position = self.raft.get_read_linearizer(self.linearizable()).await;
        // The position is never below the entry with which the leader began its term.
        let position = position.map_err(read_error)?;
        Ok(position.read_log_id().committed_leader_id().term)
    }

    /// Waits until this replica has applied `index`, then runs `read` on its state.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when that takes longer than `limit`, or [`Error::Storage`].
    pub async fn read_at<R, F>(&self, index: u64, limit: Duration, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        let unavailable = |reason: String| Error::Unavailable { reason };
        let mut applied = self.applied();
        let reached = tokio::time::timeout(limit, applied.wait_for(|at| *at >= index)).await;
        reached
            .map_err(|_| {
                unavailable(format!(
                    "Raft log entry {index} was not applied within {limit:?}"
                ))
            })?
            .map_err(|_| unavailable("the Raft group has stopped".to_owned()))?;
        self.read_local(read).await
    }

    /// Reads the whole local state once, slowly, to find corruption while other replicas are still sound.
    ///
    /// # Errors
    /// [`Error::Storage`] when something cannot be read back.
    pub async fn scrub(&self) -> Result<(), Error> {
        let mut from = Vec::new();
        loop {
            let replica = self.replica.clone();
            let read = move || replica.with(|replica| replica.page(&from, SCRUB_BYTES));
            let page = self.stores.run(read).await.map_err(read_failed)??;
            let Some((last, _)) = page.last() else {
                return Ok(());
            };
            // The next possible key is the same one with a zero byte more.
            from = [&last[..], &[0]].concat();
            tokio::time::sleep(SCRUB_PAUSE).await;
        }
    }

    /// Runs `read` on the state as it is here, however old: no leader is asked. Runs on a blocking thread.
    ///
    /// # Errors
    /// [`Error::Storage`] when the disk failed under `read`, [`Error::Unavailable`] when `read` panicked.
    pub async fn read_local<R, F>(&self, read: F) -> Result<R, Error>
    where
        F: FnOnce(&dyn StateReader) -> R + Send + 'static,
        R: Send + 'static,
    {
        let replica = self.replica.clone();
        let looked_up = self.stores.run(move || {
            replica.with(|replica| {
                let view = replica.view();
                let reading = ReadTx::new(&*view);
                let result = read(&reading);
                reading.finish().map(|()| result)
            })
        });
        Ok(looked_up.await.map_err(read_failed)??)
    }
}

fn read_failed(error: impl std::fmt::Display) -> Error {
    Error::Unavailable {
        reason: format!("could not read the Raft group's state: {error}"),
    }
}

fn read_error(error: RaftError<TypeConfig, LinearizableReadError<TypeConfig>>) -> Error {
    match error {
        RaftError::APIError(LinearizableReadError::ForwardToLeader(to)) => Error::NotLeader {
            hint: to.leader_id.map(NodeId),
        },
        RaftError::APIError(LinearizableReadError::QuorumNotEnough(_)) => Error::Unavailable {
            reason: "there is no quorum, as most of its replicas did not answer".to_owned(),
        },
        RaftError::Fatal(fatal) => fatal_error(&fatal),
    }
}
