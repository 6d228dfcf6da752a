//! Tells whose the uncommitted changes of a file are, so that an unasked commit takes only the session's work.

use std::collections::BTreeSet;

use aiex_checkpoints::{Blob, Overlay};

use super::git_inspector::GitInspector;
use crate::error::Result;

/// Hashes the versions that are listed in `versions`, and lists the files of a commit.
const HASH_VERSIONS: &str = r#"set -eu
sed "s|^|$1/|" "$1/versions" | git hash-object --no-filters --stdin-paths >"$1/ids"
git ls-tree -r -z "$2" >"$1/tree""#;
/// Takes pairs of a version and its path, and lists the paths that had that version in some commit.
const FIND_IN_HISTORY: &str = r#"set -eu
scratch=$1 commit=$2; shift 2
while [ $# -gt 0 ]; do
  id=$(git hash-object --path "$2" "$scratch/$1")
  [ -z "$(git log -1 --format=%H --find-object="$id" "$commit" -- ":(literal)$2")" ] || printf '%s\0' "$2"
  shift 2
done >"$scratch/committed""#;
/// Each of these files costs a search of its history. Further ones count as mixed, so the user is asked.
const SEARCHES_MAX: usize = 200;

/// Files with uncommitted changes, sorted by who made them.
#[derive(Debug, Default)]
pub(super) struct FileOwners {
    /// All of the changes are the session's.
    pub(super) own: Vec<String>,
    /// The session has changed the file, and so has somebody else.
    pub(super) mixed: Vec<String>,
    pub(super) others: Vec<String>,
}

impl FileOwners {
    /// Sorts `paths`. `without_work` has the files that the session changed, as they would be without its changes. Such
    /// a version has nobody's uncommitted work in it if `head` or one of its ancestors holds it.
    pub(super) fn of(
        paths: impl IntoIterator<Item = String>,
        without_work: &Overlay,
        head: Option<&str>,
        git: &GitInspector,
    ) -> Result<Self> {
        let mut owners = Self::default();
        let mut versions = Vec::new();
        for path in paths {
            match without_work.get(&path) {
                None => owners.others.push(path),
                // The session has created it.
                Some(None) => owners.own.push(path),
                Some(Some(Blob::File { bytes, .. })) => versions.push((path, bytes.clone())),
                Some(Some(Blob::Link(target))) => {
                    versions.push((path, target.as_os_str().as_encoded_bytes().to_vec()));
                }
            }
        }

        let committed = match head {
            Some(head) if !versions.is_empty() => committed_versions(&versions, head, git)?,
            _ => BTreeSet::new(),
        };
        for (path, _) in versions {
            if committed.contains(&path) {
                owners.own.push(path);
            } else {
                owners.mixed.push(path);
            }
        }
        Ok(owners)
    }

    /// Returns the files that have changes of somebody else.
    pub(super) fn not_own(&self) -> Vec<String> {
        [&self.mixed[..], &self.others].concat()
    }
}

/// Returns the paths whose version is in `head` or in its history.
fn committed_versions(
    versions: &[(String, Vec<u8>)],
    head: &str,
    git: &GitInspector,
) -> Result<BTreeSet<String>> {
    let as_input = |number: usize| (number.to_string(), versions[number].1.clone());
    let numbers = String::from_iter((0..versions.len()).map(|number| format!("{number}\n")));
    let inputs = (0..versions.len())
        .map(as_input)
        .chain([("versions".to_owned(), numbers.into())]);
    let answer = git.run(HASH_VERSIONS, inputs, [head.to_owned()])?;

    // An entry of the tree is `MODE TYPE ID`, a tab, and the path.
    let tree = answer.names("tree");
    let in_head = BTreeSet::from_iter(tree.iter().filter_map(|entry| entry.splitn(3, ' ').nth(2)));
    let ids = answer.text("ids").unwrap_or_default();
    let mut committed = BTreeSet::new();
    let mut open = Vec::new();
    for (number, ((path, _), id)) in versions.iter().zip(ids.lines()).enumerate() {
        if in_head.contains(format!("{id}\t{path}").as_str()) {
            committed.insert(path.clone());
        } else {
            open.push(number);
        }
    }

    // The session may have committed a part of its work already, and then `head` has a later version.
    open.truncate(SEARCHES_MAX);
    if !open.is_empty() {
        let pairs = open
            .iter()
            .flat_map(|number| [number.to_string(), versions[*number].0.clone()]);
        let arguments = [head.to_owned()].into_iter().chain(pairs);
        let answer = git.run(
            FIND_IN_HISTORY,
            open.iter().copied().map(as_input),
            arguments,
        )?;
        committed.extend(answer.names("committed"));
    }
    Ok(committed)
}
