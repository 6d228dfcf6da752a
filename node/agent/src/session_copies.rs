//! Copying sessions page by page: fork, export, import.

use crate::agent::{Agent, Dependencies};
use crate::error::Error;
use crate::session_memory::SessionMemory;
use crate::session_operations::wrong_point;
use crate::session_reads::{event_or_head, read_page};
use crate::tasks;
use aiex_security::{Permit, SessionExport, SessionFork, SessionImport};
use aiex_session::{
    Append, ErrorCode, Event, EventStore, ExpectedSeq, ForkPoint, Forking, Projection, Recorded,
    Recorder, Seq, SessionDocument, SessionId, SessionSummary, StoreError, appends_of,
    export_header, export_lines, project,
};
use futures_util::stream::{self, BoxStream, StreamExt};
use std::sync::Arc;

/// A new session that is being written.
struct SessionCopy {
    dependencies: Arc<Dependencies>,
    target: SessionId,
    request_id: String,
    summary: SessionSummary,
    memory: SessionMemory,
}

impl Agent {
    /// Copies a session up to `at` (0: the head) into `target`, which the caller owns.
    ///
    /// # Errors
    /// As [`Agent::events`]; repeating it with the same target is harmless. A caller that goes away in the middle
    /// leaves a whole copy behind.
    pub async fn fork(
        &self,
        permit: &Permit<SessionFork>,
        session: SessionId,
        at: Seq,
        target: SessionId,
        title: Option<String>,
    ) -> Result<SessionSummary, Error> {
        let summary = self.summary(permit, session).await?;
        let point = ForkPoint {
            session,
            seq: event_or_head(at, &summary)?,
        };
        let store = Arc::clone(&self.dependencies().store);
        let title = match title {
            Some(title) => title,
            None => title_at(&*store, point).await?,
        };
        let recorder = self.recorder(&permit.principal().user);
        let (mut forking, header) = Forking::begin(point, title, summary.project, &recorder);
        let mut copy = self.copy(target, "fork");
        let write = async move {
            let (mut events, mut after) = (vec![header], 0);
            while after < point.seq {
                let page = read_page(&*store, session, after, point.seq).await?;
                after += page.len() as Seq;
                events.extend(page.into_iter().filter_map(|it| forking.copy(it)));
                copy.write(std::mem::take(&mut events)).await?;
            }
            copy.write(Vec::from_iter(forking.end())).await?;
            Ok(copy.end().await)
        };
        tasks::to_the_end(self.tracker(), write).await
    }

    /// The session as one document, in pieces.
    ///
    /// # Errors
    /// As [`Agent::summary`]; a piece fails as the store does.
    pub async fn export(
        &self,
        permit: &Permit<SessionExport>,
        session: SessionId,
    ) -> Result<BoxStream<'static, Result<Vec<u8>, Error>>, Error> {
        let head = self.summary(permit, session).await?.head_seq;
        let damaged = |error: aiex_session::Error| Error::Damaged(error.to_string());
        let header = export_header(session, head).map_err(damaged)?;
        let store = Arc::clone(&self.dependencies().store);
        let pages = stream::try_unfold(0, move |after| {
            let store = Arc::clone(&store);
            async move {
                if after == head {
                    return Ok(None);
                }
                let page = read_page(&*store, session, after, head).await?;
                let next = after + page.len() as Seq;
                let lines = tasks::computing(move || export_lines(&page).map_err(damaged));
                Ok(Some((lines.await?, next)))
            }
        });
        Ok(stream::iter([Ok(header)]).chain(pages).boxed())
    }

    /// Brings a document in as `target`; its owner stays who the document says only when that is the caller.
    ///
    /// # Errors
    /// [`Error::Rejected`] with the damaged line; a session that exists already.
    pub async fn import(
        &self,
        permit: &Permit<SessionImport>,
        document: Vec<u8>,
        target: SessionId,
    ) -> Result<SessionSummary, Error> {
        let user = permit.principal().user.clone();
        let recorder = self.recorder(&user);
        let events = tasks::computing(move || brought_in(&document, &user, &recorder)).await?;
        let mut copy = self.copy(target, "import");
        let write = async move {
            copy.write(events).await?;
            Ok(copy.end().await)
        };
        tasks::to_the_end(self.tracker(), write).await
    }

    fn copy(&self, target: SessionId, kind: &str) -> SessionCopy {
        SessionCopy {
            dependencies: Arc::clone(self.dependencies()),
            target,
            request_id: format!("{kind}-{target}"),
            summary: SessionSummary::default(),
            memory: SessionMemory::default(),
        }
    }

    fn recorder(&self, user: &str) -> Recorder {
        Recorder {
            owner: user.to_owned(),
            actor: format!("user:{user}"),
            at_unix_ms: self.dependencies().clock.now_unix_ms(),
        }
    }
}

impl SessionCopy {
    async fn write(&mut self, events: Vec<Recorded>) -> Result<(), Error> {
        self.dependencies
            .check_feature_level(events.iter().map(|recorded| &recorded.event))?;
        events.iter().for_each(|it| self.summary.apply(it));
        let (memory, events) = std::mem::take(&mut self.memory).with(events).await?;
        self.memory = memory;
        for append in appends_of(self.target, events, &self.request_id)? {
            append_once(&*self.dependencies.store, append).await?;
        }
        Ok(())
    }

    async fn end(self) -> SessionSummary {
        if self.memory.unsaved.is_due() {
            self.memory
                .save(&*self.dependencies.store, self.target)
                .await;
        }
        self.summary
    }
}

/// A repeat of a long copy comes after the store has forgotten its first requests; the events themselves tell then.
async fn append_once(store: &dyn EventStore, append: Append) -> Result<(), StoreError> {
    let (session, first) = (append.session, append.events.first().cloned());
    let after = match append.expected {
        ExpectedSeq::Exact(after) => after,
        ExpectedSeq::Any => 0,
    };
    let end = after + append.events.len() as Seq;
    match store.append(append).await {
        Err(conflict @ StoreError::SeqConflict { actual }) if actual >= end => {
            let stored = store.read(session, after, 1).await?.pop();
            (stored.map(|it| it.event) == first)
                .then_some(())
                .ok_or(conflict)
        }
        other => other.map(drop),
    }
}

/// The title that a session had then. Only one that was renamed since is read for it.
async fn title_at(store: &dyn EventStore, point: ForkPoint) -> Result<String, Error> {
    let state = SessionMemory::load(store, point.session).await?.state;
    if state.titled_at <= point.seq {
        return Ok(state.title);
    }
    let (mut found, mut after) = (String::new(), 0);
    while after < point.seq {
        for recorded in read_page(store, point.session, after, point.seq).await? {
            after = recorded.seq;
            if let Event::SessionCreated { title, .. } | Event::SessionRetitled { title } =
                recorded.event
            {
                found = title;
            }
        }
    }
    Ok(found)
}

/// The events of an imported document, as a fork unless the document is the caller's own.
fn brought_in(document: &[u8], user: &str, recorder: &Recorder) -> Result<Vec<Recorded>, Error> {
    let document: SessionDocument =
        aiex_session::import(document).map_err(|error| Error::Rejected {
            code: ErrorCode::InvalidArgument,
            message: format!("the file is not a session: {error}"),
            hint: error.hint,
        })?;
    let origin = document.session;
    let events = document.settled(recorder);
    let summary: SessionSummary = project(&events);
    // a file lets nobody in
    let shares = events
        .iter()
        .any(|recorded| matches!(recorded.event, Event::SessionShared { .. }));
    if summary.owner == user && !shares {
        return Ok(events);
    }
    aiex_session::fork(origin, &events, summary.head_seq, None, recorder).map_err(wrong_point)
}
