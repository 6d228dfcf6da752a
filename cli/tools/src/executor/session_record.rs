//! What is kept of a session across its turns: its checkpoints, whether its work has passed, and its red tests.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
};

use aiex_checkpoints::WorkStep;
use aiex_contract::{Task, TestStandings, TurnNumber};
use aiex_project::{WorkspacePath, listing::names};
use aiex_verify::tally::Tally;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{Executor, background_writes::BackgroundMark, create_private};
use crate::error::Result;

/// Has the number of the last turn, as long as the record is whole.
const LAST_TURN: &str = "turn";
const RED_TESTS: &str = "red-tests";
const STEPS: &str = "steps";
/// Exists from before a call that may write until the work has passed, so a crash leaves it.
const UNCHECKED: &str = "unchecked";
const PASSED_TREES: &str = "passed";
const PASSED_TREES_MAX: usize = 100;
const CHANGED_IGNORE_RULES: &str = "ignore-rules";
/// Has the changes that an `aiex` before 0.5.0 made, which are no steps here.
const FILES: &str = "files";
const RAN_COMMAND: &str = "ran-command";
const BACKGROUND_MARK: &str = "background";
const STASHES: &str = "stashes";
const SCRATCH: &str = "scratch";

/// A directory in the state directory.
#[derive(Debug, Clone)]
pub(super) struct SessionRecord(pub(super) PathBuf);

/// The failing tests of one file, when it last ran.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct RedFile {
    pub(super) names: Vec<String>,
    /// It failed a verdict, so it runs in each further one.
    pub(super) counts: bool,
}

impl Executor {
    /// From now on, tests are compared with the beginning of this session, or of the one that it is a subtask of.
    ///
    /// # Errors
    /// When the state directory cannot be written.
    pub fn begin_turn(&self, session_id: &str, turn: TurnNumber, task: &Task) -> Result<()> {
        let parent = task.ask_options().and_then(|it| it.subtask_of.as_deref());
        let record =
            SessionRecord(self.session_directory("sessions", parent.unwrap_or(session_id))?);
        let is_new = !record.scratch().exists();
        create_private(&record.scratch())?;
        let last = read::<TurnNumber>(&record.0.join(LAST_TURN)).or(is_new.then_some(0));
        match last {
            _ if parent.is_some() => {}
            Some(last) if turn <= last.saturating_add(1) => {
                record.write(&record.0.join(LAST_TURN), &turn.max(last));
            }
            _ => record.note_gap(),
        }
        self.workspace.set_scratch(&record.scratch())?;
        let mut memory = self.memory();
        session_id.clone_into(&mut memory.session_id);
        (memory.session, memory.is_free_request) = (Some(record), task.ask_options().is_some());
        memory.is_undo = matches!(task, Task::Undo { .. });
        memory.named_tests.clear();
        drop(memory);
        self.note_request(&task.asked());
        Ok(())
    }

    /// False until a turn of this session has run in this working tree.
    pub fn knows_session(&self, session_id: &str) -> bool {
        self.session_directory("sessions", session_id)
            .is_ok_and(|directory| SessionRecord(directory).scratch().exists())
    }

    /// Gives a fork with `turns` turns its origin's work. That has the origin's later steps, as far as they are in the tree.
    ///
    /// # Errors
    /// When the state directory cannot be written.
    pub fn inherit_session(&self, fork: &str, origin: &str, turns: TurnNumber) -> Result<()> {
        let fork = SessionRecord(self.session_directory("sessions", fork)?);
        let origin = SessionRecord(self.session_directory("sessions", origin)?);
        create_private(&fork.scratch())?;
        if let Some(last) =
            read::<TurnNumber>(&origin.0.join(LAST_TURN)).filter(|_| origin.is_whole())
        {
            fork.write(&fork.0.join(LAST_TURN), &last.min(turns));
        }
        if origin.has_changed_ignore_rules() {
            fork.write(&fork.0.join(CHANGED_IGNORE_RULES), &());
        }
        fork.write(&fork.0.join(STEPS), &origin.steps());
        fork.write(&fork.0.join(PASSED_TREES), &origin.passed_trees());
        // a rewind may have led to a tree that never passed
        fork.set_unchecked(origin.is_unchecked() || !origin.steps().is_empty());
        Ok(())
    }

    /// The test files that these words name must pass.
    pub fn note_request(&self, text: &str) {
        let words = text.split(|it: char| !it.is_alphanumeric() && !"_-./".contains(it));
        let files = words
            .map(|it| it.trim_end_matches('.').trim_start_matches("./"))
            .filter(|it| it.ends_with(".exs"));
        self.memory().named_tests.extend(files.map(str::to_owned));
    }

    /// Notes a call from before this executor that changed files, perhaps on another machine.
    pub fn note_earlier_change(&self, call_id: &str) {
        if let Some(record) = self
            .session_record()
            .filter(|record| record.steps().iter().all(|step| step.call_id != call_id))
        {
            record.note_gap();
        }
    }

    /// As soon as they are written: a crash in their verdict must not lose this.
    pub(super) fn note_ignore_rules(&self, changes: &[crate::FileChange]) {
        if changes
            .iter()
            .any(|change| change.path.ends_with(".gitignore"))
            && let Some(record) = self.session_record()
        {
            record.write(&record.0.join(CHANGED_IGNORE_RULES), &());
        }
    }

    pub(super) fn session_record(&self) -> Option<SessionRecord> {
        self.memory().session.clone()
    }
}

impl SessionRecord {
    /// False when a part of the session ran elsewhere, as that of a fork or a worker, or a change is not recorded.
    pub(super) fn is_whole(&self) -> bool {
        self.0.join(LAST_TURN).exists() && !self.has_older_changes()
    }

    fn has_older_changes(&self) -> bool {
        !names(&self.0.join(FILES)).is_empty()
    }

    /// The oldest first.
    pub(super) fn steps(&self) -> Vec<WorkStep> {
        read(&self.0.join(STEPS)).unwrap_or_default()
    }

    /// Adds, replaces or removes the step with this checkpoint.
    pub(super) fn set_step(&self, number: u64, step: Option<WorkStep>) {
        let _lock = aiex_project::Lock::wait(&self.0.join("lock"));
        let mut steps = self.steps();
        steps.retain(|known| known.number != number);
        steps.extend(step);
        self.write(&self.0.join(STEPS), &steps);
    }

    pub(super) fn is_unchecked(&self) -> bool {
        self.0.join(UNCHECKED).exists()
    }

    pub(super) fn set_unchecked(&self, is_unchecked: bool) {
        if is_unchecked {
            self.write(&self.0.join(UNCHECKED), &());
        } else {
            fs::remove_file(self.0.join(UNCHECKED)).ok();
        }
    }

    /// An undo may lead back to one of them.
    pub(super) fn passed_trees(&self) -> Vec<u64> {
        read(&self.0.join(PASSED_TREES)).unwrap_or_default()
    }

    pub(super) fn note_verdict(&self, tree: u64, has_passed: bool) {
        let others = self
            .passed_trees()
            .into_iter()
            .filter(|known| *known != tree);
        let trees = has_passed
            .then_some(tree)
            .into_iter()
            .chain(others)
            .take(PASSED_TREES_MAX);
        self.write(&self.0.join(PASSED_TREES), &Vec::from_iter(trees));
        self.set_unchecked(!has_passed);
    }

    /// Also by Git: a secret file may be ignored on one branch only.
    pub(super) fn has_changed_ignore_rules(&self) -> bool {
        self.0.join(CHANGED_IGNORE_RULES).exists() || self.has_older_changes()
    }

    /// One that may write.
    pub(super) fn has_run_command(&self) -> bool {
        self.0.join(RAN_COMMAND).exists()
    }

    pub(super) fn note_command(&self) {
        self.write(&self.0.join(RAN_COMMAND), &());
    }

    /// Returns the commits of the stashes that the session's unasked commands have made.
    pub(super) fn stashes(&self) -> Vec<String> {
        read(&self.0.join(STASHES)).unwrap_or_default()
    }

    pub(super) fn note_stashes(&self, made: impl Iterator<Item = String>) {
        let made = Vec::from_iter(made);
        if !made.is_empty() {
            self.write(&self.0.join(STASHES), &[self.stashes(), made].concat());
        }
    }

    pub(super) fn background_mark(&self) -> Option<BackgroundMark> {
        read(&self.0.join(BACKGROUND_MARK))
    }

    pub(super) fn set_background_mark(&self, mark: Option<&BackgroundMark>) {
        self.write(&self.0.join(BACKGROUND_MARK), &mark);
    }

    pub(super) fn scratch(&self) -> PathBuf {
        self.0.join(SCRATCH)
    }

    /// By the path of their file.
    pub(super) fn red_tests(&self) -> BTreeMap<String, RedFile> {
        read(&self.0.join(RED_TESTS)).unwrap_or_default()
    }

    /// Notes the failing tests of a run. Returns the tests that were seen failing before and that pass now.
    pub(super) fn note_run(
        &self,
        project: &WorkspacePath,
        ran: &Tally,
        standings: &TestStandings,
    ) -> Vec<String> {
        let (mut red, mut repaired) = (self.red_tests(), Vec::new());
        let counted = BTreeSet::from_iter(standings.counted());

        for test in ran
            .0
            .iter()
            .filter(|test| test.has_passed() || test.has_failed())
        {
            let path = project.child(test.id.file.as_deref().unwrap_or_default());
            let file = red.entry(path.to_string()).or_default();

            let name = test.unique_name();
            let was_red = file
                .names
                .extract_if(.., |red_name| *red_name == name)
                .count()
                > 0;
            if test.has_failed() {
                file.names.push(name);
                file.counts |= counted.contains(&test.label());
            } else if was_red {
                repaired.push(test.label());
            }
        }

        red.retain(|_path, file| !file.names.is_empty());
        self.write(&self.0.join(RED_TESTS), &red);
        repaired
    }

    pub(super) fn note_gap(&self) {
        fs::remove_file(self.0.join(LAST_TURN)).ok();
    }

    fn write(&self, file: &Path, value: &impl Serialize) {
        let written = || -> io::Result<()> {
            let new = tempfile::NamedTempFile::new_in(&self.0)?;
            fs::write(&new, serde_json::to_vec(value)?)?;
            Ok(new.into_temp_path().persist(file)?)
        };
        if let Err(error) = written() {
            tracing::warn!(%error, "could not record what the session changed");
            self.note_gap();
        }
    }
}

fn read<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}
