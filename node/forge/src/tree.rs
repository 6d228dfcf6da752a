//! Makes the two trees of a branch from the base commit's: with the sender's uncommitted work, then with the task's.
//!
//! A path that neither has changed keeps the base's entry, whatever the files that were sent have there (ADR 0039).

use crate::error::{HAS_FILTER, IN_SUBMODULE, refuse_any};
use crate::git::{ScratchGit, path_from, records, text};
use crate::staging::{self, StagedFiles, relative};
use crate::{BranchPlan, Error};
use aiex_contract::background::SenderCheckout;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

pub(crate) const SUBMODULE_MODE: &str = "160000";
/// The entry by which `update-index` removes a path.
pub(crate) const NO_ENTRY: &str = "0 0000000000000000000000000000000000000000";

const NOT_AS_COMMITTED: &str = "the task did not get their committed version (sparse checkout, skip-worktree or assume-unchanged)";

/// Git's index: `MODE ID` by path.
struct GitIndex(BTreeMap<PathBuf, String>);

/// Gives the ids of both trees, and the task's new files that Git ignores.
pub(crate) fn write(
    git: &ScratchGit,
    base: &str,
    plan: &BranchPlan,
) -> Result<([String; 2], Vec<PathBuf>), Error> {
    let (root, checkout) = (
        relative(Path::new(&plan.subdirectory))?,
        plan.checkout.clone().unwrap_or_default(),
    );
    if let Some(obstacle) = checkout.obstacle {
        return Err(Error {
            hint: "get the changes with `aiex take session`, and push them yourself".to_owned(),
            ..Error::refused(obstacle.cause)
        });
    }
    staging::configure(git, &checkout)?;
    git.local(&["read-tree", base])?;
    let index = GitIndex::read(git)?;
    if let Some(path) = root.ancestors().find(|it| index.0.contains_key(*it)) {
        return Err(Error::refused(format!(
            "the project is in {path:?}, which is a submodule, link or file in the base commit"
        )));
    }
    let sent = StagedFiles::new(git, &root, &plan.sent, &checkout)?;
    match plan.checkout {
        Some(_) => add_reported(git, &sent, &root, &checkout)?,
        None => add_unreported(&sent, &root, &index)?,
    }
    let first = text(&git.local(&["write-tree"])?);
    let ignored = add_task(
        git,
        &first,
        &sent,
        &StagedFiles::new(git, &root, &plan.done, &checkout)?,
    )?;
    Ok(([first, text(&git.local(&["write-tree"])?)], ignored))
}

/// Stores each file again, and holds the result against what the sender's Git stored.
fn add_reported(
    git: &ScratchGit,
    sent: &StagedFiles,
    root: &Path,
    checkout: &SenderCheckout,
) -> Result<(), Error> {
    let changes = || {
        checkout
            .changes
            .iter()
            .map(|(path, entry)| (Path::new(path), entry.as_deref()))
    };
    let set = |deleted: bool| {
        let chosen = changes().filter(|it| it.1.is_none() == deleted);
        let lines = chosen
            .map(|(path, entry)| format!("{}\t{}\0", entry.unwrap_or(NO_ENTRY), path.display()));
        git.run(
            &mut git.command(&["update-index", "-z", "--index-info"]),
            String::from_iter(lines).as_bytes(),
        )
    };
    refuse_any(
        changes().map(|it| it.0).filter(|it| !it.starts_with(root)),
        "they are outside of the project",
    )?;
    set(true)?;
    let files = || changes().filter(|it| it.1.is_some_and(|it| !it.starts_with(SUBMODULE_MODE)));
    sent.add(&files().map(|it| it.0.to_owned()).collect())?;
    let (stored, mut different) = (GitIndex::read(git)?, Vec::new());
    for (path, entry) in files() {
        if !stored.has_content(git, sent, path, entry)? {
            different.push(path);
        }
    }
    refuse_any(
        different,
        "the sender's Git stores them in a form that cannot be made here",
    )?;
    set(false).map(drop)
}

/// For a sender before 0.4.0: what differs from the base, as far as that cannot be the effect of a setting.
fn add_unreported(sent: &StagedFiles, root: &Path, base: &GitIndex) -> Result<(), Error> {
    let tracked = base
        .0
        .keys()
        .filter(|it| it.starts_with(root) && !base.is_in_submodule(it));
    refuse_any(
        tracked.filter(|it| !sent.paths.contains(*it) && !sent.leaves_out(it)),
        "aiex before 0.4.0 does not say whether they were deleted or are outside of a sparse checkout",
    )?;
    let mut paths = &sent.paths - &BTreeSet::from_iter(sent.with_filter(&sent.paths)?);
    paths.retain(|it| !base.is_in_submodule(it));
    sent.add(&paths)
}

fn add_task(
    git: &ScratchGit,
    first: &str,
    sent: &StagedFiles,
    done: &StagedFiles,
) -> Result<Vec<PathBuf>, Error> {
    let (parent, mut changed) = (GitIndex::read(git)?, done.changed_since(sent)?);
    refuse_any(
        changed.iter().filter(|it| parent.is_in_submodule(it)),
        IN_SUBMODULE,
    )?;
    let ignored = &done.ignored()? & &changed;
    changed.retain(|it| {
        !ignored.contains(it) && (done.paths.contains(it) || parent.0.contains_key(it))
    });
    refuse_any(
        [sent.with_filter(&changed)?, done.with_filter(&changed)?].concat(),
        HAS_FILTER,
    )?;
    // a change must start from the published version, or it would take the rest of the file along
    let written = &changed & &done.paths;
    refuse_any(
        written
            .iter()
            .filter(|it| sent.paths.contains(*it) && !parent.0.contains_key(*it)),
        "they are untracked, and were sent without --include-untracked",
    )?;
    refuse_copies(&written, &parent, sent, done)?;
    let above = BTreeSet::from_iter(written.iter().flat_map(|it| it.ancestors()));
    let is_in_the_way = |path: &&PathBuf| {
        above.contains(path.as_path()) || path.ancestors().any(|it| written.contains(it))
    };
    refuse_any(
        parent
            .0
            .keys()
            .filter(|it| !sent.paths.contains(*it))
            .filter(is_in_the_way),
        NOT_AS_COMMITTED,
    )?;
    sent.add(&written)?;
    let (stored, mut hidden) = (GitIndex::read(git)?, Vec::new());
    for path in &written {
        if !stored.has_content(git, sent, path, parent.0.get(path).map(String::as_str))? {
            hidden.push(path);
        }
    }
    refuse_any(hidden, NOT_AS_COMMITTED)?;
    git.local(&["read-tree", first])?;
    done.add(&changed)?;
    // `update-index` skips an unsafe name and still succeeds
    let index = GitIndex::read(git)?;
    refuse_any(
        written.iter().filter(|it| !index.0.contains_key(*it)),
        "Git does not allow their paths",
    )?;
    Ok(ignored.into_iter().collect())
}

/// A file that may not be published as it was sent may not be under another name either.
fn refuse_copies(
    written: &BTreeSet<PathBuf>,
    parent: &GitIndex,
    sent: &StagedFiles,
    done: &StagedFiles,
) -> Result<(), Error> {
    let mut by_content = BTreeMap::new();
    for path in written {
        by_content.extend(
            done.read(path)?
                .filter(|it| !it.1.trim_ascii().is_empty())
                .map(|it| (it.1, path)),
        );
    }
    let untracked = sent
        .paths
        .iter()
        .filter(|it| !parent.0.contains_key(*it) && !parent.is_in_submodule(it));
    for (originals, kind) in [
        (sent.with_filter(&sent.paths)?, "has a Git filter"),
        (
            untracked.cloned().collect(),
            "is untracked, and was sent without --include-untracked",
        ),
    ] {
        for original in originals {
            let copy = sent.read(&original)?.and_then(|it| by_content.get(&it.1));
            refuse_any(
                copy,
                &format!("the content is that of {original:?}, which {kind}"),
            )?;
        }
    }
    Ok(())
}

impl GitIndex {
    fn read(git: &ScratchGit) -> Result<Self, Error> {
        let listed = git.local(&["ls-files", "--stage", "-z"])?;
        let entries = records(&listed).filter_map(|record| {
            let (entry, path) = record.split_at(record.iter().position(|byte| *byte == b'\t')?);
            Some((path_from(&path[1..]), text(entry.strip_suffix(b" 0")?)))
        });
        Ok(Self(entries.collect()))
    }

    fn is_in_submodule(&self, path: &Path) -> bool {
        path.ancestors()
            .filter_map(|it| self.0.get(it))
            .any(|it| it.starts_with(SUBMODULE_MODE))
    }

    /// True when a file that was just added has an entry's content: converted, or as it is, if it was stored under earlier rules.
    fn has_content(
        &self,
        git: &ScratchGit,
        files: &StagedFiles,
        path: &Path,
        entry: Option<&str>,
    ) -> Result<bool, Error> {
        let [stored, wanted] =
            [self.0.get(path).map(String::as_str), entry].map(|it| it?.split(' ').nth(1));
        if stored == wanted {
            return Ok(true);
        }
        let Some((_, bytes)) = files.read(path)? else {
            return Ok(false);
        };
        let id = git.run(&mut git.command(&["hash-object", "-w", "--stdin"]), &bytes)?;
        Ok(wanted == Some(&text(&id)))
    }
}
