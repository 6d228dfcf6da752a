//! The numbers that set a checkout's test databases apart from all others on a server.
//!
//! The long number is part of every database's name. Its last twelve digits come from a random secret of this user on
//! this machine, so a database with that name can only be this checkout's. Its first four digits are the short number,
//! for projects that add `MIX_TEST_PARTITION` to a port. A directory that the user's checkouts share has the secret, and
//! a file for each short number in use, with its checkout's root.

use std::{
    ffi::OsStr,
    fs,
    hash::{BuildHasher as _, RandomState},
    io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use aiex_project::{Lock, clock::unique_name, digest::parts_hash};

use crate::error::{Error, Result};

const FIRST: u32 = 1_000;
const COUNT: u32 = 9_000;
/// `Aiex.OutdatedDatabases` knows this length.
const RANDOM_DIGITS: u32 = 12;
const SECRET_FILE: &str = "secret";
const MACHINE_ID_FILE: &str = "/etc/machine-id";
const PARTITION: &str = "MIX_TEST_PARTITION";

/// The numbers of one checkout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DatabaseNumbers {
    /// No other checkout of this user on this machine has it.
    pub(crate) short: u32,
    /// No other checkout has it, whoever owns that and wherever it is.
    pub(crate) long: u64,
}

impl DatabaseNumbers {
    /// Returns the numbers that the checkout at `root` has, and chooses them on the first call.
    ///
    /// # Errors
    /// When the directory cannot be used, or every short number belongs to a checkout that still exists.
    pub(crate) fn of(root: &Path, directory: &Path) -> Result<Self> {
        let _lock = Lock::wait(&directory.join("lock"))?;
        Self::choose(root, directory).map_err(|error| {
            let attempt = format!("numbering the test database in {}", directory.display());
            Error::io(attempt, error)
        })
    }

    fn choose(root: &Path, directory: &Path) -> io::Result<Self> {
        // A home directory may be shared between machines, or copied to another one.
        let machine = fs::read_to_string(MACHINE_ID_FILE).unwrap_or_default();
        let hash = parts_hash(&[&secret(directory)?, &machine, &root.to_string_lossy()]);
        let drawn = u64::from_str_radix(&hash[..16], 16).map_err(io::Error::other)?;

        let start = u32::try_from(drawn % u64::from(COUNT)).map_err(io::Error::other)?;
        let numbers = (start..start + COUNT).map(|place| FIRST + place % COUNT);
        let short =
            held_by(root, directory)?.map_or_else(|| claim(root, directory, numbers), Ok)?;

        let shift = 10_u64.pow(RANDOM_DIGITS);
        let random_part = drawn / u64::from(COUNT) % shift;
        Ok(Self {
            short,
            long: u64::from(short) * shift + random_part,
        })
    }
}

/// True when a configuration file may calculate with `MIX_TEST_PARTITION`, for which the long number would be too large.
///
/// This is a guess from the text. A wrong yes is safe, because the project's VM then adds the long number to the
/// databases' names itself.
pub(crate) fn may_calculate_with_partition(configuration: &str) -> bool {
    let converts = |text: &str| text.contains("to_integer") || text.contains("Integer.parse");
    let names_database =
        |line: &str| (line.contains("database") || line.contains("_test")) && !converts(line);

    let lines = configuration.lines().map(str::trim_start);
    let mut uses = lines.filter(|line| line.contains(PARTITION) && !line.starts_with('#'));
    converts(configuration) && !uses.all(names_database)
}

fn secret(directory: &Path) -> io::Result<String> {
    let file = directory.join(SECRET_FILE);
    match fs::read_to_string(&file) {
        Ok(secret) if !secret.trim().is_empty() => return Ok(secret),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }

    // The hasher's keys come from the system's random source.
    let secret = RandomState::new().hash_one(unique_name()).to_string();
    aiex_atomic_file::replace_private(&file, secret.as_bytes())?;
    Ok(secret)
}

/// Returns the short number that the checkout was given earlier.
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
    fn users_with_one_path_and_one_short_number_get_different_long_ones() {
        let homes = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let numbers = |home: &tempfile::TempDir| {
            fs::write(home.path().join("4711"), "/shop").unwrap();
            DatabaseNumbers::of(Path::new("/shop"), home.path()).unwrap()
        };

        let [one, other] = homes.each_ref().map(numbers);
        assert_eq!([one.short, other.short], [4711; 2]);
        assert_eq!(one.long / 10_u64.pow(RANDOM_DIGITS), 4711);
        assert_ne!(one.long, other.long);
        assert_eq!(homes.each_ref().map(numbers), [one, other]);
    }

    #[test]
    fn only_a_calculation_needs_the_short_number() {
        let port = "port: String.to_integer(System.get_env(\"PGPORT\"))";
        let read = "System.get_env(\"MIX_TEST_PARTITION\")";
        for (configuration, calculates) in [
            (
                format!("# {PARTITION}\ndatabase: \"shop#{{{read}}}\",\n{port}"),
                false,
            ),
            (format!("part = {read}\ndatabase: \"shop#{{part}}\""), false),
            (format!("port: 4002 + String.to_integer({read})"), true),
            (
                format!("part = {read}\nport: 4002 + String.to_integer(part)"),
                true,
            ),
        ] {
            assert_eq!(
                may_calculate_with_partition(&configuration),
                calculates,
                "{configuration}"
            );
        }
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
