//! Separates what Git brought into the tree during a command from the command's own work.
//!
//! What Git reports is replayed on the tree before the command. Whatever that leaves unexplained is the work.

use crate::base_tree::Blob;
use crate::draft::Draft;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};
use crate::object_store::{ObjectId, Objects};
use crate::take_back::decide::{PathVersion, Texts as _, reverse};
use crate::tree::{self, PathChange, TreeEntry};
use aiex_contract::FileChange;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// The files in which two of Git's trees differ, as both would be checked out.
pub type GitPatch = BTreeMap<PathBuf, [Option<Blob>; 2]>;

/// What Git did during one command, in order.
#[derive(Debug, Default)]
pub struct GitReport {
    pub events: Vec<GitEvent>,
    /// Git's objects do not say what it wrote there: conflicts, and files with a filter.
    pub opaque: BTreeSet<PathBuf>,
    /// They differ from `HEAD` afterwards.
    pub dirty: BTreeSet<PathBuf>,
    /// Git may have brought more than the events say, so no change is known to be the command's.
    pub is_doubtful: bool,
}

impl GitReport {
    /// The report for a command whose changes may all have come from Git.
    pub fn doubtful() -> Self {
        Self {
            is_doubtful: true,
            ..Self::default()
        }
    }
}

#[derive(Debug)]
pub struct GitEvent<Patch = GitPatch> {
    pub action: GitAction,
    pub patch: Patch,
    /// Of a merge: from the commit before it to its other side.
    pub other_side: Option<Patch>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GitAction {
    /// The patch was taken from the tree.
    Recorded,
    /// All of it was written.
    CheckedOut,
    /// `HEAD` has moved in an unknown way. It was written where the tree has changed or a commit has recorded a change.
    Moved,
    /// It was written where the tree has changed.
    Applied,
    /// It was written if the tree has got all of it: `git stash apply` leaves no other trace.
    MaybeApplied,
    /// It was written where the file is clean now: a reset may leave the tree alone.
    Reset,
    /// Every changed file that is clean now was put back.
    Aborted,
}

/// A part of a step that is nobody's work.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GitMove {
    pub(crate) before: ObjectId,
    pub(crate) after: ObjectId,
    /// Of a merge.
    pub(crate) other_side: Option<ObjectId>,
}

impl GitMove {
    pub(crate) fn trees(&self) -> impl Iterator<Item = ObjectId> {
        [self.before, self.after].into_iter().chain(self.other_side)
    }
}

struct GitReplay<'r> {
    objects: &'r mut Objects,
    report: &'r GitReport,
    /// The trees around the command.
    first: Draft,
    last: Draft,
    changed: BTreeSet<PathBuf>,
    /// The paths of the commits that the events so far have recorded.
    recorded: BTreeSet<PathBuf>,
}

impl Checkpoints<'_> {
    /// Empty when the command neither changed the tree nor put work into a commit or the stash.
    pub(crate) fn replay(
        &mut self,
        sides @ [before, after]: [ObjectId; 2],
        report: &GitReport,
    ) -> Result<Vec<GitMove>, Error> {
        if report.events.is_empty() {
            return Ok(Vec::new());
        }
        let files = self
            .changes(before, after)?
            .into_iter()
            .filter(|change| !change.is_of_directory());
        let mut replay = GitReplay {
            changed: files.map(|change| change.path).collect(),
            recorded: BTreeSet::new(),
            first: Draft::of(&self.objects, before)?,
            last: Draft::of(&self.objects, after)?,
            objects: &mut self.objects,
            report,
        };
        let moves = replay.moves(before)?;
        let has_changed = !replay.changed.is_empty();
        self.objects.commit()?;
        let has_work = self
            .own_changes(sides, &moves)?
            .iter()
            .any(|part| !part.is_empty());
        Ok(if has_changed || has_work {
            moves
        } else {
            Vec::new()
        })
    }

    /// The work before each move, and after the last.
    pub(crate) fn own_changes(
        &self,
        [before, after]: [ObjectId; 2],
        moves: &[GitMove],
    ) -> Result<Vec<Vec<PathChange>>, Error> {
        // Git has no directories; they come and go with its files
        let mut directories = BTreeSet::new();
        for moved in moves {
            for change in self.changes(moved.before, moved.after)? {
                directories.extend(change.path.ancestors().map(Path::to_owned));
            }
        }
        let starts = [before]
            .into_iter()
            .chain(moves.iter().map(|moved| moved.after));
        let ends = moves.iter().map(|moved| moved.before).chain([after]);
        starts
            .zip(ends)
            .map(|(start, end)| {
                let mut changes = self.changes(start, end)?;
                changes.retain(|change| {
                    !(change.is_of_directory() && directories.contains(&change.path))
                });
                Ok(changes)
            })
            .collect()
    }

    /// None after an `aiex` before 0.5.0 has pruned their trees.
    pub(crate) fn moves_of<'c>(&self, checkpoint: &'c Checkpoint) -> &'c [GitMove] {
        let mut trees = checkpoint.moves.iter().flat_map(GitMove::trees);
        if trees.all(|tree| self.objects.is_whole(tree)) {
            &checkpoint.moves
        } else {
            &[]
        }
    }

    /// Leaves in the texts that a command reported only what Git did not bring.
    pub fn keep_own_texts(
        &self,
        checkpoint: &Checkpoint,
        texts: &mut Vec<FileChange<String>>,
    ) -> Result<(), Error> {
        if checkpoint.moves.is_empty() {
            return Ok(());
        }
        let own = self
            .own_changes([checkpoint.before, checkpoint.tree()], &checkpoint.moves)?
            .concat();
        let text_of = |version: &PathVersion| {
            version
                .as_ref()
                .and_then(TreeEntry::content)
                .map_or(Ok(None), |id| self.objects.text(id))
        };
        for text in texts.iter_mut() {
            let mut edits = Vec::new();
            for change in own
                .iter()
                .filter(|change| change.path == Path::new(&text.path))
            {
                edits.push([text_of(&change.before)?, text_of(&change.after)?]);
            }
            text.before = crate::without_edits(&edits, text.after.clone());
        }
        texts.retain(|text| text.before != text.after);
        Ok(())
    }
}

impl GitReplay<'_> {
    fn moves(&mut self, mut tree: ObjectId) -> Result<Vec<GitMove>, Error> {
        let mut moves = Vec::new();
        for event in &self.report.events {
            let before = tree;
            tree = self.after(event, before)?;
            if event.action == GitAction::Recorded {
                self.recorded.extend(event.patch.keys().cloned());
                continue;
            }
            if self.are_equal(before, tree)? {
                continue;
            }
            let mut other_side = None;
            if let Some(patch) = &event.other_side {
                let side = self.patched(before, patch, |_, _, merged, wanted| {
                    Ok(Some(merged.unwrap_or(wanted)))
                })?;
                other_side = (!self.are_equal(side, tree)?).then_some(side);
            }
            moves.push(GitMove {
                before,
                after: tree,
                other_side,
            });
        }
        Ok(moves)
    }

    fn after(&mut self, event: &GitEvent, tree: ObjectId) -> Result<ObjectId, Error> {
        let GitReport { opaque, dirty, .. } = self.report;
        if event.action == GitAction::Aborted {
            let clean = (&self.changed - dirty)
                .into_iter()
                .map(|path| (path, [None, None]));
            return self.patched(tree, &clean.collect(), |replay, path, _, _| {
                replay.last.get(replay.objects, path).map(Some)
            });
        }
        if event.action == GitAction::MaybeApplied && !self.has_all(&event.patch)? {
            return Ok(tree);
        }
        self.patched(tree, &event.patch, |replay, path, merged, wanted| {
            let last = replay.last.get(replay.objects, path)?;
            let is_changed = replay.changed.contains(path);
            let is_written = match event.action {
                GitAction::Recorded => return Ok((!opaque.contains(path)).then_some(wanted)),
                // a sparse checkout never gets some files
                GitAction::CheckedOut => {
                    is_changed || last.is_some() || wanted.is_none() || dirty.contains(path)
                }
                GitAction::Moved => is_changed || replay.recorded.contains(path),
                GitAction::Applied | GitAction::MaybeApplied => is_changed,
                GitAction::Reset | GitAction::Aborted => is_changed && !dirty.contains(path),
            };
            Ok(match merged {
                _ if !is_written => None,
                _ if opaque.contains(path) => Some(last),
                Some(merged) => Some(merged),
                // it was forced over uncommitted changes, which an undo must bring back
                None if !dirty.contains(path) => None,
                None => Some(last),
            })
        })
    }

    /// `choose` gets a path with the patch merged in (`None` for a conflict) and as the patch ends; `None` leaves it.
    fn patched(
        &mut self,
        tree: ObjectId,
        patch: &GitPatch,
        choose: impl Fn(
            &mut Self,
            &Path,
            Option<PathVersion>,
            PathVersion,
        ) -> Result<Option<PathVersion>, Error>,
    ) -> Result<ObjectId, Error> {
        let mut draft = Draft::of(self.objects, tree)?;
        for (path, blobs) in patch {
            let now = draft.get(self.objects, path)?;
            let [from, to] = self.versions(path, blobs)?;
            let merged = match reverse(&to, &from, &now, self.objects)? {
                None if self.has_same_lines(&now, blobs[0].as_ref())? => Some(to.clone()),
                merged => merged,
            };
            if now != Some(TreeEntry::LeftOut)
                && let Some(version) = choose(self, path, merged, to)?
            {
                let version = self.with_real_mode(path, version)?;
                draft.set(self.objects, path, version)?;
            }
        }
        draft.store(self.objects)
    }

    /// Git also takes a file for clean whose line endings are not those of a checkout.
    fn has_same_lines(&self, version: &PathVersion, blob: Option<&Blob>) -> Result<bool, Error> {
        let present = Blob::read(self.objects, version.as_ref())?;
        let texts = present
            .as_ref()
            .and_then(Blob::text)
            .zip(blob.and_then(Blob::text));
        Ok(texts.is_some_and(|(present, committed)| present.lines().eq(committed.lines())))
    }

    fn has_all(&mut self, patch: &GitPatch) -> Result<bool, Error> {
        for (path, blobs) in patch
            .iter()
            .filter(|(path, _)| !self.report.opaque.contains(*path))
        {
            let [from, to] = self.versions(path, blobs)?;
            let last = self.last.get(self.objects, path)?;
            if reverse(&to, &from, &last, self.objects)?.as_ref() != Some(&last) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn versions(
        &mut self,
        path: &Path,
        blobs: &[Option<Blob>; 2],
    ) -> Result<[PathVersion; 2], Error> {
        let [from, to] = blobs.each_ref().map(|blob| {
            let version = blob
                .as_ref()
                .map(|blob| blob.store(self.objects))
                .transpose()?;
            self.with_real_mode(path, version)
        });
        Ok([from?, to?])
    }

    /// Git knows only whether a file is executable, and writes it with the person's umask.
    fn with_real_mode(&mut self, path: &Path, version: PathVersion) -> Result<PathVersion, Error> {
        let Some(TreeEntry::File { mode, content }) = version else {
            return Ok(version);
        };
        for tree in [&mut self.last, &mut self.first] {
            if let Some(TreeEntry::File { mode: real, .. }) = tree.get(self.objects, path)?
                && real & 0o100 == mode & 0o100
            {
                return Ok(Some(TreeEntry::File {
                    mode: real,
                    content,
                }));
            }
        }
        Ok(version)
    }

    fn are_equal(&self, one: ObjectId, other: ObjectId) -> Result<bool, Error> {
        let changes = tree::changes(self.objects, Path::new(""), Some(one), Some(other))?;
        Ok(changes.iter().all(PathChange::is_of_directory))
    }
}
