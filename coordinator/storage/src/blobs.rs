//! Large values, each in a file named by its BLAKE3 hash, in a directory for each group.
//!
//! A blob is durable when [`BlobStore::put`] returns, so an entry may name it from then on. It is checked against its
//! name on every read. Storing the same bytes again costs one lookup.

mod recent_writes;

use std::{
    collections::HashSet,
    fmt, fs,
    io::{self, Read},
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, SystemTime},
};

use crate::{
    Error, GroupId,
    data_dir::{DirectoryLock, sync_directory, write_durably},
    metrics as names,
};
use recent_writes::RecentWrites;

/// Largest blob, in bytes before compression.
pub const MAX_BLOB_BYTES: usize = 64 << 20;
const ZSTD_LEVEL: i32 = 3;
/// Addresses looked at together for their age.
const LIST_PAGE: usize = 4096;
/// A disk with less than this share free is full …
const RESERVED_SHARE: u64 = 20;
/// … unless that is more than this many bytes: a large disk that is nearly full has room all the same.
const RESERVED_BYTES_MAX: u64 = 4 << 30;
/// Where blobs are written before they get their names.
const UNFINISHED: &str = "unfinished";
const SUFFIX: &str = ".zst";

/// BLAKE3 hash of a blob's plain bytes; its address.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlobHash(pub [u8; 32]);

impl BlobHash {
    /// Computes the address of `bytes`.
    pub fn of(bytes: &[u8]) -> Self {
        Self(*blake3::hash(bytes).as_bytes())
    }

    /// Returns the address that a file is named by.
    fn named(file: &str) -> Option<Self> {
        let hash = blake3::Hash::from_hex(file.strip_suffix(SUFFIX)?).ok()?;
        Some(Self(*hash.as_bytes()))
    }
}

impl fmt::Display for BlobHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for BlobHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlobHash({self})")
    }
}

/// A disk, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct DiskSpace {
    pub size: u64,
    pub available: u64,
}

/// The blobs of a node. Every call touches the disk: use a blocking thread.
pub struct BlobStore {
    directory: PathBuf,
    next_temporary: AtomicU64,
    /// Directories whose names are certainly on disk.
    durable: Mutex<HashSet<PathBuf>>,
    recent_writes: RecentWrites,
    _directory_lock: Option<Arc<DirectoryLock>>,
}

impl BlobStore {
    /// Opens or makes the store and removes what an interrupted write left.
    ///
    /// # Errors
    /// [`Error::ReadOnly`] or [`Error::Io`].
    pub fn open(directory: &Path) -> Result<Self, Error> {
        let io = |e: &io::Error| Error::from_io(directory, e);
        let unfinished = directory.join(UNFINISHED);
        fs::create_dir_all(&unfinished).map_err(|e| io(&e))?;
        for entry in fs::read_dir(&unfinished).map_err(|e| io(&e))? {
            let path = entry.map_err(|e| io(&e))?.path();
            let removed = if path.is_dir() {
                fs::remove_dir_all(path)
            } else {
                fs::remove_file(path)
            };
            removed.map_err(|e| io(&e))?;
        }
        sync_directory(directory)?;
        Ok(Self {
            directory: directory.to_path_buf(),
            next_temporary: AtomicU64::new(0),
            durable: Mutex::default(),
            recent_writes: RecentWrites::default(),
            _directory_lock: None,
        })
    }

    /// Keeps the data directory locked as long as this store is open.
    pub(crate) fn with_lock(mut self, directory_lock: Arc<DirectoryLock>) -> Self {
        self._directory_lock = Some(directory_lock);
        self
    }

    /// Stores `bytes` durably for `group` and returns their address.
    ///
    /// # Errors
    /// [`Error::TooLarge`] above [`MAX_BLOB_BYTES`], [`Error::DiskFull`] or [`Error::Io`].
    pub fn put(&self, group: GroupId, bytes: &[u8]) -> Result<BlobHash, Error> {
        let hash = BlobHash::of(bytes);
        // A damaged copy is replaced, not trusted.
        if self.get(group, hash).is_err() {
            self.write(group, hash, &pack_blob(bytes)?.1)?;
        }
        self.recent_writes.note(group, hash);
        Ok(hash)
    }

    /// Stores the blob at `hash` as [`BlobStore::get_packed`] of another node gave it, checked against its address.
    ///
    /// # Errors
    /// [`Error::Damaged`] when it is not that blob; otherwise as [`BlobStore::put`].
    pub fn put_packed(&self, group: GroupId, hash: BlobHash, packed: &[u8]) -> Result<(), Error> {
        unpack_blob(hash, packed)?;
        if self.get_packed(group, hash).is_err() {
            self.write(group, hash, packed)?;
        }
        self.recent_writes.note(group, hash);
        Ok(())
    }

    /// Gives `other` the blob that `group` has at `hash`, by a hard link where the disk knows those. Both count as
    /// [`BlobStore::older_than`] any age from then on.
    /// # Errors
    /// [`Error::BlobMissing`], [`Error::DiskFull`] or [`Error::Io`].
    pub fn share_as_old(
        &self,
        group: GroupId,
        hash: BlobHash,
        other: GroupId,
    ) -> Result<(), Error> {
        let (from, to) = (self.path(group, hash), self.path(other, hash));
        self.ensure_directories(&to)?;
        match fs::hard_link(&from, &to) {
            Ok(()) => to.parent().map_or(Ok(()), sync_directory)?,
            Err(_) => self.write(other, hash, &self.read(group, hash)?)?,
        }
        [from, to].iter().try_for_each(|path| {
            fs::File::open(path)
                .and_then(|file| file.set_modified(SystemTime::UNIX_EPOCH))
                .map_err(|e| Error::from_io(path, &e))
        })
    }

    /// Reads the blob at `hash` and checks it.
    ///
    /// # Errors
    /// [`Error::BlobMissing`], [`Error::Damaged`] when the bytes do not match their address, or [`Error::Io`].
    pub fn get(&self, group: GroupId, hash: BlobHash) -> Result<Vec<u8>, Error> {
        unpack_blob(hash, &self.read(group, hash)?)
    }

    /// Reads the blob at `hash` as it is stored, for another node, and checks it.
    ///
    /// # Errors
    /// As [`BlobStore::get`].
    pub fn get_packed(&self, group: GroupId, hash: BlobHash) -> Result<Vec<u8>, Error> {
        let packed = self.read(group, hash)?;
        unpack_blob(hash, &packed)?;
        Ok(packed)
    }

    /// Returns those of `hashes` that `group` does not have here. What is there is not read.
    pub fn missing(&self, group: GroupId, hashes: &[BlobHash]) -> Vec<BlobHash> {
        let absent = |hash: &&BlobHash| !self.path(group, **hash).exists();
        hashes.iter().filter(absent).copied().collect()
    }

    /// Returns at most `limit` addresses of `group` behind `after`, in order.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    pub fn list(
        &self,
        group: GroupId,
        after: Option<BlobHash>,
        limit: usize,
    ) -> Result<Vec<BlobHash>, Error> {
        let mut found = Vec::new();
        for first in after.map_or(0, |hash| hash.0[0])..=u8::MAX {
            let directory = self.group_directory(group).join(format!("{first:02x}"));
            let entries = match fs::read_dir(&directory) {
                Ok(entries) => entries,
                Err(e) if e.kind() == io::ErrorKind::NotFound => continue,
                Err(e) => return Err(Error::from_io(&directory, &e)),
            };
            let names = entries.map(|entry| entry.map(|e| e.file_name()));
            let names = names.collect::<Result<Vec<_>, _>>();
            let names = names.map_err(|e| Error::from_io(&directory, &e))?;
            let hashes = names.iter().filter_map(|n| BlobHash::named(n.to_str()?));
            let mut hashes: Vec<_> = hashes.filter(|hash| Some(*hash) > after).collect();
            hashes.sort_unstable();
            found.extend(hashes);
            if found.len() >= limit {
                break;
            }
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Returns a mark of this moment, and the blobs that were put for `group` since the mark `since` and are still here;
    /// `None` when that is too long ago. Marks count only while this store is open.
    pub fn put_since(&self, group: GroupId, since: Option<u64>) -> (u64, Option<Vec<BlobHash>>) {
        let (mark, mut hashes) = self.recent_writes.since(group, since);
        if let Some(hashes) = &mut hashes {
            hashes.retain(|hash| self.path(group, *hash).exists());
        }
        (mark, hashes)
    }

    /// Returns at most `limit` addresses behind `after` of blobs that `group` has had here for `age`, in order.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    pub fn older_than(
        &self,
        group: GroupId,
        after: Option<BlobHash>,
        age: Duration,
        limit: usize,
    ) -> Result<Vec<BlobHash>, Error> {
        let mut found = Vec::new();
        let mut after = after;
        while found.len() < limit {
            let page = self.list(group, after, LIST_PAGE)?;
            let Some(last) = page.last().copied() else {
                break;
            };
            after = Some(last);
            // A blob without a readable age is not old.
            let is_aged = |hash: &BlobHash| {
                let written = fs::metadata(self.path(group, *hash)).and_then(|m| m.modified());
                written.is_ok_and(|at| at.elapsed().is_ok_and(|passed| passed >= age))
            };
            found.extend(page.into_iter().filter(is_aged));
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Removes single blobs of `group`; those that are not here are passed over. Returns how many were.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails; what was removed before stays removed.
    pub fn remove(&self, group: GroupId, hashes: &[BlobHash]) -> Result<u64, Error> {
        let mut removed = 0;
        for hash in hashes {
            let path = self.path(group, *hash);
            match fs::remove_file(&path) {
                Ok(()) => removed += 1,
                Err(e) if e.kind() == io::ErrorKind::NotFound => {}
                Err(e) => return Err(Error::from_io(&path, &e)),
            }
        }
        Ok(removed)
    }

    /// Returns whether the disk has room for more than what is under way.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk does not say.
    pub fn has_room(&self) -> Result<bool, Error> {
        let disk = self.disk_space()?;
        Ok(disk.available >= (disk.size / RESERVED_SHARE).min(RESERVED_BYTES_MAX))
    }

    /// Returns how large and how full the disk is.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk does not say.
    pub fn disk_space(&self) -> Result<DiskSpace, Error> {
        let disk = rustix::fs::statvfs(&self.directory)
            .map_err(|e| Error::from_io(&self.directory, &e.into()))?;
        let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
        Ok(DiskSpace {
            size: bytes(disk.f_blocks),
            available: bytes(disk.f_bavail),
        })
    }

    /// Returns true if there is anything of `group` for [`BlobStore::remove_all`] to remove.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails.
    pub fn contains(&self, group: GroupId) -> Result<bool, Error> {
        let directory = self.group_directory(group);
        fs::exists(&directory).map_err(|e| Error::from_io(&directory, &e))
    }

    /// Removes every blob of `group`, as a whole.
    ///
    /// # Errors
    /// [`Error::Io`] when the disk fails; the next start then finishes what was begun.
    pub fn remove_all(&self, group: GroupId) -> Result<(), Error> {
        let (from, to) = (self.group_directory(group), self.temporary());
        // Locked until they are moved: a late write must not record a directory that goes with them.
        let mut durable = self.durable();
        durable.retain(|path| !path.starts_with(&from));
        match fs::rename(&from, &to) {
            Ok(()) => {}
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(e) => return Err(Error::from_io(&from, &e)),
        }
        drop(durable);
        sync_directory(&self.directory)?;
        fs::remove_dir_all(&to).map_err(|e| Error::from_io(&to, &e))
    }

    fn read(&self, group: GroupId, hash: BlobHash) -> Result<Vec<u8>, Error> {
        fs::read(self.path(group, hash)).map_err(|e| match e.kind() {
            io::ErrorKind::NotFound => Error::BlobMissing {
                hash: hash.to_string(),
            },
            _ => Error::from_io(&self.directory, &e),
        })
    }

    fn write(&self, group: GroupId, hash: BlobHash, packed: &[u8]) -> Result<(), Error> {
        let path = self.path(group, hash);
        self.ensure_directories(&path)?;
        write_durably(&path, &self.temporary(), packed)?;
        metrics::counter!(names::BLOBS_WRITTEN_TOTAL).increment(1);
        Ok(())
    }

    fn temporary(&self) -> PathBuf {
        let number = self.next_temporary.fetch_add(1, Ordering::Relaxed);
        self.directory.join(UNFINISHED).join(number.to_string())
    }

    fn group_directory(&self, group: GroupId) -> PathBuf {
        self.directory.join(group.to_string())
    }

    fn path(&self, group: GroupId, hash: BlobHash) -> PathBuf {
        self.group_directory(group)
            .join(format!("{:02x}", hash.0[0]))
            .join(format!("{hash}{SUFFIX}"))
    }

    /// Makes the two directories above a blob's file.
    fn ensure_directories(&self, file: &Path) -> Result<(), Error> {
        let directories = file.ancestors().skip(1).take(2).collect::<Vec<_>>();
        let mut outer_first = directories.into_iter().rev();
        outer_first.try_for_each(|directory| self.ensure_directory(directory))
    }

    /// Makes `directory` if it is not there, and its name durable once in the life of this process: whoever made it may
    /// have died before that.
    fn ensure_directory(&self, directory: &Path) -> Result<(), Error> {
        let mut durable = self.durable();
        if durable.contains(directory) {
            return Ok(());
        }
        match fs::create_dir(directory) {
            Err(e) if e.kind() != io::ErrorKind::AlreadyExists => {
                return Err(Error::from_io(&self.directory, &e));
            }
            _ => directory.parent().map_or(Ok(()), sync_directory)?,
        }
        durable.insert(directory.to_path_buf());
        Ok(())
    }

    fn durable(&self) -> MutexGuard<'_, HashSet<PathBuf>> {
        self.durable.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Packs a blob as it is stored, and returns its address with it.
///
/// # Errors
/// [`Error::TooLarge`] above [`MAX_BLOB_BYTES`].
pub fn pack_blob(bytes: &[u8]) -> Result<(BlobHash, Vec<u8>), Error> {
    if bytes.len() > MAX_BLOB_BYTES {
        return Err(Error::TooLarge {
            what: "a blob",
            size: bytes.len(),
            limit: MAX_BLOB_BYTES,
        });
    }
    let packed = zstd::bulk::compress(bytes, ZSTD_LEVEL).map_err(|e| Error::Io(e.to_string()))?;
    Ok((BlobHash::of(bytes), packed))
}

/// Returns the plain bytes of the blob at `hash`, packed as it is stored.
///
/// # Errors
/// [`Error::Damaged`] when it is not that blob.
pub fn unpack_blob(hash: BlobHash, packed: &[u8]) -> Result<Vec<u8>, Error> {
    let plain = decode_chunk(packed).filter(|plain| BlobHash::of(plain) == hash);
    plain.ok_or_else(|| Error::Damaged {
        what: format!("blob {hash}"),
    })
}

/// Expands a blob as it comes, so that damage cannot ask for more memory than a blob may have.
fn decode_chunk(packed: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::new();
    zstd::stream::Decoder::new(packed)
        .ok()?
        .take(MAX_BLOB_BYTES as u64 + 1)
        .read_to_end(&mut plain)
        .ok()?;
    Some(plain)
}

#[cfg(test)]
mod tests;
