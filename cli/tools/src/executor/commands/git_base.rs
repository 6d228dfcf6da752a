//! Builds the base of a verdict from a commit, including the commit's submodules.
//!
//! A failure that the base has, too, does not count against a change. So the base is called whole only if every file
//! that differs could be rebuilt exactly as it was.

use std::collections::{BTreeMap, BTreeSet};

use aiex_checkpoints::Overlay;
use aiex_project::{is_outside_name, name_from};

use super::{
    earlier_siblings::CHANGED_SIBLINGS_MAX,
    exchange::Exchange,
    git_changes::{BaseCommit, ChangeScope},
    read_git::ProjectGit,
};
use crate::{BaseTree, error::Result};

/// Submodules that are nested more deeply are not read, which makes the base incomplete.
const SUBMODULE_DEPTH_MAX: usize = 8;

/// Collects the base's files from the project's repository and from its submodules.
struct BaseBuilder<'b> {
    git: &'b ProjectGit<'b>,
    scope: &'b ChangeScope,
    files: Overlay,
    is_whole: bool,
}

impl ProjectGit<'_> {
    /// Returns the tree of the commit at which `HEAD` parted from `base`, with the files around the project.
    ///
    /// # Errors
    /// As [`Self::changes_since`].
    pub fn base_since(&self, base: &str) -> Result<BaseTree> {
        let surroundings = self.tools.surroundings();
        let top = surroundings.as_ref().map(|around| around.tree.top());
        let scope = self.scope_of(top.unwrap_or(&self.tools.config.project_root));

        let mut base = self.base_in(&scope, BaseCommit::PartedFrom(base))?;
        let can_rebuild = base.trees().all(|tree| self.can_rebuild_siblings(tree));
        base.is_whole &= can_rebuild;
        Ok(base)
    }

    /// Returns the files around the project that differ from a commit.
    pub(super) fn siblings_at(&self, commit: &str) -> Result<BaseTree> {
        let Some(surroundings) = self.tools.surroundings() else {
            return Ok(BaseTree::whole(Overlay::new()));
        };

        let mut scope = self.scope_of(surroundings.tree.top());
        scope
            .left_out
            .push(surroundings.tree.project_folder().display().to_string());
        self.base_in(&scope, BaseCommit::Exactly(commit))
    }

    /// Returns false if a run in this tree would see the present version of a changed file around the project.
    pub(super) fn can_rebuild_siblings(&self, tree: &Overlay) -> bool {
        let count = tree.keys().filter(|name| is_outside_name(name)).count();
        count == 0 || count <= CHANGED_SIBLINGS_MAX && self.tools.sandbox().can_move_mounts()
    }

    fn base_in(&self, scope: &ChangeScope, commit: BaseCommit<'_>) -> Result<BaseTree> {
        let mut builder = BaseBuilder {
            git: self,
            scope,
            files: Overlay::new(),
            is_whole: true,
        };
        builder.add_repository(&self.export_changed(scope, "", commit)?, "", 0);

        let project = &self.tools.config.project_root;
        let named = builder.files.into_iter().filter_map(|(path, blob)| {
            Some((name_from(project, &scope.directory.join(path))?, blob))
        });
        Ok(BaseTree {
            is_whole: builder.is_whole,
            ..BaseTree::whole(named.collect())
        })
    }
}

impl BaseBuilder<'_> {
    /// Adds what `git_changes.sh` exported. `folder` is empty for the project, and ends with a slash for a submodule.
    fn add_repository(&mut self, export: &Exchange, folder: &str, depth: usize) {
        for path in export.names("new") {
            self.files.insert(format!("{folder}{path}"), None);
        }

        let prefix = export.text("prefix").unwrap_or_default();
        let prefix = prefix.trim_end_matches('\n');
        for path in export.names("old") {
            let old_version = export.blob(&format!("before/{prefix}{path}"));
            self.is_whole &= old_version.is_some();
            self.files.insert(format!("{folder}{path}"), old_version);
        }

        // Filters are turned off, so Git has written the stored form of such a file, such as a pointer of Git LFS.
        self.is_whole &= !has_filtered_file(export);

        self.add_submodules(export, folder, depth);
    }

    fn add_submodules(&mut self, export: &Exchange, folder: &str, depth: usize) {
        let in_base = submodule_commits(export, "submodules-before");
        let present = submodule_commits(export, "submodules-now");

        // A submodule that was added or removed cannot be put back as it was.
        self.is_whole &= BTreeSet::from_iter(in_base.keys()) == BTreeSet::from_iter(present.keys());

        for (path, commit) in &in_base {
            if !present.contains_key(path) {
                continue;
            }

            // The export fails if the submodule lacks the base's commit, as a shallow clone does.
            let folder = format!("{folder}{path}/");
            let export = (depth < SUBMODULE_DEPTH_MAX)
                .then(|| {
                    self.git
                        .export_changed(self.scope, &folder, BaseCommit::Exactly(commit))
                        .ok()
                })
                .flatten();
            match export {
                Some(export) => self.add_repository(&export, &folder, depth + 1),
                None => self.is_whole = false,
            }
        }
    }
}

/// Returns true if one of the files that differ is stored through a Git filter, in the base or now.
fn has_filtered_file(export: &Exchange) -> bool {
    let fields = export.names("filters");
    let (answers, _) = fields.as_chunks();

    answers
        .iter()
        .any(|[_path, _attribute, filter]| !["unspecified", "unset"].contains(&filter.as_str()))
}

/// Reads lines of the form `160000 COMMIT ...<tab>PATH`, and returns the commits by path.
fn submodule_commits(export: &Exchange, list: &str) -> BTreeMap<String, String> {
    let lines = export.text(list).unwrap_or_default();

    lines
        .lines()
        .filter_map(|line| {
            let (entry, path) = line.split_once('\t')?;
            Some((path.to_owned(), entry.split(' ').nth(1)?.to_owned()))
        })
        .collect()
}
