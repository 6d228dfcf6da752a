//! A three-way merge of a worker's tree into the working tree: paths first, then lines.

use super::decide::{PathVersion, Texts as _, reverse};
use super::plan::{Plan, Reason};
use super::steps::alone;
use crate::authors::Author;
use crate::draft::Draft;
use crate::error::Error;
use crate::history::Checkpoints;
use crate::object_store::ObjectId;
use crate::tree::{PathChange, TreeEntry};
use similar::{MergeResolution, TextMerge};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// One hunk, or one whole path, that both sides have changed differently.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct MergeConflict {
    pub path: PathBuf,
    /// In our file. `None` for a whole path, whose sides are then described in words.
    pub line: Option<usize>,
    pub ours: String,
    pub theirs: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MergeSide {
    Ours,
    Theirs,
    /// Both, between conflict markers. A whole path stays ours.
    Markers,
}

type ChooseSide<'c> = &'c mut dyn FnMut(MergeConflict) -> MergeSide;

impl Checkpoints<'_> {
    /// Plans to make the changes from `base` to `theirs` in the working tree. Where something is in the way, the plan leaves
    /// the path.
    pub fn plan_merge(
        &mut self,
        [base, theirs]: [ObjectId; 2],
        choose: ChooseSide<'_>,
    ) -> Result<Plan, Error> {
        self.check_received(base)?;
        self.check_received(theirs)?;
        let mut changes = Vec::from_iter(self.changes(base, theirs)?.into_iter().map(alone));
        let present =
            self.present_with(None, &changes.iter().map(|it| it.path.clone()).collect())?;
        let (mut ours, mut plan) = (Draft::of(&self.objects, present)?, Plan::default());
        self.follow_moves([base, present, theirs], &mut changes, choose)?;
        for change in &changes {
            let now = ours.get(&self.objects, &change.path)?;
            if now == Some(TreeEntry::LeftOut) {
                plan.leave(&change.path, Reason::NotKept);
                continue;
            }
            let after = self.merge_path(change, &now, choose)?;
            if after != now {
                plan.push(&change.path, now, after, Author::Aiex);
            }
        }
        let (merged, blocked) = self.drafted(present, &plan.changes)?;
        plan.drop_blocked(&blocked, Reason::ChangedSince);
        let merged = merged.store(&mut self.objects)?;
        self.check_case(merged, &plan)?;
        self.spare(plan)
    }

    /// Keeps a received tree as a checkpoint, so that what a merge did not take can still be exported.
    pub fn keep_received(&self, [base, theirs]: [ObjectId; 2], label: &str) -> Result<u64, Error> {
        Ok(self
            .write(crate::Checkpoint {
                after: Some(theirs),
                ..self.next(label, "", base)?
            })?
            .number)
    }

    /// Rewrites their changes, so that an edit of one side meets the file where the other has moved it.
    fn follow_moves(
        &mut self,
        [base, present, theirs]: [ObjectId; 3],
        changes: &mut [PathChange],
        choose: ChooseSide<'_>,
    ) -> Result<(), Error> {
        let (mut ours, their_moves) = (
            Draft::of(&self.objects, present)?,
            self.moves(base, theirs)?,
        );
        let place_of = BTreeMap::from_iter(
            changes
                .iter()
                .enumerate()
                .map(|(at, it)| (it.path.clone(), at)),
        );
        let mut sent = Draft::of(&self.objects, base)?;
        for (from, to) in &their_moves {
            let now = ours.get(&self.objects, from)?;
            let is_free = self.is_free(to, &mut sent, &mut ours)?;
            if let (Some(&old), Some(&new), Some(TreeEntry::File { .. }), true) =
                (place_of.get(from), place_of.get(to), &now, is_free)
            {
                let edit = PathChange {
                    before: changes[old].before.clone(),
                    ..changes[new].clone()
                };
                changes[new].after = self.merge_path(&edit, &now, choose)?;
                changes[old].before = now;
            }
        }
        for (from, to) in self.moves(base, present)? {
            match (place_of.get(&from), place_of.get(&to)) {
                (Some(&old), Some(&new)) if their_moves.get(&from) == Some(&to) => {
                    changes[new].before = changes[old].before.clone();
                }
                (Some(&old), None) => {
                    let theirs = their_moves.get(&from).map_or("deleted".to_owned(), |it| {
                        format!("moved to {}", it.display())
                    });
                    let conflict = MergeConflict {
                        path: to.clone(),
                        line: None,
                        ours: format!("moved here from {}", from.display()),
                        theirs,
                    };
                    match changes[old].after {
                        Some(TreeEntry::File { .. }) => changes[old].path = to,
                        None if choose(conflict) == MergeSide::Theirs => {
                            changes[old] = PathChange {
                                before: ours.get(&self.objects, &to)?,
                                after: None,
                                path: to,
                            };
                        }
                        _ => {}
                    }
                }
                _ => {}
            }
        }
        changes.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(())
    }

    /// Whether a file can be created there without a conflict, in which our edit of it would be dropped.
    fn is_free(&self, path: &Path, base: &mut Draft, ours: &mut Draft) -> Result<bool, Error> {
        let mut is_free = true;
        for above in path.ancestors().filter(|it| it.file_name().is_some()) {
            is_free &= match ours.get(&self.objects, above)? {
                Some(it) => above != path && it.entries().is_some(),
                None => base.get(&self.objects, above)?.is_none(),
            };
        }
        Ok(is_free)
    }

    /// The new path of each text file that was moved.
    pub(super) fn moves(
        &self,
        before: ObjectId,
        after: ObjectId,
    ) -> Result<BTreeMap<PathBuf, PathBuf>, Error> {
        if self
            .changes(before, after)?
            .iter()
            .all(|it| it.after.is_some())
        {
            return Ok(BTreeMap::new());
        }
        let paired = aiex_contract::pair_moves(self.changed_texts(before, after)?).into_iter();
        Ok(paired
            .filter(|(from, it)| *from != it.path)
            .map(|(from, it)| (from.into(), it.path.into()))
            .collect())
    }

    fn merge_path(
        &mut self,
        change: &PathChange,
        now: &PathVersion,
        choose: ChooseSide<'_>,
    ) -> Result<PathVersion, Error> {
        let contents =
            [&change.before, now, &change.after].map(|it| it.as_ref().and_then(TreeEntry::content));
        // its lines depend on each other
        let is_lock = change.path.ends_with("mix.lock")
            && contents[0] != contents[1]
            && contents[1] != contents[2];
        if !is_lock {
            if let Some(merged) = reverse(&change.after, &change.before, now, &mut self.objects)? {
                return Ok(merged);
            }
            let [base, ours, theirs] =
                contents.map(|it| it.map_or(Ok(None), |id| self.objects.text(id)));
            if let (Some(ours), Some(theirs), Some(TreeEntry::File { mode, .. })) =
                (ours?, theirs?, now)
            {
                let text = merge_hunks(
                    &change.path,
                    [&base?.unwrap_or_default(), &ours, &theirs],
                    choose,
                );
                let mode = match (&change.before, &change.after) {
                    (
                        Some(TreeEntry::File { mode: old, .. }),
                        Some(TreeEntry::File { mode: new, .. }),
                    ) if old == mode => *new,
                    _ => *mode,
                };
                return Ok(Some(TreeEntry::File {
                    mode,
                    content: self.objects.keep(&text)?,
                }));
            }
        }
        let conflict = MergeConflict {
            path: change.path.clone(),
            line: None,
            ours: described(now),
            theirs: described(&change.after),
        };
        Ok(if choose(conflict) == MergeSide::Theirs {
            &change.after
        } else {
            now
        }
        .clone())
    }

    /// On macOS such a path would replace the other.
    fn check_case(&self, merged: ObjectId, plan: &Plan) -> Result<(), Error> {
        let new = BTreeSet::from_iter(
            plan.changes
                .iter()
                .filter(|it| it.change.before.is_none())
                .map(|it| &*it.change.path),
        );
        let mut seen = BTreeMap::new();
        self.visit(Path::new(""), merged, &mut |path, _, _| {
            let is_new = new.contains(path);
            match path
                .to_str()
                .and_then(|it| seen.insert(it.to_lowercase(), is_new))
            {
                Some(was_new) if is_new || was_new => Err(Error::Untrusted {
                    path: path.to_owned(),
                    reason: "differs from another path only by case",
                }),
                _ => Ok(()),
            }
        })
    }
}

fn merge_hunks(path: &Path, [base, ours, theirs]: [&str; 3], choose: ChooseSide<'_>) -> String {
    let merge = TextMerge::from_lines(base, ours, theirs);
    let end = if ours.contains("\r\n") { "\r\n" } else { "\n" };
    let ended = |text: String| {
        if text.is_empty() || text.ends_with('\n') {
            text
        } else {
            text + end
        }
    };
    let regions = merge.regions().iter().map(|region| {
        let ours = String::from_iter(region.ours_range().filter_map(|it| merge.ours_line(it)));
        let theirs =
            String::from_iter(region.theirs_range().filter_map(|it| merge.theirs_line(it)));
        let side = match region.resolution() {
            _ if region.is_conflict() => choose(MergeConflict {
                path: path.to_owned(),
                line: Some(region.ours_range().start + 1),
                ours: ours.clone(),
                theirs: theirs.clone(),
            }),
            MergeResolution::Theirs => MergeSide::Theirs,
            _ => MergeSide::Ours,
        };
        match side {
            MergeSide::Ours => ours,
            MergeSide::Theirs => theirs,
            MergeSide::Markers => format!(
                "<<<<<<< yours{end}{}======={end}{}>>>>>>> worker{end}",
                ended(ours),
                ended(theirs)
            ),
        }
    });
    regions.collect()
}

fn described(version: &PathVersion) -> String {
    match version {
        None | Some(TreeEntry::LeftOut) => "deleted".to_owned(),
        Some(TreeEntry::File { content, .. }) => {
            format!("a changed file ({:.8})", String::from(*content))
        }
        Some(TreeEntry::Directory { .. }) => "a directory".to_owned(),
        Some(TreeEntry::Symlink { target }) => format!("a link to {}", target.display()),
    }
}
