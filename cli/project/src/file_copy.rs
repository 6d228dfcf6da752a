//! Copies files and directories. The files keep their modification times, because Mix compares those to decide what to
//! compile.

use std::{
    fs::{self, File, FileTimes},
    io,
    path::{Component, Path, PathBuf},
};

use crate::{ProjectError, Root, WorkspacePath, error::Result, listing::names};

/// The largest number of bytes that one copy of a tree may have.
pub const COPY_BYTES_MAX: u64 = 1 << 30;

/// Copies a file with its permissions and its modification time, and returns the number of bytes. The target must not
/// exist yet.
pub fn copy_file(source: &mut File, target: &Path) -> io::Result<u64> {
    if let Some(parent) = target.parent() {
        fs::create_dir_all(parent)?;
    }

    let mut copied = File::create_new(target)?;
    let bytes = io::copy(source, &mut copied)?;

    let metadata = source.metadata()?;
    copied.set_permissions(metadata.permissions())?;
    copied.set_times(FileTimes::new().set_modified(metadata.modified()?))?;
    Ok(bytes)
}

/// Copies a directory without following symbolic links, and adds the size of its files to `bytes`.
///
/// `relink` gets the path and the target of each link, and returns the target that the copied link should have. The
/// copy fails as soon as `bytes` exceeds [`COPY_BYTES_MAX`].
pub fn copy_tree(
    root: &Root,
    from: &WorkspacePath,
    to: &Path,
    relink: &dyn Fn(&WorkspacePath, PathBuf) -> PathBuf,
    bytes: &mut u64,
) -> Result<()> {
    let failed = |error| ProjectError::io(format!("copying {from}"), error);

    // Opening the directory through the root proves that no link leads to it, before we list it by its path.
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

/// Returns the relative target that makes a link at `link` lead to `target`. Both paths are absolute. A relative link
/// still works when a container shows both paths at another place.
pub fn relative_link(link: &Path, target: &Path) -> PathBuf {
    let above = link.ancestors().skip(1).enumerate();
    let mut routes =
        above.filter_map(|(levels, ancestor)| Some((levels, target.strip_prefix(ancestor).ok()?)));

    routes.next().map_or(target.to_owned(), |(levels, rest)| {
        Path::new(&"../".repeat(levels)).join(rest)
    })
}

/// Returns the path with every `..` resolved. This looks only at the text, so it does not notice symbolic links.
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
