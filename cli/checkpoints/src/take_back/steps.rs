//! Finds the steps that are to be taken back: in checkpoints, and where there is none, in the session's record.

use super::decide::Texts as _;
use crate::ObjectId;
use crate::authors::{Attributed, Author, Evidence};
use crate::error::Error;
use crate::git_moves::GitMove;
use crate::history::{Checkpoint, Checkpoints};
use crate::session_work::Call;
use crate::tree::{PathChange, TreeEntry};
use std::collections::BTreeSet;

/// What one step changed, each path as [`TreeEntry::alone`].
#[derive(Debug)]
pub(super) struct AttributedStep {
    pub(super) changes: Vec<(PathChange, Author)>,
    /// Each with the number of changes that came before it.
    pub(super) moves: Vec<(usize, GitMove)>,
    /// When it ended.
    pub(super) tree: ObjectId,
    /// When it began.
    pub(super) branch: Option<String>,
    /// It wrote there, and no checkpoint has it.
    pub(super) unkept: Vec<String>,
    /// See [`crate::Authors`] for both.
    pub(super) ignored: BTreeSet<String>,
    pub(super) lost: BTreeSet<String>,
    /// It is an undo or a rewind: nobody saved what it changed for others.
    pub(super) is_take_back: bool,
    /// It has only ignored files that changed beside another step.
    pub(super) is_beside: bool,
}

/// A step before its trees are read.
#[derive(Debug, Clone, Copy)]
pub(super) struct StepSource<'s> {
    pub(super) checkpoint: Option<&'s Checkpoint>,
    pub(super) evidence: Evidence<'s>,
}

impl<'s> StepSource<'s> {
    pub(super) fn of(checkpoint: &'s Checkpoint) -> Self {
        Self {
            checkpoint: Some(checkpoint),
            evidence: Evidence::default(),
        }
    }

    /// The steps of calls in their order, with the checkpoints of `between` where they belong.
    pub(super) fn of_calls(
        calls: &[&'s Call],
        all: &'s [Checkpoint],
        between: impl Fn(&Checkpoint) -> bool,
    ) -> Vec<Self> {
        let mut others = all.iter().filter(|it| between(it)).peekable();
        let mut sources = Vec::new();
        for call in calls {
            let mut own = all.iter().filter(|it| it.call_id == call.id);
            let checkpoint = own.next();
            let is_earlier =
                |other: &&Checkpoint| checkpoint.is_some_and(|it| other.number < it.number);
            sources.extend(std::iter::from_fn(|| others.next_if(is_earlier)).map(Self::of));
            if checkpoint.is_some() || !call.texts.is_empty() {
                let evidence = call.evidence();
                sources.push(Self {
                    checkpoint,
                    evidence,
                });
            }
            sources.extend(own.map(Self::of));
        }
        sources.extend(others.map(Self::of));
        sources
    }
}

impl Checkpoints<'_> {
    /// `all` are the store's checkpoints, and `present` is the tree as it is.
    pub(super) fn step(
        &mut self,
        source: StepSource<'_>,
        all: &[Checkpoint],
        present: ObjectId,
    ) -> Result<AttributedStep, Error> {
        let Attributed {
            before,
            after,
            authors,
        } = self.attributed(source, all, present)?;
        let moves = source
            .checkpoint
            .map_or(&[][..], |checkpoint| self.moves_of(checkpoint));
        let parts = self.own_changes([before, after], moves)?;
        let ends = parts.iter().scan(0, |end, part| {
            *end += part.len();
            Some(*end)
        });
        let moves = ends.zip(moves.iter().copied()).collect();
        let changes = parts.into_iter().flatten().map(|change| {
            let author = authors.of(&change.path);
            (alone(change), author)
        });
        Ok(AttributedStep {
            changes: changes.collect(),
            moves,
            tree: after,
            branch: source
                .checkpoint
                .and_then(|checkpoint| checkpoint.head.clone()?.branch),
            is_take_back: source.checkpoint.is_some_and(|it| it.reverts.is_some()),
            is_beside: source
                .checkpoint
                .is_some_and(|checkpoint| checkpoint.label == crate::ignored_copies::LABEL),
            unkept: authors
                .unkept
                .iter()
                .filter(|it| {
                    source.checkpoint.is_none()
                        || self.config.root.join(it).symlink_metadata().is_ok()
                })
                .cloned()
                .collect(),
            ignored: authors.ignored,
            lost: authors.lost,
        })
    }

    fn attributed(
        &mut self,
        source: StepSource<'_>,
        all: &[Checkpoint],
        present: ObjectId,
    ) -> Result<Attributed, Error> {
        Ok(match source.checkpoint {
            Some(Checkpoint {
                before,
                after: Some(after),
                authors: Some(authors),
                ..
            }) => Attributed {
                before: *before,
                after: *after,
                authors: authors.clone(),
            },
            // of version 0.2.0
            Some(Checkpoint {
                before,
                after: Some(after),
                ..
            }) => source
                .evidence
                .attribute(&mut self.objects, [*before, *after], true)?,
            // its program died, so all that changed until the next checkpoint may be its work
            Some(Checkpoint { before, number, .. }) => {
                let next = all.iter().find(|it| it.number > *number);
                // the `before` of one that was made by hand is the tree of the checkpoint before it
                let after = next.map_or(present, |it| {
                    if it.before == *before && it.call_id.is_empty() {
                        it.tree()
                    } else {
                        it.before
                    }
                });
                source
                    .evidence
                    .attribute(&mut self.objects, [*before, after], true)?
            }
            None => source
                .evidence
                .attribute(&mut self.objects, [present; 2], false)?,
        })
    }

    /// Resolving its conflicts is a part of a merge. An undo keeps the merge, so it must not bring the markers back.
    pub(super) fn keep_resolutions(&self, steps: &mut [AttributedStep]) {
        let has_markers = |change: &PathChange| {
            let content = change.before.as_ref().and_then(TreeEntry::content);
            let text = content.and_then(|id| self.objects.text(id).ok().flatten());
            text.is_some_and(|text| text.contains("<<<<<<< ") && text.contains("\n>>>>>>> "))
        };
        for step in steps.iter_mut().skip_while(|step| step.moves.is_empty()) {
            step.changes.retain(|(change, _)| !has_markers(change));
        }
    }
}

pub(super) fn alone(change: PathChange) -> PathChange {
    PathChange {
        path: change.path,
        before: change.before.map(TreeEntry::alone),
        after: change.after.map(TreeEntry::alone),
    }
}
