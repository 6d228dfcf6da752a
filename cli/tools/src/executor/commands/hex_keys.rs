//! Where Hex keeps the person's keys, and where a job would see them.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use aiex_project::HEX_KEYS_FILE;
use aiex_sandbox::{Access, Mount};

/// As many symbolic links as Linux follows.
const LINKS_MAX: usize = 40;

/// The files that may hold them; they need not exist.
pub(super) fn files(variables: &BTreeMap<String, String>) -> impl Iterator<Item = PathBuf> {
    [
        ("HEX_HOME", ""),
        ("HOME", ".hex"),
        ("HOME", ".config/hex"),
        ("XDG_CONFIG_HOME", "hex"),
    ]
    .into_iter()
    .filter_map(|(name, below)| Some(Path::new(variables.get(name)?).join(below)))
    .map(|home| home.join(HEX_KEYS_FILE))
}

/// Where the file is or will be saved, and where that leads if it is a link.
pub(super) fn real_paths(file: PathBuf) -> impl Iterator<Item = PathBuf> {
    let target = |link: &PathBuf| real_entry(&link.parent()?.join(link.read_link().ok()?));
    std::iter::successors(real_entry(&file), target).take(LINKS_MAX)
}

/// The path in its real directory, or the first directory on the way to it that does not exist yet.
fn real_entry(path: &Path) -> Option<PathBuf> {
    path.ancestors().find_map(|entry| {
        let directory = entry.parent()?.canonicalize().ok()?;
        let name = entry.file_name()?;
        directory.is_dir().then(|| directory.join(name))
    })
}

/// The paths at which the mounts show one of `files`, which are real paths.
pub(super) fn shown_by(mounts: &[Mount], files: &[PathBuf]) -> Vec<PathBuf> {
    let mut shown = Vec::new();
    for file in files {
        for mount in mounts.iter().filter(|it| it.access == Access::Read) {
            let real = mount.from.canonicalize().ok();
            let below = real.and_then(|real| file.strip_prefix(real).ok());
            shown.extend(below.map(|below| mount.to.iter().chain(below).collect::<PathBuf>()));
        }
    }
    shown
}
