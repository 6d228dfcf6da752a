//! Reads a file that a person names: bounded, and as text however an editor saved it.

use crate::error::Error;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

pub(super) fn bytes(path: &Path, bytes_max: u64) -> Result<Vec<u8>, Error> {
    let mut saved = Vec::new();
    let read = File::open(path).and_then(|file| file.take(bytes_max + 1).read_to_end(&mut saved));
    match read.map_err(|error| Error::file("read", path, &error))? as u64 > bytes_max {
        true => Err(Error::usage(
            format!("{} is larger than {bytes_max} bytes", path.display()),
            "check the path",
        )),
        false => Ok(saved),
    }
}

pub(super) fn text(path: &Path, bytes_max: u64) -> Result<String, Error> {
    aiex_secret::document(&bytes(path, bytes_max)?)
        .map_err(|flaw| Error::usage(format!("{}: {flaw}", path.display()), "check the path"))
}
