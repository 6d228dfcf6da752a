//! Forks that read their first events from their parent: beginning one, finding an event, and copying before an erasure.

use super::listing::seal_summary;
use super::{SessionStore, refused, stored_keys};
use crate::entry::{AppendEntry, ApplyResult, Entry, from_bytes, to_bytes};
use crate::error::Error;
use crate::fork_machine::{SharedRange, first_fork, shared_range};
use crate::session_keys::{OpenedKeys, SessionKeys};
use aiex_audit::AuditRecord;
use aiex_coordinator::{StateReader, slot_of};
use aiex_session::{
    Append, FIRST_SHARED, Seq, SessionId, SessionSummary, SharedPast, SharingStore, StoreError,
    StoreFuture, UNNAMED, appends_of, encode_append,
};
use serde_json::json;
use std::sync::Arc;

const PLACE: &[u8] = b"shared past";
/// Events that one entry copies, at most.
const COPIED_AT_ONCE: u64 = 256;

/// Where some events of a session are stored.
pub(super) struct Stretch {
    /// Of the session that stores them.
    pub(super) keys: Arc<SessionKeys>,
    /// The event before them, by its number there.
    pub(super) after: Seq,
    /// How many follow each other there, at most.
    pub(super) count: u64,
}

/// Follows the event behind `after` from fork to parent, to the session that has it.
pub(super) fn stretch(
    state: &dyn StateReader,
    opened: &OpenedKeys,
    keys: Arc<SessionKeys>,
    after: Seq,
) -> Result<Stretch, Error> {
    let mut found = Stretch {
        keys,
        after,
        count: u64::MAX,
    };
    // a parent is older than its fork, so this ends
    while let Some(range) = shared_range(state, found.keys.session())?
        && found.after < range.last
    {
        let seq = found.after + 1;
        if seq < range.first {
            found.count = found.count.min(range.first - seq);
            break;
        }
        let past = open_past(&found.keys, &range)?;
        let (there, count) = past.in_parent(seq);
        let missing = || {
            Error::damaged(
                past.parent,
                "the key",
                "the key is missing, but a fork of this session needs it",
            )
        };
        found = Stretch {
            keys: stored_keys(state, opened, past.parent)?.ok_or_else(missing)?,
            after: there - 1,
            count: found.count.min(count),
        };
    }
    Ok(found)
}

/// Entries are applied while a read runs, so a link may end, and its parent be erased, between two of its steps.
/// Damage is still there at a second look.
pub(super) fn with_second_look<T>(
    read: impl Fn(&dyn StateReader, &OpenedKeys) -> Result<T, Error> + Clone,
) -> impl Fn(&dyn StateReader, &OpenedKeys) -> Result<T, Error> + Clone {
    move |state, opened| read(state, opened).or_else(|_| read(state, opened))
}

fn open_past(keys: &SessionKeys, range: &SharedRange) -> Result<SharedPast, Error> {
    let plain = keys.open(PLACE, &range.sealed).ok();
    let past = plain.and_then(|plain| from_bytes(&plain));
    past.ok_or_else(|| {
        Error::damaged(
            keys.session(),
            "the parent session reference",
            "not readable",
        )
    })
}

impl SharingStore for SessionStore {
    fn id_beside(&self, parent: SessionId, wanted: SessionId) -> SessionId {
        let (slot, mut id) = (slot_of(parent.as_bytes()), *wanted.as_bytes());
        let mut tails = blake3::Hasher::new().update(&id).finalize_xof();
        // one in 4,096 fits; the time, the version and the variant of the UUID stay
        while slot_of(&id) != slot {
            tails.fill(&mut id[9..]);
        }
        SessionId::from_bytes(id)
    }

    fn shared_past(&self, session: SessionId) -> StoreFuture<'_, Option<SharedPast>> {
        let read = move |state: &dyn StateReader, opened: &OpenedKeys| {
            let found = shared_range(state, session)?.zip(stored_keys(state, opened, session)?);
            found
                .map(|(range, keys)| open_past(&keys, &range))
                .transpose()
        };
        Box::pin(async move {
            let past = self.read_opened(self.shard_of(session), read).await;
            past.map_err(refused)
        })
    }

    fn begin_fork(
        &self,
        mut header: Append,
        past: SharedPast,
        summary: SessionSummary,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let mut record = AuditRecord::new("event.shared_with_fork", header.at_unix_ms);
            (record.user, record.session) = (summary.owner.clone(), header.session.to_string());
            record.resource = past.parent.to_string();
            record.add(json!({"seq": FIRST_SHARED, "events": past.last - 1}));
            header.decisions.push(record);
            let payloads = encode_append(&header)?;
            // once more when the cluster's key was rotated since this node looked
            for _ in 0..2 {
                let proposed = self.propose_fork(&header, &payloads, &past, &summary);
                match proposed.await.map_err(refused)? {
                    ApplyResult::Appended { .. } => return Ok(()),
                    ApplyResult::SeqConflict { actual } => {
                        return Err(StoreError::SeqConflict { actual });
                    }
                    ApplyResult::KeyRetired => {
                        self.cluster_keys.refresh().await.map_err(refused)?;
                    }
                    _ => break,
                }
            }
            Err(refused(Error::Refused))
        })
    }
}

impl SessionStore {
    async fn propose_fork(
        &self,
        header: &Append,
        payloads: &[Vec<u8>],
        past: &SharedPast,
        summary: &SessionSummary,
    ) -> Result<ApplyResult, Error> {
        self.cluster_keys.confirm().await?;
        let (key, keys) = self.caches().keys.create(header.session)?;
        let keys = Arc::new(keys);
        let events = self.sealed_copies(header, payloads, &keys, 0).await?;
        let audit = self.audit_of(header, payloads, 0, Some(summary), &keys)?;
        let entry = to_bytes(&Entry::Fork {
            header: AppendEntry {
                session: *header.session.as_bytes(),
                expected_seq: 0,
                owner_epoch: header.owner_epoch,
                request_id: UNNAMED,
                digest: [0; 32],
                key: Some(&key),
                events: events.iter().map(Vec::as_slice).collect(),
                summary: Some(&seal_summary(&keys, summary)?),
            },
            shared: SharedRange {
                parent: *past.parent.as_bytes(),
                first: FIRST_SHARED,
                last: past.last,
                sealed: keys.seal(PLACE, &to_bytes(past))?,
            },
            audit: audit.iter().map(Vec::as_slice).collect(),
        });
        let shard = self.shard_of(header.session);
        from_bytes(&self.handle.propose(shard, entry.into()).await?).ok_or(Error::Refused)
    }

    /// Gives every fork of a session its own copy of the events that they share; false when none had to get one.
    /// What is copied stays when this fails or is dropped.
    ///
    /// # Errors
    /// Those of reading the session and of writing.
    pub async fn copy_into_forks(&self, parent: SessionId) -> Result<bool, Error> {
        let read = move |state: &dyn StateReader, opened: &OpenedKeys| {
            let Some(fork) = first_fork(state, parent)? else {
                return Ok(None);
            };
            let found = shared_range(state, fork)?.zip(stored_keys(state, opened, fork)?);
            let missing =
                || Error::damaged(fork, "the parent session reference", "not found in storage");
            found.ok_or_else(missing).map(Some)
        };
        let (shard, mut last) = (self.shard_of(parent), None);
        while let Some((range, keys)) = self.read_opened(shard, with_second_look(read)).await? {
            let next = Some((keys.session(), range.first));
            if std::mem::replace(&mut last, next) == next {
                return Err(Error::Refused);
            }
            match self.copy_next(&range, &keys).await {
                // the fork was erased meanwhile
                Ok(()) | Err(Error::KeyDestroyed { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(last.is_some())
    }

    /// The shard refuses what somebody else has copied meanwhile.
    async fn copy_next(&self, range: &SharedRange, keys: &Arc<SessionKeys>) -> Result<(), Error> {
        let (fork, mut first) = (keys.session(), range.first);
        let count = COPIED_AT_ONCE.min(range.last + 1 - first) as usize;
        let events = self.read_bounded(fork, first - 1, count).await?;
        let damaged = |reason: &dyn ToString| {
            Error::damaged(fork, "the pre-fork history", reason.to_string())
        };
        let events = events.filter(|events| !events.is_empty());
        let events = events.ok_or_else(|| damaged(&"not found in storage"))?;
        for append in appends_of(fork, events, "copy").map_err(|it| damaged(&it))? {
            let payloads = encode_append(&append).map_err(|it| damaged(&it))?;
            let sealed = self
                .sealed_copies(&append, &payloads, keys, first - 1)
                .await?;
            let entry = to_bytes(&Entry::CopyShared {
                fork: *fork.as_bytes(),
                first,
                events: sealed.iter().map(Vec::as_slice).collect(),
            });
            self.handle
                .propose(self.shard_of(fork), entry.into())
                .await?;
            first += sealed.len() as Seq;
        }
        Ok(())
    }
}
