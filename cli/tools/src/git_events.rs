//! What Git did between two of its states, as `executor/commands/git_state.sh` prints them. Runs nothing.

use aiex_checkpoints::{GitAction, GitEvent};
use serde::{Deserialize, Serialize};

/// In the place of a revision.
const INDEX: &str = "index";
const EMPTY_TREE: &str = "empty";
/// So many equal entries mark the place of an earlier reflog in a later one.
const OVERLAP: usize = 20;

/// From and to.
pub(crate) type Revisions = [String; 2];

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GitState {
    head: String,
    /// Of a merge, rebase or cherry-pick that has stopped: its kind and its commit.
    pending: Option<(String, String)>,
    /// The newest first, in both.
    reflog: Vec<ReflogEntry>,
    stashes: Vec<ReflogEntry>,
    /// Commits of the work itself, made in another worktree. Merging them brings nothing of others.
    own: Vec<String>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ReflogEntry {
    commit: String,
    parents: Vec<String>,
    time: String,
    /// What stands before the colon, such as `rebase (pick)`. Git does not translate it.
    action: String,
    is_fast_forward: bool,
}

impl GitState {
    pub(crate) fn read(lines: &str) -> Self {
        let mut state = Self::default();
        for line in lines.lines() {
            match Vec::from_iter(line.splitn(5, '\t'))[..] {
                ["head", commit] => commit.clone_into(&mut state.head),
                ["own", commit] => state.own.push(commit.to_owned()),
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
                        is_fast_forward: message.contains(": Fast-forward"),
                    });
                }
                _ => {}
            }
        }
        state
    }

    /// Goes back to before this time, or to when the worktree was made. Gives `HEAD` then; `None` without a reflog.
    pub(crate) fn rewind_to(&mut self, unix_s: i64) -> Option<&str> {
        let is_earlier = |entry: &ReflogEntry| {
            entry
                .time
                .trim_matches(|letter: char| !letter.is_ascii_digit())
                .parse()
                .is_ok_and(|time: i64| time < unix_s)
        };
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

    /// True when `HEAD` has moved since, and no entry says how.
    pub(crate) fn has_unlogged_move(&self, before: &Self) -> bool {
        let is_logged = self
            .reflog
            .first()
            .is_some_and(|entry| entry.commit == self.head);
        self.head != before.head && self.head != EMPTY_TREE && !is_logged
    }

    /// Where the rebase of this entry started from.
    fn onto(&self, entry: usize) -> Option<&str> {
        let start = self
            .reflog
            .iter()
            .skip(entry)
            .find(|entry| entry.action.ends_with("(start)"));
        start.map(|entry| &*entry.commit)
    }

    fn has_stash(&self, stash: &ReflogEntry) -> bool {
        self.stashes
            .iter()
            .any(|known| known.commit == stash.commit)
    }
}

/// The stash has no place in `HEAD`'s reflog, so pushes are taken to come first, and pops last.
pub(crate) fn between(before: &GitState, after: &GitState) -> Vec<GitEvent<Revisions>> {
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
    let moves = moves_of_head(before, after);
    let has_ended = before.pending.is_some() && before.pending != after.pending;
    if has_ended
        && moves
            .iter()
            .all(|moved| moved.action != GitAction::Recorded)
    {
        events.push(event(GitAction::Aborted, [EMPTY_TREE; 2], None));
    } else {
        events.extend(moves);
    }
    if let Some((kind, commit)) = after
        .pending
        .as_ref()
        .filter(|_| before.pending != after.pending)
    {
        let side = match kind.as_str() {
            "merge" => Some(commit.as_str()),
            "rebase" => after.onto(0),
            _ => None,
        };
        events.push(event(
            GitAction::Applied,
            [&after.head, INDEX],
            Some([&after.head, side.unwrap_or(&after.head)]),
        ));
    }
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
    events
}

fn moves_of_head(before: &GitState, after: &GitState) -> Vec<GitEvent<Revisions>> {
    let known = &before.reflog[..before.reflog.len().min(OVERLAP)];
    let is_start = |at: &usize| !known.is_empty() && after.reflog[*at..].starts_with(known);
    let count = (0..after.reflog.len())
        .find(is_start)
        .unwrap_or(after.reflog.len());
    let mut events: Vec<GitEvent<Revisions>> = Vec::new();
    let mut from = before.head.as_str();
    let mut is_rebasing = false;
    for (at, entry) in after.reflog[..count].iter().enumerate().rev() {
        let patch = [from, &entry.commit];
        let command = entry.action.split(' ').next().unwrap_or_default();
        // else the merge began in the same command, and left no entry of its own
        let concludes = before.pending.is_some() && events.is_empty();
        let is_own = match command {
            "commit" => concludes || entry.action != "commit (merge)",
            "revert" | "am" => true,
            "cherry-pick" => after.own.contains(&entry.commit),
            "merge" => after.own.contains(
                entry
                    .parents
                    .get(1)
                    .filter(|_| !entry.is_fast_forward)
                    .unwrap_or(&entry.commit),
            ),
            _ => concludes && entry.action.ends_with("(continue)"),
        };
        let is_rebase = !is_own && command != "commit" && entry.action.ends_with(')');
        match (command, events.last_mut()) {
            _ if is_own => events.push(event(GitAction::Recorded, patch, None)),
            (_, Some(rebase)) if is_rebase && is_rebasing && !entry.action.ends_with("(start)") => {
                rebase.patch[1].clone_from(&entry.commit);
            }
            _ if is_rebase => events.push(event(
                GitAction::CheckedOut,
                patch,
                after.onto(at).map(|onto| [from, onto]),
            )),
            _ if from == entry.commit => {}
            ("checkout", _) => events.push(event(GitAction::CheckedOut, patch, None)),
            ("cherry-pick", _) => {
                events.push(event(GitAction::CheckedOut, patch, Some([from, from])));
            }
            ("merge" | "pull" | "commit", _) => {
                let side = entry.parents.get(1).filter(|_| !entry.is_fast_forward);
                events.push(event(
                    GitAction::CheckedOut,
                    patch,
                    side.map(|side| [from, side]),
                ));
            }
            _ => events.push(event(GitAction::Reset, patch, None)),
        }
        is_rebasing = is_rebase;
        from = &entry.commit;
    }
    events
}

/// Its untracked files are in a commit of their own.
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
