//! What a list of sessions shows of one.

use super::{Projection, Spending};
use crate::event_store::Append;
use crate::state::State;
use aiex_contract::background::TaskStanding;
use aiex_contract::{Event, ForkPoint, Recorded, Seq, SessionAccess, TurnNumber};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// One line of a session list.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionSummary {
    pub title: String,
    pub project: String,
    pub owner: String,
    pub head_seq: Seq,
    pub turns: TurnNumber,
    pub created_unix_ms: i64,
    pub updated_unix_ms: i64,
    pub forked_from: Option<ForkPoint>,
    /// The first line of what was asked last.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub preview: String,
    #[serde(default, skip_serializing_if = "SessionAccess::is_private")]
    pub access: SessionAccess,
    /// Without what a fork took over from its parent.
    #[serde(default, skip_serializing_if = "Spending::is_empty")]
    pub spending: Spending,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub task: Option<TaskStanding>,
    archived: bool,
    running: bool,
    open_tool_calls: BTreeSet<String>,
}

impl SessionSummary {
    /// The summary of a fork with this [`State::forked`].
    pub fn of_fork(state: &State) -> Self {
        let open = state.turn.iter().flat_map(|turn| &turn.open_tool_calls);
        Self {
            title: match state.title.is_empty() {
                true => state.for_forks.first_asked.clone(),
                false => state.title.clone(),
            },
            project: state.project.clone(),
            owner: state.owner.clone(),
            head_seq: state.head,
            turns: state.turns,
            created_unix_ms: state.created_at_unix_ms,
            updated_unix_ms: state.updated_at_unix_ms.max(state.created_at_unix_ms),
            forked_from: state.forked_from,
            preview: state.for_forks.last_asked.clone(),
            access: state.access.clone(),
            spending: Spending::default(),
            task: None,
            archived: false,
            running: state.turn.is_some(),
            open_tool_calls: open.map(|call| call.call_id.clone()).collect(),
        }
    }

    /// What a task needs from its sender. Archiving it ends that.
    pub fn next_action(&self) -> Option<aiex_contract::background::NextAction> {
        self.task.as_ref().filter(|_| !self.archived)?.next_action()
    }

    /// "idle", "running", "waiting" (a tool call has no outcome yet) or "archived".
    pub fn state(&self) -> &'static str {
        match (self.archived, self.running) {
            (true, _) => "archived",
            (false, false) => "idle",
            (false, true) if self.open_tool_calls.is_empty() => "running",
            (false, true) => "waiting",
        }
    }
}

impl Projection for SessionSummary {
    fn apply(&mut self, recorded: &Recorded) {
        self.take(recorded.seq, recorded.at_unix_ms, &recorded.event);
    }
}

impl SessionSummary {
    /// Takes the events of an append behind the head into account, without copying them.
    pub fn apply_append(&mut self, append: &Append) {
        for (index, event) in append.events.iter().enumerate() {
            self.take(self.head_seq + 1, append.origin(index).0, event);
        }
    }

    fn take(&mut self, seq: Seq, at_unix_ms: i64, event: &Event) {
        self.head_seq = seq;
        // the events that a fork inherits are older than the fork
        self.updated_unix_ms = at_unix_ms.max(self.created_unix_ms);
        self.access.apply(&self.owner, event);
        TaskStanding::apply(&mut self.task, event);
        match event {
            Event::SessionCreated {
                title,
                project,
                owner,
                forked_from,
            } => {
                self.title.clone_from(title);
                self.project.clone_from(project);
                self.owner.clone_from(owner);
                self.forked_from = *forked_from;
                self.created_unix_ms = at_unix_ms;
            }
            Event::SessionRetitled { title } => self.title.clone_from(title),
            Event::SessionArchived => self.archived = true,
            Event::SessionUnarchived => self.archived = false,
            Event::TurnStarted { turn, task, .. } => {
                self.turns = *turn;
                self.running = true;
                self.preview = task.headline();
                if self.title.is_empty() {
                    self.title = task.headline();
                }
            }
            Event::ModelReplied {
                provider, usage, ..
            } if provider != "offline"
                && (self.forked_from.is_none_or(|it| self.head_seq > it.seq)
                    || at_unix_ms > self.created_unix_ms) =>
            {
                self.spending.add(at_unix_ms, usage);
            }
            Event::ToolCallIntended { call_id, .. } => {
                self.open_tool_calls.insert(call_id.clone());
            }
            Event::ToolCallFinished { call_id, .. } => {
                self.open_tool_calls.remove(call_id);
            }
            Event::TurnFinished { .. } => {
                self.running = false;
                self.open_tool_calls.clear();
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fork_was_not_changed_before_it_was_made() {
        let mut summary = SessionSummary {
            created_unix_ms: 900,
            ..Default::default()
        };
        summary.take(2, 100, &Event::SessionArchived);
        assert_eq!(summary.updated_unix_ms, 900);
        summary.take(3, 950, &Event::SessionUnarchived);
        assert_eq!(summary.updated_unix_ms, 950);
    }

    #[test]
    fn a_fork_counts_its_own_replies_although_its_clock_is_behind() {
        let forked_from = Some(ForkPoint {
            session: crate::SessionId::from_bytes([1; 16]),
            seq: 2,
        });
        let mut summary = SessionSummary {
            forked_from,
            created_unix_ms: 900,
            ..Default::default()
        };
        let (turn, call_id, provider, content, usage) = Default::default();
        let reply = Event::ModelReplied {
            turn,
            call_id,
            provider,
            content,
            usage,
            stop: crate::StopReason::EndTurn,
        };
        let before = summary.spending.clone();
        summary.take(2, 900, &reply);
        assert_eq!(summary.spending, before);
        summary.take(3, 100, &reply);
        assert_ne!(summary.spending, before);
    }
}
