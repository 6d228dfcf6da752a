//! An event store in memory, for tests of whatever stands on the port. Nothing survives the process.

use crate::DEDUPE_REQUESTS_MAX;
use crate::append_rules::{encode_append, request_digest};
use crate::event_store::{
    Append, Appended, EventStore, ExpectedSeq, LostFuture, OwnerEpoch, StoreError, StoreFuture,
    UNCLAIMED,
};
use aiex_contract::{Recorded, Seq, SessionId};
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::task::{Poll, Waker};

/// Keeps sessions in memory with the semantics of the journal, all of them in one shard.
#[derive(Debug, Default)]
pub struct MemoryStore {
    shared: Mutex<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    sessions: BTreeMap<SessionId, Session>,
    /// How often the owner changed.
    handovers: OwnerEpoch,
    /// Waiters for any head or for the next owner; woken by every change, they look again.
    wakers: Vec<Waker>,
}

#[derive(Debug, Default)]
struct Session {
    events: Vec<Recorded>,
    snapshot: Option<(Seq, Vec<u8>)>,
    /// The claim of the last writer that had one.
    owner_epoch: OwnerEpoch,
    /// Oldest first; the oldest leaves when [`DEDUPE_REQUESTS_MAX`] is passed.
    requests: VecDeque<SeenRequest>,
}

#[derive(Debug)]
struct SeenRequest {
    id: String,
    digest: [u8; 32],
    first_seq: Seq,
    last_seq: Seq,
}

impl MemoryStore {
    /// Starts empty.
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes every claim void, as when another node takes the shard over: who writes next must claim anew.
    pub fn change_owner(&self) {
        let mut shared = self.lock();
        shared.handovers += 1;
        let wakers = std::mem::take(&mut shared.wakers);
        drop(shared);
        wakers.into_iter().for_each(Waker::wake);
    }

    fn lock(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn append_now(&self, append: Append) -> Result<Appended, StoreError> {
        let digest = request_digest(&encode_append(&append)?);
        let mut shared = self.lock();
        let known = shared.sessions.get(&append.session);
        let head = known.map_or(0, Session::head);
        let repeat = known.and_then(|s| s.requests.iter().find(|r| r.id == append.request_id));
        if let Some(request) = repeat {
            return request.repeated(digest);
        }
        if let ExpectedSeq::Exact(expected) = append.expected
            && expected != head
        {
            return Err(StoreError::SeqConflict { actual: head });
        }
        let newest = match append.owner_epoch {
            UNCLAIMED => known.map_or(UNCLAIMED, |session| session.owner_epoch),
            _ => shared.epoch(),
        };
        if append.owner_epoch < newest {
            return Err(StoreError::Elsewhere { owner: None });
        }
        let session = shared.sessions.entry(append.session).or_default();
        session.events.extend(append.recorded(head));
        session.owner_epoch = append.owner_epoch;
        let appended = Appended {
            first_seq: head + 1,
            last_seq: session.head(),
            repeated: false,
        };
        session.remember(SeenRequest {
            id: append.request_id,
            digest,
            first_seq: appended.first_seq,
            last_seq: appended.last_seq,
        });
        let wakers = std::mem::take(&mut shared.wakers);
        drop(shared);
        wakers.into_iter().for_each(Waker::wake);
        Ok(appended)
    }
}

impl Shared {
    const fn epoch(&self) -> OwnerEpoch {
        self.handovers + 1
    }

    fn wake_later(&mut self, waker: &Waker) {
        if !self.wakers.iter().any(|known| known.will_wake(waker)) {
            self.wakers.push(waker.clone());
        }
    }
}

impl Session {
    fn head(&self) -> Seq {
        self.events.last().map_or(0, |event| event.seq)
    }

    fn remember(&mut self, request: SeenRequest) {
        if request.id == crate::UNNAMED {
            return;
        }
        self.requests.push_back(request);
        if self.requests.len() > DEDUPE_REQUESTS_MAX {
            self.requests.pop_front();
        }
    }
}

impl SeenRequest {
    fn repeated(&self, digest: [u8; 32]) -> Result<Appended, StoreError> {
        if self.digest != digest {
            let request_id = self.id.clone();
            return Err(StoreError::IdempotencyConflict { request_id });
        }
        Ok(Appended {
            first_seq: self.first_seq,
            last_seq: self.last_seq,
            repeated: true,
        })
    }
}

impl EventStore for MemoryStore {
    fn claim(&self, _: SessionId) -> StoreFuture<'_, OwnerEpoch> {
        Box::pin(async move { Ok(self.lock().epoch()) })
    }

    fn lost(&self, _: SessionId, epoch: OwnerEpoch) -> LostFuture<'_> {
        Box::pin(std::future::poll_fn(move |context| {
            let mut shared = self.lock();
            if shared.epoch() != epoch {
                return Poll::Ready(());
            }
            shared.wake_later(context.waker());
            Poll::Pending
        }))
    }

    fn append(&self, append: Append) -> StoreFuture<'_, Appended> {
        Box::pin(async move { self.append_now(append) })
    }

    fn read(&self, session: SessionId, after: Seq, limit: usize) -> StoreFuture<'_, Vec<Recorded>> {
        Box::pin(async move {
            let shared = self.lock();
            let known = shared.sessions.get(&session).ok_or(StoreError::NotFound)?;
            let tail = known
                .events
                .iter()
                .skip(after.try_into().unwrap_or(usize::MAX));
            Ok(tail.take(limit).cloned().collect())
        })
    }

    fn head(&self, session: SessionId) -> StoreFuture<'_, Seq> {
        Box::pin(async move { Ok(self.lock().sessions.get(&session).map_or(0, Session::head)) })
    }

    fn wait_beyond(&self, session: SessionId, after: Seq) -> StoreFuture<'_, Seq> {
        Box::pin(std::future::poll_fn(move |context| {
            let mut shared = self.lock();
            let head = shared.sessions.get(&session).map_or(0, Session::head);
            if head > after {
                return Poll::Ready(Ok(head));
            }
            shared.wake_later(context.waker());
            Poll::Pending
        }))
    }

    fn snapshot(&self, session: SessionId, until: Seq) -> StoreFuture<'_, Option<Vec<u8>>> {
        Box::pin(async move {
            let shared = self.lock();
            Ok(shared
                .sessions
                .get(&session)
                .and_then(|it| it.snapshot.clone())
                .and_then(|(head, snapshot)| (head <= until).then_some(snapshot)))
        })
    }

    fn save_snapshot(
        &self,
        session: SessionId,
        head: Seq,
        snapshot: Vec<u8>,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async move {
            let mut shared = self.lock();
            let known = shared.sessions.get_mut(&session);
            known.ok_or(StoreError::NotFound)?.snapshot = Some((head, snapshot));
            Ok(())
        })
    }

    fn list(&self) -> StoreFuture<'_, Vec<(SessionId, Seq)>> {
        Box::pin(async move {
            let shared = self.lock();
            let heads = shared.sessions.iter().map(|(id, s)| (*id, s.head()));
            Ok(heads.collect())
        })
    }
}

#[cfg(test)]
mod tests;
