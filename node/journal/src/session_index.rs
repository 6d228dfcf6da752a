//! The summaries of one shard's sessions in the order of lists, by project, person and state.
//!
//! It lives in a node's memory only: on disk, projects and owners stay sealed with the key of each session.

use aiex_session::{ListOrder, ListPlace, Seq, SessionId, SessionQuery, SessionSummary};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

pub(crate) type HeadAndSummary = (Seq, Option<SessionSummary>);

/// The sessions of a shard, as of a place in its change feed.
#[derive(Debug, Default)]
pub(crate) struct SessionIndex {
    /// How many changes of the feed it has taken in; `None` when it was read without a feed.
    pub(crate) position: Option<u64>,
    /// Sessions whose last events must be replayed before the next query.
    pub(crate) behind: BTreeMap<SessionId, HeadAndSummary>,
    summaries: HashMap<SessionId, Arc<SessionSummary>>,
    /// Each session under every heading that it is found by.
    order: BTreeSet<(u64, ListPlace)>,
}

#[derive(Clone, Copy, Hash)]
enum Activity {
    Waiting,
    Running,
    Idle,
    Archived,
}

impl SessionIndex {
    /// Replaces what is known of a session; `None` forgets it.
    pub(crate) fn put(&mut self, session: SessionId, summary: Option<SessionSummary>) {
        self.behind.remove(&session);
        if let Some(before) = self.summaries.remove(&session) {
            for entry in entries(session, &before) {
                self.order.remove(&entry);
            }
        }
        if let Some(summary) = summary {
            self.order.extend(entries(session, &summary));
            self.summaries.insert(session, Arc::new(summary));
        }
    }

    /// Gives at least the first `limit + 1` that match, in no order and perhaps twice.
    pub(crate) fn candidates(&self, query: &SessionQuery) -> Vec<(SessionId, Arc<SessionSummary>)> {
        let activities: &[Activity] = match (query.only_waiting, query.include_archived) {
            (true, _) => &[Activity::Waiting],
            _ if query.only_in_turn => &[Activity::Waiting, Activity::Running],
            (false, false) => &[Activity::Waiting, Activity::Running, Activity::Idle],
            (false, true) => &[
                Activity::Waiting,
                Activity::Running,
                Activity::Idle,
                Activity::Archived,
            ],
        };
        let mut found = Vec::new();
        let projects = if query.order == ListOrder::LastChanged {
            &query.projects[..]
        } else {
            &[]
        };
        for project in each_or_any(projects) {
            for subject in each_or_any(&query.subjects) {
                for activity in activities {
                    let under = self.under(
                        heading(project, subject, *activity, query.order),
                        query.after,
                    );
                    let matching =
                        under.filter(|(session, summary)| query.matches(*session, summary));
                    let page = matching.take(query.limit.saturating_add(1));
                    found.extend(page.map(|(session, summary)| (session, Arc::clone(summary))));
                }
            }
        }
        found
    }

    fn under(
        &self,
        heading: u64,
        from: Option<ListPlace>,
    ) -> impl Iterator<Item = (SessionId, &Arc<SessionSummary>)> {
        let first = from.unwrap_or(ListPlace {
            rank: std::cmp::Reverse(i64::MAX),
            session: SessionId::from_bytes([0; 16]),
        });
        let entries = self.order.range((heading, first)..);
        entries
            .take_while(move |(it, _)| *it == heading)
            .filter_map(|(_, place)| Some((place.session, self.summaries.get(&place.session)?)))
    }
}

fn each_or_any(names: &[String]) -> impl Iterator<Item = Option<&str>> {
    let any = names.is_empty().then_some(None);
    names.iter().map(|name| Some(name.as_str())).chain(any)
}

fn entries(session: SessionId, summary: &SessionSummary) -> Vec<(u64, ListPlace)> {
    let activity = match summary.state() {
        "waiting" => Activity::Waiting,
        "archived" => Activity::Archived,
        "running" => Activity::Running,
        _ => Activity::Idle,
    };
    // costs are not indexed by project, which would double their memory
    let lists = [
        (None, ListOrder::LastChanged),
        (Some(&*summary.project), ListOrder::LastChanged),
        (None, ListOrder::Cost),
    ];
    let days = summary
        .spending
        .days
        .keys()
        .map(|day| (None, ListOrder::CostOnDay(*day)));
    let mut entries = Vec::new();
    for subject in summary.subjects().map(Some).chain([None]) {
        for (project, order) in lists.into_iter().chain(days.clone()) {
            let under = |place| (heading(project, subject.as_deref(), activity, order), place);
            entries.extend(order.place(session, summary).map(under));
        }
    }
    entries
}

/// Two headings with one hash only cost time: every candidate is held against the query.
fn heading(
    project: Option<&str>,
    subject: Option<&str>,
    activity: Activity,
    order: ListOrder,
) -> u64 {
    let mut hasher = DefaultHasher::new();
    (project, subject, activity, order).hash(&mut hasher);
    hasher.finish()
}
