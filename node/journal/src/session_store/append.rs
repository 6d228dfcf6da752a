//! Appending: large contents first, then one proposal, sealed to the numbers it will get.

use super::{SessionStore, refused, stored_head, stored_keys};
use crate::entry::{Answered, AppendEntry, ApplyResult, Entry, from_bytes, to_bytes};
use crate::error::Error;
use crate::metrics as names;
use crate::record_key;
use crate::sealed_blob::put_sealed;
use crate::sealed_event::{Outside, PlainEvent, Record, seal};
use crate::session_keys::{OpenedKeys, SessionKeys};
use aiex_coordinator::{MAX_ENTRY_BYTES, StateReader};
use aiex_session::{
    Append, Appended, Event, ExpectedSeq, Seq, StoreError, UNNAMED, encode, encode_append,
};
use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::borrow::Cow;
use std::sync::Arc;
use tokio::time::Instant;

/// Times an append is sealed anew because another writer was faster.
const ATTEMPTS_MAX: usize = 64;
/// Sealed events above this many bytes stand in the blob store as a whole.
const RECORD_BYTES_MAX: usize = 32 << 10;
/// Bytes of an entry that events may take; the rest is for the key, the summary and the frame.
const EVENTS_BYTES_MAX: usize = MAX_ENTRY_BYTES - (64 << 10);
/// Largest sealed summary that an entry carries.
const SUMMARY_BYTES_MAX: usize = 32 << 10;
/// Events of a copy whose large contents are stored side by side.
const PUTS_AT_ONCE: usize = 8;
/// Bytes around each event in an entry, at most.
const FRAME_BYTES: usize = 16;

/// A session as it stands before an append.
struct SessionHead {
    keys: Arc<SessionKeys>,
    /// The record of keys that were made just now, to be stored with the first events.
    new_key: Option<Vec<u8>>,
    head: Seq,
}

impl SessionStore {
    pub(super) async fn append_timed(&self, mut append: Append) -> Result<Appended, StoreError> {
        let started = Instant::now();
        // Nodes that know no audit log would take every unnamed append for a repeat of the first.
        if append.request_id == UNNAMED && append.expected != ExpectedSeq::Any && !self.is_audited()
        {
            append.request_id = uuid::Uuid::now_v7().to_string();
        }
        let appended = self.append_checked(&append).await?;
        metrics::histogram!(names::APPEND_SECONDS).record(started.elapsed().as_secs_f64());
        if appended.repeated {
            metrics::counter!(names::REPEATED_TOTAL).increment(1);
        } else {
            let events = append.events.len() as u64;
            metrics::counter!(names::EVENTS_APPENDED_TOTAL).increment(events);
        }
        Ok(appended)
    }

    async fn append_checked(&self, append: &Append) -> Result<Appended, StoreError> {
        let payloads = encode_append(append)?;
        let _turn = match append.expected {
            ExpectedSeq::Exact(_) => None,
            ExpectedSeq::Any => Some(self.turnstile(append).lock().await),
        };
        let mut standing = self.standing(append).await.map_err(refused)?;
        for _ in 0..ATTEMPTS_MAX {
            let expected = match append.expected {
                ExpectedSeq::Exact(seq) if standing.new_key.is_some() && seq != 0 => {
                    return Err(StoreError::SeqConflict { actual: 0 });
                }
                ExpectedSeq::Exact(seq) => seq,
                ExpectedSeq::Any => standing.head,
            };
            let reply = self.attempt(append, &payloads, &standing, expected).await?;
            let raced = matches!(
                reply,
                ApplyResult::SeqConflict { .. } | ApplyResult::IdempotencyConflict
            ) && standing.new_key.is_some();
            match reply {
                // Another writer opened the session: its keys count, and digests are made with them.
                _ if raced => standing = self.standing(append).await.map_err(refused)?,
                // The cluster's key was rotated since this node looked: the session begins under the new one.
                ApplyResult::KeyRetired => {
                    let looked = self.cluster_keys.refresh().await;
                    looked.map_err(refused)?;
                    standing = self.standing(append).await.map_err(refused)?;
                }
                ApplyResult::SeqConflict { actual } if append.expected == ExpectedSeq::Any => {
                    standing.head = actual;
                }
                reply => return answer(append, &reply),
            }
        }
        let why = "too many concurrent writers".to_owned();
        Err(StoreError::Unavailable(why))
    }

    /// Prepares, seals and proposes once.
    async fn attempt(
        &self,
        append: &Append,
        payloads: &[Vec<u8>],
        standing: &SessionHead,
        expected: Seq,
    ) -> Result<ApplyResult, StoreError> {
        let keys = &standing.keys;
        let digest = match append.request_id.as_str() {
            UNNAMED => [0; 32],
            _ => keys.digest(payloads),
        };
        if let Some(reply) = self.known(append, digest).await.map_err(refused)? {
            return Ok(reply);
        }
        let proposed = async {
            let prepared = self.prepare(append, payloads, keys).await?;
            let (summary, is_due) = self.summary_after(append, keys, expected).await;
            let audit = self.audit_of(append, payloads, expected, summary.as_ref(), keys)?;
            let room = EVENTS_BYTES_MAX.saturating_sub(audit.iter().map(Vec::len).sum());
            let records = self
                .seal_events(append, keys, expected, &prepared, room)
                .await?;
            let sealed = match summary.as_ref().filter(|_| is_due) {
                Some(summary) => Some(super::listing::seal_summary(keys, summary)?),
                None => None,
            };
            // Without one, a list replays from the summary before.
            let sealed = sealed.filter(|sealed| sealed.len() <= SUMMARY_BYTES_MAX);
            let entry = AppendEntry {
                session: *append.session.as_bytes(),
                expected_seq: expected,
                owner_epoch: append.owner_epoch,
                request_id: &append.request_id,
                digest,
                key: standing.new_key.as_deref(),
                events: records.iter().map(Vec::as_slice).collect(),
                summary: sealed.as_deref(),
            };
            let entry = to_bytes(&match audit.is_empty() {
                true => Entry::Append(entry),
                false => Entry::AuditedAppend(entry, audit.iter().map(Vec::as_slice).collect()),
            });
            let shard = self.shard_of(append.session);
            let reply = self.handle.propose(shard, Bytes::from(entry)).await?;
            let reply: ApplyResult = from_bytes(&reply).ok_or(Error::Refused)?;
            if let Some(summary) = summary.filter(|_| reply.has_appended()) {
                self.keep_summary(append.session, summary);
            }
            Ok::<_, Error>(reply)
        };
        proposed.await.map_err(refused)
    }

    /// Answers a repeat that would otherwise put its blobs again; the shard judges all others.
    async fn known(&self, append: &Append, digest: [u8; 32]) -> Result<Option<ApplyResult>, Error> {
        if !append.events.iter().any(Event::has_large_content) {
            return Ok(None);
        }
        let key = record_key::request(append.session, &append.request_id);
        let stored = self
            .handle
            .read(self.shard_of(append.session), move |state| {
                state.try_get(&key)
            });
        let Some(stored) = stored.await?? else {
            return Ok(None);
        };
        let known: Option<Answered> = from_bytes(&stored);
        Ok(known.map(|known| match known.digest == digest {
            false => ApplyResult::IdempotencyConflict,
            true => ApplyResult::Appended {
                first_seq: known.first_seq,
                last_seq: known.last_seq,
                repeated: true,
            },
        }))
    }

    async fn standing(&self, append: &Append) -> Result<SessionHead, Error> {
        let session = append.session;
        let opened = self.caches().keys.opened(session);
        if let (Some(keys), ExpectedSeq::Exact(head)) = (opened, append.expected) {
            // What the writer believes is judged by the shard; there is nothing to look up.
            return Ok(SessionHead {
                keys,
                new_key: None,
                head,
            });
        }
        let read = move |state: &dyn StateReader, opened: &OpenedKeys| {
            let keys = stored_keys(state, opened, session)?;
            Ok((keys, stored_head(state, session)?))
        };
        match self.read_opened(self.shard_of(session), read).await? {
            (Some(keys), head) => Ok(SessionHead {
                keys,
                new_key: None,
                head,
            }),
            (None, head) => {
                self.cluster_keys.confirm().await?;
                let (record, keys) = self.caches().keys.create(session)?;
                let (keys, new_key) = (Arc::new(keys), Some(record));
                Ok(SessionHead {
                    keys,
                    new_key,
                    head,
                })
            }
        }
    }

    /// The records of events that need no more room in their entry than their own.
    pub(super) async fn sealed_copies(
        &self,
        append: &Append,
        payloads: &[Vec<u8>],
        keys: &Arc<SessionKeys>,
        after: Seq,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let prepared = self.prepare(append, payloads, keys).await?;
        self.seal_events(append, keys, after, &prepared, EVENTS_BYTES_MAX)
            .await
    }

    /// Moves large contents to the blob store.
    async fn prepare<'a>(
        &self,
        append: &'a Append,
        payloads: &'a [Vec<u8>],
        keys: &Arc<SessionKeys>,
    ) -> Result<Vec<PlainEvent<'a>>, Error> {
        let each = append.events.iter().zip(payloads).enumerate();
        let each: Vec<_> = each
            .map(|(index, (event, payload))| async move {
                let (payload, outside) = if event.has_large_content() {
                    let (payload, outside) =
                        Box::pin(self.without_large_contents(event.clone(), keys)).await?;
                    (Cow::Owned(payload), outside)
                } else {
                    (Cow::Borrowed(payload.as_slice()), Outside::default())
                };
                let (at_unix_ms, actor) = append.origin(index);
                Ok(PlainEvent {
                    event,
                    payload,
                    outside,
                    at_unix_ms,
                    actor,
                })
            })
            .collect();
        // an edit finds its base only when the edit before it is stored
        let edits = |event: &Event| matches!(event, Event::ToolCallFinished { changes, .. } if !changes.is_empty());
        if append.origins.is_empty() || append.events.iter().any(edits) {
            let mut prepared = Vec::with_capacity(each.len());
            for one in each {
                prepared.push(one.await?);
            }
            return Ok(prepared);
        }
        stream::iter(each)
            .buffered(PUTS_AT_ONCE)
            .try_collect()
            .await
    }

    async fn without_large_contents(
        &self,
        mut event: Event,
        keys: &Arc<SessionKeys>,
    ) -> Result<(Vec<u8>, Outside), Error> {
        let may_patch = self.has_growth_formats();
        let outside = self
            .caches()
            .blobs
            .move_out(&self.handle, keys, &mut event, may_patch)
            .await?;
        let payload = encode(&event).map_err(|error| Error::Seal(error.to_string()))?;
        Ok((payload, outside))
    }

    /// Seals every event to its number; what does not fit into an entry goes to the blob store.
    async fn seal_events(
        &self,
        append: &Append,
        keys: &SessionKeys,
        expected: Seq,
        prepared: &[PlainEvent<'_>],
        room_bytes: usize,
    ) -> Result<Vec<Vec<u8>>, Error> {
        let mut sealed = Vec::with_capacity(prepared.len());
        for (event, offset) in prepared.iter().zip(1..) {
            sealed.push(seal(keys, expected.saturating_add(offset), event)?);
        }
        let mut largest_first: Vec<usize> = (0..sealed.len()).collect();
        largest_first.sort_by_key(|at| std::cmp::Reverse(sealed[*at].len()));
        let mut bytes: usize = sealed.iter().map(|event| event.len() + FRAME_BYTES).sum();
        let mut records: Vec<Option<Vec<u8>>> = vec![None; sealed.len()];
        for at in largest_first {
            let event = std::mem::take(&mut sealed[at]);
            let record = if event.len() > RECORD_BYTES_MAX || bytes > room_bytes {
                bytes -= event.len();
                Record::There(put_sealed(&self.handle, append.session, event).await?)
            } else {
                Record::Here(event)
            };
            records[at] = Some(to_bytes(&record));
        }
        Ok(records.into_iter().flatten().collect())
    }

    fn turnstile(&self, append: &Append) -> &tokio::sync::Mutex<()> {
        let hash = blake3::hash(append.session.as_bytes());
        &self.turnstiles[usize::from(hash.as_bytes()[0]) % self.turnstiles.len()]
    }
}

fn answer(append: &Append, reply: &ApplyResult) -> Result<Appended, StoreError> {
    match *reply {
        ApplyResult::Appended {
            first_seq,
            last_seq,
            repeated,
        } => Ok(Appended {
            first_seq,
            last_seq,
            repeated,
        }),
        ApplyResult::SeqConflict { actual } => Err(StoreError::SeqConflict { actual }),
        ApplyResult::IdempotencyConflict => Err(StoreError::IdempotencyConflict {
            request_id: append.request_id.clone(),
        }),
        ApplyResult::StaleOwner { .. } => Err(Error::StaleOwner.into()),
        ApplyResult::Refused
        | ApplyResult::Claimed
        | ApplyResult::KeyRetired
        | ApplyResult::Done => Err(Error::Refused.into()),
    }
}
