//! Copying sessions page by page: export, import, and what a fork writes.

use crate::agent::{Agent, Dependencies};
use crate::error::Error;
use crate::session_memory::SessionMemory;
use crate::session_operations::wrong_point;
use crate::session_reads::read_page;
use crate::tasks;
use aiex_security::{Permit, SessionExport, SessionImport};
use aiex_session::{
    Append, ErrorCode, Event, EventStore, ExpectedSeq, Projection, Recorded, Recorder, Seq,
    SessionDocument, SessionId, SessionSummary, StoreError, appends_of, export_header,
    export_lines, project,
};
use futures_util::stream::{self, BoxStream, StreamExt};
use std::sync::Arc;

/// A new session that is being written.
pub(crate) struct SessionCopy {
    dependencies: Arc<Dependencies>,
    pub(crate) target: SessionId,
    request_id: String,
    pub(crate) summary: SessionSummary,
    pub(crate) memory: SessionMemory,
}

impl Agent {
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
        let erases_by_age = self.config().erase_archived_after_days > 0.0;
        let events =
            tasks::computing(move || brought_in(&document, &user, &recorder, erases_by_age))
                .await?;
        let mut copy = SessionCopy::new(self.dependencies(), target, "import");
        let write = async move {
            copy.hide().await?;
            copy.write(events).await?;
            copy.show().await?;
            Ok(copy.end().await)
        };
        tasks::to_the_end(self.tracker(), write).await
    }

    pub(crate) fn recorder(&self, user: &str) -> Recorder {
        Recorder {
            owner: user.to_owned(),
            actor: format!("user:{user}"),
            at_unix_ms: self.dependencies().clock.now_unix_ms(),
        }
    }
}

impl SessionCopy {
    pub(crate) fn new(dependencies: &Arc<Dependencies>, target: SessionId, kind: &str) -> Self {
        Self {
            dependencies: Arc::clone(dependencies),
            target,
            request_id: format!("{kind}-{target}"),
            summary: SessionSummary::default(),
            memory: SessionMemory::default(),
        }
    }

    pub(crate) fn store(&self) -> &dyn EventStore {
        &*self.dependencies.store
    }

    /// Keeps it out of lists until [`Self::show`]. A repeat hides nothing: the first one may have finished.
    pub(crate) async fn hide(&self) -> Result<(), StoreError> {
        if self.store().head(self.target).await? > 0 {
            return Ok(());
        }
        self.store()
            .set_unfinished(self.target, Some(self.dependencies.clock.now_unix_ms()))
            .await
    }

    pub(crate) async fn show(&self) -> Result<(), StoreError> {
        self.store().set_unfinished(self.target, None).await
    }

    pub(crate) async fn write(&mut self, events: Vec<Recorded>) -> Result<(), Error> {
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

    pub(crate) async fn end(self) -> SessionSummary {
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

/// The events of an imported document, as a fork unless the document is the caller's own.
fn brought_in(
    document: &[u8],
    user: &str,
    recorder: &Recorder,
    erases_by_age: bool,
) -> Result<Vec<Recorded>, Error> {
    let document: SessionDocument =
        aiex_session::import(document).map_err(|error| Error::Rejected {
            code: ErrorCode::InvalidArgument,
            message: format!("the file cannot be imported: {error}"),
            hint: error.hint,
        })?;
    let origin = document.session;
    let mut events = document.settled(recorder);
    let summary: SessionSummary = project(&events);
    // a file lets nobody in
    let shares = events
        .iter()
        .any(|recorded| matches!(recorded.event, Event::SessionShared { .. }));
    if summary.owner == user && !shares {
        // erasure by age counts from now, or an old export would be erased as soon as it is back
        if erases_by_age && summary.state() == "archived" {
            events.push(Recorded {
                seq: summary.head_seq + 1,
                at_unix_ms: recorder.at_unix_ms,
                actor: recorder.actor.clone(),
                event: Event::SessionArchived,
            });
        }
        return Ok(events);
    }
    aiex_session::fork(origin, &events, summary.head_seq, None, recorder).map_err(wrong_point)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_age_of_an_archived_session_counts_from_its_import() {
        let created = Event::SessionCreated {
            title: String::new(),
            project: "shop".to_owned(),
            owner: "ana".to_owned(),
            forked_from: None,
        };
        let recorded = |(seq, event)| Recorded {
            seq,
            at_unix_ms: 1_000,
            actor: "user:ana".to_owned(),
            event,
        };
        let events = [(1, created), (2, Event::SessionArchived)].map(recorded);
        let mut document = export_header(SessionId::from_bytes([1; 16]), 2).unwrap();
        document.extend(export_lines(&events).unwrap());
        let recorder = Recorder {
            owner: "ana".to_owned(),
            actor: "user:ana".to_owned(),
            at_unix_ms: 9_000,
        };
        let imported =
            |erases_by_age| brought_in(&document, "ana", &recorder, erases_by_age).unwrap();
        assert_eq!(imported(false), events);
        let summary: SessionSummary = project(&imported(true));
        assert_eq!(
            (summary.state(), summary.updated_unix_ms),
            ("archived", 9_000)
        );
    }
}
