//! The commits around `HEAD`'s moves, as `executor/commands/commits.sh` prints them, and who made each.

use std::collections::{BTreeMap, BTreeSet};

/// Who made a commit, seen from the time in which Git was watched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Maker {
    /// The commit was there before, or it was fetched.
    Elsewhere,
    /// The commit was made meanwhile, under the person's address.
    TheWork,
    /// It is new and no remote has it, but it does not have the person's address.
    Stranger,
    /// The evidence points both ways.
    Unknown,
}

#[derive(Debug)]
pub(super) struct Commit {
    pub(super) id: String,
    pub(super) parents: Vec<String>,
    committer: String,
    committed_unix_s: i64,
    authored_unix_s: i64,
    author: String,
    subject: String,
}

/// The new commits, those that `HEAD` has left behind, and those that a new one may be a copy of.
#[derive(Debug, Default)]
pub(crate) struct Commits {
    by_id: BTreeMap<String, Commit>,
    /// No reference led to them when the watch began.
    new: BTreeSet<String>,
    /// The new ones that the last fetch did not cover.
    unfetched: BTreeSet<String>,
    /// Those of them that no remote branch has either.
    local: BTreeSet<String>,
    left_behind: BTreeSet<String>,
    /// The person's, in lower case. It is empty when Git's configuration has none.
    addresses: Vec<String>,
    began_unix_s: i64,
}

impl Commits {
    pub(crate) fn read(lines: &str, began_unix_s: i64) -> Self {
        let mut commits = Self {
            began_unix_s,
            ..Self::default()
        };

        for (kind, rest) in lines.lines().filter_map(|line| line.split_once('\t')) {
            match kind {
                "address" => commits.addresses.push(rest.to_lowercase()),
                "new" => commits.new.extend([rest.to_owned()]),
                "unfetched" => commits.unfetched.extend([rest.to_owned()]),
                "local" => commits.local.extend([rest.to_owned()]),
                "left" => commits.left_behind.extend([rest.to_owned()]),
                _ => {
                    let commit = Commit::read(rest).map(|commit| (commit.id.clone(), commit));
                    commits.by_id.extend(commit);
                }
            }
        }
        commits
    }

    pub(super) fn get(&self, id: &str) -> Option<&Commit> {
        self.by_id.get(id)
    }

    pub(super) fn maker(&self, id: &str) -> Maker {
        let Some(commit) = self.get(id).filter(|_| self.new.contains(id)) else {
            return Maker::Elsewhere;
        };
        let is_recent = commit.committed_unix_s >= self.began_unix_s;
        let has_address = self.addresses.contains(&commit.committer);

        if self.local.contains(id) {
            let is_persons =
                has_address || self.addresses.is_empty() || self.addresses.contains(&commit.author);
            return match (is_persons, is_recent) {
                (true, true) => Maker::TheWork,
                (true, false) => Maker::Unknown,
                (false, true) => Maker::Stranger,
                (false, false) => Maker::Elsewhere,
            };
        }
        match (has_address && is_recent, self.unfetched.contains(id)) {
            (false, _) => Maker::Elsewhere,
            // The work has pushed it.
            (true, true) => Maker::TheWork,
            // Either the work has pushed it and fetched again, or the person has just pushed it from another machine.
            (true, false) => Maker::Unknown,
        }
    }

    /// True when the commit's change was first written before the watch began, as after an amend or `git am`.
    pub(super) const fn has_older_change(&self, commit: &Commit) -> bool {
        commit.authored_unix_s < self.began_unix_s
    }

    /// Returns the commits that this one may be a rebased or picked copy of. Git keeps their author, date and subject.
    pub(super) fn originals<'c>(&'c self, copy: &'c Commit) -> impl Iterator<Item = &'c str> {
        let is_alike = move |other: &&Commit| {
            other.authored_unix_s == copy.authored_unix_s
                && (&other.author, &other.subject) == (&copy.author, &copy.subject)
                && other.id != copy.id
        };
        self.by_id.values().filter(is_alike).map(|other| &*other.id)
    }

    /// True when the present `HEAD` does not contain this commit.
    pub(super) fn is_left_behind(&self, id: &str) -> bool {
        self.left_behind.contains(id)
    }

    /// Adds a commit and its ancestors to `found`, as far as they are listed.
    pub(super) fn collect_ancestors<'c>(&'c self, id: &'c str, found: &mut BTreeSet<&'c str>) {
        let mut waiting = vec![id];
        while let Some(id) = waiting.pop() {
            if found.insert(id)
                && let Some(commit) = self.get(id)
            {
                waiting.extend(commit.parents.iter().map(String::as_str));
            }
        }
    }
}

impl Commit {
    fn read(fields: &str) -> Option<Self> {
        let mut fields = fields.splitn(7, '\t');
        Some(Self {
            id: fields.next()?.to_owned(),
            parents: fields
                .next()?
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
            committer: fields.next()?.to_lowercase(),
            committed_unix_s: fields.next()?.parse().ok()?,
            authored_unix_s: fields.next()?.parse().ok()?,
            author: fields.next()?.to_lowercase(),
            subject: fields.next()?.to_owned(),
        })
    }

    pub(super) fn first_parent(&self) -> &str {
        self.parents
            .first()
            .map_or(super::EMPTY_TREE, String::as_str)
    }
}
