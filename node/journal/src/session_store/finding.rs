//! Pages of lists, from an index of each shard that follows the shard's change feed.
//!
//! The first list on a node reads every summary. Below feature level 4 there is no feed, and every list does.

use super::listing::{shard_heads, stored_summary};
use super::{SessionStore, stored_head, stored_keys};
use crate::change_feed;
use crate::entry::{Entry, to_bytes};
use crate::error::Error;
use crate::sealed_blob::blocking;
use crate::session_index::{HeadAndSummary, SessionIndex};
use crate::session_keys::OpenedKeys;
use aiex_coordinator::{ShardId, StateReader};
use aiex_session::{Seq, SessionId, SessionPage, SessionQuery, SessionSummary};
use futures_util::future::try_join_all;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};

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
    /// A number that changes when any list may have; `None` below feature level 4, and before a shard's first list.
    ///
    /// # Errors
    /// When a shard cannot be read.
    pub async fn list_revision(&self) -> Result<Option<u64>, Error> {
        let shards = (0..self.handle.table().shard_count()).map(ShardId);
        let counts = try_join_all(shards.map(|shard| self.handle.read(shard, change_feed::count)));
        Ok(counts.await?.into_iter().sum())
    }

    pub(super) async fn find_sessions(&self, query: SessionQuery) -> Result<SessionPage, Error> {
        let shards = (0..self.handle.table().shard_count()).map(ShardId);
        let of_shards = try_join_all(shards.map(|shard| self.candidates(shard, query.clone())));
        let mut found = of_shards.await?.concat();
        let next = query.cut_page(&mut found);
        let heads = self
            .heads_of(found.iter().map(|(session, _)| *session).collect())
            .await?;
        let mut sessions = Vec::with_capacity(found.len());
        // the feed leaves out notes that follow one another within a second
        for (session, summary) in found {
            let head = summary
                .head_seq
                .max(heads.get(&session).copied().unwrap_or(0));
            let summary = Some(Arc::unwrap_or_clone(summary));
            sessions.push((session, self.caught_up(session, summary, head).await?));
        }
        Ok(SessionPage { sessions, next })
    }

    async fn candidates(
        &self,
        shard: ShardId,
        query: SessionQuery,
    ) -> Result<Vec<(SessionId, Arc<SessionSummary>)>, Error> {
        let index = {
            let mut indexes = self.indexes.lock().unwrap_or_else(PoisonError::into_inner);
            Arc::clone(indexes.entry(shard).or_default())
        };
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
        blocking(move || index.candidates(&query)).await
    }

    /// A list works without it, only slower: the shard may take no writes.
    async fn begin_change_feed(&self, shard: ShardId) {
        if self.has_growth_formats()
            && let Ok(None) = self.handle.read(shard, change_feed::count).await
            && let Err(error) = self
                .handle
                .propose(shard, to_bytes(&Entry::BeginChangeFeed).into())
                .await
        {
            tracing::debug!(%error, "could not subscribe to session changes on a shard");
        }
    }

    async fn heads_of(&self, sessions: Vec<SessionId>) -> Result<BTreeMap<SessionId, Seq>, Error> {
        let mut by_shard: BTreeMap<ShardId, Vec<SessionId>> = BTreeMap::new();
        for session in sessions {
            by_shard
                .entry(self.shard_of(session))
                .or_default()
                .push(session);
        }
        let reads = by_shard.into_iter().map(async |(shard, sessions)| {
            let read = move |state: &dyn StateReader| {
                let heads = sessions
                    .into_iter()
                    .map(|it| Ok((it, stored_head(state, it)?)));
                heads.collect::<Result<Vec<_>, Error>>()
            };
            self.handle.read(shard, read).await?
        });
        let reads: Vec<_> = reads.collect();
        Ok(try_join_all(reads).await?.into_iter().flatten().collect())
    }
}

/// The count is read first: what changes during the reading is read again next time.
fn changes(
    state: &dyn StateReader,
    ring: &OpenedKeys,
    known: Option<u64>,
) -> Result<Changes, Error> {
    let position = change_feed::count(state);
    let changed = known
        .zip(position)
        .filter(|(known, count)| known <= count)
        .and_then(|(known, count)| change_feed::since(state, known, count));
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
            Ok(Some(keys)) => Some((head, stored_summary(state, &keys))),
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
