//! Finds Git LFS files and refuses changes to them, because their content is not uploaded.

use crate::Error;
use crate::error::list;
use crate::git::{ScratchGit, path_from, records, text};
use crate::tree::ListedTree;
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// Gives the paths that have `filter=lfs` in the parent commit or in `work`.
pub(crate) fn paths(
    git: &ScratchGit,
    work: &Path,
    tree: &ListedTree,
) -> Result<BTreeSet<PathBuf>, Error> {
    let before = git.in_tree(
        work,
        &["check-attr", "--cached", "-z", "--stdin", "filter"],
        tree.tracked.keys(),
    )?;
    let after = git.in_tree(
        work,
        &["check-attr", "-z", "--stdin", "filter"],
        tree.sources.keys(),
    )?;
    let fields: Vec<_> = records(&before).chain(records(&after)).collect();
    Ok(fields
        .as_chunks()
        .0
        .iter()
        .filter(|[_, _, value]| *value == b"lfs")
        .map(|[path, ..]| path_from(path))
        .collect())
}

/// Accepts a file that is as in `previous`, or is the parent's pointer, or is what that points to.
pub(crate) fn check_unchanged(
    git: &ScratchGit,
    paths: BTreeSet<PathBuf>,
    tree: &ListedTree,
    previous: Option<&ListedTree>,
) -> Result<(), Error> {
    let mut changed = Vec::new();
    for path in paths {
        let now = digest(tree, &path)?;
        if let Some(previous) = previous
            && !previous.keeps(&path)
            && digest(previous, &path)? == now
        {
            continue;
        }
        if let (Some(now), Some(blob)) = (now, tree.tracked.get(&path)) {
            let pointer = git.local(&["cat-file", "blob", blob])?;
            if now == hex::encode(Sha256::digest(&pointer))
                || text(&pointer).contains(&format!("\noid sha256:{now}"))
            {
                continue;
            }
        }
        changed.push(path);
    }
    if changed.is_empty() {
        return Ok(());
    }
    Err(Error::refused(format!(
        "changes to Git LFS files cannot be published: {}",
        list(&changed)
    ))
    .with_remedy("run `aiex take session` and push them yourself; or revert them"))
}

fn digest(tree: &ListedTree, path: &Path) -> Result<Option<String>, Error> {
    tree.sources
        .get(path)
        .map(|source| sha256(source))
        .transpose()
        .map_err(Error::file(path))
}

fn sha256(source: &Path) -> io::Result<String> {
    if source.is_symlink() {
        return Ok(hex::encode(Sha256::digest(
            source.read_link()?.as_os_str().as_encoded_bytes(),
        )));
    }
    let mut file = std::fs::File::open(source)?;
    let mut hash = Sha256::new();
    let mut buffer = [0; 16 * 1024];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(hex::encode(hash.finalize())),
            count => hash.update(&buffer[..count]),
        }
    }
}
