//! Reading: raw records in pages, opened on a blocking thread, contents fetched where they are missing.

use super::shared_events::{stretch, with_second_look};
use super::{SessionStore, stored_head, stored_keys};
use crate::entry::from_bytes;
use crate::error::Error;
use crate::fork_machine::shared_range;
use crate::metrics as names;
use crate::record_key;
use crate::sealed_blob::{apply_patch, blocking, get_sealed, get_text};
use crate::sealed_event::{Address, Opened, Record, open};
use crate::session_keys::{OpenedKeys, SessionKeys};
use aiex_coordinator::{Handle, StateReader};
use aiex_session::{Content, PAGE_BYTES, Recorded, Seq, SessionId};
use futures_util::{StreamExt, TryStreamExt, stream};
use std::sync::Arc;

/// Records read at once from the shard.
const PAGE_RECORDS: usize = 512;
/// Events whose blobs are fetched at once.
const FETCHES_AT_ONCE: usize = 8;

/// A page of records, and the keys to what is still elsewhere.
struct Page {
    /// Of the session that stores the records: the one that is read, or one whose events it shares.
    keys: Arc<SessionKeys>,
    records: Vec<Found>,
    /// By how much their numbers are higher there.
    shift: Seq,
    /// The last event of the session that is read.
    head: Seq,
}

/// A record as the shard had it.
enum Found {
    Opened(Box<Opened>),
    /// The sealed event is a blob itself.
    Elsewhere(Seq, Address),
}

impl SessionStore {
    /// Reads events in order; `None` when the session does not exist.
    pub(super) async fn read_events(
        &self,
        session: SessionId,
        after: Seq,
        limit: usize,
    ) -> Result<Option<Vec<Recorded>>, Error> {
        let mut events: Vec<Recorded> = Vec::new();
        loop {
            let from = events.last().map_or(after, |last| last.seq);
            let wanted = PAGE_RECORDS.min(limit - events.len());
            let Some(page) = self.page(session, from, wanted).await? else {
                return Ok(None);
            };
            let is_last = from.saturating_add(page.records.len() as Seq) >= page.head;
            events.extend(self.whole(page).await?);
            if is_last || events.len() >= limit {
                return Ok(Some(events));
            }
        }
    }

    /// Reads at most one page of records, and ends early when its events are large.
    pub(super) async fn read_bounded(
        &self,
        session: SessionId,
        after: Seq,
        limit: usize,
    ) -> Result<Option<Vec<Recorded>>, Error> {
        let Some(Page {
            keys,
            records,
            shift,
            ..
        }) = self.page(session, after, limit.min(PAGE_RECORDS)).await?
        else {
            return Ok(None);
        };
        let fetches: Vec<_> = records
            .into_iter()
            .map(|found| fetch(&self.handle, &keys, found, shift))
            .collect();
        let mut fetched = stream::iter(fetches).buffered(FETCHES_AT_ONCE);
        let (mut events, mut bytes) = (Vec::new(), 0);
        while bytes < PAGE_BYTES
            && let Some(recorded) = fetched.try_next().await?
        {
            bytes += recorded.event.text_bytes();
            events.push(recorded);
        }
        Ok(Some(events))
    }

    async fn page(
        &self,
        session: SessionId,
        after: Seq,
        limit: usize,
    ) -> Result<Option<Page>, Error> {
        let read = move |state: &dyn StateReader, opened: &OpenedKeys| {
            let Some(keys) = stored_keys(state, opened, session)? else {
                return Ok(None);
            };
            let head = stored_head(state, session)?;
            let there = stretch(state, opened, keys, after)?;
            let count = there.count.min(head.saturating_sub(after));
            let records =
                open_records(state, &there.keys, there.after, there.after + count, limit)?;
            Ok(Some(Page {
                keys: there.keys,
                records,
                shift: there.after - after,
                head,
            }))
        };
        self.read_opened(self.shard_of(session), with_second_look(read))
            .await
    }

    /// Calls `named` with the address of every blob that the session's events name.
    pub(super) async fn each_named_blob(
        &self,
        session: SessionId,
        mut named: impl FnMut(Address),
    ) -> Result<(), Error> {
        let mut after = 0;
        while let Some(page) = self.page(session, after, PAGE_RECORDS).await? {
            let Page { keys, records, .. } = page;
            if records.is_empty() {
                break;
            }
            if keys.session() != session {
                // the parent names those; a copy that is made meanwhile has young blobs
                let range = self.handle.read(self.shard_of(session), move |state| {
                    shared_range(state, session)
                });
                after = range.await??.map_or(after, |range| range.last);
                continue;
            }
            for found in records {
                if let Found::Elsewhere(_, address) = found {
                    named(address);
                }
                let opened = opened(&self.handle, &keys, found).await?;
                opened
                    .outside
                    .blobs
                    .iter()
                    .for_each(|moved| named(moved.address));
                after = opened.recorded.seq;
            }
        }
        Ok(())
    }

    async fn whole(&self, page: Page) -> Result<Vec<Recorded>, Error> {
        let handle = &self.handle;
        let Page {
            keys,
            records,
            shift,
            ..
        } = page;
        let fetches = records
            .into_iter()
            .map(|found| fetch(handle, &keys, found, shift));
        stream::iter(fetches)
            .buffered(FETCHES_AT_ONCE)
            .try_collect()
            .await
    }
}

/// Opens the records after `after` up to `head`, and notices when one is missing.
fn open_records(
    state: &dyn StateReader,
    keys: &Arc<SessionKeys>,
    after: Seq,
    head: Seq,
    limit: usize,
) -> Result<Vec<Found>, Error> {
    let session = keys.session();
    let Some(first) = after.checked_add(1).filter(|first| *first <= head) else {
        return Ok(Vec::new());
    };
    let limit = limit.min(usize::try_from(head - after).unwrap_or(usize::MAX));
    let prefix = record_key::events(session);
    let pairs = state.try_scan(&prefix, &record_key::event(session, first), limit)?;
    let mut found = Vec::with_capacity(pairs.len());
    for ((key, record), seq) in pairs.into_iter().zip(first..) {
        let damaged = |reason| Error::damaged(session, format!("event {seq}"), reason);
        if key != record_key::event(session, seq) {
            return Err(damaged("its record is missing"));
        }
        found.push(match from_bytes(&record) {
            Some(Record::Here(sealed)) => Found::Opened(Box::new(open(keys, seq, &sealed)?)),
            Some(Record::There(address)) => Found::Elsewhere(seq, address),
            None => return Err(damaged("its record has an invalid format")),
        });
    }
    metrics::counter!(names::EVENTS_READ_TOTAL).increment(found.len() as u64);
    let reached = after + found.len() as Seq;
    if found.len() < limit && reached < head {
        let what = format!("event {}", reached + 1);
        return Err(Error::damaged(session, what, "its record is missing"));
    }
    Ok(found)
}

async fn opened(handle: &Handle, keys: &Arc<SessionKeys>, found: Found) -> Result<Opened, Error> {
    match found {
        Found::Opened(opened) => Ok(*opened),
        Found::Elsewhere(seq, address) => {
            let sealed = elsewhere(
                keys.session(),
                seq,
                get_sealed(handle, keys.session(), address).await,
            )?;
            let keys = Arc::clone(keys);
            blocking(move || open(&keys, seq, &sealed)).await?
        }
    }
}

async fn fetch(
    handle: &Handle,
    keys: &Arc<SessionKeys>,
    found: Found,
    shift: Seq,
) -> Result<Recorded, Error> {
    let Opened {
        mut recorded,
        outside,
    } = opened(handle, keys, found).await?;
    let (session, seq) = (keys.session(), recorded.seq);
    for content in recorded.event.contents_mut() {
        let Content::Blob { hash, .. } = content else {
            continue;
        };
        let Some((blob, patch)) = outside.find(hash) else {
            let reason = format!("the location of its content {hash} is not recorded");
            return Err(Error::damaged(session, format!("event {seq}"), reason));
        };
        let text = elsewhere(session, seq, get_text(handle, keys, blob).await)?;
        *content = Content::Inline(match patch {
            Some(patch) => apply_patch(session, text, patch.clone()).await?,
            None => text,
        });
    }
    recorded.seq -= shift;
    Ok(recorded)
}

/// Says which event a blob belongs to when the blob is lost or damaged.
fn elsewhere<T>(session: SessionId, seq: Seq, got: Result<T, Error>) -> Result<T, Error> {
    use aiex_coordinator::Error as E;
    got.map_err(|error| match error {
        Error::Shard(lost @ (E::BlobMissing { .. } | E::Damaged { .. })) => {
            Error::damaged(session, format!("event {seq}"), lost)
        }
        other => other,
    })
}
