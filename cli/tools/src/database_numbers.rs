//! The number that sets a checkout's test databases apart. It has four digits, as some projects add it to a port.
//!
//! So few numbers collide, and a directory that all checkouts share has a file for each one in use, with its checkout's root.

use std::{
    ffi::OsStr,
    fs, io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use crate::{
    digest::parts_hash,
    error::{Error, Result},
    lock::Lock,
};

const FIRST: u32 = 1_000;
const COUNT: u32 = 9_000;

/// The number of the checkout at `root`: the one that its path gives, or else the next that no other checkout has.
///
/// # Errors
/// When the directory cannot be used, or every number belongs to a checkout that still exists.
pub(crate) fn number_of(root: &Path, directory: Option<&Path>) -> Result<u32> {
    let hash = parts_hash(&[&root.display().to_string()]);
    let start = u32::from_str_radix(&hash[..7], 16).unwrap_or(0) % COUNT;
    let Some(directory) = directory else {
        return Ok(FIRST + start);
    };
    let _lock = Lock::wait(&directory.join("lock"))?;
    let numbers = (start..start + COUNT).map(|place| FIRST + place % COUNT);
    claim(root, directory, numbers).map_err(|error| {
        let attempt = format!("numbering the test database in {}", directory.display());
        Error::io(attempt, error)
    })
}

/// No file is ever removed, so the search ends at the same number each time.
fn claim(root: &Path, directory: &Path, numbers: impl Iterator<Item = u32>) -> io::Result<u32> {
    let take = |number: u32| {
        let file = directory.join(number.to_string());
        fs::write(file, root.as_os_str().as_bytes()).map(|()| number)
    };
    // the last resort, as the databases of a removed worktree may yet be dropped
    let mut abandoned = None;
    for number in numbers {
        let holder = match fs::read(directory.join(number.to_string())) {
            Ok(bytes) => PathBuf::from(OsStr::from_bytes(&bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return take(number),
            Err(error) => return Err(error),
        };
        if holder == root {
            return Ok(number);
        }
        if abandoned.is_none() && !holder.exists() {
            abandoned = Some(number);
        }
    }
    take(abandoned.ok_or_else(|| io::Error::other("every number belongs to another checkout"))?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checkouts_whose_paths_give_one_number_get_two() {
        let mut seen = std::collections::BTreeMap::new();
        let mut roots = (0..=COUNT).map(|count| PathBuf::from(format!("/shop{count}")));
        let pair = roots.find_map(|root| {
            let earlier = seen.insert(number_of(&root, None).unwrap(), root.clone())?;
            Some([earlier, root])
        });
        let pair = pair.unwrap();
        let directory = tempfile::tempdir().unwrap();
        let number = |at: usize| number_of(&pair[at], Some(directory.path())).unwrap();
        let (first, second) = (number(0), number(1));
        assert_eq!(first, number_of(&pair[0], None).unwrap());
        assert_ne!(first, second);
        assert_eq!((number(1), number(0)), (second, first));
    }

    #[test]
    fn the_number_of_a_deleted_checkout_is_taken_last() {
        let directory = tempfile::tempdir().unwrap();
        let number = |name: &str| {
            let root = directory.path().join(name);
            fs::create_dir(&root).unwrap();
            claim(&root, directory.path(), 1..=2).ok()
        };
        assert_eq!(number("a"), Some(1));
        fs::remove_dir(directory.path().join("a")).unwrap();
        assert_eq!(["b", "c", "d"].map(number), [Some(2), Some(1), None]);
    }
}
