//! Erases a session, and erases it again if a quorum restore has taken that back.

use super::SessionStore;
use super::audit_log::seal;
use crate::audit_machine::{self, batch_key};
use crate::entry::{Entry, to_bytes};
use crate::erasure_list::{self, LostErasure};
use crate::error::Error;
use aiex_audit::{AuditRecord, ERASED, RecordId, TILE_WIDTH};
use aiex_coordinator::{ShardId, StateReader};
use aiex_security::DataKeys;
use aiex_session::{Actor, SessionId};
use futures_util::stream::{self, StreamExt as _};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// How often new forks may keep a session from being erased.
const ERASE_REFUSALS_MAX: u32 = 8;
/// Sessions that are erased again at the same time.
const REPEATS_AT_ONCE: usize = 16;

impl SessionStore {
    /// Destroys a session's key and deletes its events; `by` says who and why. False when there never was such a session.
    ///
    /// # Errors
    /// Those of the session's shard, the metadata group and the keys. A repeat completes what a failure has left.
    pub async fn erase(&self, session: SessionId, by: AuditRecord) -> Result<bool, Error> {
        if !self.destroy_key(session, &by).await? {
            return Ok(false);
        }

        // The list comes second, so that it never names a session whose erasure failed and which was put on hold since.
        let entry = AuditRecord {
            action: erasure_list::ACTION.to_owned(),
            session: session.to_string(),
            ..by
        };
        self.append_to_metadata_log(&erasure_list::batch_of(session), &entry)
            .await
            .map_err(|error| Error::ErasureNotListed {
                session,
                cause: error.to_string(),
            })?;

        self.purge(session).await?;
        Ok(true)
    }

    /// Applies the erasures that `shard` has lost again, each with the time, user and reason of the original.
    ///
    /// Several nodes may do so at once. Legal holds do not count, because these sessions were erased before.
    ///
    /// # Errors
    /// As [`SessionStore::erase`]. A session that fails does not keep the others from being erased.
    pub async fn repeat_lost_erasures(
        &self,
        shard: ShardId,
        now_unix_ms: i64,
    ) -> Result<(), Error> {
        let lost = self.lost_erasures(shard).await?;
        if lost.is_empty() {
            return Ok(());
        }
        tracing::warn!(%shard, sessions = lost.len(), "the shard has lost erasures; applying them again");

        let mut originals = self.erasure_records(lost.keys().copied().collect()).await?;
        let repeats = Vec::from_iter(lost.into_iter().map(|(session, how)| {
            // The original record may have expired.
            let mut by = originals.remove(&session).unwrap_or_else(|| AuditRecord {
                session: session.to_string(),
                user: Actor::Node.to_string(),
                ..AuditRecord::new(ERASED, now_unix_ms)
            });
            by.add(json!({"applied_again_unix_ms": now_unix_ms}));
            self.repeat_erasure(session, how, by)
        }));
        let outcomes: Vec<_> = stream::iter(repeats)
            .buffer_unordered(REPEATS_AT_ONCE)
            .collect()
            .await;
        outcomes.into_iter().collect()
    }

    /// Returns the erased sessions that belong to `shard`.
    pub(super) async fn erased_in(&self, shard: ShardId) -> Result<Vec<SessionId>, Error> {
        let mut erased = self.handle.read_group(None, erasure_list::all).await??;
        erased.retain(|session| self.shard_of(*session) == shard);
        Ok(erased)
    }

    async fn lost_erasures(
        &self,
        shard: ShardId,
    ) -> Result<BTreeMap<SessionId, LostErasure>, Error> {
        let erased = self.erased_in(shard).await?;
        if erased.is_empty() {
            return Ok(BTreeMap::new());
        }
        let in_shard = move |state: &dyn StateReader| erasure_list::lost_in(state, &erased);
        let lost = self.handle.read(shard, in_shard).await??;

        // A session that the shard does not know stays unknown, so only its tombstone shows that the work is done.
        let still_open = move |metadata: &dyn StateReader| {
            let mut open = BTreeMap::new();
            for (session, how) in lost {
                let tombstone = batch_key(&tombstone_batch(session));
                if how == LostErasure::SessionIsBack || metadata.try_get(&tombstone)?.is_none() {
                    open.insert(session, how);
                }
            }
            Ok(open)
        };
        self.handle.read_group(None, still_open).await?
    }

    /// Searches log 0 from its end for the records that list the `wanted` sessions.
    async fn erasure_records(
        &self,
        mut wanted: BTreeSet<SessionId>,
    ) -> Result<BTreeMap<SessionId, AuditRecord>, Error> {
        let mut found = BTreeMap::new();
        let mut end = self.handle.read_group(None, audit_machine::size).await??;
        while end > 0 && !wanted.is_empty() {
            let index = end.saturating_sub(TILE_WIDTH);
            let page = match self
                .read_audit(RecordId { log: 0, index }, end - index)
                .await
            {
                // The erasure matters more than its reason.
                Err(Error::AuditDamaged { .. }) => Vec::new(),
                page => page?,
            };
            let records = page
                .iter()
                .filter_map(|logged| AuditRecord::decode(logged.body.as_deref()?).ok());
            for record in records.filter(|record| record.action == erasure_list::ACTION) {
                if let Ok(session) = record.session.parse()
                    && wanted.remove(&session)
                {
                    found.insert(session, record);
                }
            }
            end = index;
        }
        Ok(found)
    }

    async fn repeat_erasure(
        &self,
        session: SessionId,
        how: LostErasure,
        by: AuditRecord,
    ) -> Result<(), Error> {
        match how {
            LostErasure::SessionIsBack => {
                self.destroy_key(session, &by).await?;
                self.purge(session).await
            }
            LostErasure::SessionIsUnknown => {
                // There is nothing to destroy, but the compliance report must still count the erasure.
                let entry = |keys: &DataKeys| {
                    Ok(to_bytes(&Entry::Audit {
                        batch: &tombstone_batch(session),
                        records: vec![&tombstone(keys, session, &by)?],
                    }))
                };
                let is_done = self.commit_sealed(None, entry).await?;
                is_done.then_some(()).ok_or(Error::Refused)
            }
        }
    }

    /// False when the shard does not know the session.
    async fn destroy_key(&self, session: SessionId, by: &AuditRecord) -> Result<bool, Error> {
        let entry = |keys: &DataKeys| {
            Ok(to_bytes(&Entry::Erase {
                session: *session.as_bytes(),
                tombstone: &tombstone(keys, session, by)?,
            }))
        };
        let shard = Some(self.shard_of(session));
        let mut refusals = 0;
        while !self.commit_sealed(shard, &entry).await? {
            if self.head_of(session).await? == 0 {
                return Ok(false);
            }
            refusals += 1;
            if refusals > ERASE_REFUSALS_MAX {
                return Err(Error::Refused);
            }
            self.copy_into_forks(session).await?;
        }
        Ok(true)
    }

    /// Deletes the events of a session without a key. What a failure leaves is unreadable, and goes with a repeat.
    async fn purge(&self, session: SessionId) -> Result<(), Error> {
        if !self.has_growth_formats() {
            return Ok(());
        }
        let entry = to_bytes(&Entry::Purge {
            session: *session.as_bytes(),
        });
        let shard = Some(self.shard_of(session));
        purge_all(session, || self.commit_record(shard, entry.clone())).await
    }
}

fn tombstone(keys: &DataKeys, session: SessionId, by: &AuditRecord) -> Result<Vec<u8>, Error> {
    let record = AuditRecord {
        action: ERASED.to_owned(),
        ..by.clone()
    };
    seal(keys, &record, &session.to_string())
}

/// The batch that puts the tombstone of a lost session into log 0.
fn tombstone_batch(session: SessionId) -> String {
    format!("tombstone/{session}")
}

/// Repeats a step that deletes some events, until it says that none is left.
async fn purge_all<F: Future<Output = Result<bool, Error>>>(
    session: SessionId,
    mut step: impl FnMut() -> F,
) -> Result<(), Error> {
    let incomplete = |error: Error| Error::NotPurged {
        session,
        cause: error.to_string(),
    };
    while step().await.map_err(incomplete)? {}
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_erasure_that_leaves_events_is_no_success() {
        let mut steps = [Ok(true), Err(Error::Refused)].into_iter();
        let ended = purge_all(SessionId::from_bytes([1; 16]), || {
            std::future::ready(steps.next().unwrap())
        })
        .await;
        assert!(matches!(ended, Err(Error::NotPurged { .. })));
    }
}
