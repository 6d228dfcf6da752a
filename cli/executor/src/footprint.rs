//! The unmerged changes of a working tree, as the conflict radar is told of them.

use crate::source_hashes::is_source;
use crate::upload_sources::blocking;
use crate::{Error, ExcludedFiles};
use aiex_client::Client;
use aiex_project_files::is_fetched_or_built;
use aiex_proto::code::ErrorCode;
use aiex_proto::conflicts::{
    FOOTPRINT_BYTES_MAX, FOOTPRINT_FILES_MAX, FOOTPRINT_TEXT_BYTES_MAX, PARTIAL_HISTORY_SUFFIX,
};
use aiex_proto::v1::{ConflictReport, FootprintEntry, ReportFootprintRequest};
use aiex_tools::{Executor, FileChange};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// What counts beside the sources. Other files may hold secrets, and stay here.
const OTHER_ENDINGS: [&str; 9] = [
    "mix.lock",
    ".erl",
    ".js",
    ".ts",
    ".css",
    ".scss",
    ".po",
    ".pot",
    "structure.sql",
];
/// The second round has the texts; a third is for a node that lost them meanwhile.
const ROUNDS_MAX: usize = 3;

/// What differs from the commit at which the branch left the shared ones.
#[derive(Debug, Clone)]
pub struct UnmergedChanges {
    files: BTreeMap<String, Arc<FootprintEntry>>,
    root: PathBuf,
    excluded: ExcludedFiles,
    commits: Arc<aiex_tools::UnmergedCommits>,
    /// Changed files that are too large or no UTF-8 text, or whose text is the same.
    pub skipped: BTreeSet<String>,
}

/// Without Git there is no merge to warn of.
pub fn is_in_repository(root: &Path) -> bool {
    root.ancestors().any(|it| it.join(".git").exists())
}

impl UnmergedChanges {
    /// Asks Git, in the sandbox.
    ///
    /// # Errors
    /// When Git cannot run, or too many files have changed.
    pub async fn read(
        executor: Arc<Executor>,
        root: &Path,
        exclude: &ExcludedFiles,
    ) -> Result<Self, Error> {
        let mut all = Self::of(root, exclude, Vec::new());
        blocking(move || {
            let (mut count, mut of_other_types) = (0, Vec::new());
            let refused = |it: aiex_tools::Error| {
                Error::refused(ErrorCode::Conflict, it.to_string(), it.hint())
            };
            all.commits = executor.git().unmerged_commits().map_err(refused)?.into();
            let read = executor.git().changes_since(
                all.commits.base.as_deref().unwrap_or("HEAD"),
                |path| {
                    let counts = all.counts(path);
                    count += usize::from(counts);
                    of_other_types
                        .extend((!counts && all.is_included(path)).then(|| path.to_owned()));
                    counts && count <= FOOTPRINT_FILES_MAX
                },
            );
            let (changes, others) = read.map_err(refused)?;
            check_size(count, 0)?;
            all.skipped.extend(others.into_iter().chain(of_other_types));
            all.apply(changes);
            Ok(all)
        })
        .await
    }

    pub(crate) fn of(root: &Path, exclude: &ExcludedFiles, changes: Vec<FileChange>) -> Self {
        let mut all = Self {
            files: BTreeMap::new(),
            commits: Arc::default(),
            root: root.to_owned(),
            excluded: exclude.clone(),
            skipped: BTreeSet::new(),
        };
        all.apply(changes);
        all
    }

    /// Puts later changes on top.
    pub(crate) fn apply(&mut self, changes: Vec<FileChange>) {
        for FileChange {
            path,
            before,
            after,
        } in changes
        {
            let before = self
                .files
                .remove(&path)
                .map_or(before, |it| Arc::unwrap_or_clone(it).before);
            if before == after || !self.is_included(&path) {
                continue;
            }
            if before
                .iter()
                .chain(&after)
                .any(|it| it.len() > FOOTPRINT_TEXT_BYTES_MAX)
                || !self.counts(&path)
            {
                self.skipped.insert(path);
                continue;
            }
            let hash = |text: &Option<String>| {
                text.as_deref()
                    .map(aiex_tool_calls::content_hash)
                    .unwrap_or_default()
            };
            let mut versions = self
                .commits
                .versions
                .get(&path)
                .cloned()
                .unwrap_or_default();
            let read = versions.len();
            versions.retain(|it| it.len() <= FOOTPRINT_TEXT_BYTES_MAX);
            versions.truncate(aiex_proto::conflicts::FOOTPRINT_VERSIONS_MAX);
            let mut digest = format!(
                "{:.16}-{:.16}-{}",
                hash(&before),
                hash(&after),
                versions.len()
            );
            if versions.len() < read || self.commits.lacking_versions.contains(&path) {
                digest.push_str(PARTIAL_HISTORY_SUFFIX);
            }
            self.files.insert(
                path.clone(),
                Arc::new(FootprintEntry {
                    path,
                    digest,
                    before,
                    after,
                    versions,
                }),
            );
        }
    }

    /// Sends the texts of `wanted` and those that the node asks for, so files that the policy closes never leave this machine.
    ///
    /// # Errors
    /// What the cluster refused; too many changes.
    pub async fn report(
        &self,
        client: &Client,
        mut request: ReportFootprintRequest,
        mut wanted: BTreeSet<String>,
    ) -> Result<ConflictReport, Error> {
        let texts = self
            .files
            .values()
            .flat_map(|it| it.before.iter().chain(&it.after).chain(&it.versions));
        check_size(self.files.len(), texts.map(String::len).sum())?;
        request.branch.clone_from(&self.commits.branch);
        request
            .open_branches
            .clone_from(&self.commits.open_branches);
        for _ in 0..ROUNDS_MAX {
            request.files = Vec::from_iter(self.files.values().map(|it| {
                if wanted.contains(&it.path) {
                    FootprintEntry::clone(it)
                } else {
                    FootprintEntry {
                        path: it.path.clone(),
                        digest: it.digest.clone(),
                        ..Default::default()
                    }
                }
            }));
            let reply = or_unsupported(client.report_footprint(request.clone()).await)?;
            if reply.missing_paths.is_empty() {
                return Ok(self.with_omissions(reply));
            }
            wanted.extend(reply.missing_paths);
        }
        Err(Error::refused(
            ErrorCode::Unavailable,
            "another aiex process is reporting this working tree's changes for conflict detection",
            "try again",
        ))
    }

    /// Adds to a node's report what that was never sent.
    pub fn with_omissions(&self, report: ConflictReport) -> ConflictReport {
        let partial = self
            .files
            .values()
            .filter(|file| file.digest.ends_with(PARTIAL_HISTORY_SUFFIX));
        ConflictReport {
            skipped_paths: self.skipped.iter().cloned().collect(),
            partial_histories: partial.map(|file| file.path.clone()).collect(),
            ..report
        }
    }

    fn counts(&self, path: &str) -> bool {
        (is_source(path) || OTHER_ENDINGS.iter().any(|it| path.ends_with(it)))
            && self.is_included(path)
    }

    fn is_included(&self, path: &str) -> bool {
        let mut folders = path.match_indices('/').map(|(at, _)| &path[..at]);
        !folders.any(|part| is_fetched_or_built(&self.root.join(part), !part.contains('/')))
            && !self.excluded.covers(Path::new(path))
    }
}

/// The remark on files whose earlier versions a report lacks, if it compared anything.
pub fn partial_histories(report: &ConflictReport) -> Option<String> {
    (report.compared_trees > 0 && !report.partial_histories.is_empty()).then(|| {
        format!(
            "this branch has more file versions than are compared, so commits that it shares with another may show as conflicts in: {}",
            aiex_checkpoints::named(&report.partial_histories)
        )
    })
}

/// Turns the refusal of a node of an earlier release into a report that says so.
///
/// # Errors
/// Any other refusal.
pub fn or_unsupported(
    reply: Result<ConflictReport, aiex_client::Error>,
) -> Result<ConflictReport, Error> {
    match reply {
        Err(error)
            if error.code == ErrorCode::NotFound && error.message.contains("aiex.v1.Conflicts") =>
        {
            Ok(ConflictReport {
                not_checked: "conflict detection needs nodes of version 0.3.0 or later".to_owned(),
                ..Default::default()
            })
        }
        reply => Ok(reply?),
    }
}

fn check_size(files: usize, bytes: usize) -> Result<(), Error> {
    if files <= FOOTPRINT_FILES_MAX && bytes <= FOOTPRINT_BYTES_MAX {
        return Ok(());
    }
    Err(Error::refused(
        ErrorCode::LimitReached,
        format!(
            "{files} files have changes that are not merged; the limits are {FOOTPRINT_FILES_MAX} files and {} MiB",
            FOOTPRINT_BYTES_MAX >> 20
        ),
        "fetch the remote, or list generated files under exclude in .aiex.toml",
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_lacks_versions_is_named_when_there_is_other_work() {
        let mut changes =
            UnmergedChanges::of(Path::new("/shop"), &ExcludedFiles::default(), Vec::new());
        let versions = |path: &str, count: usize| (path.to_owned(), vec![String::new(); count]);
        changes.commits = Arc::new(aiex_tools::UnmergedCommits {
            versions: [versions("a.ex", 16), versions("b.ex", 17)].into(),
            lacking_versions: ["c.ex", "unchanged.ex"].map(str::to_owned).into(),
            ..Default::default()
        });
        let added = |path: &str| FileChange {
            path: path.to_owned(),
            before: None,
            after: Some("new".to_owned()),
        };
        changes.apply(["a.ex", "b.ex", "c.ex"].map(added).into());
        let [alone, compared] = [0, 1].map(|compared_trees| {
            partial_histories(&changes.with_omissions(ConflictReport {
                compared_trees,
                ..Default::default()
            }))
        });
        assert_eq!(alone, None);
        assert!(compared.unwrap().ends_with(": b.ex, c.ex"));
    }
}
