//! The last line: what goes on at the left, and at the right the facts that the person chose.

use super::styled::{cut, faint, plain};
use super::{Chat, Purpose};
use crate::chat_settings::StatusItem;
use crate::present::amounts::short;
use aiex_contract::background::BackgroundEvent;
use ratatui::text::Line;
use serde::Deserialize;
use std::collections::BTreeSet;
use std::time::Instant;
use unicode_width::UnicodeWidthStr as _;

/// After this the person may be in another window.
const LONG_TURN: std::time::Duration = std::time::Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct StatusFacts {
    pub(super) node: String,
    pub(super) is_connected: bool,
    /// Sent to a worker, and not yet taken back.
    pub(super) is_on_worker: bool,
    /// The turn lacked tools on arrival; the history will tell whether a worker is to run them.
    pub(super) owes_tools: bool,
    pub(super) presence: Option<SessionPresence>,
    pub(super) cluster: Option<ClusterFacts>,
}

/// What `attach session` says of who is there.
#[derive(Debug, Default, Deserialize)]
pub(super) struct SessionPresence {
    title: String,
    pub(super) project: String,
    driver: String,
    pub(super) running_turn: u32,
    pub(super) you: String,
    clients: Vec<AttachedUser>,
}

#[derive(Debug, Deserialize)]
struct AttachedUser {
    user: String,
    role: String,
    has_tools: bool,
}

/// What `show status` says.
#[derive(Debug, Default, Deserialize)]
pub(super) struct ClusterFacts {
    pub(super) user: String,
    model: String,
    /// By model; 0 from a node before 0.3.0.
    #[serde(default)]
    prompt_tokens_max: std::collections::BTreeMap<String, u64>,
    lag_ms: Option<u64>,
    budget_left: Option<String>,
    pub(super) awaited_calls: Vec<String>,
}

impl StatusFacts {
    pub(super) const fn follow_worker(&mut self, step: &BackgroundEvent) {
        self.is_on_worker = match step {
            BackgroundEvent::SessionTaken { .. } => false,
            // these also come before a send and after a take
            BackgroundEvent::PackStored { .. } | BackgroundEvent::Notified { .. } => {
                self.is_on_worker
            }
            _ => true,
        };
    }

    /// False also while the models are not known.
    pub(super) fn lacks_model(&self, name: &str) -> bool {
        let models = self.cluster.as_ref().map(|it| &it.prompt_tokens_max);
        models.is_some_and(|it| !it.is_empty() && !it.contains_key(name))
    }

    pub(super) fn drives(&self) -> bool {
        self.presence.as_ref().is_none_or(|it| it.driver == it.you)
    }
}

impl SessionPresence {
    /// True when a turn runs and no machine of its driver is there for the tools.
    pub(super) fn lacks_tools(&self) -> bool {
        self.running_turn > 0
            && !self
                .clients
                .iter()
                .any(|it| it.has_tools && it.user == self.driver)
    }

    fn others(&self) -> String {
        let others = self
            .clients
            .iter()
            .filter(|it| it.user != self.you)
            .map(|it| match it.role.as_str() {
                "drive" => format!("{} drives", it.user),
                "approve" => format!("{} may approve", it.user),
                _ => format!("{} watches", it.user),
            });
        Vec::from_iter(BTreeSet::from_iter(others)).join(", ")
    }
}

impl Chat {
    pub(super) fn status_line(&mut self, width: usize) -> Line<'static> {
        let works = self.is_busy() || self.request(|it| *it == Purpose::Review).is_some();
        self.wants_attention |=
            !works && self.busy_since.is_some_and(|it| it.elapsed() > LONG_TURN);
        self.busy_since = works.then(|| self.busy_since.unwrap_or_else(Instant::now));
        let left = cut(&plain(&self.going_on(width).replace('\n', " ")), width);
        let room = width - left.width().min(width);
        let items = self
            .settings
            .status
            .iter()
            .filter_map(|item| self.fact(*item));
        let mut items: Vec<_> = items
            .filter(|text| !text.is_empty())
            .map(|text| plain(&text))
            .collect();
        while items.join(" · ").width() + 2 > room && items.pop().is_some() {}
        let right = items.join(" · ");
        Line::styled(
            format!("{left}{}{right}", " ".repeat(room - right.width())),
            faint(),
        )
    }

    fn going_on(&self, width: usize) -> String {
        let has_tools = self.request(|it| *it == Purpose::Turn).is_some();
        let unattended = self
            .facts
            .presence
            .as_ref()
            .filter(|it| it.lacks_tools() && !has_tools && !self.facts.is_on_worker);
        let awaited = self
            .facts
            .cluster
            .as_ref()
            .map_or(0, |it| it.awaited_calls.len());
        match (self.busy_since, unattended) {
            _ if !self.remark.is_empty() => self.remark.clone(),
            _ if self.facts.presence.is_some() && !self.facts.is_connected => {
                "reconnecting".to_owned()
            }
            _ if self.shown_approval().is_some() && self.prompt.is_empty() => {
                "waiting for you".to_owned()
            }
            _ if self.shown_approval().is_some() => {
                "Enter sends this as your answer; Ctrl-C clears it".to_owned()
            }
            _ if self.conversation.is_scrolled() => "more below · Page Down".to_owned(),
            (Some(_), Some(_)) if self.facts.drives() => {
                "no machine runs the tools · /resume session".to_owned()
            }
            (Some(_), Some(presence)) => format!("waiting for {} to run tools", presence.driver),
            (Some(since), None) => {
                let doing = Some(self.conversation.activity.as_str())
                    .filter(|it| !it.is_empty())
                    .unwrap_or("working");
                let stop = if self.facts.drives() {
                    " · Esc stops"
                } else {
                    ""
                };
                let doing = format!(
                    "{} s · {}",
                    since.elapsed().as_secs(),
                    plain(&doing.replace('\n', " "))
                );
                // a long command must leave room for the key that stops it
                cut(&doing, width.saturating_sub(stop.width())) + stop
            }
            _ if awaited > 0 => format!("{awaited} to approve · /list approvals"),
            _ if self.facts.is_on_worker && self.facts.drives() => {
                "the files are on a worker · /take session".to_owned()
            }
            _ => "/help".to_owned(),
        }
    }

    fn fact(&self, item: StatusItem) -> Option<String> {
        let (presence, cluster) = (self.facts.presence.as_ref(), self.facts.cluster.as_ref());
        let model = self.model().or(cluster.map(|it| it.model.clone()));
        Some(match item {
            StatusItem::People => presence?.others(),
            StatusItem::Title => presence?.title.clone(),
            StatusItem::Model if model.as_deref() == Some("offline") => {
                "offline (no model)".to_owned()
            }
            StatusItem::Model => model?,
            StatusItem::Budget => format!("{} left", cluster?.budget_left.as_ref()?),
            StatusItem::Context if self.conversation.prompt_tokens == 0 => return None,
            StatusItem::Context => {
                let used = self.conversation.prompt_tokens;
                let window = cluster
                    .zip(model)
                    .and_then(|(it, model)| it.prompt_tokens_max.get(&model));
                let share = window
                    .and_then(|it| (used * 100).checked_div(*it))
                    .map(|it| format!(" ({it}%)"));
                format!("context {}{}", short(used), share.unwrap_or_default())
            }
            StatusItem::Node => self.facts.node.clone(),
            StatusItem::Lag => format!("{} ms", cluster?.lag_ms?),
        })
    }
}
