//! A file that a stream is written into: new, private, and whole or not there at all.

use crate::error::Error;
use aiex_proto::code::ErrorCode;
use bytes::Bytes;
use std::fs::{self, File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

/// Takes a piece of a stream.
pub(super) type Write<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), Error>;

/// A time in the name of a file, so that names sort by it.
pub(super) const TIMESTAMP: &str = "%Y%m%dT%H%M%SZ";

/// Now, for the name of a file.
pub(super) fn timestamp() -> String {
    jiff::Timestamp::now().strftime(TIMESTAMP).to_string()
}

/// Makes the file at `path`, lets `fill` write it, and returns its size in bytes.
pub(super) fn write(
    path: &Path,
    fill: impl FnOnce(Write<'_>) -> Result<(), Error>,
) -> Result<usize, Error> {
    let mut file = create(path)?;
    let mut size_bytes = 0;
    let filled = fill(&mut |piece| {
        size_bytes += piece.len();
        file.write_all(piece)
            .map_err(|error| Error::file("write", path, &error))
    });
    let written = filled.and_then(|()| {
        file.sync_all()
            .map_err(|error| Error::file("write", path, &error))
    });
    if let Err(error) = written {
        // Half of it would look like the whole.
        let _may_be_gone = fs::remove_file(path);
        return Err(error);
    }
    Ok(size_bytes)
}

/// Hands what a call brings to `write`; a failure of this side ends the call and is kept in `failure`.
pub(super) fn sink<'a>(
    write: Write<'a>,
    failure: &'a mut Option<Error>,
) -> impl FnMut(Bytes) -> Result<(), aiex_client::Error> + 'a {
    move |piece| {
        write(&piece).map_err(|error| {
            *failure = Some(error);
            aiex_client::Error::new(ErrorCode::Internal, "the file cannot be written", "")
        })
    }
}

fn create(path: &Path) -> Result<File, Error> {
    let opened = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path);
    opened.map_err(|error| match error.kind() {
        std::io::ErrorKind::AlreadyExists => Error::refused(
            ErrorCode::Conflict,
            format!("{} exists", path.display()),
            "name another file, or remove this one first",
        ),
        _ => Error::file("create", path, &error),
    })
}
