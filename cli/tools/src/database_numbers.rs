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

/// The number of the checkout at `root`: the one that it has, or else a free one.
///
/// # Errors
/// When the directory cannot be used, or every number belongs to a checkout that still exists.
pub(crate) fn number_of(root: &Path, directory: Option<&Path>) -> Result<u32> {
    let path = root.to_string_lossy();
    let Some(directory) = directory else {
        return Ok(FIRST + place_of(&[&path]));
    };
    // colleagues may share a database server and have their checkouts at one path, such as `/workspace`
    let system = rustix::system::uname();
    let (host, user) = (
        system.nodename().to_string_lossy(),
        directory.to_string_lossy(),
    );
    let start = place_of(&[&path, &host, &user]);
    let numbers = (start..start + COUNT).map(|place| FIRST + place % COUNT);
    let _lock = Lock::wait(&directory.join("lock"))?;
    let number = held_by(root, directory)
        .and_then(|held| held.map_or_else(|| claim(root, directory, numbers), Ok));
    number.map_err(|error| {
        let attempt = format!("numbering the test database in {}", directory.display());
        Error::io(attempt, error)
    })
}

fn place_of(parts: &[&str]) -> u32 {
    u32::from_str_radix(&parts_hash(parts)[..7], 16).unwrap_or(0) % COUNT
}

/// A checkout keeps its number when the machine gets another name.
fn held_by(root: &Path, directory: &Path) -> io::Result<Option<u32>> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if let Ok(number) = entry.file_name().to_string_lossy().parse()
            && fs::read(entry.path())? == root.as_os_str().as_bytes()
        {
            return Ok(Some(number));
        }
    }
    Ok(None)
}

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
    fn users_with_a_checkout_at_one_path_do_not_all_get_one_number() {
        let homes = [(); 4].map(|()| tempfile::tempdir().unwrap());
        let number = |home: &tempfile::TempDir| number_of(Path::new("/shop"), Some(home.path()));
        let numbers = homes.each_ref().map(|home| number(home).unwrap());
        assert_ne!(numbers, [numbers[0]; 4]);
        assert_eq!(numbers, homes.each_ref().map(|home| number(home).unwrap()));
    }

    #[test]
    fn a_checkout_keeps_the_number_that_it_has() {
        let directory = tempfile::tempdir().unwrap();
        fs::write(directory.path().join("4711"), "/shop").unwrap();
        let number = number_of(Path::new("/shop"), Some(directory.path()));
        assert_eq!(number.unwrap(), 4711);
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
