//! What one working tree has changed since it left the shared branch.

use crate::file_facts::{ChangeFacts, FunctionKey};

use aiex_contract::FileChange;
use aiex_graph::CodeGraph;
use serde::{Deserialize, Serialize};
use similar::{ChangeTag, TextDiff};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const EXCERPT_LINES: usize = 20;
const EXCERPT_CONTEXT: usize = 3;
const EXCERPT_LINE_CHARS_MAX: usize = 240;

/// The changed files of a working tree, analysed.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Footprint {
    /// By the path before the change, which a moved file has no longer.
    pub(crate) files: BTreeMap<String, Arc<FootprintFile>>,
    /// By path, the texts that its commits wrote, the newest first.
    #[serde(default)]
    pub versions: Arc<BTreeMap<String, Vec<String>>>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct FootprintFile {
    pub(crate) change: FileChange<String>,
    pub(crate) facts: ChangeFacts,
}

impl Footprint {
    /// Analyses the changes that `earlier` does not have. `project` says what `use` brings and who renders a template.
    pub fn new(changes: Vec<FileChange<String>>, project: &CodeGraph, earlier: &Self) -> Self {
        let plain = changes.into_iter().map(|it| FileChange {
            path: it.path,
            before: it.before.as_deref().map(normalized),
            after: it.after.as_deref().map(normalized),
        });
        let mut changes =
            aiex_contract::pair_moves(plain.filter(|it| it.before != it.after).collect());
        let known = |origin: &String| earlier.files.get(origin);
        let is_due = |(origin, change): &(&String, &FileChange<String>)| {
            known(origin).is_none_or(|it| it.change != **change)
        };
        let (origins, due): (Vec<_>, Vec<_>) = changes
            .iter()
            .filter(is_due)
            .map(|(origin, it)| (origin.clone(), it))
            .unzip();
        let facts = ChangeFacts::of_all(&due, changes.values(), project);
        let mut files = BTreeMap::new();
        for (origin, facts) in origins.iter().zip(facts) {
            let entry = changes.remove_entry(origin);
            files.extend(
                entry.map(|(origin, change)| (origin, Arc::new(FootprintFile { change, facts }))),
            );
        }
        files.extend(
            changes
                .keys()
                .filter_map(|origin| Some((origin.clone(), Arc::clone(known(origin)?)))),
        );
        Self {
            files,
            versions: Arc::default(),
        }
    }

    /// Two checkouts of one branch, or a branch and one made from it, part at their newest common version of a file.
    pub(crate) fn since_common(&self, other: &Self) -> Option<[Self; 2]> {
        let common = BTreeMap::from_iter(
            self.versions
                .keys()
                .chain(other.versions.keys())
                .filter_map(|path| {
                    let files = [self.at(path)?, other.at(path)?];
                    let [ours, theirs] =
                        [(self, files[0]), (other, files[1])].map(|(side, file)| {
                            Vec::from_iter(
                                side.versions
                                    .get(path)
                                    .into_iter()
                                    .flatten()
                                    .map(|it| normalized(it))
                                    .chain([file.after().to_owned(), file.before().to_owned()]),
                            )
                        });
                    let text = ours.into_iter().find(|it| theirs.contains(it))?;
                    files
                        .iter()
                        .any(|it| it.before() != text)
                        .then_some((path, text))
                        .filter(|it| !it.1.is_empty())
                }),
        );
        (!common.is_empty()).then(|| {
            [self, other].map(|side| {
                let changes = side.changes().into_iter().map(|it| FileChange {
                    before: common.get(&it.path).cloned().or(it.before),
                    ..it
                });
                Self::new(changes.collect(), &CodeGraph::default(), side)
            })
        })
    }

    /// The changes that it was made of: a move is a deletion and a new file.
    pub fn changes(&self) -> Vec<FileChange<String>> {
        let mut changes = Vec::new();
        for (origin, file) in &self.files {
            let mut change = file.change.clone();
            if *origin != change.path {
                changes.push(FileChange {
                    path: origin.clone(),
                    before: change.before.take(),
                    after: None,
                });
            }
            changes.push(change);
        }
        changes
    }

    /// The same without the files that somebody may not read.
    #[must_use]
    pub fn without(&self, is_closed: impl Fn(&str) -> bool) -> Self {
        let mut open = self.clone();
        open.files
            .retain(|origin, file| !is_closed(origin) && !is_closed(&file.change.path));
        open
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }

    pub fn text_bytes(&self) -> usize {
        self.files
            .values()
            .map(|it| it.before().len() + it.after().len())
            .chain(self.versions.values().flatten().map(String::len))
            .sum()
    }

    /// One hunk of a file's diff, at or after a line of its present text.
    pub fn excerpt(&self, path: &str, line: u32) -> Option<String> {
        let file = self.at(path)?;
        let diff = TextDiff::from_lines(file.before(), file.after());
        let (mut old, mut new, mut lines) = (1, 1, Vec::new());
        for change in diff.iter_all_changes() {
            lines.push((old, new, change.tag(), change.value()));
            old += u32::from(change.tag() != ChangeTag::Insert);
            new += u32::from(change.tag() != ChangeTag::Delete);
        }
        let is_change = |it: &(u32, u32, ChangeTag, &str)| it.2 != ChangeTag::Equal;
        let at = lines
            .iter()
            .position(|it| is_change(it) && it.1 >= line)
            .or_else(|| lines.iter().rposition(is_change))?;
        let shown = &lines[at.saturating_sub(EXCERPT_CONTEXT)..lines.len().min(at + EXCERPT_LINES)];
        let shown = &shown[..shown
            .len()
            .min(shown.iter().rposition(is_change)? + 1 + EXCERPT_CONTEXT)];
        let without = |tag| shown.iter().filter(|it| it.2 != tag).count();
        let (old, new, ..) = shown.first()?;
        let mut text = format!(
            "@@ -{old},{} +{new},{} @@\n",
            without(ChangeTag::Insert),
            without(ChangeTag::Delete)
        );
        text.extend(shown.iter().map(|(.., tag, line)| {
            format!(
                "{tag}{:.EXCERPT_LINE_CHARS_MAX$}\n",
                line.trim_end_matches('\n')
            )
        }));
        Some(text)
    }

    /// The file that has this path now.
    pub(crate) fn at(&self, path: &str) -> Option<&Arc<FootprintFile>> {
        self.files
            .get(path)
            .filter(|it| it.change.path == path)
            .or_else(|| self.files.values().find(|it| it.change.path == path))
    }

    pub(crate) fn added(&self) -> BTreeSet<&FunctionKey> {
        self.files
            .values()
            .flat_map(|it| &it.facts.added)
            .map(|it| &it.signature)
            .collect()
    }
}

impl FootprintFile {
    pub(crate) fn before(&self) -> &str {
        self.change.before.as_deref().unwrap_or_default()
    }

    pub(crate) fn after(&self) -> &str {
        self.change.after.as_deref().unwrap_or_default()
    }
}

/// One checkout may have CR LF where another has LF.
fn normalized(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace("\r\n", "\n")
}
