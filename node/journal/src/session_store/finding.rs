//! Pages of lists. Each shard is asked on a node that holds it, and a page says which shards did not answer.

use super::SessionStore;
use super::shard_lists::ListedSummary;
use crate::change_feed;
use crate::error::Error;
use crate::sealed_blob::blocking;
use aiex_coordinator::{Error as ShardError, ShardId};
use aiex_session::{SessionId, SessionPage, SessionQuery};
use bytes::Bytes;
use futures_util::future::try_join_all;
use std::sync::Arc;
use std::time::Duration;

/// A shard is asked for so many times more sessions when the filter left too few.
const WIDENING: usize = 8;
/// Longer than the search for a leader, whose error says more.
const LIST_LIMIT: Duration = Duration::from_secs(12);

impl SessionStore {
    /// From now on other nodes may ask for lists of the shards here. They are answered on the present runtime.
    pub fn serve_lists(self: &Arc<Self>) {
        // weak, because the store holds the node that holds this handler
        let store = Arc::downgrade(self);
        let runtime = tokio::runtime::Handle::current();
        self.handle.serve_queries(Box::new(move |shard, query| {
            let store = store.upgrade();
            // ends with its answer, so that an index is finished for the next caller
            let answer = runtime
                .spawn(async move { store.ok_or_else(stopping)?.answer_list(shard, &query).await });
            Box::pin(async move {
                answer
                    .await
                    .map_err(|_| stopping())?
                    .map_err(|error| match error {
                        Error::Shard(error) => error,
                        other => ShardError::Storage {
                            reason: other.to_string(),
                        },
                    })
            })
        }));
    }

    /// A number that changes when any list may have; `None` below feature level 4, and before a shard's first list.
    ///
    /// # Errors
    /// When a shard with a quorum cannot be read.
    pub async fn list_revision(&self) -> Result<Option<u64>, Error> {
        let shards = self
            .all_shards()
            .into_iter()
            .filter(|shard| self.handle.check_quorum(*shard).is_ok());
        let counts =
            try_join_all(shards.map(|shard| self.handle.read(shard, change_feed::count))).await?;
        let changes: Option<u64> = counts.into_iter().sum::<Result<_, _>>()?;

        // A quorum restore sets a shard's count back, and later changes could bring the sum to an earlier value.
        let removed_nodes = self.handle.table().removed_count();
        Ok(changes.map(|changes| changes + (removed_nodes << 40)))
    }

    /// One page of the sessions of these shards.
    ///
    /// # Errors
    /// When a shard does not answer. Where the query allows it, a lost quorum is an error only if no shard has one.
    pub async fn find_in(
        &self,
        shards: Vec<ShardId>,
        query: SessionQuery,
    ) -> Result<SessionPage, Error> {
        let query = &query;
        let count = shards.len();
        let answers = shards.into_iter().map(|shard| async move {
            match self.ask_shard(shard, query).await {
                Err(error) if !(query.allows_incomplete && error.is_shard_down()) => Err(error),
                answer => Ok(answer),
            }
        });
        let mut found = Vec::new();
        let mut missing = Vec::new();
        for answer in try_join_all(answers).await? {
            match answer {
                Ok(listed) => found.extend(listed),
                Err(down) if missing.len() + 1 == count => return Err(down),
                Err(down) => missing.push(down.to_string()),
            }
        }
        let next = query.cut_page(&mut found);
        let sessions = found.into_iter().map(|(session, listed)| {
            (session, listed.newer.map_or(listed.indexed, |newer| *newer))
        });
        Ok(SessionPage {
            sessions: sessions.collect(),
            next,
            missing,
        })
    }

    /// A page for a caller that waits. An index that was begun is finished, so the next try is quicker.
    pub(super) async fn find_in_time(&self, query: SessionQuery) -> Result<SessionPage, Error> {
        let page = self.find_in(self.all_shards(), query);
        // without a change feed nothing is kept, and every try would be as slow
        if !self.has_growth_formats() {
            return page.await;
        }
        let limit = self.handle.stretched(LIST_LIMIT);
        tokio::time::timeout(limit, page)
            .await
            .map_err(|_| Error::ListTooSlow(limit))?
    }

    pub(super) fn all_shards(&self) -> Vec<ShardId> {
        (0..self.handle.table().shard_count())
            .map(ShardId)
            .collect()
    }

    /// Never goes on behind a cursor: a session that changes meanwhile would be on neither page.
    async fn ask_shard(
        &self,
        shard: ShardId,
        query: &SessionQuery,
    ) -> Result<Vec<(SessionId, ListedSummary)>, Error> {
        let mut sent = query.clone();
        if !self.handle.is_queried_elsewhere(shard) {
            return self.list_shard(shard, sent).await;
        }
        self.drop_index(shard);
        loop {
            let answer = self
                .handle
                .query(shard, serde_json::to_vec(&sent).map_err(unreadable)?.into())
                .await?;
            let mut listed: Vec<(SessionId, ListedSummary)> =
                blocking(move || serde_json::from_slice(&answer))
                    .await?
                    .map_err(unreadable)?;
            let are_all = listed.len() <= sent.limit;
            listed.retain(|(session, summary)| query.matches(*session, &summary.indexed));
            if are_all || listed.len() > query.limit {
                return Ok(listed);
            }
            sent.limit = sent.limit.max(1).saturating_mul(WIDENING);
        }
    }

    async fn answer_list(&self, shard: ShardId, query: &[u8]) -> Result<Bytes, Error> {
        let listed = self
            .list_shard(shard, serde_json::from_slice(query).map_err(unreadable)?)
            .await?;
        Ok(blocking(move || serde_json::to_vec(&listed))
            .await?
            .map_err(unreadable)?
            .into())
    }
}

fn stopping() -> ShardError {
    ShardError::Unavailable {
        reason: "the node is stopping".to_owned(),
    }
}

fn unreadable(error: impl std::fmt::Display) -> Error {
    ShardError::Storage {
        reason: format!("a list could not be passed between nodes: {error}"),
    }
    .into()
}
