//! The commits at which `HEAD` has stood between two states.

use super::{EMPTY_TREE, GitState, ReflogEntry};

/// So many equal entries mark the place of an earlier reflog in a later one.
const OVERLAP: usize = 20;

/// What a reflog entry suggests about a move. Any program chooses these words freely, so they can add a commit to the
/// work, but they never take one of the person's new commits out of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Hint {
    /// The working tree was recorded.
    Commit,
    /// The working tree was written.
    Checkout,
    /// The working tree may have been left alone.
    Reset,
    /// There is no entry, or its words are unknown.
    None,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct HeadStop<'s> {
    pub(super) commit: &'s str,
    pub(super) hint: Hint,
}

/// Returns the stops after the first state's `HEAD`, in order.
pub(super) fn stops<'s>(before: &GitState, after: &'s GitState) -> Vec<HeadStop<'s>> {
    let entries = new_entries(before, after);
    let mut stops = Vec::new();

    for (position, entry) in entries.iter().enumerate().rev() {
        // A rebase is one move, whatever it passes on its way.
        let next = position.checked_sub(1).map(|later| &entries[later]);
        let goes_on = next.is_some_and(|next| is_rebase(next) && !next.action.ends_with("(start)"));
        if !(is_rebase(entry) && goes_on) {
            stops.push(HeadStop {
                commit: &entry.commit,
                hint: hint(entry),
            });
        }
    }

    // Without a reflog, only a branch shows that the work has made a commit and then left it.
    let unlogged = |commit: &'s String| HeadStop {
        commit,
        hint: Hint::None,
    };
    if entries.is_empty() {
        let is_new =
            |commit: &&String| !before.branches.contains(commit) && **commit != before.head;
        stops.extend(
            after
                .idle_branches
                .iter()
                .rev()
                .filter(is_new)
                .map(unlogged),
        );
    }

    let last = stops.last().map_or(&*before.head, |stop| stop.commit);
    if last != after.head && after.head != EMPTY_TREE {
        stops.push(unlogged(&after.head));
    }
    stops
}

/// Returns the entries that the later reflog has gained, the newest first. An expired reflog tells nothing.
pub(super) fn new_entries<'s>(before: &GitState, after: &'s GitState) -> &'s [ReflogEntry] {
    let known = &before.reflog[..before.reflog.len().min(OVERLAP)];
    if known.is_empty() {
        return &after.reflog;
    }
    let count = (0..after.reflog.len()).find(|&start| after.reflog[start..].starts_with(known));
    &after.reflog[..count.unwrap_or(0)]
}

/// The steps of a rebase look like `pull --rebase (pick)`.
fn is_rebase(entry: &ReflogEntry) -> bool {
    entry.action.ends_with(')') && !entry.action.starts_with("commit")
}

fn hint(entry: &ReflogEntry) -> Hint {
    match entry.action.split(' ').next() {
        Some("commit" | "revert" | "am") => Hint::Commit,
        Some("checkout" | "pull" | "merge" | "rebase" | "cherry-pick") => Hint::Checkout,
        Some("reset") => Hint::Reset,
        _ => Hint::None,
    }
}
