//! Tells a node which sessions are gone, so that it can delete what it keeps of them outside the shards.
//!
//! It follows the node's own replica of the metadata. A node that was down hears of erasures as that replica catches up.

use crate::error::Error;
use crate::{audit_machine, erasure_list, record_key};
use aiex_coordinator::{Handle, ReadFailed, ShardId, StateReader};
use aiex_session::SessionId;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The least time between two reads, because every change of a budget's lease wakes the watch too.
const READ_EVERY: Duration = Duration::from_millis(100);

/// Follows the cluster's erasures.
pub struct ErasureWatch {
    handle: Handle,
    /// How many records of the metadata's audit log have been looked at; `None` before the first look.
    records_seen: Option<u64>,
}

/// Sessions that no longer exist.
#[derive(Debug, Default)]
pub struct GoneSessions {
    /// The sessions that were erased, or lost in a quorum restore.
    pub sessions: BTreeSet<SessionId>,
    /// Whether the cluster has listed the erasure of any session at all.
    pub has_any_erasure: bool,
}

impl ErasureWatch {
    pub const fn new(handle: Handle) -> Self {
        Self {
            handle,
            records_seen: None,
        }
    }

    /// Returns at once the first time, and later when this node has heard of a further erasure. Cancel-safe.
    ///
    /// # Errors
    /// When the node is stopping, or its disk fails.
    pub async fn changed(&mut self) -> Result<(), Error> {
        let mut applied = self.handle.metadata_applied()?;
        loop {
            // Marked as seen before the look: what is applied during the look wakes us again.
            applied.borrow_and_update();
            let seen = self.records_seen;
            let look = move |metadata: &dyn StateReader| {
                let has_news = seen.map_or(Ok(true), |seen| {
                    erasure_list::has_grown_since(metadata, seen)
                })?;
                Ok((has_news, audit_machine::size(metadata)?))
            };
            let (has_news, records) = self.read_own_metadata(look).await?;
            self.records_seen = Some(records);
            if has_news {
                return Ok(());
            }

            tokio::time::sleep(READ_EVERY).await;
            applied.changed().await.map_err(|_| stopping())?;
        }
    }

    /// Returns those of `sessions` that the cluster's list of erasures names. Asks no other node.
    ///
    /// # Errors
    /// As [`ErasureWatch::changed`].
    pub async fn erased_among(&self, sessions: BTreeSet<SessionId>) -> Result<GoneSessions, Error> {
        self.read_own_metadata(move |metadata| {
            let mut gone = GoneSessions {
                has_any_erasure: !erasure_list::is_empty(metadata)?,
                ..GoneSessions::default()
            };
            for session in sessions {
                if erasure_list::contains(metadata, session)? {
                    gone.sessions.insert(session);
                }
            }
            Ok(gone)
        })
        .await
    }

    /// Returns those of `sessions` that their shards do not have. A shard that does not answer adds none.
    ///
    /// This also finds what the list lacks: sessions that release 0.5.0 erased, and those that a quorum restore lost.
    pub async fn missing_among(&self, sessions: BTreeSet<SessionId>) -> GoneSessions {
        let mut by_shard: BTreeMap<ShardId, Vec<SessionId>> = BTreeMap::new();
        for session in sessions {
            let shard = self.handle.shard_of(session.as_bytes());
            by_shard.entry(shard).or_default().push(session);
        }

        let mut gone = GoneSessions::default();
        for (shard, sessions) in by_shard {
            let keys = Vec::from_iter(sessions.iter().copied().map(record_key::wrapped_key));
            if let Ok(Ok(found)) = self
                .handle
                .read(shard, move |state| state.get_many(&keys))
                .await
            {
                let without_key = sessions
                    .into_iter()
                    .zip(found)
                    .filter(|(_, key)| key.is_none());
                gone.sessions
                    .extend(without_key.map(|(session, _)| session));
            }
        }
        gone
    }

    async fn read_own_metadata<T: Send + 'static>(
        &self,
        read: impl FnOnce(&dyn StateReader) -> Result<T, ReadFailed> + Send + 'static,
    ) -> Result<T, Error> {
        let found = self.handle.read_replica(None, read).await?;
        Ok(found.ok_or_else(stopping)??)
    }
}

fn stopping() -> aiex_coordinator::Error {
    aiex_coordinator::Error::Unavailable {
        reason: "the node is stopping".to_owned(),
    }
}
