//! The base of a session's writes: each file as its model knows it, which lacks what others have saved since.

use std::{
    fs,
    ops::Range,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use aiex_project::{
    ResolvedPath,
    clock::today,
    digest::{content_hash, is_hash, names, parts_hash, short},
};
use aiex_tool_calls::edit::three_way;

use super::{Executor, create_private};
use crate::{
    FileChange,
    content_store::Keep,
    error::{Error, Result},
};

/// A session that comes back later has to read changed files again.
const KEPT_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);
const DIFF_TIME_MAX: Duration = Duration::from_secs(1);
/// In the place of a hash: others changed the file, and the model has seen none of its versions.
const UNSEEN: &str = "unseen";
const LINE_READ: u8 = b'+';
const LINE_UNREAD: u8 = b'-';

/// The session whose calls an executor carries out.
#[derive(Debug)]
pub(super) struct FollowedSession {
    /// Has a hash for each path, a mark for each version that the model has known, and the lines of partly read saves.
    directory: PathBuf,
    began_unix_ms: i64,
}

impl Executor {
    /// From now on, writes are based on what this session has seen.
    ///
    /// # Errors
    /// When the state directory cannot be written.
    pub fn follow_session(&self, id: &str, began_unix_ms: i64) -> Result<()> {
        let directory = self.session_directory("seen-by", id)?;
        self.session.get_or_init(|| FollowedSession {
            directory,
            began_unix_ms,
        });
        Ok(())
    }

    /// Makes a session's directory of one kind, and removes those of sessions that are long over.
    pub(super) fn session_directory(&self, kind: &str, id: &str) -> Result<PathBuf> {
        let all = self.config.state_dir.join(kind);
        for entry in fs::read_dir(&all).into_iter().flatten().flatten() {
            if entry
                .metadata()
                .and_then(|it| it.modified())
                .is_ok_and(|it| it + KEPT_FOR < today())
            {
                fs::remove_dir_all(entry.path()).ok();
            }
        }
        let directory = named_in(&all, id);
        create_private(&directory).map(|()| directory)
    }

    /// Notes a file that a prompt showed. A part of it does not replace a version that is known.
    pub fn note_shown(&self, path: &str, hash: &str, is_whole: bool) {
        let Ok(place) = self.workspace.place(path) else {
            return;
        };
        self.memory().shown_rules.insert(place.shown.clone());
        if is_whole {
            self.forget(&lines_record(&place.shown));
        } else if self.is_unread_save(&place) {
            self.record_seen(&lines_record(&place.shown), "");
        }
        if is_whole || self.seen(&place.shown).is_none() {
            match place.root.read_text(&place.path) {
                Ok(file) if file.hash == hash => self.see(&place.shown, &file.content),
                _ => self.record_seen(&place.shown, hash),
            }
        }
    }

    /// Notes that the model has read these lines, counted from 0.
    pub(super) fn note_read(&self, path: &str, text: &str, lines: &Range<usize>) {
        self.count_lines(path, text, lines);
        let known = self.seen(path).and_then(|hash| self.contents.get(&hash));
        let known = known.map_or_else(|| text.to_owned(), |known| with_lines(&known, text, lines));
        self.see(path, &known);
    }

    /// Keeps count of the lines read of a save that has no earlier version to be merged with, until all are.
    fn count_lines(&self, path: &str, text: &str, lines: &Range<usize>) {
        let name = lines_record(path);
        let earlier = self.seen(&name);
        let is_unread = |place| self.is_unread_save(&place);
        if earlier.is_none() && !self.workspace.place(path).is_ok_and(is_unread) {
            return;
        }
        match with_lines_counted(&earlier.unwrap_or_default(), text, lines) {
            Some(record) => self.record_seen(&name, &record),
            None => self.forget(&name),
        }
    }

    fn is_unread_save(&self, place: &ResolvedPath<'_>) -> bool {
        let is_newer = |session: &FollowedSession| session.began_before_change_of(place);
        self.seen(&place.shown).is_none_or(|it| it == UNSEEN)
            && self.session.get().is_some_and(is_newer)
    }

    /// Refuses to let a model replace or delete a save of which it has read only a part.
    pub(super) fn check_read_wholly(&self, path: &str, named: Option<&str>) -> Result<()> {
        if named.is_some_and(is_hash) || self.seen(&lines_record(path)).is_none() {
            return Ok(());
        }
        check_seen(path, Some(UNSEEN))
    }

    /// Notes a change by the session itself. What it had not seen of the file stays unseen.
    pub(super) fn note_change(&self, change: &FileChange) {
        let (Some(after), path) = (&change.after, &change.path) else {
            return;
        };
        if change.before.is_none() {
            self.forget(&lines_record(path));
        }
        let seen = self.seen(path).zip(change.before.as_ref());
        let known = match seen.filter(|(hash, before)| *hash != content_hash(before)) {
            Some((hash, before)) => self
                .contents
                .get(&hash)
                .and_then(|known| three_way(before, &known, after)),
            None => Some(after.clone()),
        };
        if let Some(known) = known {
            self.see(path, &known);
        }
    }

    /// A command changes a file without showing it, so one that was never read has no base afterwards either.
    pub(super) fn note_command_change(&self, change: &FileChange) {
        if change.before.is_none() || self.seen(&change.path).is_some() {
            self.note_change(change);
        }
    }

    /// The hash of the version that a write was made for, if one is known.
    ///
    /// A program names a whole hash. A model gets short ones, also of versions that it has not read, so one counts only
    /// if this machine saw the session read it.
    pub(super) fn base_of(
        &self,
        place: &ResolvedPath<'_>,
        present: &str,
        named: Option<&str>,
    ) -> Option<String> {
        let Some(session) = self.session.get() else {
            return named.map(str::to_owned);
        };
        let path = &place.shown;
        // also when the write names its base, as it does not show the rest of the file
        if self.seen(path).is_none() && session.began_before_change_of(place) {
            self.record_seen(path, UNSEEN);
            return Some(named.filter(|it| is_hash(it)).unwrap_or(UNSEEN).to_owned());
        }
        match named {
            Some(hash) if is_hash(hash) => Some(hash.to_owned()),
            Some(hash) if !names(hash, &content_hash(present)) => {
                let was_known = self.seen(&known_mark(path, hash)).is_some();
                Some(if was_known { hash } else { UNSEEN }.to_owned())
            }
            _ => self.seen(path),
        }
    }

    fn seen(&self, path: &str) -> Option<String> {
        fs::read_to_string(named_in(&self.session.get()?.directory, path)).ok()
    }

    fn see(&self, path: &str, text: &str) {
        if self.session.get().is_some() {
            let kept = self.contents.put(text, Keep::IfPossible);
            let hash = kept.unwrap_or_else(|_| content_hash(text));
            self.record_seen(&known_mark(path, &hash), "");
            self.record_seen(path, &hash);
        }
    }

    /// After a failure a write is refused.
    fn forget(&self, record: &str) {
        if let Some(session) = self.session.get() {
            fs::remove_file(named_in(&session.directory, record)).ok();
        }
    }

    /// After a failure the base is older or unreadable, so a write is merged or refused.
    fn record_seen(&self, path: &str, hash: &str) {
        if let Some(Err(error)) = self
            .session
            .get()
            .map(|it| fs::write(named_in(&it.directory, path), hash))
        {
            tracing::warn!(%error, "could not store the version of a file that was read");
        }
    }
}

impl FollowedSession {
    fn began_before_change_of(&self, place: &ResolvedPath<'_>) -> bool {
        let file = place.root.location().join(place.path.as_str());
        file.metadata().is_ok_and(|file| {
            file.ctime() * 1_000 + file.ctime_nsec() / 1_000_000 > self.began_unix_ms
        })
    }
}

/// The refusal of a write that has no base, if this is none.
pub(super) fn check_seen(path: &str, base: Option<&str>) -> Result<()> {
    match base {
        Some(UNSEEN | "") => Err(Error::Unseen {
            path: path.to_owned(),
        }),
        _ => Ok(()),
    }
}

pub(super) fn named_in(directory: &Path, name: &str) -> PathBuf {
    directory.join(&parts_hash(&[name])[..32])
}

/// No path has a NUL byte, so this is not the name of one.
fn known_mark(path: &str, hash: &str) -> String {
    format!("{path}\0known {}", short(hash))
}

fn lines_record(path: &str) -> String {
    format!("{path}\0lines")
}

/// The hash of `text` and a byte for each of its lines, or `None` if all are read. Those of another version do not count.
fn with_lines_counted(record: &str, text: &str, lines: &Range<usize>) -> Option<String> {
    let hash = content_hash(text);
    let earlier = record.strip_prefix(&hash).unwrap_or_default().as_bytes();
    let is_read = |line| lines.contains(&line) || earlier.get(line) == Some(&LINE_READ);
    let marks: String = (0..text.split_inclusive('\n').count())
        .map(|line| {
            char::from(if is_read(line) {
                LINE_READ
            } else {
                LINE_UNREAD
            })
        })
        .collect();
    marks
        .contains(char::from(LINE_UNREAD))
        .then(|| hash + &marks)
}

/// `known` with those of the changes up to `present` that lie within some lines of `present`.
fn with_lines(known: &str, present: &str, lines: &Range<usize>) -> String {
    let [old, new] = [known, present].map(|it| Vec::from_iter(it.split_inclusive('\n')));
    let diff = similar::TextDiff::configure()
        .timeout(DIFF_TIME_MAX)
        .diff_slices(&old, &new);
    let parts = diff.ops().iter().flat_map(|it| match it.new_range() {
        range if lines.start <= range.start && range.end <= lines.end => &new[range],
        _ => &old[it.old_range()],
    });
    parts.copied().collect()
}
