//! What the events of a session say of its work on files: the calls of each turn, and which turns were undone.

use crate::authors::Evidence;
use aiex_contract::background::BackgroundEvent;
use aiex_contract::{Content, Event, FileAccess, FileChange, Task, TurnEnd, TurnNumber};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The tool calls of a session, by turn.
#[derive(Debug, Default)]
pub struct SessionWork {
    pub(crate) turns: BTreeMap<TurnNumber, TurnWork>,
    worker_stays: Vec<WorkerStay>,
    /// The ids of the calls whose changes to Git's branches, stashes and index are undone together with the files.
    pub(crate) calls_with_undone_git: Vec<String>,
}

/// The time from sending a session to a worker until it is sent again after a take.
#[derive(Debug, Default)]
pub(crate) struct WorkerStay {
    /// The calls before the first take, each with its turn.
    pub(crate) calls: BTreeMap<String, TurnNumber>,
    /// The worker's trees that were merged.
    pub(crate) taken: Vec<String>,
}

#[derive(Debug, Default)]
pub(crate) struct TurnWork {
    pub(crate) calls: Vec<Call>,
    /// Set when the turn is an undo; 0 when there was nothing to undo.
    pub(crate) undoes: Option<TurnNumber>,
    pub(crate) is_undone: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Call {
    pub(crate) id: String,
    pub(crate) texts: Vec<FileChange<String>>,
    accesses: Vec<FileAccess>,
}

impl SessionWork {
    /// Reads a session's events, oldest first.
    pub fn of<'e>(events: impl IntoIterator<Item = &'e Event>) -> Self {
        let mut work = Self::default();
        events.into_iter().for_each(|event| work.apply(event));
        work
    }

    /// The turn that a node undoes when none is named. It knows only of changed texts.
    pub fn last_recorded(&self) -> Option<TurnNumber> {
        let mut newest_first = self.turns.iter().rev();
        let found = newest_first.find(|(_, turn)| turn.is_open() && turn.has_texts());
        found.map(|(number, _)| *number)
    }

    /// True when the turn was undone by a later turn.
    pub fn is_undone(&self, turn: TurnNumber) -> bool {
        self.turns.get(&turn).is_some_and(|turn| turn.is_undone)
    }

    /// Returns the ids of the calls of each turn that is no undo and was not undone, the newest turn first.
    pub fn open_turns(&self) -> impl Iterator<Item = (TurnNumber, Vec<String>)> {
        let open = self.turns.iter().rev().filter(|(_, turn)| turn.is_open());
        open.map(|(number, turn)| {
            let ids = turn.calls.iter().map(|call| call.id.clone());
            (*number, ids.collect())
        })
    }

    /// Says that what these calls did in Git will be undone, so plans also revert the files that Git changed in them.
    pub fn undo_git_of(&mut self, call_ids: Vec<String>) {
        self.calls_with_undone_git = call_ids;
    }

    /// The texts that a turn changed, in their order.
    pub fn texts(&self, turn: TurnNumber) -> impl Iterator<Item = &FileChange<String>> {
        let calls = self.turns.get(&turn).into_iter().flat_map(|it| &it.calls);
        calls.flat_map(|call| &call.texts)
    }

    /// The stays whose calls all belong to these turns. A merge does not say which turn made which of its changes.
    pub(crate) fn stays_within(
        &self,
        turns: RangeInclusive<TurnNumber>,
    ) -> impl Iterator<Item = &WorkerStay> {
        self.worker_stays.iter().filter(move |stay| {
            !stay.calls.is_empty() && stay.calls.values().all(|turn| turns.contains(turn))
        })
    }

    fn open_stay(&mut self) -> Option<&mut WorkerStay> {
        self.worker_stays
            .last_mut()
            .filter(|stay| stay.taken.is_empty())
    }

    fn apply(&mut self, event: &Event) {
        match event {
            Event::Background(BackgroundEvent::WorkerRequested { .. }) => {
                let is_first = self.open_stay().is_none();
                self.worker_stays.extend(is_first.then(WorkerStay::default));
            }
            Event::Background(BackgroundEvent::SessionTaken { tree }) => {
                if let Some(stay) = self.worker_stays.last_mut() {
                    stay.taken.push(tree.clone());
                }
            }
            Event::TurnStarted {
                turn,
                task: Task::Undo { turn: named },
                ..
            } => {
                let undoes = match named {
                    0 => self.last_recorded().unwrap_or(0),
                    named => *named,
                };
                self.turns.entry(*turn).or_default().undoes = Some(undoes);
            }
            Event::ToolCallIntended { turn, call_id, .. } => {
                if let Some(stay) = self.open_stay() {
                    stay.calls.insert(call_id.clone(), *turn);
                }
                self.turns.entry(*turn).or_default().calls.push(Call {
                    id: call_id.clone(),
                    ..Call::default()
                });
            }
            Event::ToolCallFinished {
                turn,
                call_id,
                changes,
                accesses,
                ..
            } => {
                let mut calls = self.turns.entry(*turn).or_default().calls.iter_mut();
                if let Some(call) = calls.rfind(|call| call.id == *call_id) {
                    call.texts = changes.iter().filter_map(with_texts).collect();
                    call.accesses.clone_from(accesses);
                }
            }
            Event::TurnFinished {
                turn,
                end: TurnEnd::Completed,
            } => {
                let undo = self.turns.get(turn).filter(|turn| turn.has_texts());
                if let Some(undone) = undo.and_then(|turn| turn.undoes) {
                    self.turns.entry(undone).or_default().is_undone = true;
                }
            }
            _ => {}
        }
    }
}

impl TurnWork {
    /// True unless it is an undo or was undone.
    pub(crate) const fn is_open(&self) -> bool {
        self.undoes.is_none() && !self.is_undone
    }

    pub(crate) fn has_texts(&self) -> bool {
        self.calls.iter().any(|call| !call.texts.is_empty())
    }
}

impl Call {
    pub(crate) fn evidence(&self) -> Evidence<'_> {
        Evidence {
            texts: &self.texts,
            accesses: &self.accesses,
            writers: None,
            git: None,
        }
    }
}

/// `None` when a content is still in the blob store.
fn with_texts(change: &FileChange) -> Option<FileChange<String>> {
    let mut sides = change.before.iter().chain(&change.after);
    let is_at_hand = sides.all(|side| matches!(side, Content::Inline(_)));
    is_at_hand.then(|| change.shown())
}
