//! Forks: a long past is shared with the parent, so that a fork costs the same at any length; a short one is copied.

use crate::agent::Agent;
use crate::error::Error;
use crate::session_copies::SessionCopy;
use crate::session_memory::SessionMemory;
use crate::session_reads::{event_or_head, read_page};
use crate::tasks;
use aiex_security::{Permit, SessionFork};
use aiex_session::{
    APPEND_EVENTS_MAX, EventStore, FIRST_SHARED, ForkPoint, Forking, Recorded, Recorder, Seq,
    SessionId, SessionSummary, SharedPast, SharingStore, State, StoreError, appends_of,
};
use std::sync::Arc;

/// A past of up to so many events is one append, and needs no parent.
const COPIED_EVENTS_MAX: Seq = APPEND_EVENTS_MAX as Seq;
/// Forks of forks that a read may have to pass; the next one is a copy.
const DEPTH_MAX: u32 = 128;

/// The session that stores the last event of a fork, as it was after that event.
struct ForkSource {
    session: SessionId,
    memory: SessionMemory,
    depth: u32,
}

impl Agent {
    /// Makes a session of another one up to `at` (0: the head), which the caller owns. Its id follows from `wanted`.
    ///
    /// # Errors
    /// As [`Agent::events`]; repeating it with the same `wanted` is harmless. A caller that goes away in the middle
    /// leaves a whole fork behind.
    pub async fn fork(
        &self,
        permit: &Permit<SessionFork>,
        session: SessionId,
        at: Seq,
        wanted: SessionId,
        title: Option<String>,
    ) -> Result<(SessionId, SessionSummary), Error> {
        let summary = self.summary(permit, session).await?;
        let point = ForkPoint {
            session,
            seq: event_or_head(at, &summary)?,
        };
        let dependencies = Arc::clone(self.dependencies());
        let mut recorder = self.recorder(&permit.principal().user);
        // inherited costs are told by their time, and the parent may have been written by a faster clock
        recorder.at_unix_ms = recorder.at_unix_ms.max(summary.updated_unix_ms);
        let write = async move {
            let store = &*dependencies.store;
            let source = ForkSource::find(store, point).await?;
            let title = match title {
                Some(title) => title,
                None if source.session == session => source.memory.state.title.clone(),
                // it was not renamed among events that it shares
                None => State::replay(&read_page(store, session, 0, 1).await?).title,
            };
            let (forking, header) = Forking::begin(point, title, summary.project, &recorder);
            let sharing = store.sharing().filter(|_| point.seq > COPIED_EVENTS_MAX);
            let target = sharing.map_or(wanted, |it| it.id_beside(session, wanted));
            let mut copy = SessionCopy::new(&dependencies, target, "fork");
            match sharing.zip(source.past()) {
                Some(shared) => share(&mut copy, shared, source, header, &recorder).await?,
                None => copy_events(&mut copy, point, forking, header).await?,
            }
            Ok((target, copy.end().await))
        };
        tasks::to_the_end(self.tracker(), write).await
    }
}

impl ForkSource {
    async fn find(store: &dyn EventStore, mut point: ForkPoint) -> Result<Self, Error> {
        let mut depth = 0;
        while let Some(sharing) = store.sharing()
            && let Some(past) = sharing.shared_past(point.session).await?
        {
            if !(FIRST_SHARED..=past.last).contains(&point.seq) {
                depth = past.depth;
                break;
            }
            point = ForkPoint {
                session: past.parent,
                seq: past.in_parent(point.seq).0,
            };
        }
        Ok(Self {
            session: point.session,
            memory: SessionMemory::load_until(store, point.session, point.seq).await?,
            depth,
        })
    }

    /// `None` when it has to be copied.
    fn past(&self) -> Option<SharedPast> {
        let left_out = self.memory.state.left_out_by_forks()?;
        (self.depth < DEPTH_MAX).then(|| SharedPast {
            parent: self.session,
            last: self.memory.state.head - left_out.len() as Seq,
            left_out: left_out.to_vec(),
            depth: self.depth + 1,
        })
    }
}

async fn share(
    copy: &mut SessionCopy,
    (sharing, past): (&dyn SharingStore, SharedPast),
    source: ForkSource,
    header: Recorded,
    recorder: &Recorder,
) -> Result<(), Error> {
    let memory = source.memory.forked(&header);
    let summary = SessionSummary::of_fork(&memory.state);
    for append in appends_of(copy.target, [header.clone()], "fork")? {
        let begun = sharing.begin_fork(append, past.clone(), summary.clone());
        match begun.await {
            // a repeat
            Err(conflict @ StoreError::SeqConflict { actual }) if actual >= past.last => {
                let first = read_page(copy.store(), copy.target, 0, 1).await?;
                if first.iter().any(|first| first.event != header.event) {
                    return Err(conflict.into());
                }
            }
            other => other?,
        }
    }
    let end = Forking::after(&memory.state, recorder).end();
    (copy.summary, copy.memory) = (summary, memory);
    copy.write(Vec::from_iter(end)).await
}

async fn copy_events(
    copy: &mut SessionCopy,
    point: ForkPoint,
    mut forking: Forking,
    header: Recorded,
) -> Result<(), Error> {
    copy.hide().await?;
    let (mut events, mut after) = (vec![header], 0);
    while after < point.seq {
        let page = read_page(copy.store(), point.session, after, point.seq).await?;
        after += page.len() as Seq;
        events.extend(page.into_iter().filter_map(|it| forking.copy(it)));
        copy.write(std::mem::take(&mut events)).await?;
    }
    copy.write(Vec::from_iter(forking.end())).await?;
    Ok(copy.show().await?)
}
