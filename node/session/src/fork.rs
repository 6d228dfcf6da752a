//! A new session that begins with another's past.

use crate::error::Error;
use crate::state::State;
use crate::time_travel::{At, events_until};
use aiex_contract::{Event, ForkPoint, Recorded, Seq, SessionId, TurnEnd, TurnNumber};

/// Copies a session up to `at` into the first events of a new one, with their times and authors.
///
/// The first event names the parent. Retitlings are folded into the title, archiving and sharing are left out, and
/// a turn that runs at `at` is cancelled in the copy: its tool calls belong to the parent.
/// Every copied event keeps its own time and author; write them with [`crate::appends_of`].
///
/// # Errors
/// [`Error::NoSuchEvent`] when `at` is 0 or beyond the end.
pub fn fork(
    parent: SessionId,
    events: &[Recorded],
    at: Seq,
    title: Option<String>,
    by: &Recorder,
) -> Result<Vec<Recorded>, Error> {
    let past = events_until(events, At::Seq(at))?;
    let state = State::replay(past);
    if past.is_empty() {
        return Err(Error::NoSuchEvent { seq: at, head: 0 });
    }
    let point = ForkPoint {
        session: parent,
        seq: at,
    };
    let (mut forking, header) =
        Forking::begin(point, title.unwrap_or(state.title), state.project, by);
    let mut copy = vec![header];
    copy.extend(past.iter().filter_map(|it| forking.copy(it.clone())));
    copy.extend(forking.end());
    Ok(copy)
}

/// Makes the events of [`fork`] one by one, for sessions that are too long to hold.
#[derive(Debug)]
pub struct Forking {
    by: Recorder,
    /// The last event of the copy.
    head: Seq,
    running: Option<TurnNumber>,
}

impl Forking {
    /// Gives the first event of the copy, too.
    pub fn begin(
        point: ForkPoint,
        title: String,
        project: String,
        by: &Recorder,
    ) -> (Self, Recorded) {
        let header = Event::SessionCreated {
            title,
            project,
            owner: by.owner.clone(),
            forked_from: Some(point),
        };
        let forking = Self {
            by: by.clone(),
            head: 1,
            running: None,
        };
        (forking, by.record(1, header))
    }

    /// Goes on behind the events that gave a fork this state.
    pub fn after(fork: &State, by: &Recorder) -> Self {
        Self {
            by: by.clone(),
            head: fork.head,
            running: fork.turn.as_ref().map(|turn| turn.number),
        }
    }

    /// The parent's next event as the copy has it; `None` for one that is left out.
    pub fn copy(&mut self, mut recorded: Recorded) -> Option<Recorded> {
        match &recorded.event {
            event if is_header(event) => return None,
            Event::TurnStarted { turn, .. } => self.running = Some(*turn),
            Event::TurnFinished { .. } => self.running = None,
            _ => {}
        }
        self.head += 1;
        recorded.seq = self.head;
        Some(recorded)
    }

    /// The end of a turn that still runs.
    pub fn end(self) -> Option<Recorded> {
        let end = TurnEnd::Cancelled {
            reason: "the session was forked during this turn".to_owned(),
        };
        let turn = self.running?;
        Some(
            self.by
                .record(self.head + 1, Event::TurnFinished { turn, end }),
        )
    }
}

/// Who makes the copy, and when.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recorder {
    /// User name of the new session's owner.
    pub owner: String,
    /// The author of the events that the copy adds: "user:ana".
    pub actor: String,
    pub at_unix_ms: i64,
}

impl Recorder {
    fn record(&self, seq: Seq, event: Event) -> Recorded {
        Recorded {
            seq,
            at_unix_ms: self.at_unix_ms,
            actor: self.actor.clone(),
            event,
        }
    }
}

/// True for an event that is about the session itself, and that a fork therefore leaves out.
pub fn is_header(event: &Event) -> bool {
    matches!(
        event,
        Event::SessionCreated { .. }
            | Event::SessionRetitled { .. }
            | Event::SessionArchived
            | Event::SessionUnarchived
            | Event::Background(_)
            | Event::SessionShared { .. }
    )
}
