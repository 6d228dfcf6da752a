//! Divides each move of `HEAD` into what Git brought and what the work has committed.
//!
//! The commits decide. A new commit of the person's is work, whichever program moved `HEAD` to it. A commit that was there
//! before or was fetched is nobody's work, and neither is a merge or a copy of one.

use std::collections::BTreeSet;

use aiex_checkpoints::{GitAction, GitEvent};

use super::commits::{Commit, Commits, Maker};
use super::route::{self, HeadStop, Hint};
use super::{GitState, Revisions, event};

/// What `HEAD`'s moves come to.
pub(super) struct HeadMoves<'m> {
    pub(super) events: Vec<GitEvent<Revisions>>,
    /// A commit counts as work only because nothing shows that it is not.
    pub(super) is_doubtful: bool,
    before: &'m GitState,
    after: &'m GitState,
    commits: &'m Commits,
    /// The commits that the events so far account for, with their ancestors.
    passed: BTreeSet<&'m str>,
}

impl<'m> HeadMoves<'m> {
    pub(super) fn between(before: &'m GitState, after: &'m GitState, commits: &'m Commits) -> Self {
        let mut moves = Self {
            events: Vec::new(),
            is_doubtful: false,
            before,
            after,
            commits,
            passed: BTreeSet::new(),
        };
        let is_guessed = route::new_entries(before, after).is_empty();
        let mut in_present = BTreeSet::new();
        commits.collect_ancestors(&after.head, &mut in_present);

        let mut from = before.head.as_str();
        for stop in route::stops(before, after) {
            // A branch that moved was visited only if it holds work that the present `HEAD` lacks.
            let holds_work =
                commits.maker(stop.commit) == Maker::TheWork && !in_present.contains(stop.commit);
            if stop.commit == from || is_guessed && stop.commit != after.head && !holds_work {
                continue;
            }
            commits.collect_ancestors(from, &mut moves.passed);
            moves.add_move(from, stop);
            from = stop.commit;
        }
        moves
    }

    fn add_move(&mut self, from: &'m str, stop: HeadStop<'m>) {
        let target = self.commits.get(stop.commit);
        let is_merge = target.is_some_and(|commit| commit.parents.len() > 1);
        if stop.hint == Hint::Commit && !is_merge {
            return self.record([from, stop.commit]);
        }

        let made = self.new_commits_up_to(stop.commit);
        let base = made
            .first()
            .map_or(stop.commit, |first| first.first_parent());
        if self.has_hidden_work(base) {
            self.is_doubtful = true;
            return self.record([from, stop.commit]);
        }
        if !made.is_empty() && self.is_rewrite(from, base, stop.hint) {
            self.is_doubtful |= made
                .iter()
                .any(|commit| self.commits.maker(&commit.id) != Maker::TheWork);
            return self.record([from, stop.commit]);
        }

        let action = self.action_for(from, stop.hint, &made);
        self.add_commits([from, base], &made, action, stop.hint);
    }

    /// Adds the move to `base`, and then the new commits on top of it.
    fn add_commits(
        &mut self,
        [from, base]: [&'m str; 2],
        made: &[&'m Commit],
        action: GitAction,
        hint: Hint,
    ) {
        // What Git has brought since the last event. It has another side once commits were copied onto the base.
        let (mut brought, mut other_side) = ([from, base], None);

        for commit in made {
            let change = [commit.first_parent(), &*commit.id];
            let concludes = self.concludes_pending(commit);
            if !concludes && commit.parents.len() == 1 && self.is_copy(commit) {
                // A rebase that goes on after a conflict began at its own base.
                let continued = self.before.onto.as_deref().filter(|_| base == from);
                other_side = Some(continued.unwrap_or(base));
                brought[1] = &commit.id;
                continue;
            }
            self.bring(action, brought, other_side.take());
            brought = [&*commit.id; 2];

            match (commit.parents.get(1), self.commits.maker(&commit.id)) {
                _ if concludes => self.record(change),
                (Some(merged), _) if self.is_new_work(merged) => self.record(change),
                (Some(merged), _) => self.bring(action, change, Some(merged)),
                (None, Maker::Stranger) if hint != Hint::None => self.bring(action, change, None),
                (None, maker) => {
                    self.is_doubtful |=
                        maker != Maker::TheWork || self.commits.has_older_change(commit);
                    self.record(change);
                }
            }
        }
        self.bring(action, brought, other_side);
    }

    /// Returns the commits that were not made elsewhere, along the first parents and the oldest first.
    fn new_commits_up_to(&self, id: &'m str) -> Vec<&'m Commit> {
        let commits = self.commits;
        let line =
            std::iter::successors(commits.get(id), |commit| commits.get(commit.first_parent()));
        let is_new = |commit: &&Commit| {
            commits.maker(&commit.id) != Maker::Elsewhere && !self.passed.contains(&*commit.id)
        };

        let mut made = Vec::from_iter(line.take_while(is_new));
        made.reverse();
        made
    }

    /// True when commits of others lie on top of work that this tree has never had, so no move can separate the two.
    fn has_hidden_work(&self, base: &'m str) -> bool {
        let mut seen = self.passed.clone();
        for entry in &self.before.reflog {
            self.commits.collect_ancestors(&entry.commit, &mut seen);
        }

        let mut reached = seen.clone();
        self.commits.collect_ancestors(base, &mut reached);
        let mut gained = reached.difference(&seen);
        gained.any(|id| matches!(self.commits.maker(id), Maker::TheWork | Maker::Unknown))
    }

    /// True when commits were replaced on the base that they had, as by an amend. Nothing has come in then.
    fn is_rewrite(&self, from: &'m str, base: &str, hint: Hint) -> bool {
        let mut earlier = BTreeSet::new();
        self.commits.collect_ancestors(from, &mut earlier);
        let has_switched = hint == Hint::None && self.has_switched();
        let has_visited_branch = from != self.before.head && hint == Hint::None;

        base != from && earlier.contains(base) && !has_switched && !has_visited_branch
    }

    fn action_for(&self, from: &str, hint: Hint, made: &[&Commit]) -> GitAction {
        // Going back on one branch is a reset, which may leave the files alone.
        let looks_like_reset = made.is_empty()
            && from == self.before.head
            && self.commits.is_left_behind(from)
            && !self.has_switched();

        match hint {
            Hint::Commit | Hint::Checkout => GitAction::CheckedOut,
            Hint::Reset => GitAction::Reset,
            Hint::None if looks_like_reset => GitAction::Reset,
            Hint::None => GitAction::Moved,
        }
    }

    fn has_switched(&self) -> bool {
        self.before.branch != self.after.branch && self.before.pending.is_none()
    }

    /// True for the commit that ends a merge or a pick which had stopped earlier. Its content was already in the tree.
    fn concludes_pending(&self, commit: &Commit) -> bool {
        self.before.pending.is_some()
            && self.events.is_empty()
            && commit.first_parent() == self.before.head
    }

    /// True for a copy of a commit that is nobody's work or is accounted for. A copy of work from elsewhere is work.
    fn is_copy(&self, commit: &Commit) -> bool {
        let mut originals = self.commits.originals(commit);
        originals.any(|original| !self.is_new_work(original))
    }

    fn is_new_work(&self, id: &str) -> bool {
        matches!(self.commits.maker(id), Maker::TheWork | Maker::Unknown)
            && !self.passed.contains(id)
    }

    fn record(&mut self, patch: [&str; 2]) {
        self.events.push(event(GitAction::Recorded, patch, None));
    }

    fn bring(
        &mut self,
        action: GitAction,
        patch @ [from, to]: [&str; 2],
        other_side: Option<&str>,
    ) {
        if from != to {
            let other_side = other_side.map(|side| [from, side]);
            self.events.push(event(action, patch, other_side));
        }
    }
}
