//! The times by which Mix tells what to compile. A source gets the time that it had in the seed only if its bytes are equal.

use crate::archive;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// Hash and time by path.
type SourceTimes = BTreeMap<String, (String, SystemTime)>;

/// Writes down the times of the tree's files, without `deps`.
pub(crate) fn record(root: &Path, to: &Path) -> io::Result<()> {
    let mut times = SourceTimes::new();
    for path in files(root)
        .into_iter()
        .filter(|it| !it.starts_with(root.join("deps")))
    {
        times.insert(
            name(root, &path),
            (hash(&path)?, path.metadata()?.modified()?),
        );
    }
    fs::write(to, serde_json::to_vec(&times)?)
}

pub(crate) fn restore(root: &Path, from: &Path) -> io::Result<()> {
    let times: SourceTimes =
        serde_json::from_slice(&fs::read(from).unwrap_or_default()).unwrap_or_default();
    for path in files(root) {
        if let Some((known, time)) = times.get(&name(root, &path))
            && *known == hash(&path)?
        {
            File::open(&path)?.set_modified(*time)?;
        }
    }
    Ok(())
}

/// Gives all files one time, or each its own, in whole seconds, as an archive keeps them.
pub(crate) fn set_all(directory: &Path, time: Option<SystemTime>) -> io::Result<()> {
    for path in files(directory) {
        let time = time.map_or_else(|| path.metadata()?.modified(), Ok)?;
        let seconds = time
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default()
            .as_secs();
        File::open(path)?.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))?;
    }
    Ok(())
}

fn files(directory: &Path) -> Vec<PathBuf> {
    if directory.ancestors().any(Path::is_symlink) {
        return Vec::new();
    }
    archive::list(directory, Path::new(""))
        .into_iter()
        .map(|it| directory.join(it))
        .filter(|it| it.symlink_metadata().is_ok_and(|it| it.is_file()))
        .collect()
}

fn name(root: &Path, path: &Path) -> String {
    format!("{:?}", path.strip_prefix(root).unwrap_or(path))
}

fn hash(path: &Path) -> io::Result<String> {
    Ok(blake3::Hasher::new()
        .update_reader(File::open(path)?)?
        .finalize()
        .to_string())
}
