//! Puts a task's unpublished changes on top of what others have pushed, and writes their changes into its files.

use crate::commit::commit_tree;
use crate::git::{ScratchGit, filtered, path_from, records, run_with_limit, terminated, text};
use crate::tree::SUBMODULE_MODE;
use crate::{BranchPlan, BranchSite, Error, ForgeRepository};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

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
    /// `own` is the commit of the task's files on the plan's base.
    pub fn combine(
        &self,
        git_dir: &Path,
        site: &BranchSite,
        plan: &BranchPlan,
        own: &str,
    ) -> Result<Combined, Error> {
        let git = ScratchGit::open(self, git_dir)?;
        let [base, ours, theirs] = [
            git.tree_of(&site.delivered)?,
            git.tree_of(own)?,
            git.tree_of(&site.onto)?,
        ];
        let (tree, conflicts) = match () {
            () if base == theirs || ours == theirs => (ours.clone(), Vec::new()),
            () if base == ours => (theirs.clone(), Vec::new()),
            () => merge(&git, plan, &site.delivered, [&ours, &theirs])?,
        };
        let commit = match () {
            () if tree != ours || !conflicts.is_empty() => None,
            () if site.onto == plan.base_commit => Some(own.to_owned()),
            () if tree == theirs => Some(site.onto.clone()),
            () => Some(commit_tree(
                &git,
                plan,
                &tree,
                &site.onto,
                &plan.done.message,
            )?),
        };
        Ok(Combined {
            tree,
            conflicts,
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

/// The two names are those in conflict markers.
fn merge(
    git: &ScratchGit,
    plan: &BranchPlan,
    base: &str,
    trees: [&str; 2],
) -> Result<(String, Vec<String>), Error> {
    for (name, tree) in ["task", "pushed"].into_iter().zip(trees) {
        git.local(&[
            "update-ref",
            &format!("refs/heads/{name}"),
            &commit_tree(git, plan, tree, base, name)?,
        ])?;
    }
    let output = run_with_limit(
        &mut git.command(&[
            "merge-tree",
            "--write-tree",
            "--name-only",
            "--no-messages",
            "-z",
            "task",
            "pushed",
        ]),
        &[],
        &git.directory,
    )?;
    // a fetch must not offer them to the forge
    for name in ["refs/heads/task", "refs/heads/pushed"] {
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
    let conflicts = paths.iter().map(|it| {
        it.strip_prefix(&plan.subdirectory)
            .unwrap_or(it)
            .display()
            .to_string()
    });
    Ok((
        prefer_pushed(git, [&text(tree), trees[1]], &paths)?,
        conflicts.collect(),
    ))
}

/// Where a conflict has no markers, as in a binary or a deleted file, Git keeps ours. That would undo the others' change.
fn prefer_pushed(
    git: &ScratchGit,
    [merged, pushed]: [&str; 2],
    conflicts: &[PathBuf],
) -> Result<String, Error> {
    git.local(&["read-tree", merged])?;
    for path in conflicts.iter().map(|it| it.to_string_lossy()) {
        if !git
            .local(&["cat-file", "blob", &format!("{merged}:{path}")])
            .is_ok_and(|it| text(&it).contains(">>>>>>> pushed"))
        {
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
