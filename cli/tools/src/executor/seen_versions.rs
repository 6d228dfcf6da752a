//! The base of a session's writes: each file as its model knows it, which lacks what others have saved since.

use std::{
    fs,
    ops::Range,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use aiex_tool_calls::edit::three_way;

use super::{Executor, create_private};
use crate::{
    FileChange,
    allowed_roots::ResolvedPath,
    clock::today,
    content_store::Keep,
    digest::{content_hash, is_hash, names, parts_hash, short},
    error::{Error, Result},
};

/// A session that comes back later has to read changed files again.
const KEPT_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);
const DIFF_TIME_MAX: Duration = Duration::from_secs(1);
/// In the place of a hash: others changed the file, and the model has seen none of its versions.
const UNSEEN: &str = "unseen";

/// The session whose calls an executor carries out.
#[derive(Debug)]
pub(super) struct FollowedSession {
    /// Has a hash for each path, and a mark for each version that the model knows by its hash but not wholly.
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
        if is_whole || self.seen(&place.shown).is_none() {
            match place.root.read_text(&place.path) {
                Ok(file) if file.hash == hash => self.see(&place.shown, &file.content),
                _ => self.record_seen(&place.shown, hash),
            }
        }
    }

    /// Notes that the model has read these lines, counted from 0.
    pub(super) fn note_read(&self, path: &str, text: &str, lines: &Range<usize>) {
        let known = self.seen(path).and_then(|hash| self.contents.get(&hash));
        let known = known.map_or_else(|| text.to_owned(), |known| with_lines(&known, text, lines));
        if known != text {
            self.mark_unread(path, text);
        }
        self.see(path, &known);
    }

    /// Notes a change by the session itself. What it had not seen of the file stays unseen.
    pub(super) fn note_change(&self, change: &FileChange) {
        let (Some(after), path) = (&change.after, &change.path) else {
            return;
        };
        let seen = self.seen(path).zip(change.before.as_ref());
        let known = match seen.filter(|(hash, before)| *hash != content_hash(before)) {
            Some((hash, before)) => self
                .contents
                .get(&hash)
                .and_then(|known| three_way(before, &known, after)),
            None => Some(after.clone()),
        };
        if known.as_ref() != Some(after) {
            self.mark_unread(path, after);
        }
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
    /// A program names a whole hash. A model gets short ones, also of versions that it has not read.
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
        let named = named.filter(|hash| is_hash(hash) || !session.is_marked_unread(path, hash));
        // it may have read this version on another machine, or before a fork
        let knows_present =
            named.is_some_and(|hash| !is_hash(hash) && names(hash, &content_hash(present)));
        let mut seen = self.seen(path);
        // also when the write names its base, as it does not show the rest of the file
        if seen.is_none() && !knows_present && session.began_before_change_of(place) {
            self.record_seen(path, UNSEEN);
            seen = Some(UNSEEN.to_owned());
        }
        match named {
            Some(hash) if !knows_present => Some(hash.to_owned()),
            _ => seen,
        }
    }

    /// An answer gives the model the hash of `text`, although it has not read all of it.
    fn mark_unread(&self, path: &str, text: &str) {
        self.record_seen(&unread_mark(path, &content_hash(text)), "");
    }

    fn seen(&self, path: &str) -> Option<String> {
        fs::read_to_string(named_in(&self.session.get()?.directory, path)).ok()
    }

    fn see(&self, path: &str, text: &str) {
        if self.session.get().is_some() {
            let kept = self.contents.put(text, Keep::IfPossible);
            self.record_seen(path, &kept.unwrap_or_else(|_| content_hash(text)));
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

    /// By any session, as a fork has the hashes of its origin's conversation.
    fn is_marked_unread(&self, path: &str, hash: &str) -> bool {
        let mark = unread_mark(path, hash);
        let sessions = self
            .directory
            .parent()
            .and_then(|all| fs::read_dir(all).ok());
        sessions
            .into_iter()
            .flatten()
            .flatten()
            .any(|session| named_in(&session.path(), &mark).exists())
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
fn unread_mark(path: &str, hash: &str) -> String {
    format!("{path}\0{}", short(hash))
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
