//! Builds the base of a verdict from a commit, including the commit's submodules.
//!
//! A failure that the base has, too, does not count against a change. So the base is called whole only if every file
//! that differs could be rebuilt exactly as it was.

use std::collections::{BTreeMap, BTreeSet};

use aiex_checkpoints::Overlay;

use super::{exchange::Exchange, read_git::ProjectGit};
use crate::{BaseTree, error::Result};

/// Submodules that are nested more deeply are not read, which makes the base incomplete.
const SUBMODULE_DEPTH_MAX: usize = 8;

/// Collects the base's files from the project's repository and from its submodules.
struct BaseBuilder<'b> {
    git: &'b ProjectGit<'b>,
    files: Overlay,
    is_whole: bool,
}

impl ProjectGit<'_> {
    /// Returns the tree of the commit at which `HEAD` parted from `base`.
    ///
    /// # Errors
    /// As [`Self::changes_since`].
    pub fn base_since(&self, base: &str) -> Result<BaseTree> {
        let mut builder = BaseBuilder {
            git: self,
            files: Overlay::new(),
            is_whole: true,
        };

        builder.add_repository(&self.export_changed("", base)?, "", 0);

        Ok(BaseTree {
            is_whole: builder.is_whole,
            ..BaseTree::whole(builder.files)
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
                .then(|| self.git.export_changed(&folder, commit).ok())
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
