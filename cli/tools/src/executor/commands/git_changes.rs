//! What differs between a commit and the working tree, with whole texts: for a review.

use std::collections::BTreeSet;

use aiex_checkpoints::Blob;
use aiex_project::{ProjectError, WorkspacePath};

use super::{
    exchange::Exchange,
    read_git::{ProjectGit, output_of},
};
use crate::{FileChange, UnmergedCommits, error::Result, git_query};

const SCRIPT: &str = include_str!("git_changes.sh");
const STAGED: &str = r#"names() { git diff -z --name-only --no-renames --relative --ignore-submodules=all "$@"; }
names --cached >"$1/staged" && names >"$1/unstaged""#;

const VERSIONS_MAX: usize = 400;

impl ProjectGit<'_> {
    /// # Errors
    /// Without a repository or a sandbox.
    pub fn unmerged_commits(&self) -> Result<UnmergedCommits> {
        let (finished, exchange) = self.run_git_script(
            self.git_job()?,
            include_str!("git_branch.sh"),
            vec![VERSIONS_MAX.to_string()],
        )?;
        output_of(finished)?;
        let [base, open, versions] =
            ["base", "open", "versions"].map(|it| exchange.text(it).unwrap_or_default());
        let (base, branch) = base
            .split_once(' ')
            .map(|it| (it.0.to_owned(), it.1.to_owned()))
            .unzip();
        let mut all = UnmergedCommits {
            base,
            branch: branch.unwrap_or_default(),
            open_branches: open.lines().map(str::to_owned).collect(),
            ..Default::default()
        };
        // Git counts bytes, and a version need not be UTF-8
        let texts = match exchange.blob("texts") {
            Some(Blob::File { bytes, .. }) => bytes,
            Some(Blob::Link(_)) | None => Vec::new(),
        };
        let mut rest = texts.as_slice();
        for (_, path) in versions.lines().filter_map(|it| it.split_once('\t')) {
            let Some((text, more)) = first_object(rest) else {
                all.lacking_versions.insert(path.to_owned());
                continue;
            };
            all.versions
                .entry(path.to_owned())
                .or_default()
                .push(String::from_utf8_lossy(text).into_owned());
            rest = more;
        }
        Ok(all)
    }

    /// Gives the changes since `HEAD` parted from `base`, untracked files included, and the paths of those that are no text
    /// or have the same text. Reads only the paths that are wanted.
    ///
    /// # Errors
    /// Without a repository or a sandbox, and what Git says of `base`.
    pub fn changes_since(
        &self,
        base: &str,
        mut is_wanted: impl FnMut(&str) -> bool,
    ) -> Result<(Vec<FileChange>, Vec<String>)> {
        let exchange = self.export_changed("", base)?;
        let lists = ["new", "old", "removed"].map(|it| exchange.text(it).unwrap_or_default());
        let [new, old, removed] = lists
            .each_ref()
            .map(|it| BTreeSet::from_iter(it.split_terminator('\0')));
        let prefix = exchange.text("prefix").unwrap_or_default();
        let (mut changes, mut others) = (Vec::new(), Vec::new());
        for path in old.union(&new).copied().filter(|it| is_wanted(it)) {
            let before = exchange.text(&format!("before/{}{path}", prefix.trim_end_matches('\n')));
            let is_text = before
                .as_ref()
                .map_or(!old.contains(path), |it| !it.contains('\0'));
            let after = WorkspacePath::parse(path)
                .and_then(|it| self.tools.workspace.project().read_text(&it));
            let after = match after {
                // it may still be there, ignored
                _ if is_text && removed.contains(path) && !new.contains(path) => None,
                Ok(file) if is_text => Some(file.content),
                Err(ProjectError::Missing { .. }) if is_text => None,
                _ => {
                    others.push(path.to_owned());
                    continue;
                }
            };
            let path = path.to_owned();
            if before == after {
                others.extend((after.is_some() && !removed.contains(&*path)).then_some(path));
            } else {
                changes.push(FileChange {
                    path,
                    before,
                    after,
                });
            }
        }
        Ok((changes, others))
    }

    /// Runs `git_changes.sh` in the project, or in one of its submodules if `submodule` is not empty.
    pub(super) fn export_changed(&self, submodule: &str, base: &str) -> Result<Exchange> {
        let own = self.own_directories_in_project();
        let own_inside = own.iter().filter_map(|path| path.strip_prefix(submodule));

        // The script has its own `--`, which is the first of these words.
        let pathspecs = git_query::pathspecs("", own_inside).into_iter().skip(1);
        let words = [submodule, base].map(str::to_owned).into_iter();
        let words = words.chain(pathspecs).collect();

        let (finished, exchange) = self.run_git_script(self.personal_git()?.job, SCRIPT, words)?;
        output_of(finished)?;
        Ok(exchange)
    }

    /// The files whose staged change is not what the working tree has.
    ///
    /// # Errors
    /// Without a repository or a sandbox.
    pub fn partly_staged(&self) -> Result<Vec<String>> {
        let (finished, exchange) =
            self.run_git_script(self.personal_git()?.job, STAGED, Vec::new())?;
        output_of(finished)?;
        let lists = ["staged", "unstaged"].map(|it| exchange.text(it).unwrap_or_default());
        let [staged, unstaged] = lists
            .each_ref()
            .map(|it| BTreeSet::from_iter(it.split_terminator('\0')));
        Ok(staged
            .intersection(&unstaged)
            .map(|it| (*it).to_owned())
            .collect())
    }
}

/// Splits the output of `git cat-file --batch='%(objectsize)'` after its first object, if that is whole.
fn first_object(batch: &[u8]) -> Option<(&[u8], &[u8])> {
    let batch = batch.trim_ascii_start();
    let line_end = batch.iter().position(|byte| *byte == b'\n')?;
    let size: usize = str::from_utf8(&batch[..line_end]).ok()?.parse().ok()?;
    batch[line_end + 1..].split_at_checked(size)
}
