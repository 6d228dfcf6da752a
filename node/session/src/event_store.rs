//! The port through which sessions are kept. Implemented by the journal, and in memory for tests.

use crate::projections::{Projection, SessionSummary};
use crate::session_query::{SessionPage, SessionQuery};
use crate::shared_past::SharingStore;
use aiex_audit::AuditRecord;
use aiex_contract::{Event, Recorded, Seq, SessionId};
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

/// How long after its first try a call that was unavailable may be repeated within a node. The store alone waits for a
/// leader, and longer than this: a try that has waited is never repeated, so the waits of the layers do not multiply.
pub const RETRY_WINDOW: Duration = Duration::from_secs(8);

/// A boxed future, so that the port can be a trait object without a runtime.
pub type StoreFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, StoreError>> + Send + 'a>>;

/// Resolves when a claim is lost; never fails.
pub type LostFuture<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// A writer's claim to the sessions of a shard; a later owner's is higher.
pub type OwnerEpoch = u64;

/// Claims nothing: enough to begin a session, refused once the session has an owner.
pub const UNCLAIMED: OwnerEpoch = 0;

/// Names no append: the store keeps no result for it, and a repeat is a conflict. Needs [`ExpectedSeq::Exact`].
pub const UNNAMED: &str = "";

/// Bytes of texts after which a page of events ends.
pub const PAGE_BYTES: usize = 4 << 20;

/// Events fetched at once when a whole session is read.
const READ_PAGE_EVENTS: usize = 1024;

/// What the writer believes about the end of the session.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpectedSeq {
    /// The last event has this number; 0 means the session must not exist.
    Exact(Seq),
    /// Append wherever the end is.
    Any,
}

/// One atomic append of 1 to [`crate::APPEND_EVENTS_MAX`] events.
#[derive(Debug, Clone, PartialEq)]
pub struct Append {
    pub session: SessionId,
    /// From [`EventStore::claim`], or [`UNCLAIMED`]. An older claim than the last is refused.
    pub owner_epoch: OwnerEpoch,
    pub expected: ExpectedSeq,
    /// Names this append; a repeat gives the first result and appends nothing. Or [`UNNAMED`].
    pub request_id: String,
    pub actor: String,
    pub at_unix_ms: i64,
    pub events: Vec<Event>,
    /// Time and actor of each event of a copy. Empty: all have those above.
    pub origins: Vec<(i64, String)>,
    /// Decisions about these events; they enter the audit log with them.
    pub decisions: Vec<AuditRecord>,
}

impl Append {
    /// Time and actor of the event at this index.
    pub fn origin(&self, index: usize) -> (i64, &str) {
        let own = self.origins.get(index);
        own.map_or((self.at_unix_ms, &self.actor), |(at, actor)| (*at, actor))
    }

    /// The events as they stand behind the event `after`.
    pub fn recorded(&self, after: Seq) -> impl Iterator<Item = Recorded> {
        let numbered = self.events.iter().enumerate().zip(after + 1..);
        numbered.map(|((index, event), seq)| {
            let (at_unix_ms, actor) = self.origin(index);
            Recorded {
                seq,
                at_unix_ms,
                actor: actor.to_owned(),
                event: event.clone(),
            }
        })
    }
}

/// The numbers the events were given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    pub first_seq: Seq,
    pub last_seq: Seq,
    /// True when this answers a repeat of an earlier request.
    pub repeated: bool,
}

/// Why the store did not do it.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("the session was changed concurrently; its last event is now {actual}")]
    SeqConflict { actual: Seq },
    #[error("request id {request_id} was already used to write other session events")]
    IdempotencyConflict { request_id: String },
    #[error("no such session")]
    NotFound,
    #[error("a session write of {actual} {unit} is over the limit of {limit}")]
    TooLarge {
        actual: usize,
        limit: usize,
        unit: &'static str,
    },
    /// Another node owns the session, or has claimed it since this writer did. `owner` is a hint, its node's number.
    #[error("another node owns the session")]
    Elsewhere { owner: Option<u64> },
    /// An append without events or without a usable request id.
    #[error("invalid write to the session's event log: {0}")]
    Invalid(String),
    /// No leader, no quorum, shutting down: safe to repeat with the same request id.
    #[error("{0}")]
    Unavailable(String),
    #[error("stored data cannot be read: {0}")]
    Damaged(String),
}

/// Appends and reads sessions. Acknowledged means fsynced on a quorum.
///
/// Every implementation passes `store_suite`. A repeat is recognised before the expected number
/// is compared, among the last [`crate::DEDUPE_REQUESTS_MAX`] requests of the session.
pub trait EventStore: Send + Sync + 'static {
    /// Claims the session for this node. From the answer on no older owner can write it, so what is read after it stays
    /// true until this node writes or loses the claim.
    ///
    /// # Errors
    /// [`StoreError::Elsewhere`] when another node is the one that may, [`StoreError::Unavailable`] while nobody is.
    fn claim(&self, session: SessionId) -> StoreFuture<'_, OwnerEpoch>;

    /// Resolves when this node no longer holds the claim `epoch`. Not needed for safety: the store refuses an old owner
    /// anyway. It spares the owner's clients the wait for that.
    fn lost(&self, session: SessionId, epoch: OwnerEpoch) -> LostFuture<'_>;

    fn append(&self, append: Append) -> StoreFuture<'_, Appended>;

    /// Up to `limit` events after `after`, in order, blobs resolved; [`StoreError::NotFound`] when
    /// the session does not exist.
    fn read(&self, session: SessionId, after: Seq, limit: usize) -> StoreFuture<'_, Vec<Recorded>>;

    /// The number of the last event; 0 when the session does not exist.
    fn head(&self, session: SessionId) -> StoreFuture<'_, Seq>;

    /// Resolves when the session's head is above `after`; returns the head.
    fn wait_beyond(&self, session: SessionId, after: Seq) -> StoreFuture<'_, Seq>;

    /// Every session this node can see, with its last event number.
    fn list(&self) -> StoreFuture<'_, Vec<(SessionId, Seq)>>;

    /// As [`EventStore::read`], and maybe fewer: one at least, and none after [`PAGE_BYTES`] are reached.
    fn read_page(
        &self,
        session: SessionId,
        after: Seq,
        limit: usize,
    ) -> StoreFuture<'_, Vec<Recorded>> {
        self.read(session, after, limit)
    }

    /// What a list shows of a session. Stores that keep summaries answer without replay.
    fn summary(&self, session: SessionId) -> StoreFuture<'_, SessionSummary> {
        Box::pin(async move {
            let mut summary = SessionSummary::default();
            loop {
                let page = self
                    .read_page(session, summary.head_seq, READ_PAGE_EVENTS)
                    .await?;
                if page.is_empty() {
                    return Ok(summary);
                }
                page.iter().for_each(|recorded| summary.apply(recorded));
            }
        })
    }

    /// One page of the sessions that match. Stores that keep an index do not look at the others.
    fn find(&self, query: SessionQuery) -> StoreFuture<'_, SessionPage> {
        Box::pin(async move {
            let mut found = Vec::new();
            for (session, _) in self.list().await? {
                let summary = self.summary(session).await?;
                if query.matches(session, &summary) {
                    found.push((session, summary));
                }
            }
            let next = query.cut_page(&mut found);
            Ok(SessionPage {
                sessions: found,
                next,
                missing: Vec::new(),
            })
        })
    }

    /// Every session with its summary.
    fn summaries(&self) -> StoreFuture<'_, Vec<(SessionId, SessionSummary)>> {
        Box::pin(async move { Ok(self.find(SessionQuery::default()).await?.sessions) })
    }

    /// Marks a session as a copy that is not whole yet, or with `None` ends that.
    fn set_unfinished(
        &self,
        _session: SessionId,
        _since_unix_ms: Option<i64>,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// The marked sessions, which people's lists leave out.
    fn unfinished(&self) -> StoreFuture<'_, Vec<(SessionId, i64)>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// The newest snapshot that covers no event after `until`; a store may keep few, or none.
    fn snapshot(&self, _session: SessionId, _until: Seq) -> StoreFuture<'_, Option<Vec<u8>>> {
        Box::pin(async { Ok(None) })
    }

    /// Keeps a snapshot of the committed events up to `head`. It is erased with its session.
    fn save_snapshot(
        &self,
        _session: SessionId,
        _head: Seq,
        _snapshot: Vec<u8>,
    ) -> StoreFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// `None` while every fork has to be a copy.
    fn sharing(&self) -> Option<&dyn SharingStore> {
        None
    }
}
