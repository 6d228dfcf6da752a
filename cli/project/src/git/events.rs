//! Works out what Git did between two of its states, as `scripts/state.sh` prints them. Nothing here runs Git.

mod commits;
mod head_moves;
mod route;

pub(crate) use commits::Commits;

use aiex_checkpoints::{GitAction, GitEvent};
use serde::{Deserialize, Serialize};

use head_moves::HeadMoves;

/// This word and the next stand in the place of a revision.
const INDEX: &str = "index";
const EMPTY_TREE: &str = "empty";

/// The revision that a patch leads from, and the one that it leads to.
pub(crate) type Revisions = [String; 2];

/// Where `HEAD`, the branches and the stashes are at one moment, and how `HEAD` got there.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GitState {
    head: String,
    /// The branch that is checked out, or `None` when `HEAD` is detached.
    branch: Option<String>,
    /// The kind and the commit of a merge, rebase or cherry-pick that has stopped.
    pending: Option<(String, String)>,
    /// The base of a rebase that has stopped.
    onto: Option<String>,
    /// This list and the next have their newest entry first. This one is empty if the reflog is turned off.
    reflog: Vec<ReflogEntry>,
    stashes: Vec<ReflogEntry>,
    /// The commits of the local branches, the newest first.
    branches: Vec<String>,
    /// The latest commits of the branches that no worktree has checked out.
    idle_branches: Vec<String>,
    /// These commits and their ancestors were there when the work began.
    known: Vec<String>,
    /// When the work began, by the clock that Git uses.
    pub(crate) began_unix_s: i64,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ReflogEntry {
    commit: String,
    parents: Vec<String>,
    time: String,
    /// The words before the colon of the message, such as `rebase (pick)`. Git does not translate them.
    action: String,
}

/// What Git did between two states.
#[derive(Debug)]
pub(crate) struct GitChanges {
    pub(crate) events: Vec<GitEvent<Revisions>>,
    /// A commit counts as work only because nothing shows that it is not.
    pub(crate) is_doubtful: bool,
}

impl GitState {
    pub(crate) fn read(lines: &str) -> Self {
        let mut state = Self::default();
        for line in lines.lines() {
            match Vec::from_iter(line.splitn(5, '\t'))[..] {
                ["head", commit] => commit.clone_into(&mut state.head),
                ["on", branch] => state.branch = Some(branch.to_owned()),
                ["onto", commit] => state.onto = Some(commit.to_owned()),
                ["known", commit] => state.known.push(commit.to_owned()),
                ["time", unix_s] => state.began_unix_s = unix_s.parse().unwrap_or(0),
                ["branch", commit, worktree] => {
                    state.branches.push(commit.to_owned());
                    if worktree.is_empty() {
                        state.idle_branches.push(commit.to_owned());
                    }
                }
                ["pending", kind, commit] => {
                    state.pending = Some((kind.to_owned(), commit.to_owned()));
                }
                [list, commit, parents, time, message] => {
                    let list = if list == "stash" {
                        &mut state.stashes
                    } else {
                        &mut state.reflog
                    };
                    list.push(ReflogEntry {
                        commit: commit.to_owned(),
                        parents: parents.split_whitespace().map(str::to_owned).collect(),
                        time: time.to_owned(),
                        action: message.split(": ").next().unwrap_or_default().to_owned(),
                    });
                }
                _ => {}
            }
        }

        // Only the reflog may still lead to a commit that was reset away.
        let earlier = state
            .reflog
            .iter()
            .filter(|entry| entry.unix_s() <= Some(state.began_unix_s));
        state
            .known
            .extend(earlier.map(|entry| entry.commit.clone()));
        state.known.sort();
        state.known.dedup();
        state
    }

    /// Returns the commit that is checked out, or `empty` before the first one.
    pub fn head(&self) -> &str {
        &self.head
    }

    /// Makes this state a later one of the same work. A commit that the work has made since it began stays new, so it
    /// also counts when it arrives from another worktree later.
    pub fn continue_from(&mut self, earlier: &Self) {
        // A state that 0.5.0 has stored has neither the known commits nor the time.
        if earlier.began_unix_s > 0 {
            self.known.clone_from(&earlier.known);
            self.began_unix_s = earlier.began_unix_s;
        }
    }

    /// Returns the arguments for `commits.sh`, or `None` when `HEAD` has not moved since `before`.
    pub(crate) fn commits_to_describe(&self, before: &Self) -> Option<Vec<String>> {
        let stops = route::stops(before, self);
        if self.head == EMPTY_TREE || stops.iter().all(|stop| stop.commit == before.head) {
            return None;
        }

        let passed = stops.iter().map(|stop| stop.commit).chain([&*before.head]);
        let passed = passed.filter(|commit| *commit != EMPTY_TREE);
        let known = before.known.iter().map(|commit| format!("^{commit}"));
        let present = [self.head.clone()].into_iter();
        Some(
            present
                .chain(passed.map(str::to_owned))
                .chain(known)
                .collect(),
        )
    }

    /// Turns this into the state before a time, or into the one in which the worktree was made if that is later.
    ///
    /// Returns the commit that was checked out then, or `None` if there is no reflog to tell.
    pub fn rewind_to(&mut self, unix_s: i64) -> Option<&str> {
        let is_earlier = |entry: &ReflogEntry| entry.unix_s().is_some_and(|time| time < unix_s);
        let at = self
            .reflog
            .iter()
            .position(is_earlier)
            .or(self.reflog.len().checked_sub(1))?;
        self.reflog.drain(..at);
        self.pending = None;
        self.head.clone_from(&self.reflog[0].commit);
        Some(&self.head)
    }

    fn has_stash(&self, stash: &ReflogEntry) -> bool {
        self.stashes
            .iter()
            .any(|known| known.commit == stash.commit)
    }
}

impl ReflogEntry {
    fn unix_s(&self) -> Option<i64> {
        let digits = self
            .time
            .trim_matches(|letter: char| !letter.is_ascii_digit());
        digits.parse().ok()
    }
}

/// Returns the events that lead from one state to the other.
///
/// The stash has no place in `HEAD`'s reflog, so pushes are taken to come first, and pops last.
pub(crate) fn between(before: &GitState, after: &GitState, commits: &Commits) -> GitChanges {
    let mut events = Vec::new();
    for pushed in after
        .stashes
        .iter()
        .rev()
        .filter(|stash| !before.has_stash(stash))
    {
        for [from, to] in parts(pushed) {
            events.push(event(GitAction::Recorded, [from, to], None));
            events.push(event(GitAction::CheckedOut, [to, from], None));
        }
    }

    let moves = HeadMoves::between(before, after, commits);
    let has_ended = before.pending.is_some() && before.pending != after.pending;
    if has_ended
        && moves
            .events
            .iter()
            .all(|moved| moved.action != GitAction::Recorded)
    {
        events.push(event(GitAction::Aborted, [EMPTY_TREE; 2], None));
    } else {
        events.extend(moves.events);
    }

    // An operation that has stopped at a conflict has already written its files.
    if let Some((kind, commit)) = after
        .pending
        .as_ref()
        .filter(|_| before.pending != after.pending)
    {
        let side = match kind.as_str() {
            "merge" => Some(commit.as_str()),
            "rebase" => after.onto.as_deref(),
            _ => None,
        };
        events.push(event(
            GitAction::Applied,
            [&after.head, INDEX],
            Some([&after.head, side.unwrap_or(&after.head)]),
        ));
    }

    // A stash that is gone was popped or dropped. One that is still there may have been applied.
    let pushed = after
        .stashes
        .iter()
        .filter(|stash| !before.has_stash(stash));
    for stash in pushed.chain(&before.stashes) {
        let action = if after.has_stash(stash) {
            GitAction::MaybeApplied
        } else {
            GitAction::Applied
        };
        for patch @ [from, _] in parts(stash) {
            let is_merged = stash.parents.first() != Some(&after.head);
            let side = if from == EMPTY_TREE {
                None
            } else {
                Some([&*after.head, &*stash.commit])
            };
            events.push(event(action, patch, side.filter(|_| is_merged)));
        }
    }
    GitChanges {
        events,
        is_doubtful: moves.is_doubtful,
    }
}

/// Returns the patches that a stash consists of. Its untracked files are in a commit of their own.
fn parts(stash: &ReflogEntry) -> impl Iterator<Item = [&str; 2]> {
    let tracked = stash
        .parents
        .first()
        .map(|start| [start.as_str(), &stash.commit]);
    let untracked = stash
        .parents
        .get(2)
        .map(|files| [EMPTY_TREE, files.as_str()]);
    untracked.into_iter().chain(tracked)
}

fn event(
    action: GitAction,
    patch: [&str; 2],
    other_side: Option<[&str; 2]>,
) -> GitEvent<Revisions> {
    GitEvent {
        action,
        patch: patch.map(str::to_owned),
        other_side: other_side.map(|side| side.map(str::to_owned)),
    }
}
