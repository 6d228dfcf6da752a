//! Which sessions a list wants, and in which order it gets them.

use crate::projections::SessionSummary;
use aiex_contract::SessionId;
use serde::{Deserialize, Serialize};
use std::borrow::Borrow;
use std::cmp::Reverse;
use std::sync::Arc;

/// A condition that no index knows. The node that was asked tests it, after the shards have answered.
pub type SummaryFilter = Arc<dyn Fn(&SessionSummary) -> bool + Send + Sync>;

/// One page of a list. The default asks for all sessions.
#[derive(Clone, Serialize, Deserialize)]
#[serde(default)]
pub struct SessionQuery {
    /// Of one of these projects; empty: of any.
    pub projects: Vec<String>,
    /// Owned by, shared with or waiting for one of these, `user:NAME` or `role:NAME`; empty: anybody's.
    pub subjects: Vec<String>,
    pub include_archived: bool,
    /// Only those with a tool call that has no outcome.
    pub only_waiting: bool,
    /// Only those in a turn, whether or not it waits.
    pub only_in_turn: bool,
    pub order: ListOrder,
    /// In lower case. Each stands in the title, last request, owner or project.
    pub words: Vec<String>,
    /// Leaves out shards without a quorum, where the query would fail; see [`SessionPage::missing`].
    pub allows_incomplete: bool,
    #[serde(skip)]
    pub filter: Option<SummaryFilter>,
    /// Where the page before ended.
    pub after: Option<ListPlace>,
    pub limit: usize,
}

impl Default for SessionQuery {
    fn default() -> Self {
        Self {
            projects: Vec::new(),
            subjects: Vec::new(),
            include_archived: true,
            only_waiting: false,
            only_in_turn: false,
            order: ListOrder::LastChanged,
            words: Vec::new(),
            allows_incomplete: false,
            filter: None,
            after: None,
            limit: usize::MAX,
        }
    }
}

/// What comes first in a list. An order by cost leaves out the sessions that cost nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ListOrder {
    LastChanged,
    Cost,
    /// In days since 1970, UTC.
    CostOnDay(i64),
}

/// A place in a list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ListPlace {
    /// The time of the last change, or the cost.
    pub rank: Reverse<i64>,
    pub session: SessionId,
}

impl ListOrder {
    /// Where a session stands, if it is in such a list.
    pub fn place(self, session: SessionId, summary: &SessionSummary) -> Option<ListPlace> {
        let of_cost = |cost: u64| (cost > 0).then(|| i64::try_from(cost).unwrap_or(i64::MAX));
        let rank = match self {
            Self::LastChanged => summary.updated_unix_ms,
            Self::Cost => of_cost(summary.spending.micro_usd)?,
            Self::CostOnDay(day) => of_cost(*summary.spending.days.get(&day)?)?,
        };
        Some(ListPlace {
            rank: Reverse(rank),
            session,
        })
    }
}

/// The sessions of one page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SessionPage {
    pub sessions: Vec<(SessionId, SessionSummary)>,
    /// For [`SessionQuery::after`]; `None` when no more match.
    pub next: Option<ListPlace>,
    /// Why shards are left out, one line each.
    pub missing: Vec<String>,
}

impl SessionQuery {
    /// Sorts and cuts what was found; gives the place of the last one that stays when some were cut.
    pub fn cut_page<S: Borrow<SessionSummary>>(
        &self,
        found: &mut Vec<(SessionId, S)>,
    ) -> Option<ListPlace> {
        let place =
            |(session, summary): &(SessionId, S)| self.order.place(*session, summary.borrow());
        found.sort_by_key(place);
        found.dedup_by_key(|(session, _)| *session);
        let is_cut = found.len() > self.limit;
        found.truncate(self.limit);
        found.last().filter(|_| is_cut).and_then(place)
    }

    /// True for a session of this page or a later one.
    pub fn matches(&self, session: SessionId, summary: &SessionSummary) -> bool {
        let is_subject = |subject: String| self.subjects.contains(&subject);
        self.after < self.order.place(session, summary)
            && (!self.only_in_turn || matches!(summary.state(), "running" | "waiting"))
            && (self.include_archived || summary.state() != "archived")
            && (!self.only_waiting || summary.state() == "waiting")
            && (self.projects.is_empty() || self.projects.contains(&summary.project))
            && (self.subjects.is_empty() || summary.subjects().any(is_subject))
            && summary.has_words(&self.words, true)
            && self.filter.as_ref().is_none_or(|filter| filter(summary))
    }
}

impl SessionSummary {
    /// See [`SessionQuery::words`].
    pub fn has_words(&self, words: &[String], also_in_request: bool) -> bool {
        if words.is_empty() {
            return true;
        }
        let request = if also_in_request { &*self.preview } else { "" };
        let text =
            format!("{} {request} {} {}", self.title, self.owner, self.project).to_lowercase();
        words.iter().all(|word| text.contains(word))
    }

    /// Its owner, its members, and those whom an approval asks.
    pub fn subjects(&self) -> impl Iterator<Item = String> {
        let asked = self.access.approvals.values();
        let others = asked
            .flat_map(|open| &open.terms.from)
            .chain(self.access.members.keys());
        std::iter::once(format!("user:{}", self.owner)).chain(others.cloned())
    }
}
