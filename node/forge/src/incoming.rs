//! Puts a task's unpublished changes on top of what others have pushed, and writes their changes into its files.

use crate::commit::commit_tree;
use crate::git::{ScratchGit, filtered, path_from, records, run_with_limit, terminated, text};
use crate::target::TARGET;
use crate::tree::SUBMODULE_MODE;
use crate::{BranchPlan, BranchSite, Error, Footing, ForgeRepository};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The name of the others' side in conflict markers.
const PUSHED: &str = "pushed";

/// The task's files and the branch together.
#[derive(Debug)]
pub struct Combined {
    /// Git's tree of both, with markers in the conflicts.
    pub tree: String,
    /// Relative to the project.
    pub conflicts: Vec<String>,
    /// The commit to push; `None` if the branch has changes that the task lacks.
    pub commit: Option<String>,
}

/// A worker's files, about to get Git's changes.
#[derive(Debug)]
pub struct IncomingWork<'a> {
    pub directory: &'a Path,
    pub subdirectory: &'a str,
    /// They come from a checkout, where Git's filters had run.
    pub is_smudged: bool,
}

impl ForgeRepository {
    /// `own` is the commit of the task's files on `from`. They are to stand on `to`.
    pub fn combine(
        &self,
        git_dir: &Path,
        (site, plan): (&BranchSite, &BranchPlan),
        [from, to]: [&Footing; 2],
        own: &str,
    ) -> Result<Combined, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let delivered = if site.delivered == from.commit {
            &from.files
        } else {
            &site.delivered
        };
        let [base, ours, theirs] = [
            git.tree_of(delivered)?,
            git.tree_of(own)?,
            git.tree_of(&to.files)?,
        ];
        let (tree, mut conflicts) = match () {
            () if base == theirs || ours == theirs => (ours.clone(), Vec::new()),
            () if base == ours => (theirs.clone(), Vec::new()),
            () => {
                let [task, pushed] =
                    [&ours, &theirs].map(|it| commit_tree(&git, plan, it, &[delivered], "Side"));
                merge_commits(&git, [&task?, &pushed?], PUSHED)?
            }
        };
        // a conflict without markers is told once, and the others until they are resolved
        let open = to.conflicts.iter().filter(|it| {
            has_marker(&git, &tree, it, TARGET)
                || !from.conflicts.contains(it) && !has_marker(&git, &theirs, it, TARGET)
        });
        conflicts.extend(open.cloned());
        conflicts.sort();
        conflicts.dedup();
        let new = |parents: &[&str]| commit_tree(&git, plan, &tree, parents, &plan.done.message);
        let commit = match to.base.as_ref().filter(|_| to.merged_tree.is_some()) {
            _ if tree != ours || !conflicts.is_empty() => None,
            Some(base) => Some(new(&[&to.commit, base])?),
            None if to.commit == plan.base_commit => Some(own.to_owned()),
            None if tree == theirs => Some(to.commit.clone()),
            None => Some(new(&[&to.commit])?),
        };
        let in_project = |it: &PathBuf| {
            it.strip_prefix(&plan.subdirectory)
                .unwrap_or(it)
                .display()
                .to_string()
        };
        Ok(Combined {
            tree,
            conflicts: conflicts.iter().map(in_project).collect(),
            commit,
        })
    }

    /// Makes the changes between two commits or trees. Gives the paths that it changed, and those that it cannot.
    pub fn carry(
        &self,
        git_dir: &Path,
        [from, to]: [&str; 2],
        work: &IncomingWork,
    ) -> Result<[BTreeSet<PathBuf>; 2], Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let scope = if work.subdirectory.is_empty() {
            "--no-relative".to_owned()
        } else {
            format!("--relative={}/", work.subdirectory)
        };
        let listed = git.local(&["diff-tree", "-r", "-z", "--no-renames", &scope, from, to])?;
        let fields = Vec::from_iter(records(&listed));
        let changes = Vec::from_iter(
            fields
                .as_chunks()
                .0
                .iter()
                .map(|[change, path]| (text(change), path_from(path))),
        );
        git.local(&["read-tree", to])?;
        let in_repository = |path: &Path| Path::new(work.subdirectory).join(path);
        let asked = Vec::from_iter(
            changes
                .iter()
                .filter(|_| work.is_smudged)
                .map(|it| in_repository(&it.1)),
        );
        let with_filter = BTreeSet::from_iter(filtered(&git.run(
            &mut git.command(&["check-attr", "--cached", "-z", "--stdin", "filter"]),
            &terminated(&asked),
        )?));
        let (kept, made): (Vec<_>, Vec<_>) = changes.into_iter().partition(|(change, path)| {
            change.split([':', ' ']).any(|it| it == SUBMODULE_MODE)
                || with_filter.contains(&in_repository(path))
        });
        let index_of = |side: usize| {
            let entries = made.iter().flat_map(|(change, path)| {
                let field = |at| change.split([':', ' ']).nth(at).unwrap_or_default();
                [
                    format!("{} {}\t", field(1 + side), field(3 + side)).into_bytes(),
                    terminated([path]),
                ]
                .concat()
            });
            git.local(&["read-tree", "--empty"])?;
            git.run(
                &mut git.command(&["update-index", "-z", "--index-info"]),
                &Vec::from_iter(entries),
            )?;
            git.local(&["write-tree"]).map(|it| text(&it))
        };
        let after = index_of(1)?;
        index_of(0)?;
        git.in_tree(work.directory, &["read-tree", "--reset", "-u", &after], [])?;
        Ok([made, kept].map(|it| it.into_iter().map(|it| it.1).collect()))
    }

    /// The files of a commit below the project, and its submodules.
    pub fn files_of(
        &self,
        git_dir: &Path,
        commit: &str,
        subdirectory: &str,
    ) -> Result<BTreeSet<PathBuf>, Error> {
        let listed = ScratchGit::open(self, git_dir)?.local(&[
            "ls-tree",
            "-r",
            "-z",
            "--name-only",
            commit,
        ])?;
        Ok(records(&listed)
            .filter_map(|it| Some(path_from(it).strip_prefix(subdirectory).ok()?.to_owned()))
            .collect())
    }
}

/// Gives the tree and the paths with conflicts. In their markers, the first side is `task` and the second `other`.
pub(crate) fn merge_commits(
    git: &ScratchGit,
    commits: [&str; 2],
    other: &str,
) -> Result<(String, Vec<PathBuf>), Error> {
    let references = ["task", other].map(|it| format!("refs/heads/{it}"));
    for (name, commit) in references.iter().zip(commits) {
        git.local(&["update-ref", name, commit])?;
    }
    let output = run_with_limit(
        &mut git.command(&[
            "merge-tree",
            "--write-tree",
            "--name-only",
            "--no-messages",
            "-z",
            "task",
            other,
        ]),
        &[],
        &git.directory,
    )?;
    // a fetch must not offer them to the forge
    for name in &references {
        git.local(&["update-ref", "-d", name])?;
    }
    let mut fields = records(&output.stdout);
    let tree = fields
        .next()
        .filter(|_| matches!(output.status.code(), Some(0 | 1)))
        .ok_or_else(|| {
            Error::refused(format!(
                "cannot merge the commits of others, which needs Git 2.38 or later: {:.300}",
                text(&output.stderr)
            ))
        })?;
    let paths = Vec::from_iter(fields.map(path_from));
    Ok((
        prefer_pushed(git, [&text(tree), commits[1]], other, &paths)?,
        paths,
    ))
}

fn has_marker(git: &ScratchGit, tree: &str, path: &Path, side: &str) -> bool {
    git.local(&["cat-file", "blob", &format!("{tree}:{}", path.display())])
        .is_ok_and(|it| text(&it).contains(&format!(">>>>>>> {side}")))
}

/// Where a conflict has no markers, as in a binary or a deleted file, Git keeps ours. That would undo the others' change.
fn prefer_pushed(
    git: &ScratchGit,
    [merged, pushed]: [&str; 2],
    side: &str,
    conflicts: &[PathBuf],
) -> Result<String, Error> {
    git.local(&["read-tree", merged])?;
    for path in conflicts {
        if !has_marker(git, merged, path, side) {
            let path = path.to_string_lossy();
            let entries = [
                format!("{}\t{path}\0", crate::tree::NO_ENTRY).into_bytes(),
                git.local(&[
                    "--literal-pathspecs",
                    "ls-tree",
                    "-r",
                    "-z",
                    pushed,
                    "--",
                    &path,
                ])?,
            ];
            git.run(
                &mut git.command(&["update-index", "-z", "--index-info"]),
                &entries.concat(),
            )?;
        }
    }
    Ok(text(&git.local(&["write-tree"])?))
}
