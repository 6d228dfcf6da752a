//! Which turn changed which files, how, and what was undone since.

use super::Projection;
use crate::unified_diff::{LineDiff, line_diff};
use aiex_contract::{Content, Event, FileChange, Recorded, Seq, Task, TurnEnd, TurnNumber};
use serde::Serialize;
use std::collections::BTreeMap;

/// Every file change of a session, by turn.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct FileChanges {
    /// Turns that changed files, and turns that undid others.
    pub turns: BTreeMap<TurnNumber, TurnChanges>,
}

/// What one turn did to files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct TurnChanges {
    /// In the order they happened.
    pub files: Vec<ChangedFile>,
    /// The turn this one puts back.
    pub undoes: Option<TurnNumber>,
    /// The turn that put this one back.
    pub undone_by: Option<TurnNumber>,
}

/// One change of one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ChangedFile {
    pub seq: Seq,
    pub at_unix_ms: i64,
    pub call_id: String,
    pub path: String,
    pub kind: ChangeKind,
    /// Unified diff with three lines around; `None` when a side is not at hand.
    pub diff: Option<String>,
    pub lines_added: u32,
    pub lines_removed: u32,
    /// Whole contents, for undo; not part of the JSON, the diff is.
    #[serde(skip)]
    pub before: Option<Content>,
    #[serde(skip)]
    pub after: Option<Content>,
}

/// What happened to the file as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum ChangeKind {
    Created,
    Changed,
    Deleted,
}

impl Projection for FileChanges {
    fn apply(&mut self, recorded: &Recorded) {
        self.take(recorded, |change| {
            with_texts(with_diff(bare(recorded, change), change), change)
        });
    }
}

impl FileChanges {
    /// All that an undo needs, and nothing to show.
    pub fn without_diffs(events: &[Recorded]) -> Self {
        let mut changes = Self::default();
        for recorded in events {
            changes.take(recorded, |change| {
                with_texts(bare(recorded, change), change)
            });
        }
        changes
    }

    /// As [`Projection::apply`], for showing only: the whole texts, which an undo needs, are not kept.
    pub fn apply_without_texts(&mut self, recorded: &Recorded) {
        self.take(recorded, |change| with_diff(bare(recorded, change), change));
    }

    fn take(&mut self, recorded: &Recorded, changed: impl Fn(&FileChange) -> ChangedFile) {
        match &recorded.event {
            Event::TurnStarted {
                turn,
                task: Task::Undo { turn: wanted },
                ..
            } => {
                let undoes = match wanted {
                    0 => self.last_undoable(),
                    named => Some(*named),
                };
                self.turns.entry(*turn).or_default().undoes = undoes;
            }
            Event::ToolCallFinished { turn, changes, .. } if !changes.is_empty() => {
                let files = &mut self.turns.entry(*turn).or_default().files;
                files.extend(changes.iter().map(changed));
            }
            Event::TurnFinished {
                turn,
                end: TurnEnd::Completed,
            } => self.settle_undo(*turn),
            _ => {}
        }
    }

    /// The last turn that changed files, is not an undo and was not undone.
    pub fn last_undoable(&self) -> Option<TurnNumber> {
        let mut newest_first = self.turns.iter().rev();
        let found = newest_first.find(|(_, changes)| {
            !changes.files.is_empty() && changes.undoes.is_none() && changes.undone_by.is_none()
        });
        found.map(|(turn, _)| *turn)
    }

    /// An undo counts once its turn is completed and really changed files.
    fn settle_undo(&mut self, turn: TurnNumber) {
        let undo = self.turns.get(&turn).filter(|undo| !undo.files.is_empty());
        let Some(undone) = undo.and_then(|undo| undo.undoes) else {
            return;
        };
        if let Some(changes) = self.turns.get_mut(&undone) {
            changes.undone_by = Some(turn);
        }
    }
}

fn bare(recorded: &Recorded, change: &FileChange) -> ChangedFile {
    let call_id = match &recorded.event {
        Event::ToolCallFinished { call_id, .. } => call_id.clone(),
        _ => String::new(),
    };
    let kind = match (&change.before, &change.after) {
        (None, _) => ChangeKind::Created,
        (Some(_), None) => ChangeKind::Deleted,
        (Some(_), Some(_)) => ChangeKind::Changed,
    };
    ChangedFile {
        seq: recorded.seq,
        at_unix_ms: recorded.at_unix_ms,
        call_id,
        path: change.path.clone(),
        kind,
        diff: None,
        lines_added: 0,
        lines_removed: 0,
        before: None,
        after: None,
    }
}

fn with_diff(mut file: ChangedFile, change: &FileChange) -> ChangedFile {
    let sides = side(change.before.as_ref()).zip(side(change.after.as_ref()));
    let diff = sides.map(|(before, after)| line_diff(&change.path, before, after));
    (file.lines_added, file.lines_removed) = diff.as_ref().map_or((0, 0), LineDiff::counts);
    file.diff = diff.map(|diff| diff.unified);
    file
}

fn with_texts(mut file: ChangedFile, change: &FileChange) -> ChangedFile {
    (file.before, file.after) = (change.before.clone(), change.after.clone());
    file
}

/// The outer `None`: the content exists and is not at hand. The inner one: the file does not exist.
#[allow(clippy::option_option)]
fn side(content: Option<&Content>) -> Option<Option<&str>> {
    match content {
        None => Some(None),
        Some(content) => content.text().map(Some),
    }
}
