//! Builds the base of a verdict from a commit, including the commit's submodules.
//!
//! A failure that the base has, too, does not count against a change. So the base is called whole only if every file
//! that differs could be rebuilt exactly as it was.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use aiex_checkpoints::{BaseTree, Blob, Overlay};

use super::{BaseCommit, ChangeScope, ScriptRunner, changes::Export, lfs};
use crate::name_from;

/// Submodules that are nested more deeply are not read, which makes the base incomplete.
const SUBMODULE_DEPTH_MAX: usize = 8;

/// The tree of a commit, as far as it could be rebuilt.
#[derive(Debug)]
pub struct CommitBase {
    pub tree: BaseTree,
    /// The commands that fetch what a partial clone lacks of the base. They are to be run in the project's root.
    pub fetch_commands: Vec<String>,
}

/// Collects the base's files from a repository and from its submodules.
struct BaseBuilder<'b, R> {
    git: &'b R,
    scope: &'b ChangeScope,
    project: &'b Path,
    files: Overlay,
    is_whole: bool,
    fetch_commands: Vec<String>,
}

/// Returns the files in `scope` that differ from a commit. They are named by their paths from `project`, as in `../NOTICE`.
///
/// # Errors
/// Fails if Git does not know the commit, or cannot be run.
pub fn base_of_commit<R: ScriptRunner>(
    git: &R,
    project: &Path,
    scope: &ChangeScope,
    commit: BaseCommit<'_>,
) -> Result<CommitBase, R::Error> {
    let mut builder = BaseBuilder {
        git,
        scope,
        project,
        files: Overlay::new(),
        is_whole: true,
        fetch_commands: Vec::new(),
    };
    builder.add_repository(&Export::run(git, scope, "", commit)?, "", 0);

    Ok(CommitBase {
        fetch_commands: builder.fetch_commands,
        tree: BaseTree {
            is_whole: builder.is_whole,
            ..BaseTree::whole(builder.files)
        },
    })
}

impl<R: ScriptRunner> BaseBuilder<'_, R> {
    /// Adds one repository. `folder` is empty for the scope's own, and ends with a slash for a submodule.
    fn add_repository(&mut self, export: &Export, folder: &str, depth: usize) {
        if let Some(words) = export.fetching_words() {
            self.is_whole = false;
            self.fetch_commands.push(match folder {
                "" => format!("git {words}"),
                submodule => format!("git -C {} {words}", self.name_of(submodule, "")),
            });
        }

        for path in export.results.names("new") {
            self.files.insert(self.name_of(folder, &path), None);
        }

        let filtered = filtered_files(export);
        for path in export.results.names("old") {
            let old_version = export.old_version(&path);

            // Without its filter, Git takes a file of Git LFS for changed as soon as it has been touched.
            let is_same = |pointer: &Blob| {
                lfs::points_to(pointer, &self.scope.directory, &format!("{folder}{path}"))
            };
            if filtered.contains(&path) && old_version.as_ref().is_some_and(is_same) {
                continue;
            }

            // Filters are turned off, so Git has written the stored form of such a file, such as a pointer of Git LFS.
            self.is_whole &= old_version.is_some() && !filtered.contains(&path);
            self.files.insert(self.name_of(folder, &path), old_version);
        }

        self.add_submodules(export, folder, depth);
    }

    fn add_submodules(&mut self, export: &Export, folder: &str, depth: usize) {
        let in_base = submodule_commits(export, "submodules-before");
        let present = submodule_commits(export, "submodules-now");

        // A submodule that was added or removed cannot be put back as it was.
        self.is_whole &= in_base.keys().eq(present.keys());

        for (path, commit) in &in_base {
            if !present.contains_key(path) {
                continue;
            }

            // The export fails if the submodule lacks the base's commit, as a shallow clone does.
            let folder = format!("{folder}{path}/");
            let export = (depth < SUBMODULE_DEPTH_MAX)
                .then(|| {
                    Export::run(self.git, self.scope, &folder, BaseCommit::Exactly(commit)).ok()
                })
                .flatten();
            match export {
                Some(export) => self.add_repository(&export, &folder, depth + 1),
                None => self.is_whole = false,
            }
        }
    }

    fn name_of(&self, folder: &str, path: &str) -> String {
        let path = format!("{folder}{path}");
        name_from(self.project, &self.scope.directory.join(&path)).unwrap_or(path)
    }
}

/// Returns the changed files that are stored through a Git filter, in the base or now.
fn filtered_files(export: &Export) -> BTreeSet<String> {
    let fields = export.results.names("filters");
    let (answers, _) = fields.as_chunks();

    answers
        .iter()
        .filter(|[_path, _attribute, filter]| !["unspecified", "unset"].contains(&filter.as_str()))
        .map(|[path, ..]| path.clone())
        .collect()
}

/// Reads lines of the form `160000 COMMIT ...<tab>PATH`, and returns the commits by path.
fn submodule_commits(export: &Export, list: &str) -> BTreeMap<String, String> {
    let lines = export.results.text(list).unwrap_or_default();

    lines
        .lines()
        .filter_map(|line| {
            let (entry, path) = line.split_once('\t')?;
            Some((path.to_owned(), entry.split(' ').nth(1)?.to_owned()))
        })
        .collect()
}
