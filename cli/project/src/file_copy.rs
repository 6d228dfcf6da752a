//! Copies that keep times, which Mix compares.

use std::{
    fs::{self, File, FileTimes},
    io,
    path::{Component, Path, PathBuf},
};

use crate::{ProjectError, Root, WorkspacePath, error::Result, listing::names};

/// Bytes of one copy of a tree.
pub const COPY_BYTES_MAX: u64 = 1 << 30;

/// Gives the number of bytes. The target must not exist.
pub fn copy_file(source: &mut File, target: &Path) -> io::Result<u64> {
    if let Some(parent) = target.parent() {
        fs::create_dir_all(parent)?;
    }
    let mut copied = File::create_new(target)?;
    let bytes = io::copy(source, &mut copied)?;
    let meta = source.metadata()?;
    copied.set_permissions(meta.permissions())?;
    copied.set_times(FileTimes::new().set_modified(meta.modified()?))?;
    Ok(bytes)
}

/// Copies a directory without following a link; `relink` says what each link of the copy holds.
pub fn copy_tree(
    root: &Root,
    from: &WorkspacePath,
    to: &Path,
    relink: &dyn Fn(&WorkspacePath, PathBuf) -> PathBuf,
    bytes: &mut u64,
) -> Result<()> {
    let failed = |error| ProjectError::io(format!("copying {from}"), error);
    root.open_directory(from)?;
    let place = root.location().join(from.as_str());
    fs::create_dir(to).map_err(failed)?;
    for name in names(&place) {
        let (source, target) = (from.child(&name), to.join(&name));
        if let Ok(link) = fs::read_link(place.join(&name)) {
            std::os::unix::fs::symlink(relink(&source, link), target).map_err(failed)?;
        } else if root.kind(&source)?.is_dir() {
            copy_tree(root, &source, &target, relink, bytes)?;
        } else {
            *bytes +=
                copy_file(&mut File::from(root.open_file(&source)?), &target).map_err(failed)?;
        }
        if *bytes > COPY_BYTES_MAX {
            return Err(failed(io::Error::other("it is larger than 1 GiB")));
        }
    }
    Ok(())
}

/// What a link at one absolute path holds to lead to another. It also does so where a container shows both elsewhere.
pub fn relative_link(link: &Path, target: &Path) -> PathBuf {
    let above = link.ancestors().skip(1).enumerate();
    let mut ways = above.filter_map(|(levels, it)| Some((levels, target.strip_prefix(it).ok()?)));
    ways.next().map_or(target.to_owned(), |(levels, rest)| {
        Path::new(&"../".repeat(levels)).join(rest)
    })
}

/// Without `..`, by the text alone.
pub fn resolved(path: &Path) -> PathBuf {
    let mut resolved = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            resolved.pop();
        } else {
            resolved.push(component);
        }
    }
    resolved
}
