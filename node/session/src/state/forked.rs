//! The state and the summary of a fork, made from its parent's state without reading an event.

use super::{State, Status};
use crate::fork::is_header;
use aiex_contract::{Event, ExternalTool, Recorded, Seq, SessionRole};
use serde::{Deserialize, Serialize};

/// A session that was renamed, shared or archived more often is forked by copying.
const LEFT_OUT_MAX: usize = 1024;

/// What a state keeps only for its forks.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct KeptForForks {
    /// The events after the first that a fork leaves out; one more than [`LEFT_OUT_MAX`] at most.
    left_out: Vec<Seq>,
    /// The time of the last event that it takes.
    taken_at_unix_ms: i64,
    /// The first lines of the first request that has one, and of the last.
    pub(crate) first_asked: String,
    pub(crate) last_asked: String,
    /// What a hand-over withdrew, which a fork never saw.
    withdrawn_tools: Vec<ExternalTool>,
}

impl State {
    /// Comes before the event's own effect.
    pub(super) fn keep_for_forks(&mut self, recorded: &Recorded) {
        let kept = &mut self.for_forks;
        if recorded.seq == 1 || !is_header(&recorded.event) {
            kept.taken_at_unix_ms = recorded.at_unix_ms;
        } else if kept.left_out.len() <= LEFT_OUT_MAX {
            kept.left_out.push(recorded.seq);
        }
        match &recorded.event {
            Event::TurnStarted { task, .. } => {
                kept.last_asked = task.headline();
                if kept.first_asked.is_empty() {
                    kept.first_asked.clone_from(&kept.last_asked);
                }
            }
            Event::ToolsOffered { .. } => kept.withdrawn_tools.clear(),
            Event::SessionShared {
                role: Some(SessionRole::Drive),
                ..
            } if !self.external_tools.is_empty() => {
                kept.withdrawn_tools.clone_from(&self.external_tools);
            }
            _ => {}
        }
    }

    /// The events after the first that a fork leaves out; `None` when they are too many to keep, or all there are.
    pub fn left_out_by_forks(&self) -> Option<&[Seq]> {
        let left_out = &self.for_forks.left_out;
        (left_out.len() <= LEFT_OUT_MAX && (left_out.len() as Seq) + 1 < self.head)
            .then_some(left_out)
    }

    /// What a replay of `header` and this session's events in a fork comes to, if [`State::left_out_by_forks`] is known.
    #[must_use]
    pub fn forked(mut self, header: &Recorded) -> Self {
        let left_out = std::mem::take(&mut self.for_forks.left_out);
        let renumber = |seq: &mut Seq| *seq -= left_out.partition_point(|it| it <= seq) as Seq;
        renumber(&mut self.head);
        let finished = self.finished_calls.values_mut().map(|(seq, _)| seq);
        finished.chain(self.notes.seqs_mut()).for_each(renumber);
        self.updated_at_unix_ms = self.for_forks.taken_at_unix_ms;
        self.external_tools
            .append(&mut self.for_forks.withdrawn_tools);
        self.access.members.clear();
        let begun = Self::replay([header]);
        Self {
            status: self.turn.as_ref().map_or(Status::Idle, |_| Status::Running),
            title: begun.title,
            background: begun.background,
            project: begun.project,
            owner: begun.owner,
            forked_from: begun.forked_from,
            created_at_unix_ms: begun.created_at_unix_ms,
            ..self
        }
    }
}
