//! The event store of a node, over the shards of the cluster.
//!
//! Cheap to share behind an `Arc`; it owns no task and ends with its last reference.

mod append;
mod audit_log;
mod audit_resealing;
mod erasure;
mod erasure_watch;
mod finding;
mod garbage;
mod listing;
mod new_ids;
mod ownership;
mod read;
mod rotation;
mod shard_lists;
mod shared_events;
mod snapshots;
mod surviving_state;
mod unfinished;

pub use audit_log::{LoggedRecord, audit_entry};
pub use erasure_watch::{ErasureWatch, GoneSessions};
pub use garbage::GARBAGE_AGE;
pub use rotation::{KeyUse, Rotation};
pub use surviving_state::SurvivingState;

use crate::cluster_keys::ClusterKeys;
use crate::error::Error;
use crate::metrics as names;
use crate::record_key;
use crate::session_keys::{OpenedKeys, SessionKeys};
use crate::shard_caches::{CurrentCaches, ShardCaches};
use aiex_coordinator::{Handle, ShardId, StateReader};
use aiex_security::MasterKey;
use aiex_session::{
    Append, Appended, EventStore, LostFuture, OwnerEpoch, Recorded, Seq, SessionId, SessionPage,
    SessionQuery, SessionSummary, SharingStore, StoreError, StoreFuture,
};
use ownership::Claims;
use std::sync::Arc;
use tokio::sync::Mutex;

/// Locks that order this node's appends without expected number; sessions share them by their id.
const TURNSTILES: usize = 64;

/// The feature level from which every node knows snapshots, the change feed, patches and forks that share events.
const GROWTH_LEVEL: u32 = 4;

/// Keeps sessions in the cluster.
pub struct SessionStore {
    handle: Handle,
    cluster_keys: ClusterKeys,
    caches: CurrentCaches,
    turnstiles: Vec<Mutex<()>>,
    claims: Claims,
}

impl SessionStore {
    /// Stands on the shards behind `handle`, which must run [`crate::SessionMachine`]; `master` wraps
    /// the keys of its sessions and must be the same on every node and after every restart.
    pub fn new(handle: Handle, master: Arc<MasterKey>) -> Self {
        let cluster_keys = ClusterKeys::new(handle.clone(), master);
        Self {
            handle,
            caches: CurrentCaches::new(cluster_keys.known()),
            cluster_keys,
            turnstiles: (0..TURNSTILES).map(|_| Mutex::new(())).collect(),
            claims: Claims::default(),
        }
    }

    /// The shard that keeps a session.
    pub fn shard_of(&self, session: SessionId) -> ShardId {
        self.handle.shard_of(session.as_bytes())
    }

    /// The cluster's keys, which wrap those of the sessions.
    pub const fn cluster_keys(&self) -> &ClusterKeys {
        &self.cluster_keys
    }

    fn caches(&self) -> Arc<ShardCaches> {
        self.caches.get(self.handle.table().removed_count())
    }

    fn has_growth_formats(&self) -> bool {
        self.handle.table().feature_level >= GROWTH_LEVEL
    }

    /// Reads a shard with the keys of its sessions, and once more when one is wrapped by a key this node has not heard of.
    async fn read_opened<T, F>(&self, shard: ShardId, read: F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Fn(&dyn StateReader, &OpenedKeys) -> Result<T, Error> + Clone + Send + 'static,
    {
        let look = || {
            let (read, caches) = (read.clone(), self.caches());
            self.handle
                .read(shard, move |state| read(state, &caches.keys))
        };
        match look().await? {
            Err(Error::KeyUnknown { .. }) => {}
            found => return found,
        }
        self.cluster_keys.refresh().await?;
        look().await?
    }

    async fn head_of(&self, session: SessionId) -> Result<Seq, Error> {
        let shard = self.shard_of(session);
        let head = self
            .handle
            .read(shard, move |state| stored_head(state, session));
        head.await?
    }

    async fn wait_for_news(&self, session: SessionId, after: Seq) -> Result<Seq, Error> {
        let mut applied = self.handle.applied(self.shard_of(session))?;
        loop {
            // Marked as seen before the look: what is applied during the look wakes us again.
            applied.borrow_and_update();
            let head = self.head_of(session).await?;
            if head > after {
                return Ok(head);
            }
            if applied.changed().await.is_err() {
                let reason = "the node is stopping".to_owned();
                return Err(aiex_coordinator::Error::Unavailable { reason }.into());
            }
        }
    }
}

impl EventStore for SessionStore {
    fn claim(&self, session: SessionId) -> StoreFuture<'_, OwnerEpoch> {
        Box::pin(async move { self.claim_session(session).await.map_err(refused) })
    }

    fn lost(&self, session: SessionId, epoch: OwnerEpoch) -> LostFuture<'_> {
        Box::pin(self.handle.lost(self.shard_of(session), epoch))
    }

    fn append(&self, append: Append) -> StoreFuture<'_, Appended> {
        Box::pin(self.append_timed(append))
    }

    fn read(&self, session: SessionId, after: Seq, limit: usize) -> StoreFuture<'_, Vec<Recorded>> {
        Box::pin(async move {
            self.read_events(session, after, limit)
                .await
                .map_err(refused)?
                .ok_or(StoreError::NotFound)
        })
    }

    fn head(&self, session: SessionId) -> StoreFuture<'_, Seq> {
        Box::pin(async move { self.head_of(session).await.map_err(refused) })
    }

    fn wait_beyond(&self, session: SessionId, after: Seq) -> StoreFuture<'_, Seq> {
        Box::pin(async move { self.wait_for_news(session, after).await.map_err(refused) })
    }

    fn list(&self) -> StoreFuture<'_, Vec<(SessionId, Seq)>> {
        Box::pin(async move { self.heads().await.map_err(refused) })
    }

    fn read_page(
        &self,
        session: SessionId,
        after: Seq,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Recorded>> {
        Box::pin(async move {
            let page = self.read_bounded(session, after, limit).await;
            page.map_err(refused)?.ok_or(StoreError::NotFound)
        })
    }

    fn summary(&self, session: SessionId) -> StoreFuture<'_, SessionSummary> {
        Box::pin(async move {
            let summary = self.summary_of(session).await;
            summary.map_err(refused)?.ok_or(StoreError::NotFound)
        })
    }

    fn find(&self, query: SessionQuery) -> StoreFuture<'_, SessionPage> {
        Box::pin(async move { self.find_in_time(query).await.map_err(refused) })
    }

    fn snapshot(&self, session: SessionId, until: Seq) -> StoreFuture<'_, Option<Vec<u8>>> {
        Box::pin(async move { self.stored_snapshot(session, until).await.map_err(refused) })
    }

    fn save_snapshot(
        &self,
        session: SessionId,
        head: Seq,
        snapshot: Vec<u8>,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            self.store_snapshot(session, head, snapshot)
                .await
                .map_err(refused)
        })
    }

    fn set_unfinished(
        &self,
        session: SessionId,
        since_unix_ms: Option<i64>,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            self.mark_unfinished(session, since_unix_ms)
                .await
                .map_err(refused)
        })
    }

    fn unfinished(&self) -> StoreFuture<'_, Vec<(SessionId, i64)>> {
        Box::pin(async move { self.marked_unfinished().await.map_err(refused) })
    }

    fn sharing(&self) -> Option<&dyn SharingStore> {
        self.has_growth_formats().then_some(self)
    }
}

/// Shows a failure in the port's terms, and counts damage.
fn refused(error: Error) -> StoreError {
    let error = StoreError::from(error);
    if let StoreError::Damaged(what) = &error {
        metrics::counter!(names::DAMAGED_TOTAL).increment(1);
        tracing::error!(%what, "stored session data cannot be read");
    }
    error
}

fn stored_head(state: &dyn StateReader, session: SessionId) -> Result<Seq, Error> {
    let Some(bytes) = state.try_get(&record_key::head(session))? else {
        return Ok(0);
    };
    let head: Option<crate::entry::Head> = crate::entry::from_bytes(&bytes);
    let head = head
        .ok_or_else(|| Error::damaged(session, "the head", "its record has an invalid format"))?;
    Ok(head.seq)
}

/// The keys of a session as its shard has them; `None` before its first event.
fn stored_keys(
    state: &dyn StateReader,
    ring: &OpenedKeys,
    session: SessionId,
) -> Result<Option<Arc<SessionKeys>>, Error> {
    // the shard first: keys in memory may have been destroyed since
    match state.try_get(&record_key::wrapped_key(session))? {
        Some(record) => ring
            .opened(session)
            .map_or_else(|| ring.open(session, &record), Ok)
            .map(Some),
        None if stored_head(state, session)? > 0 => Err(Error::KeyDestroyed { session }),
        None => Ok(None),
    }
}

#[cfg(test)]
mod tests;
