//! Replaces a file durably and as a whole: a crash leaves the old content or the new one.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// For a file with one writer. A crash may leave a file with the extension `new`, which the next call reuses.
///
/// # Errors
/// The disk's.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let unfinished = path.with_extension("new");
    write(&File::create(&unfinished)?, bytes)?;
    fs::rename(unfinished, path)?;
    sync_directory_of(path)
}

/// Gives the file mode 0600. Several processes may write at once; the last one wins.
///
/// # Errors
/// The disk's.
pub fn replace_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    // `NamedTempFile::new_in` would put the temporary name into its error
    let create = |path: &Path| {
        File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(path)
    };
    let unfinished = tempfile::Builder::new().make_in(path.with_file_name("."), create)?;
    write(unfinished.as_file(), bytes)?;
    unfinished.persist(path)?;
    sync_directory_of(path)
}

fn write(mut file: &File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes)?;
    file.sync_all()
}

/// A rename is durable only once its directory is. Some network file systems cannot sync one.
fn sync_directory_of(path: &Path) -> io::Result<()> {
    match File::open(path.with_file_name("."))?.sync_all() {
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidInput | ErrorKind::Unsupported
            ) =>
        {
            Ok(())
        }
        synced => synced,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn a_reader_keeps_the_old_content_and_no_other_file_stays() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let path = directory.path().join("state");
        fs::write(path.with_extension("new"), "left by a crash")?;
        replace(&path, b"one")?;
        let reader = File::open(&path)?;
        replace_private(&path, b"two")?;
        assert_eq!(io::read_to_string(reader)?, "one");
        assert_eq!(fs::read(&path)?, b"two");
        assert_eq!(path.metadata()?.permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(&directory)?.count(), 1);
        Ok(())
    }
}
