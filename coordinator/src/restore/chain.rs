//! Finds the files that an increment builds on, by their names: `NAME.backup`, then `NAME.NUMBER-TIME.increment` from 1 on.
//!
//! Names only find the files; that they belong together is proved by their hashes.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use super::backup_error;
use crate::Error;

/// Returns the files to restore, the whole backup first and `file` last.
///
/// # Errors
/// [`Error::Backup`] with the first that is missing.
pub(super) fn files_upto(file: &Path) -> Result<Vec<PathBuf>, Error> {
    let name = file.file_name().and_then(|name| name.to_str());
    let Some((chain, last)) = name.and_then(link_of) else {
        return Ok(vec![file.to_owned()]);
    };
    let folder = file.with_file_name(".");
    let entries = fs::read_dir(&folder).map_err(|e| backup_error(&folder, &e))?;
    let names = entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut links = BTreeMap::<u32, String>::new();
    for name in names {
        if let Some((_, number)) = link_of(&name).filter(|(of, _)| *of == chain) {
            // An increment whose writer was killed is taken again, and the chain goes on from the later one.
            let known = links.entry(number).or_default();
            *known = name.max(std::mem::take(known));
        }
    }
    let whole = file.with_file_name(format!("{chain}.backup"));
    if !whole.exists() {
        let reason = "it is missing, and its increments cannot be restored without it; copy it there, or name another backup";
        return Err(backup_error(&whole, &reason));
    }
    let mut files = vec![whole];
    for number in 1..last {
        let Some(name) = links.get(&number) else {
            let missing = file.with_file_name(format!("{chain}.{number:06}-*.increment"));
            let error = backup_error(&missing, &"it is missing; copy it there");
            return Err(broken(error, files.last().map(PathBuf::as_path)));
        };
        files.push(file.with_file_name(name));
    }
    files.push(file.to_owned());
    Ok(files)
}

/// Adds to the `error` of a link that the chain can be restored up to the file before it.
pub(super) fn broken(error: Error, before: Option<&Path>) -> Error {
    match (error, before) {
        (Error::Backup { reason }, Some(before)) => Error::Backup {
            reason: format!(
                "{reason}, or restore {} instead and lose the changes made after that backup",
                before.display()
            ),
        },
        (error, _) => error,
    }
}

/// Returns the chain and the number of the increment of this name.
fn link_of(name: &str) -> Option<(&str, u32)> {
    let (chain, link) = name.strip_suffix(".increment")?.rsplit_once('.')?;
    Some((chain, link.split_once('-')?.0.parse().ok()?))
}
