//! Large contents as their difference to an earlier one: the base's id, the content's length, and a zstd frame.
//!
//! A base is always whole, so a read takes two files. It is a hard link to an object, and outlives that object's name.

use crate::error::{AtPath as _, Error};
use crate::object_store::{ObjectId, replace};
use crate::scan::FILE_BYTES_MAX;
use std::collections::HashSet;
use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};

/// A smaller file is stored whole.
pub(crate) const DELTA_FROM_BYTES: usize = 64 << 10;
/// A content whose difference is not so many times smaller becomes the next base.
const GAIN_MIN: usize = 8;
/// Spans the largest base and the largest content.
const WINDOW_LOG: u32 = FILE_BYTES_MAX.ilog2() + 1;
const HEADER_BYTES_MAX: u64 = 80;

#[derive(Debug)]
pub(crate) struct Deltas(pub(crate) PathBuf);

impl Deltas {
    pub(crate) fn path(&self, id: ObjectId) -> PathBuf {
        self.0.join(String::from(id))
    }

    pub(crate) fn base_path(&self, base: ObjectId) -> PathBuf {
        self.path(base).with_extension("base")
    }

    /// The base of a content, and the content's length.
    pub(crate) fn header(&self, id: ObjectId) -> Result<(ObjectId, u64), Error> {
        let (path, mut bytes) = (self.path(id), Vec::new());
        File::open(&path)
            .and_then(|it| it.take(HEADER_BYTES_MAX).read_to_end(&mut bytes))
            .at(&path)?;
        postcard::from_bytes(&bytes).map_err(|_| Error::Damaged { path })
    }

    pub(crate) fn has(&self, id: ObjectId) -> bool {
        self.header(id)
            .is_ok_and(|(base, _)| self.base_path(base).exists())
    }

    /// Stores `bytes` durably. False when that gains little, the base is damaged, or the disk has no hard links.
    pub(crate) fn put(
        &self,
        id: ObjectId,
        bytes: &[u8],
        earlier: ObjectId,
        earlier_whole: &Path,
    ) -> Result<bool, Error> {
        let base = self.header(earlier).map_or(earlier, |it| it.0);
        let (link, path) = (self.base_path(base), self.path(id));
        if base == earlier {
            fs::hard_link(earlier_whole, &link).ok();
        }
        let Ok(known) = self.base(base) else {
            return Ok(false);
        };
        let delta = encode(base, &known, bytes).at(&path)?;
        if delta.len() * GAIN_MIN > bytes.len() {
            return Ok(false);
        }
        replace(&path, &delta).map(|()| true)
    }

    pub(crate) fn get(&self, id: ObjectId) -> Result<Vec<u8>, Error> {
        let path = self.path(id);
        let damaged = || Error::Damaged { path: path.clone() };
        let stored = fs::read(&path).at(&path)?;
        let ((base, _), frame) =
            postcard::take_from_bytes::<(ObjectId, u64)>(&stored).map_err(|_| damaged())?;
        let mut bytes = Vec::new();
        zstd::Decoder::with_ref_prefix(frame, &self.base(base)?)
            .and_then(|it| it.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
            .map_err(|_| damaged())?;
        (ObjectId::of(&bytes) == id)
            .then_some(bytes)
            .ok_or_else(damaged)
    }

    /// Removes all but the `live` contents and their bases.
    pub(crate) fn retain(&self, live: &HashSet<ObjectId>) -> Result<(), Error> {
        let entries = Vec::from_iter(fs::read_dir(&self.0).at(&self.0)?.flatten());
        let mut needed = HashSet::new();
        for entry in &entries {
            if let Ok(id) = ObjectId::try_from(entry.file_name().to_string_lossy().into_owned())
                && live.contains(&id)
            {
                needed.extend([entry.path(), self.base_path(self.header(id)?.0)]);
            }
        }
        entries
            .iter()
            .map(fs::DirEntry::path)
            .filter(|it| !needed.contains(it))
            .try_for_each(|it| fs::remove_file(&it).at(&it))
    }

    fn base(&self, id: ObjectId) -> Result<Vec<u8>, Error> {
        let path = self.base_path(id);
        let bytes = fs::read(&path).at(&path)?;
        (ObjectId::of(&bytes) == id)
            .then_some(bytes)
            .ok_or(Error::Damaged { path })
    }
}

fn encode(base: ObjectId, known: &[u8], bytes: &[u8]) -> io::Result<Vec<u8>> {
    let length = bytes.len() as u64;
    let header = postcard::to_stdvec(&(base, length)).map_err(io::Error::other)?;
    let mut encoder = zstd::Encoder::with_ref_prefix(header, 1, known)?;
    encoder.window_log(WINDOW_LOG)?;
    encoder.long_distance_matching(true)?;
    encoder.set_pledged_src_size(Some(length))?;
    encoder.write_all(bytes)?;
    encoder.finish()
}
