//! Rotation of the cluster's key while it serves: a new version at once, the sessions' keys and the audit records
//! after it, the old version last.
//!
//! What is done stands in the cluster, not here: each shard knows which keys were retired, each session's key says what
//! wraps it. So any step may be cut off, made twice, or made by another node, and the end is the same. A shard retires a
//! key before it is searched: behind the search nothing can appear under that key.
//!
//! The old keys stay until every replica has followed, not only a majority: a quorum restore may continue a shard from a
//! replica that was down during the rotation.

use super::SessionStore;
use crate::entry::{ApplyResult, Entry, Wrapped, from_bytes, to_bytes};
use crate::error::Error;
use crate::record_key;
use crate::session_keys::{wrapped_anew, wrapper_of};
use aiex_coordinator::{Owner, ReadFailed, ShardId, StateReader};
use aiex_security::{KeyId, KeyRing, KeyVersion};
use aiex_session::SessionId;
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The feature level of clusters whose nodes all know the entries of a rotation.
const ROTATION_LEVEL: u32 = 2;
/// Keys of sessions read and wrapped at once.
const PAGE_KEYS: usize = 512;
/// The shard whose owner ends a rotation for all.
const LAST_WORD: ShardId = ShardId(0);

/// How far a rotation is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rotation {
    /// One key wraps everything.
    Over,
    /// This node has done its part; others have not, or have the last word.
    Waiting,
}

/// A version of the cluster's key, and what it wraps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyUse {
    pub key: KeyVersion,
    pub sessions: u64,
}

/// A session's key record that an old key wraps.
type Old = (SessionId, Vec<u8>);

impl SessionStore {
    /// Begins a rotation: whatever is sealed from now on is under a new key. [`SessionStore::advance_rotation`] does the rest.
    ///
    /// # Errors
    /// [`Error::Keys`] while too many are under way, [`Error::Shard`] when a node is too old to follow.
    pub async fn rotate_key(&self, now_unix_ms: i64) -> Result<Arc<KeyRing>, Error> {
        self.handle.reach_level(ROTATION_LEVEL).await?;
        let rotated = |ring: &KeyRing| ring.rotated(now_unix_ms).map(Some);
        self.cluster_keys.change(rotated).await
    }

    /// Wraps the sessions of the shards that this node owns anew, if a rotation is under way, and ends it when no
    /// replica has anything under an old key. Audit records follow once all nodes that answer have put their own files under
    /// the newest data key: `followed` is the oldest version among them.
    ///
    /// # Errors
    /// Those of the shards and the register; try again.
    pub async fn advance_rotation(&self, followed: u32) -> Result<Rotation, Error> {
        let ring = self.cluster_keys.refresh().await?;
        let old = ring.old_keys();
        if old.is_empty() {
            return Ok(Rotation::Over);
        }
        let shards = (0..self.handle.table().shard_count()).map(ShardId);
        let is_ours = |shard: &ShardId| self.handle.owner(*shard) == Owner::Here;
        for shard in shards.clone().filter(is_ours) {
            self.retire(shard, &old).await?;
            self.wrap_shard_anew(shard, &ring).await?;
        }
        let data = ring.data_keys().filter(|keys| keys.is_rotating());
        if let Some(keys) = &data {
            if followed < keys.newest().version {
                return Ok(Rotation::Waiting);
            }
            for log in self.own_audit_logs() {
                self.reseal_log(log, keys).await?;
            }
        }
        if !is_ours(&LAST_WORD) {
            return Ok(Rotation::Waiting);
        }

        // A quorum restore during the checks below would take back what they have seen.
        let removed_nodes = self.handle.table().removed_count();
        if let Some(keys) = &data
            && self.records_to_reseal(keys).await?.is_some()
        {
            return Ok(Rotation::Waiting);
        }
        for shard in shards {
            let old = old.clone();
            let is_free = move |state: &dyn StateReader| is_free_of(state, &old);
            if !self.handle.read(shard, is_free).await?? {
                return Ok(Rotation::Waiting);
            }
        }
        let behind = self.handle.nodes_behind().await?;
        if !behind.is_empty() || self.handle.table().removed_count() != removed_nodes {
            return Ok(Rotation::Waiting);
        }
        let closed = |now: &KeyRing| {
            (now.old_keys() == old)
                .then(|| now.without_old_keys())
                .transpose()
        };
        let ring = self.cluster_keys.change(closed).await?;
        match ring.old_keys().is_empty() {
            true => Ok(Rotation::Over),
            false => Ok(Rotation::Waiting),
        }
    }

    /// Counts what each version of the cluster's key wraps, by looking at every session of the cluster.
    ///
    /// # Errors
    /// Those of the shards and the register.
    pub async fn key_uses(&self) -> Result<Vec<KeyUse>, Error> {
        let mut found: BTreeMap<KeyId, u64> = BTreeMap::new();
        for shard in (0..self.handle.table().shard_count()).map(ShardId) {
            for (key, sessions) in self.handle.read(shard, count_wrappers).await?? {
                *found.entry(key).or_default() += sessions;
            }
        }
        // after the sessions: a key that wraps one of them is in the ring of that time or a later one
        let versions = self.cluster_keys.refresh().await?.versions();
        let uses = versions.into_iter().map(|key| KeyUse {
            key,
            sessions: found.get(&key.id).copied().unwrap_or(0),
        });
        Ok(uses.collect())
    }

    async fn retire(&self, shard: ShardId, old: &[KeyId]) -> Result<(), Error> {
        for key in old.iter().copied() {
            let known = record_key::retired(&key);
            let known = self.handle.read(shard, move |state| state.try_get(&known));
            if known.await??.is_none() {
                self.done(shard, &Entry::RetireKey { key }).await?;
            }
        }
        Ok(())
    }

    async fn wrap_shard_anew(&self, shard: ShardId, ring: &KeyRing) -> Result<(), Error> {
        let mut from = Vec::new();
        loop {
            let (start, old) = (from.clone(), ring.old_keys());
            let page = move |state: &dyn StateReader| page_under(state, &old, &start);
            let (records, next) = self.handle.read(shard, page).await??;
            let mut anew = Vec::with_capacity(records.len());
            for (session, record) in &records {
                match wrapped_anew(ring, *session, record) {
                    Ok(Some(after)) => anew.push((session, record, after)),
                    Ok(None) => {}
                    // its old key stays in the ring, and the count says so
                    Err(error) => {
                        tracing::error!(%error, "could not re-encrypt a session's key during a key rotation");
                    }
                }
            }
            let wrapped = anew.iter().map(|(session, before, after)| Wrapped {
                session: *session.as_bytes(),
                before,
                after,
            });
            if !anew.is_empty() {
                self.done(shard, &Entry::WrapAnew(wrapped.collect()))
                    .await?;
            }
            match next {
                Some(next) => from = next,
                None => return Ok(()),
            }
        }
    }

    async fn done(&self, shard: ShardId, entry: &Entry<'_>) -> Result<(), Error> {
        let reply = self.handle.propose(shard, Bytes::from(to_bytes(entry)));
        match from_bytes(&reply.await?) {
            Some(ApplyResult::Done) => Ok(()),
            _ => Err(Error::Refused),
        }
    }
}

/// The key records of one page that an old key wraps, and where the next page begins.
fn page_under(
    state: &dyn StateReader,
    old: &[KeyId],
    from: &[u8],
) -> Result<(Vec<Old>, Option<Vec<u8>>), ReadFailed> {
    let page = state.try_scan(record_key::WRAPPED_KEYS, from, PAGE_KEYS)?;
    let next = page
        .last()
        .map(|(last, _)| [last.as_slice(), &[0]].concat());
    let is_old = |record: &[u8]| wrapper_of(record).is_some_and(|key| old.contains(&key));
    let records = page.into_iter().filter(|(_, record)| is_old(record));
    let records = records.filter_map(|(key, record)| {
        Some((
            record_key::session_after(record_key::WRAPPED_KEYS, &key)?,
            record,
        ))
    });
    Ok((records.collect(), next))
}

/// True when no session is under one of these keys, and none can come to be.
fn is_free_of(state: &dyn StateReader, old: &[KeyId]) -> Result<bool, ReadFailed> {
    let wrappers = count_wrappers(state)?;
    for key in old {
        if wrappers.contains_key(key) || state.try_get(&record_key::retired(key))?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Counts the sessions of a shard by the key of the cluster that wraps theirs.
pub(crate) fn count_wrappers(state: &dyn StateReader) -> Result<BTreeMap<KeyId, u64>, ReadFailed> {
    let (mut counts, mut from) = (BTreeMap::new(), Vec::new());
    loop {
        let page = state.try_scan(record_key::WRAPPED_KEYS, &from, PAGE_KEYS)?;
        let Some((last, _)) = page.last() else {
            return Ok(counts);
        };
        from = [last.as_slice(), &[0]].concat();
        for wrapper in page.iter().filter_map(|(_, record)| wrapper_of(record)) {
            *counts.entry(wrapper).or_default() += 1;
        }
    }
}
