//! One node's samples and changes, and their file. The file is appended to each minute and never synced; a damaged line is
//! dropped.

use crate::Sums;
use crate::rings::Rings;
use aiex_proto::peer::v1::{MetricsRange, RecordedMetrics};
use aiex_proto::v1::ClusterChange;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

const CHANGES_MAX: usize = 1000;
const UNSAVED_MAX: usize = 6;
/// A file with more is written anew, which leaves about 7,200.
const LINES_MAX: usize = 12_000;

/// Something that holds for a while, with what to note when it begins and ends.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Condition {
    pub begins: String,
    pub ends: Option<String>,
    pub is_problem: bool,
}

/// The default keeps nothing on disk.
#[derive(Default)]
pub struct RecentMetrics {
    file: Option<PathBuf>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    rings: Rings,
    changes: VecDeque<ClusterChange>,
    /// With when each began.
    conditions: BTreeMap<Condition, i64>,
    unsaved: Vec<StoredLine>,
    lines: usize,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredLine {
    Sample(i64, Sums),
    Change(i64, String, bool),
}

impl RecentMetrics {
    /// Reads what can be read of the file. Blocks.
    pub fn open(file: PathBuf) -> Self {
        let mut state = State::default();
        for line in std::fs::read(&file)
            .unwrap_or_default()
            .split(|byte| *byte == b'\n')
        {
            if let Ok(line) = serde_json::from_slice(line) {
                state.apply(&line);
            }
        }
        Self {
            file: Some(file),
            state: Mutex::new(state),
        }
    }

    /// Adds a sample, and saves when that is due or this is the last one. Blocks.
    pub fn add(&self, at_s: i64, sums: Sums, is_last: bool) {
        let mut state = self.state();
        state.push(StoredLine::Sample(at_s, sums));
        if !is_last && state.unsaved.len() < UNSAVED_MAX {
            return;
        }
        let mut lines = std::mem::take(&mut state.unsaved);
        let is_anew = state.lines > LINES_MAX;
        if is_anew {
            lines = state
                .rings
                .all()
                .map(|(at_s, sums)| StoredLine::Sample(at_s, sums))
                .collect();
            lines.extend(
                state
                    .changes
                    .iter()
                    .map(|it| StoredLine::Change(it.at_unix_ms, it.text.clone(), it.is_problem)),
            );
            state.lines = lines.len();
        }
        drop(state);
        if let Some(file) = &self.file
            && let Err(error) = save(file, &lines, is_anew)
        {
            tracing::warn!(%error, "could not save recent metrics");
        }
    }

    /// Adds a change that is no problem.
    pub fn note(&self, at_unix_ms: i64, text: String) {
        self.state()
            .push(StoredLine::Change(at_unix_ms, text, false));
    }

    /// Notes what began or ended since the last call.
    pub fn observe(&self, at_unix_ms: i64, now: BTreeSet<Condition>) {
        let mut state = self.state();
        let mut before = std::mem::take(&mut state.conditions);
        for condition in now {
            let since = before.remove(&condition);
            if since.is_none() {
                state.push(StoredLine::Change(
                    at_unix_ms,
                    condition.begins.clone(),
                    condition.is_problem,
                ));
            }
            state
                .conditions
                .insert(condition, since.unwrap_or(at_unix_ms));
        }
        for text in before.into_keys().filter_map(|it| it.ends) {
            state.push(StoredLine::Change(at_unix_ms, text, false));
        }
    }

    /// When a condition that holds now began; 0 for any other text.
    pub fn since(&self, begins: &str) -> i64 {
        self.state()
            .conditions
            .iter()
            .find(|(it, _)| it.begins == begins)
            .map_or(0, |(_, since)| *since)
    }

    /// Returns the steps and the changes of a range.
    pub fn read(&self, range: MetricsRange) -> RecordedMetrics {
        let state = self.state();
        let changes = state
            .changes
            .iter()
            .filter(|it| it.at_unix_ms / 1000 >= range.from_unix_s);
        RecordedMetrics {
            steps: state.rings.read(range),
            changes: changes.cloned().collect(),
            ..Default::default()
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn push(&mut self, line: StoredLine) {
        self.apply(&line);
        self.unsaved.push(line);
    }

    fn apply(&mut self, line: &StoredLine) {
        self.lines += 1;
        match line {
            StoredLine::Sample(at_s, sums) => self.rings.add(*at_s, sums),
            StoredLine::Change(at_unix_ms, text, is_problem) => {
                self.changes.push_back(ClusterChange {
                    at_unix_ms: *at_unix_ms,
                    text: text.clone(),
                    is_problem: *is_problem,
                });
                if self.changes.len() > CHANGES_MAX {
                    self.changes.pop_front();
                }
            }
        }
    }
}

fn save(file: &Path, lines: &[StoredLine], is_anew: bool) -> std::io::Result<()> {
    let mut text = Vec::new();
    for line in lines {
        // first, so that a torn line does not spoil the next
        text.push(b'\n');
        serde_json::to_writer(&mut text, line)?;
    }
    if !is_anew {
        return File::options()
            .create(true)
            .append(true)
            .open(file)?
            .write_all(&text);
    }
    aiex_atomic_file::replace(file, &text)
}
