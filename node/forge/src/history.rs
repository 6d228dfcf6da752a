//! Git's recent history as three files, and a shallow repository made of them. No settings, hooks or remotes travel.

use crate::git::{ScratchGit, check_object_id, run_with_limit, text};
use crate::{Error, ForgeRepository};
use aiex_project_files::InstalledGit;
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

pub(crate) const COMMITS_MAX: usize = 100;
/// A larger history goes without the files' contents.
const BYTES_MAX: u64 = 128 << 20;
pub const FILES: [&str; 3] = ["pack", "shallow", "tags"];

/// Writes [`FILES`] from a person's checkout.
pub fn of_checkout(
    root: &Path,
    commit: &str,
    has_contents: bool,
    into: &Path,
) -> Result<(), Error> {
    let git = installed(root)?;
    let tags = run(
        git.command(root),
        &["show-ref", "--tags", "--dereference"],
        &[],
        into,
    )
    .unwrap_or_default();
    pack(
        &|| git.command(root),
        commit,
        has_contents,
        &text(&tags),
        into,
    )
}

/// Writes [`FILES`] from a forge.
pub fn of_forge(
    repository: &ForgeRepository,
    git_dir: &Path,
    commit: &str,
    has_contents: bool,
    into: &Path,
) -> Result<(), Error> {
    let git = ScratchGit::open(repository, git_dir)?;
    git.fetch_deep(commit)?;
    pack(
        &|| git.command(&[]),
        commit,
        has_contents,
        &git.remote("read", &["ls-remote", "--tags"], &[])?,
        into,
    )
}

/// Makes `root`, which has no `.git`, a repository at `commit`. Its files stay.
pub fn install(from: &Path, commit: &str, root: &Path) -> Result<(), Error> {
    check_object_id(commit)?;
    let (program, read) = (installed(root)?, |name| {
        std::fs::read(from.join(name)).map_err(Error::file(from))
    });
    let git = |words: &[&str], input: &[u8]| run(program.command(root), words, input, from);
    git(
        &["init", "--quiet", "--template=", "--initial-branch=task"],
        &[],
    )?;
    std::fs::write(root.join(".git/shallow"), read("shallow")?).map_err(Error::file(root))?;
    git(&["index-pack", "--stdin"], &read("pack")?)?;
    git(&["update-ref", "HEAD", commit], &[])?;
    git(&["read-tree", commit], &[])?;
    git(&["update-ref", "--stdin"], &read("tags")?)?;
    // files that were not sent would show as deleted
    let missing = git(
        &["ls-files", "-z", "--deleted", "--", ":(glob)**/.aiex*"],
        &[],
    )?;
    git(
        &["update-index", "--skip-worktree", "-z", "--stdin"],
        &missing,
    )
    .map(drop)
}

/// Writes into the directory `into` a pack, with its index, of the commits, tags and trees of a repository in `project`.
/// In place of the repository's own objects, it answers `git log` and `git describe`, and holds no file's contents.
pub fn pack_without_contents(project: &Path, git_dir: &Path, into: &Path) -> Result<(), Error> {
    let program = installed(project)?;
    let git = |words: &[&str], input: &[u8]| {
        let mut command = program.command(into);
        // the working tree of a former submodule may be gone
        command.envs([("GIT_DIR", git_dir), ("GIT_WORK_TREE", into)]);
        run(command, words, input, into)
    };
    let objects = git(
        &[
            "rev-list",
            "--objects",
            "--all",
            "--filter=blob:none",
            "--filter-provided-objects",
            "--missing=allow-any",
        ],
        &[],
    )?;
    let pack = git(&["pack-objects", "--quiet", "--stdout"], &objects)?;
    let file = into.join("pack-history.pack");
    std::fs::write(&file, pack).map_err(Error::file(into))?;
    git(&["index-pack", &file.to_string_lossy()], &[]).map(drop)
}

fn pack(
    command: &dyn Fn() -> Command,
    commit: &str,
    has_contents: bool,
    tags: &str,
    into: &Path,
) -> Result<(), Error> {
    check_object_id(commit)?;
    let git = |words: &[&str], input: &[u8]| run(command(), words, input, into);
    let log = text(&git(
        &[
            "rev-list",
            "--parents",
            &format!("--max-count={COMMITS_MAX}"),
            commit,
        ],
        &[],
    )?);
    let (commits, edges) = commits_and_edges(&log);
    let shallow = String::from_iter(edges.into_iter().flat_map(|id| [id, "\n"]));
    let tags = tags
        .lines()
        .filter_map(|it| it.split_once([' ', '\t']))
        .filter(|it| commits.contains(it.0));
    let tags = String::from_iter(
        tags.flat_map(|(id, name)| ["create ", name.trim_end_matches("^{}"), " ", id, "\n"]),
    );
    let list = |option| {
        git(
            &[
                "rev-list",
                "--objects",
                "--no-walk",
                "--missing=allow-any",
                option,
                "--stdin",
            ],
            Vec::from_iter(commits.clone()).join("\n").as_bytes(),
        )
    };
    let fits = has_contents
        && list("--disk-usage")
            .is_ok_and(|it| text(&it).parse().is_ok_and(|bytes: u64| bytes <= BYTES_MAX));
    let pack = git(
        &["pack-objects", "--quiet", "--stdout"],
        &list(if fits {
            "--no-filter"
        } else {
            "--filter=blob:none"
        })?,
    )?;
    FILES
        .into_iter()
        .zip([pack, shallow.into(), tags.into()])
        .try_for_each(|(name, bytes)| std::fs::write(into.join(name), bytes))
        .map_err(Error::file(into))
}

/// The commits to send of `rev-list --parents`, and those at which the history ends.
///
/// Git hides all parents of a shallow commit, so the merge of an older branch brings that branch's tip along.
fn commits_and_edges(log: &str) -> (BTreeSet<&str>, BTreeSet<&str>) {
    let recent = BTreeSet::from_iter(log.lines().filter_map(|it| it.split(' ').next()));
    let mut edges = BTreeSet::new();
    for line in log.lines() {
        let (commit, parents) = line.split_once(' ').unwrap_or((line, ""));
        if parents.split(' ').any(|it| recent.contains(it)) {
            edges.extend(parents.split(' ').filter(|it| !recent.contains(it)));
        } else {
            edges.insert(commit);
        }
    }
    (&recent | &edges, edges)
}

fn installed(root: &Path) -> Result<InstalledGit, Error> {
    InstalledGit::find(root).ok_or_else(|| Error::refused("git is not installed"))
}

fn run(
    mut command: Command,
    words: &[&str],
    input: &[u8],
    scratch: &Path,
) -> Result<Vec<u8>, Error> {
    let output = run_with_limit(command.args(words), input, scratch)?;
    if output.status.success() {
        Ok(output.stdout)
    } else {
        Err(Error::refused(format!(
            "git {} failed: {:.300}",
            words[0],
            text(&output.stderr)
        )))
    }
}
