//! What a session has done to this tree, kept across its turns: its files as they would be without it, and its red tests.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use aiex_contract::{Task, TurnNumber};
use aiex_tool_calls::edit::three_way;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{Executor, create_private, seen_versions::named_in};
use crate::{FileChange, error::Result};

/// Has the number of the last turn, as long as the record is whole.
const LAST_TURN: &str = "turn";
const RED_TESTS: &str = "red-tests";
const FILES: &str = "files";
const SCRATCH: &str = "scratch";

/// A directory in the state directory.
#[derive(Debug, Clone)]
pub(super) struct SessionRecord(PathBuf);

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
        let is_new = !record.0.join(FILES).exists();
        [FILES, SCRATCH]
            .iter()
            .try_for_each(|it| create_private(&record.0.join(it)))?;
        let last = read::<TurnNumber>(&record.0.join(LAST_TURN)).or(is_new.then_some(0));
        match last {
            _ if parent.is_some() => {}
            Some(last) if turn <= last.saturating_add(1) => {
                record.write(&record.0.join(LAST_TURN), &turn.max(last));
            }
            _ => record.note_gap(),
        }
        let mut memory = self.memory();
        (memory.session, memory.is_free_request) = (Some(record), task.ask_options().is_some());
        memory.named_tests.clear();
        drop(memory);
        self.note_request(&task.asked());
        Ok(())
    }

    /// The test files that these words name must pass.
    pub fn note_request(&self, text: &str) {
        let words = text.split(|it: char| !it.is_alphanumeric() && !"_-./".contains(it));
        let files = words
            .map(|it| it.trim_end_matches('.').trim_start_matches("./"))
            .filter(|it| it.ends_with("_test.exs"));
        self.memory().named_tests.extend(files.map(str::to_owned));
    }

    /// Notes a change of the session from before this executor, which may have been made on another machine.
    pub fn note_earlier_change(&self, path: &str) {
        if let Some(record) = self.session_record().filter(|it| !it.file(path).exists()) {
            record.note_gap();
        }
    }

    /// Notes changes that the session has made.
    pub fn note_session_changes(&self, changes: &[FileChange]) {
        let Some(record) = self.session_record() else {
            return;
        };
        for change in changes {
            let file = record.file(&change.path);
            let before = read(&file).map_or_else(
                || change.before.clone(),
                |known| without_session(known, change.before.as_deref()),
            );
            record.write(
                &file,
                &FileChange {
                    before,
                    ..change.clone()
                },
            );
        }
    }

    pub(super) fn session_record(&self) -> Option<SessionRecord> {
        self.memory().session.clone()
    }

    /// The session's files, each with the text that it would have now without the session.
    pub(super) fn session_originals(&self, record: &SessionRecord) -> Vec<FileChange> {
        let files = fs::read_dir(record.0.join(FILES))
            .into_iter()
            .flatten()
            .flatten();
        files
            .filter_map(|file| {
                let known: FileChange = read(&file.path())?;
                let place = self.workspace.place(&known.path).ok()?;
                let after = place
                    .root
                    .read_text_if_any(&place.path)
                    .ok()?
                    .map(|it| it.content);
                Some(FileChange {
                    path: place.shown,
                    before: without_session(known, after.as_deref()),
                    after,
                })
            })
            .collect()
    }
}

impl SessionRecord {
    /// False when a part of the session ran elsewhere, as that of a fork or a worker, or a change is not recorded.
    pub(super) fn is_whole(&self) -> bool {
        self.0.join(LAST_TURN).exists()
    }

    pub(super) fn scratch(&self) -> PathBuf {
        self.0.join(SCRATCH)
    }

    /// By the path of their file.
    pub(super) fn red_tests(&self) -> BTreeMap<String, RedFile> {
        read(&self.0.join(RED_TESTS)).unwrap_or_default()
    }

    pub(super) fn keep_red_tests(&self, tests: &BTreeMap<String, RedFile>) {
        self.write(&self.0.join(RED_TESTS), tests);
    }

    fn file(&self, path: &str) -> PathBuf {
        named_in(&self.0.join(FILES), path)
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

/// What others have changed since stays, as far as it merges.
fn without_session(known: FileChange, present: Option<&str>) -> Option<String> {
    let merged = || three_way(known.after.as_deref()?, present?, known.before.as_deref()?);
    (known.after.as_deref() != present)
        .then(merged)
        .flatten()
        .or(known.before)
}
