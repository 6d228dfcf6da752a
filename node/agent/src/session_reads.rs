//! Reading sessions within bounds: pages of lists, ranges of events, and the view of a whole session.

use crate::agent::Agent;
use crate::error::Error;
use crate::session_operations::{participant, wrong_point};
use crate::tasks;
use aiex_security::{Marker, Permit, SessionList, SessionRead};
use aiex_session::{
    At, ErrorCode, Event, EventStore, FileChanges, PAGE_BYTES, Projection, Recorded, Seq,
    SessionId, SessionPage, SessionQuery, SessionSummary, StoreError, TokenUsage, Transcript,
};
use std::sync::Arc;

/// Most sessions of one page of a list.
pub const LIST_SESSIONS_MAX: usize = 1000;
/// Most events of one reply.
const RANGE_EVENTS_MAX: usize = 8192;
/// Events read at once, and at first when reading backwards.
const PAGE_EVENTS: Seq = 512;
const FIRST_BACKWARDS: Seq = 64;

/// A session as it was at one point.
#[derive(Debug, Clone, Default)]
pub struct SessionView {
    pub summary: SessionSummary,
    pub transcript: Transcript,
    pub usage: TokenUsage,
    /// With diffs, and without the whole texts.
    pub file_changes: FileChanges,
    /// Empty unless they were asked for.
    pub events: Vec<Recorded>,
    /// About how many bytes of text all that has.
    bytes: usize,
}

/// Which events of a session are wanted.
#[derive(Debug, Clone, Copy, Default)]
pub struct EventRange {
    pub after: Seq,
    /// The last one; 0: the head.
    pub until: Seq,
    /// Only so many at the end of that range; `None`: all.
    pub last: Option<u64>,
}

impl Agent {
    /// One page of the sessions that match and that the caller may see, the last changed first.
    ///
    /// # Errors
    /// The store's.
    pub async fn list(
        &self,
        permit: &Permit<SessionList>,
        mut query: SessionQuery,
    ) -> Result<SessionPage, Error> {
        let now = self.dependencies().clock.now_unix_ms();
        query.limit = query.limit.clamp(1, LIST_SESSIONS_MAX);
        if !permit.covers_all() {
            let (person, wanted) = (participant(permit), query.filter.take());
            if query.subjects.is_empty() {
                query.subjects = person.subjects();
            }
            query.filter = Some(Arc::new(move |summary| {
                let is_member = || {
                    let mut access = summary.access.clone();
                    access.expire(now);
                    access.role_of(&summary.owner, &person).is_some()
                };
                is_member() && wanted.as_ref().is_none_or(|wanted| wanted(summary))
            }));
        }
        let store = &self.dependencies().store;
        let hidden = store.unfinished().await?;
        let mut page = store
            .find(SessionQuery {
                limit: query.limit.saturating_add(hidden.len()),
                ..query.clone()
            })
            .await?;
        page.sessions
            .retain(|(session, _)| hidden.iter().all(|it| it.0 != *session));
        page.next = query.cut_page(&mut page.sessions).or(page.next);
        for (_, summary) in &mut page.sessions {
            summary.access.expire(now);
        }
        Ok(page)
    }

    /// The summary of a session the caller works in.
    ///
    /// # Errors
    /// [`Error::SessionNotFound`], a refusal for somebody else's session, or the store's.
    pub async fn summary<A: Marker>(
        &self,
        permit: &Permit<A>,
        session: SessionId,
    ) -> Result<SessionSummary, Error> {
        if permit
            .principal()
            .worker_of()
            .is_some_and(|own| own != session.to_string())
        {
            return Err(Error::Rejected {
                code: aiex_session::ErrorCode::PermissionDenied,
                message: "this worker's token is for another session".to_owned(),
                hint: "use a user's token, not a background worker's".to_owned(),
            });
        }
        let summary = self.dependencies().store.summary(session).await;
        let summary = summary.map_err(|error| of_session(session, error))?;
        self.check_role(permit, &summary)?;
        Ok(summary)
    }

    /// A session's summary and the first events of a range: one at least, and as many as fit a reply.
    ///
    /// # Errors
    /// As [`Agent::summary`], and when there is no event `until`.
    pub async fn events(
        &self,
        permit: &Permit<SessionRead>,
        session: SessionId,
        range: EventRange,
    ) -> Result<(SessionSummary, Vec<Recorded>), Error> {
        let summary = self.summary(permit, session).await?;
        let until = event_or_head(range.until, &summary)?;
        let mut after = range
            .after
            .max(range.last.map_or(0, |last| until.saturating_sub(last)));
        let (mut events, mut bytes) = (Vec::new(), 0);
        while after < until && bytes < PAGE_BYTES && events.len() < RANGE_EVENTS_MAX {
            for recorded in read_page(&*self.dependencies().store, session, after, until).await? {
                let size = recorded.event.text_bytes();
                bytes += size;
                if !events.is_empty() && bytes > PAGE_BYTES {
                    break;
                }
                after = recorded.seq;
                events.push(recorded);
            }
        }
        Ok((summary, events))
    }

    /// Shows a whole session, as it is or as it was.
    ///
    /// # Errors
    /// As [`Agent::events`], and as soon as the view has more than `bytes_max` bytes of text.
    pub async fn view(
        &self,
        permit: &Permit<SessionRead>,
        session: SessionId,
        at: Option<At>,
        (with_events, bytes_max): (bool, usize),
    ) -> Result<SessionView, Error> {
        let summary = self.summary(permit, session).await?;
        let (until, moment) = match at {
            Some(At::Seq(seq)) => (event_or_head(seq, &summary)?, i64::MAX),
            Some(At::UnixMs(moment)) => (summary.head_seq, moment),
            None => (summary.head_seq, i64::MAX),
        };
        let (mut view, mut is_whole) = (SessionView::default(), false);
        while view.summary.head_seq < until && !is_whole {
            let store = &*self.dependencies().store;
            let mut page = read_page(store, session, view.summary.head_seq, until).await?;
            if let Some(later) = page.iter().position(|it| it.at_unix_ms > moment) {
                page.truncate(later);
                is_whole = true;
            }
            view = tasks::computing(move || Ok(view.with(page, with_events))).await?;
            if view.bytes > bytes_max {
                return Err(Error::view_too_large(bytes_max));
            }
        }
        Ok(view)
    }

    /// The workspace of a session's last turn.
    ///
    /// # Errors
    /// As [`Agent::summary`].
    pub async fn last_workspace(
        &self,
        permit: &Permit<SessionRead>,
        session: SessionId,
    ) -> Result<Option<String>, Error> {
        let head = self.summary(permit, session).await?.head_seq;
        let last = |events: &[Recorded]| {
            events
                .iter()
                .rev()
                .find_map(|recorded| match &recorded.event {
                    Event::TurnStarted { workspace_id, .. } => Some(workspace_id.clone()),
                    _ => None,
                })
        };
        let store = &*self.dependencies().store;
        let events = read_back(store, session, head, |events| last(events).is_some()).await?;
        Ok(last(&events))
    }
}

impl SessionView {
    fn with(mut self, page: Vec<Recorded>, with_events: bool) -> Self {
        for recorded in page {
            self.summary.apply(&recorded);
            self.transcript.apply(&recorded);
            self.usage.apply(&recorded);
            self.file_changes.apply_without_texts(&recorded);
            self.bytes += match &recorded.event {
                Event::ToolCallFinished { output, .. } => output.text().map_or(0, str::len),
                Event::ModelCallIntended { .. } | Event::CallPlanned { .. } => 0,
                event => event.text_bytes(),
            };
            if with_events {
                self.bytes += recorded.event.text_bytes();
                self.events.push(recorded);
            }
        }
        self
    }
}

impl Error {
    /// The refusal of a session that does not fit one reply.
    pub fn view_too_large(bytes_max: usize) -> Self {
        Self::Rejected {
            code: ErrorCode::LimitReached,
            message: format!(
                "the session does not fit one reply of {} MiB",
                bytes_max >> 20
            ),
            hint:
                "read it in pages with aiex 0.3.0 or later (gRPC: History.ReadEvents), or export it"
                    .to_owned(),
        }
    }
}

/// The number of an event of the session; 0 means its last.
pub(crate) fn event_or_head(seq: Seq, summary: &SessionSummary) -> Result<Seq, Error> {
    let head = summary.head_seq;
    match seq {
        0 => Ok(head),
        seq if seq <= head => Ok(seq),
        seq => Err(wrong_point(aiex_session::Error::NoSuchEvent { seq, head })),
    }
}

/// The next events after `after`, up to `until`. Empty only at the end of the session, when `until` is `Seq::MAX`.
pub(crate) async fn read_page(
    store: &dyn EventStore,
    session: SessionId,
    after: Seq,
    until: Seq,
) -> Result<Vec<Recorded>, Error> {
    let limit = until.saturating_sub(after).min(PAGE_EVENTS) as usize;
    let page = store.read_page(session, after, limit).await;
    let page = page.map_err(|error| of_session(session, error))?;
    if page.is_empty() && until != Seq::MAX {
        return Err(Error::Damaged(format!(
            "the session's events between {after} and {until} are missing"
        )));
    }
    Ok(page)
}

/// The events up to `head`, from as far back as it takes for `are_enough`, and at most twice as far.
pub(crate) async fn read_back(
    store: &dyn EventStore,
    session: SessionId,
    head: Seq,
    are_enough: impl Fn(&[Recorded]) -> bool,
) -> Result<Vec<Recorded>, Error> {
    let (mut events, mut until) = (Vec::new(), head);
    while until > 0 && !are_enough(&events) {
        let first = until.saturating_sub(FIRST_BACKWARDS.max(head - until));
        let mut before = Vec::new();
        while first + (before.len() as Seq) < until {
            before.extend(read_page(store, session, first + before.len() as Seq, until).await?);
        }
        events.splice(..0, before);
        until = first;
    }
    Ok(events)
}

fn of_session(session: SessionId, error: StoreError) -> Error {
    match error {
        StoreError::NotFound => Error::SessionNotFound(session),
        other => other.into(),
    }
}
