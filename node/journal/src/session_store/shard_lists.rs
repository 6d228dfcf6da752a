//! What one shard adds to a list, from an index that follows the shard's change feed. Only its holders keep one.
//!
//! The first list reads every summary. Below feature level 4 there is no feed, and every list does.

use super::listing::{shard_heads, stored_summary};
use super::{SessionStore, stored_head, stored_keys};
use crate::change_feed;
use crate::entry::{Entry, to_bytes};
use crate::error::Error;
use crate::sealed_blob::blocking;
use crate::session_index::{HeadAndSummary, SessionIndex};
use crate::session_keys::OpenedKeys;
use aiex_coordinator::{ShardId, StateReader};
use aiex_session::{SessionId, SessionQuery, SessionSummary};
use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::sync::{Arc, PoisonError};
use tokio::sync::Mutex;

/// A session as its shard lists it.
#[derive(Serialize, Deserialize)]
pub(super) struct ListedSummary {
    /// Decides its place in the list.
    pub(super) indexed: SessionSummary,
    /// The feed leaves out notes that follow one another within a second.
    pub(super) newer: Option<Box<SessionSummary>>,
}

impl Borrow<SessionSummary> for ListedSummary {
    fn borrow(&self) -> &SessionSummary {
        &self.indexed
    }
}

/// What a shard has that its index lacks.
struct Changes {
    position: Option<u64>,
    /// These are all sessions of the shard.
    are_all: bool,
    /// `None` for a session that was erased.
    sessions: Vec<(SessionId, Option<HeadAndSummary>)>,
}

impl Changes {
    fn apply(self, index: &mut SessionIndex) {
        if self.are_all {
            *index = SessionIndex::default();
        }
        for (session, stored) in self.sessions {
            match stored {
                None => index.put(session, None),
                Some((head, Some(summary))) if summary.head_seq == head => {
                    index.put(session, Some(summary));
                }
                Some(behind) => drop(index.behind.insert(session, behind)),
            }
        }
        index.position = self.position;
    }
}

impl SessionStore {
    /// The first `limit + 1` sessions that match.
    pub(super) async fn list_shard(
        &self,
        shard: ShardId,
        mut query: SessionQuery,
    ) -> Result<Vec<(SessionId, ListedSummary)>, Error> {
        let index = self.current_index(shard).await?;
        let found = blocking(move || {
            let mut found = index.candidates(&query);
            query.limit = query.limit.saturating_add(1);
            query.cut_page(&mut found);
            found
        })
        .await?;
        if found.is_empty() {
            return Ok(Vec::new());
        }
        let sessions = Vec::from_iter(found.iter().map(|(session, _)| *session));
        let heads = self.handle.read(shard, move |state| {
            sessions
                .into_iter()
                .map(|session| stored_head(state, session))
                .collect::<Result<Vec<_>, Error>>()
        });
        let mut listed = Vec::with_capacity(found.len());
        for ((session, indexed), head) in found.into_iter().zip(heads.await??) {
            let indexed = Arc::unwrap_or_clone(indexed);
            let newer = if head > indexed.head_seq {
                Some(
                    self.caught_up(session, Some(indexed.clone()), head)
                        .await?
                        .into(),
                )
            } else {
                None
            };
            listed.push((session, ListedSummary { indexed, newer }));
        }
        Ok(listed)
    }

    pub(super) fn drop_index(&self, shard: ShardId) {
        self.caches()
            .indexes
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(&shard);
    }

    async fn current_index(
        &self,
        shard: ShardId,
    ) -> Result<tokio::sync::OwnedMutexGuard<SessionIndex>, Error> {
        let index = self.index_of(shard);
        let held = Arc::clone(&index).lock_owned().await;
        if held.position.is_none() {
            self.begin_change_feed(shard).await;
        }
        // The read owns the lock and stores its result, so a caller that gives up wastes none of it.
        let held = Arc::new(std::sync::Mutex::new(held));
        self.read_opened(shard, move |state, ring| {
            let mut index = held.lock().unwrap_or_else(PoisonError::into_inner);
            changes(state, ring, index.position)?.apply(&mut index);
            Ok(())
        })
        .await?;
        let mut index = index.lock_owned().await;
        while let Some((&session, (head, summary))) = index.behind.first_key_value() {
            let summary = self.caught_up(session, summary.clone(), *head).await?;
            index.put(session, Some(summary));
        }
        Ok(index)
    }

    fn index_of(&self, shard: ShardId) -> Arc<Mutex<SessionIndex>> {
        let caches = self.caches();
        let mut indexes = caches
            .indexes
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        Arc::clone(indexes.entry(shard).or_default())
    }

    /// A list works without it, only slower: the shard may take no writes.
    async fn begin_change_feed(&self, shard: ShardId) {
        if self.has_growth_formats()
            && let Ok(Ok(None)) = self.handle.read(shard, change_feed::count).await
            && let Err(error) = self
                .handle
                .propose(shard, to_bytes(&Entry::BeginChangeFeed).into())
                .await
        {
            tracing::debug!(%error, "could not subscribe to session changes on a shard");
        }
    }
}

/// The count is read first: what changes during the reading is read again next time.
fn changes(
    state: &dyn StateReader,
    ring: &OpenedKeys,
    known: Option<u64>,
) -> Result<Changes, Error> {
    let position = change_feed::count(state)?;
    let changed = known
        .zip(position)
        .filter(|(known, count)| known <= count)
        .map_or(Ok(None), |(known, count)| {
            change_feed::since(state, known, count)
        })?;
    let are_all = changed.is_none();
    let heads = match changed {
        None => shard_heads(state)?,
        Some(changed) => changed
            .into_iter()
            .map(|session| Ok((session, stored_head(state, session)?)))
            .collect::<Result<_, Error>>()?,
    };
    let mut sessions = Vec::with_capacity(heads.len());
    for (session, head) in heads {
        let stored = match stored_keys(state, ring, session) {
            Ok(Some(keys)) => Some((head, stored_summary(state, &keys)?)),
            Ok(None) | Err(Error::KeyDestroyed { .. }) => None,
            Err(error) => return Err(error),
        };
        sessions.push((session, stored));
    }
    Ok(Changes {
        position,
        are_all,
        sessions,
    })
}
