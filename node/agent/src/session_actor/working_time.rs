//! The time that counts against a turn's limit: a model answers, or an executor runs a call.
//!
//! The log does not say when an executor was attached, so the actor measures, and records the sum with each model call.
//! The next owner of the session goes on from there: a takeover loses the time of one step at most.

use super::SessionActor;
use aiex_session::{Turn, TurnNumber};
use aiex_tool_calls::needs_approval;

/// What the actor has measured of one turn.
#[derive(Debug, Clone, Copy)]
pub(super) struct WorkingTime {
    turn: TurnNumber,
    worked_ms: u64,
    /// When that was; `None` while the turn waits.
    working_since_unix_ms: Option<i64>,
}

impl SessionActor {
    /// The working time of the running turn, as of now.
    pub(super) fn worked_ms(&self) -> u64 {
        self.worked_ms_at(self.dependencies.clock.now_unix_ms())
    }

    /// Books the time since the last steps, and notes whether what follows them is work.
    pub(super) fn note_working_time(&mut self) {
        let now = self.dependencies.clock.now_unix_ms();
        self.working_time = self.state.turn.as_ref().map(|turn| WorkingTime {
            turn: turn.number,
            worked_ms: self.worked_ms_at(now),
            working_since_unix_ms: self.is_working(turn).then_some(now),
        });
    }

    fn worked_ms_at(&self, now_unix_ms: i64) -> u64 {
        let Some(turn) = &self.state.turn else {
            return 0;
        };
        let Some(measured) = self.working_time.filter(|it| it.turn == turn.number) else {
            return turn.worked_ms;
        };
        let since = measured.working_since_unix_ms.unwrap_or(now_unix_ms);
        let passed_ms = u64::try_from(now_unix_ms.saturating_sub(since)).unwrap_or(0);
        measured.worked_ms.saturating_add(passed_ms)
    }

    /// Calls run in their order, so the first open one tells.
    fn is_working(&self, turn: &Turn) -> bool {
        let Some(call) = turn.open_tool_calls.first() else {
            return !self.awaits_worker();
        };
        let has_terms = self.state.access.approvals.contains_key(&call.call_id);
        let is_asked_about = call.approval.is_none() && (has_terms || needs_approval(&call.name));
        !is_asked_about && self.dispatched.contains_key(&call.call_id)
    }
}
