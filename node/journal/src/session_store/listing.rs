//! Lists: heads of all sessions, and their summaries without replay.
//!
//! The writer seals a session's summary with each append, but for notes only once a second. One that is behind its head,
//! or damaged, is made anew from the events: a summary is a projection, never the truth.

use super::{SessionStore, stored_keys};
use crate::entry::{Head, from_bytes};
use crate::error::Error;
use crate::metrics as names;
use crate::record_key;
use crate::session_keys::{OpenedKeys, SessionKeys};
use aiex_coordinator::{ShardId, StateReader};
use aiex_session::{Append, Event, Projection, Seq, SessionId, SessionSummary};
use std::sync::{Arc, PoisonError};

/// Records of a list read at once.
const PAGE_SESSIONS: usize = 1024;
/// Events replayed at once when a summary is behind.
const CATCH_UP_EVENTS: usize = 1024;
const SUMMARY_PLACE: &[u8] = b"summary";

impl SessionStore {
    /// Every session of every shard on this node, with its last number.
    pub(super) async fn heads(&self) -> Result<Vec<(SessionId, Seq)>, Error> {
        let mut all = Vec::new();
        for shard in 0..self.handle.table().shard_count() {
            all.extend(self.handle.read(ShardId(shard), shard_heads).await??);
        }
        Ok(all)
    }

    /// A session's summary, brought up to its head; `None` when it does not exist.
    pub(super) async fn summary_of(
        &self,
        session: SessionId,
    ) -> Result<Option<SessionSummary>, Error> {
        let read = move |state: &dyn StateReader, ring: &OpenedKeys| {
            let Some(keys) = stored_keys(state, ring, session)? else {
                return Ok(None);
            };
            let stored = stored_summary(state, &keys)?;
            Ok(Some((stored, super::stored_head(state, session)?)))
        };
        match self.read_opened(self.shard_of(session), read).await? {
            Some((stored, head)) => self.caught_up(session, stored, head).await.map(Some),
            None => Ok(None),
        }
    }

    /// The session's summary after an append that begins at `expected`; `None` when the session does
    /// not stand there, in which case the shard refuses the append. And whether it is due to be stored.
    pub(super) async fn summary_after(
        &self,
        append: &Append,
        keys: &Arc<SessionKeys>,
        expected: Seq,
    ) -> (Option<SessionSummary>, bool) {
        let before = self.summary_at(append.session, keys, expected).await;
        let Ok(Some(mut summary)) = before.inspect_err(|error| {
            tracing::warn!(%error, "could not update a session's summary");
        }) else {
            return (None, false);
        };
        let is_due = append.at_unix_ms / 1000 != summary.updated_unix_ms / 1000
            || !append.events.iter().all(Event::is_note);
        summary.apply_append(append);
        (Some(summary), is_due)
    }

    /// In place, as putting something into the cache costs more than all the rest of a note's summary.
    pub(super) fn keep_summary(&self, session: SessionId, summary: SessionSummary) {
        let kept = self.caches().summaries.get_with(session, Arc::default);
        *kept.lock().unwrap_or_else(PoisonError::into_inner) = summary;
    }

    async fn summary_at(
        &self,
        session: SessionId,
        keys: &Arc<SessionKeys>,
        seq: Seq,
    ) -> Result<Option<SessionSummary>, Error> {
        if seq == 0 {
            return Ok(Some(SessionSummary::default()));
        }
        let kept = self.caches().summaries.get(&session);
        let kept = kept.map(|kept| kept.lock().unwrap_or_else(PoisonError::into_inner).clone());
        if let Some(kept) = kept.filter(|kept| kept.head_seq == seq) {
            return Ok(Some(kept));
        }
        let keys = Arc::clone(keys);
        let read = move |state: &dyn StateReader| {
            let head = super::stored_head(state, session)?;
            Ok::<_, Error>((head, stored_summary(state, &keys)?))
        };
        let (head, stored) = self.handle.read(self.shard_of(session), read).await??;
        if head != seq {
            return Ok(None);
        }
        self.caught_up(session, stored, head).await.map(Some)
    }

    pub(super) async fn caught_up(
        &self,
        session: SessionId,
        summary: Option<SessionSummary>,
        head: Seq,
    ) -> Result<SessionSummary, Error> {
        let mut summary = summary.filter(|s| s.head_seq <= head).unwrap_or_default();
        while summary.head_seq < head {
            let tail = self
                .read_bounded(session, summary.head_seq, CATCH_UP_EVENTS)
                .await?;
            let tail = tail.unwrap_or_default();
            if tail.is_empty() {
                break;
            }
            for recorded in tail.iter().take_while(|recorded| recorded.seq <= head) {
                summary.apply(recorded);
            }
        }
        Ok(summary)
    }
}

/// Seals a summary; it says itself how far it goes.
pub(super) fn seal_summary(keys: &SessionKeys, summary: &SessionSummary) -> Result<Vec<u8>, Error> {
    let plain = serde_json::to_vec(summary).map_err(|error| Error::Seal(error.to_string()))?;
    keys.seal(SUMMARY_PLACE, &plain)
}

pub(super) fn stored_summary(
    state: &dyn StateReader,
    keys: &SessionKeys,
) -> Result<Option<SessionSummary>, Error> {
    let Some(sealed) = state.try_get(&record_key::summary(keys.session()))? else {
        return Ok(None);
    };
    metrics::counter!(names::SUMMARIES_READ_TOTAL).increment(1);
    let plain = keys.open(SUMMARY_PLACE, &sealed).ok();
    Ok(plain.and_then(|plain| serde_json::from_slice(&plain).ok()))
}

pub(super) fn shard_heads(state: &dyn StateReader) -> Result<Vec<(SessionId, Seq)>, Error> {
    let mut heads = Vec::new();
    let mut from = Vec::new();
    loop {
        let page = state.try_scan(record_key::HEADS, &from, PAGE_SESSIONS)?;
        let Some((last, _)) = page.last() else {
            return Ok(heads);
        };
        from = [last.as_slice(), &[0]].concat();
        for (key, value) in &page {
            let Some(session) = record_key::session_after(record_key::HEADS, key) else {
                continue;
            };
            let head: Option<Head> = from_bytes(value);
            let head = head.ok_or_else(|| {
                Error::damaged(session, "the head", "its record has an invalid format")
            })?;
            heads.push((session, head.seq));
        }
    }
}
