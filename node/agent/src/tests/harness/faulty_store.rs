//! A store over a shared memory that fails as told: a shard without a leader, a node that dies.

use aiex_session::{
    Append, Appended, EventStore, LostFuture, MemoryStore, OwnerEpoch, Recorded, Seq, SessionId,
    StoreError, StoreFuture,
};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

/// What happens to one append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::tests) enum Fault {
    /// Refused, and not done.
    Unavailable,
    /// Done, and the answer lost.
    AnswerLost,
    /// Refused after the whole wait for a leader.
    WaitedInVain,
}

#[derive(Debug, Default)]
struct Plan {
    /// Appends that go well before the faults begin.
    passes: usize,
    faults: VecDeque<Fault>,
    /// Appends that would go beyond this number of the session never return, as on a dead node.
    dies_after: Option<Seq>,
    /// The append that goes beyond it is done nevertheless; only its answer never comes.
    dies_acknowledging: bool,
    /// The node that owns the session instead of this one.
    owner: Option<u64>,
    /// Nobody tells this node that it lost its claim.
    deaf: bool,
    unfinished: Vec<(SessionId, i64)>,
}

pub(in crate::tests) struct FaultyStore {
    kept: Arc<MemoryStore>,
    plan: Mutex<Plan>,
    appends: AtomicUsize,
    events_read: AtomicUsize,
}

impl FaultyStore {
    pub(in crate::tests) fn new(kept: Arc<MemoryStore>) -> Self {
        Self {
            kept,
            plan: Mutex::default(),
            appends: AtomicUsize::new(0),
            events_read: AtomicUsize::new(0),
        }
    }

    pub(in crate::tests) fn fail(&self, faults: impl IntoIterator<Item = Fault>) {
        self.plan.lock().unwrap().faults.extend(faults);
    }

    pub(in crate::tests) fn heal(&self) {
        self.plan.lock().unwrap().faults.clear();
    }

    pub(in crate::tests) fn die_after(&self, seq: Seq, acknowledging: bool) {
        let mut plan = self.plan.lock().unwrap();
        plan.dies_after = Some(seq);
        plan.dies_acknowledging = acknowledging;
    }

    /// Lets appends go well before the faults that were or will be told.
    pub(in crate::tests) fn pass(&self, appends: usize) {
        self.plan.lock().unwrap().passes = appends;
    }

    /// Appends tried so far.
    pub(in crate::tests) fn appends(&self) -> usize {
        self.appends.load(Ordering::SeqCst)
    }

    pub(in crate::tests) fn events_read(&self) -> usize {
        self.events_read.load(Ordering::SeqCst)
    }

    /// Gives the session to another node; this one hears of it, or not before its next append.
    pub(in crate::tests) fn hand_over(&self, to: u64, hears: bool) {
        let mut plan = self.plan.lock().unwrap();
        plan.owner = Some(to);
        plan.deaf = !hears;
        drop(plan);
        self.kept.change_owner();
    }

    fn fault(&self) -> Option<Fault> {
        let mut plan = self.plan.lock().unwrap();
        if plan.passes > 0 {
            plan.passes -= 1;
            return None;
        }
        plan.faults.pop_front()
    }

    async fn append_or_fail(&self, append: Append) -> Result<Appended, StoreError> {
        self.appends.fetch_add(1, Ordering::SeqCst);
        let unavailable = || Err(StoreError::Unavailable("no leader".to_owned()));
        match self.fault() {
            Some(Fault::Unavailable) => return unavailable(),
            Some(Fault::AnswerLost) => {
                self.kept.append(append).await?;
                return unavailable();
            }
            Some(Fault::WaitedInVain) => {
                tokio::time::advance(aiex_session::RETRY_WINDOW).await;
                return unavailable();
            }
            None => {}
        }
        let head = self.kept.head(append.session).await?;
        let last = head + append.events.len() as Seq;
        let (dies, acknowledging) = {
            let plan = self.plan.lock().unwrap();
            (
                plan.dies_after.is_some_and(|seq| last > seq),
                plan.dies_acknowledging,
            )
        };
        if dies {
            // what a dead node proposed may still be committed, but only once: it proposes nothing after it
            let first = self
                .plan
                .lock()
                .unwrap()
                .dies_after
                .is_some_and(|seq| head <= seq);
            if acknowledging && first {
                self.kept.append(append).await?;
            }
            return std::future::pending().await;
        }
        self.kept.append(append).await
    }
}

impl EventStore for FaultyStore {
    fn claim(&self, session: SessionId) -> StoreFuture<'_, OwnerEpoch> {
        match self.plan.lock().unwrap().owner {
            Some(owner) => {
                Box::pin(async move { Err(StoreError::Elsewhere { owner: Some(owner) }) })
            }
            None => self.kept.claim(session),
        }
    }

    fn lost(&self, session: SessionId, epoch: OwnerEpoch) -> LostFuture<'_> {
        Box::pin(async move {
            self.kept.lost(session, epoch).await;
            if self.plan.lock().unwrap().deaf {
                std::future::pending::<()>().await;
            }
        })
    }

    fn append(&self, append: Append) -> StoreFuture<'_, Appended> {
        Box::pin(self.append_or_fail(append))
    }

    fn read(&self, session: SessionId, after: Seq, limit: usize) -> StoreFuture<'_, Vec<Recorded>> {
        Box::pin(async move {
            let events = self.kept.read(session, after, limit).await?;
            self.events_read.fetch_add(events.len(), Ordering::SeqCst);
            Ok(events)
        })
    }

    fn summary(&self, session: SessionId) -> StoreFuture<'_, aiex_session::SessionSummary> {
        self.kept.summary(session)
    }

    fn head(&self, session: SessionId) -> StoreFuture<'_, Seq> {
        self.kept.head(session)
    }

    fn wait_beyond(&self, session: SessionId, after: Seq) -> StoreFuture<'_, Seq> {
        self.kept.wait_beyond(session, after)
    }

    fn snapshot(&self, session: SessionId, until: Seq) -> StoreFuture<'_, Option<Vec<u8>>> {
        self.kept.snapshot(session, until)
    }

    fn save_snapshot(
        &self,
        session: SessionId,
        head: Seq,
        snapshot: Vec<u8>,
    ) -> StoreFuture<'_, ()> {
        self.kept.save_snapshot(session, head, snapshot)
    }

    fn set_unfinished(&self, session: SessionId, since: Option<i64>) -> StoreFuture<'_, ()> {
        self.plan.lock().unwrap().unfinished = Vec::from_iter(since.map(|it| (session, it)));
        Box::pin(async { Ok(()) })
    }

    fn unfinished(&self) -> StoreFuture<'_, Vec<(SessionId, i64)>> {
        Box::pin(async { Ok(self.plan.lock().unwrap().unfinished.clone()) })
    }

    fn list(&self) -> StoreFuture<'_, Vec<(SessionId, Seq)>> {
        self.kept.list()
    }
}
