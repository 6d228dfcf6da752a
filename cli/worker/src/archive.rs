//! Directories as compressed tar files with their times, by which Mix tells what is built. No link is followed. Blocking.

use std::fs::File;
use std::io::{self, Read as _, Seek as _};
use std::path::{Path, PathBuf};

const UNPACKED_BYTES_MAX: u64 = 4 << 30;

/// The files, directories and links at and below `top/name`, relative to `top`, in order.
pub(crate) fn list(top: &Path, name: &Path) -> Vec<PathBuf> {
    if top.join(name).is_symlink() {
        return vec![name.to_owned()];
    }
    let walk = ignore::WalkBuilder::new(top.join(name))
        .standard_filters(false)
        .sort_by_file_name(Ord::cmp)
        .build()
        .flatten();
    let plain = walk.filter(|it| {
        it.file_type()
            .is_some_and(|it| it.is_file() || it.is_dir() || it.is_symlink())
    });
    plain
        .filter_map(|it| Some(it.path().strip_prefix(top).ok()?.to_owned()))
        .collect()
}

/// Makes one archive of several directories, each with the paths to take from it.
pub(crate) fn pack(sources: &[(&Path, &[PathBuf])]) -> io::Result<File> {
    let mut archive = tar::Builder::new(zstd::Encoder::new(tempfile::tempfile()?, 1)?);
    archive.follow_symlinks(false);
    for (top, paths) in sources {
        for path in *paths {
            archive.append_path_with_name(top.join(path), path)?;
        }
    }
    let mut file = archive.into_inner()?.finish()?;
    file.rewind().map(|()| file)
}

/// Writes nothing outside of `into`.
pub(crate) fn unpack(mut file: File, into: &Path) -> io::Result<()> {
    file.rewind()?;
    tar::Archive::new(zstd::Decoder::new(file)?.take(UNPACKED_BYTES_MAX)).unpack(into)
}
