//! File contents by their BLAKE3 hash, compressed on disk. Whoever stores a content first stores
//! it for all; a damaged one is dropped when it is read and counts as missing again.

use crate::Error;
use crate::locks::KeyedLocks;
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, UTIME_NOW, utimensat};
use std::fs;
use std::io::{ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::{SystemTime, UNIX_EPOCH};

/// A BLAKE3 hash of a file's content.
pub type ContentHash = [u8; 32];

/// Gives the BLAKE3 hash of a content.
pub(crate) fn content_hash(bytes: &[u8]) -> ContentHash {
    *blake3::hash(bytes).as_bytes()
}

/// Reads 64 hexadecimal digits.
pub(crate) fn from_hex(text: &str) -> Option<ContentHash> {
    blake3::Hash::from_hex(text)
        .ok()
        .map(|hash| *hash.as_bytes())
}

/// The largest file that is stored.
pub const FILE_BYTES_MAX: u64 = 4 << 20;

/// What a file takes beside its bytes: the rest of its last block, and an inode.
pub(crate) const FILE_OVERHEAD_BYTES: u64 = 4 << 10;

const ZSTD_LEVEL: i32 = 3;
/// How a file begins that is not sealed.
const ZSTD_MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

const SEALED_MAGIC: [u8; 4] = *b"aiex";
/// How much of a file tells how it is sealed.
const START_BYTES: u64 = 32;

/// Encrypts files, each bound to its name.
pub trait FileSealer: Send + Sync {
    fn seal(&self, name: &ContentHash, plain: &[u8]) -> std::io::Result<Vec<u8>>;
    /// `None` for a damaged file.
    fn open(&self, name: &ContentHash, sealed: &[u8]) -> Option<Vec<u8>>;
    /// True when a file that begins like this is under a key that is being replaced, or has been.
    fn is_outdated(&self, start: &[u8]) -> bool;
}

/// Tells the time that a file is dated with.
pub(crate) type FileClock = Box<dyn Fn() -> SystemTime + Send + Sync>;

/// A folder of compressed files named by 64 hexadecimal digits, in 256 subfolders.
pub(crate) struct HashFolder {
    root: PathBuf,
    used_bytes: AtomicU64,
    files: AtomicU64,
    temporary: AtomicU64,
    sealer: OnceLock<Arc<dyn FileSealer>>,
    clock: OnceLock<FileClock>,
    /// Read-locked from sealing a file until it is in its place.
    writing: RwLock<()>,
    /// Keeps the counts right when a team sends the same file at once.
    counting: KeyedLocks,
}

impl HashFolder {
    /// Opens or makes the folder and counts what it holds.
    pub(crate) fn open(root: PathBuf) -> Result<Self, Error> {
        for first in 0..=u8::MAX {
            let folder = root.join(format!("{first:02x}"));
            fs::create_dir_all(&folder).map_err(failed("create", &folder))?;
        }
        let opened = Self {
            root,
            used_bytes: AtomicU64::new(0),
            files: AtomicU64::new(0),
            temporary: AtomicU64::new(0),
            sealer: OnceLock::new(),
            clock: OnceLock::new(),
            writing: RwLock::new(()),
            counting: KeyedLocks::default(),
        };
        let mut used = 0;
        opened.for_each_file(|path, size| {
            if path.extension().is_some() {
                // left by a process that was killed while it wrote
                let _ = fs::remove_file(path);
            } else {
                used += size;
                opened.files.fetch_add(1, Ordering::Relaxed);
            }
        })?;
        opened.used_bytes.store(used, Ordering::Relaxed);
        Ok(opened)
    }

    pub(crate) fn used_bytes(&self) -> u64 {
        self.used_bytes.load(Ordering::Relaxed)
    }

    /// What counts against the store's limit.
    pub(crate) fn occupied_bytes(&self) -> u64 {
        self.used_bytes() + self.files.load(Ordering::Relaxed) * FILE_OVERHEAD_BYTES
    }

    /// The same of one file; nothing when it is not there.
    pub(crate) fn occupied_by(&self, name: &ContentHash) -> u64 {
        fs::metadata(self.path(name)).map_or(0, |meta| meta.len() + FILE_OVERHEAD_BYTES)
    }

    /// Dates files by `clock` from now on, instead of by the machine's clock. Only the first call counts.
    pub(crate) fn date_with(&self, clock: FileClock) {
        self.clock.get_or_init(|| clock);
    }

    /// Sets a file's time of change to now; false when that fails.
    pub(crate) fn touch(&self, name: &ContentHash) -> bool {
        let by_machine = Timespec {
            tv_sec: 0,
            tv_nsec: UTIME_NOW,
        };
        let by_clock = self.clock.get().and_then(|clock| {
            let since_1970 = clock().duration_since(UNIX_EPOCH).ok()?;
            Timespec::try_from(since_1970).ok()
        });
        let now = by_clock.unwrap_or(by_machine);
        let times = Timestamps {
            last_access: now,
            last_modification: now,
        };
        utimensat(CWD, self.path(name), &times, AtFlags::empty()).is_ok()
    }

    pub(crate) fn contains(&self, name: &ContentHash) -> bool {
        self.path(name).is_file()
    }

    /// Stores bytes under a name, whole or not at all. Not synced: a lost file is sent again.
    pub(crate) fn put(&self, name: &ContentHash, bytes: &[u8]) -> Result<(), Error> {
        if self.contains(name) {
            return Ok(());
        }
        self.replace(name, bytes)
    }

    /// Stores bytes under a name even when it is taken; the file counts as new then.
    pub(crate) fn replace(&self, name: &ContentHash, bytes: &[u8]) -> Result<(), Error> {
        let packed =
            zstd::bulk::compress(bytes, ZSTD_LEVEL).map_err(failed("compress", &self.root))?;
        self.write(name, packed)?;
        if self.clock.get().is_some() {
            self.touch(name);
        }
        Ok(())
    }

    /// Seals what is written from now on. Only the first call counts.
    pub(crate) fn seal_with(&self, sealer: &Arc<dyn FileSealer>) {
        self.sealer.get_or_init(|| Arc::clone(sealer));
    }

    /// Leaves no file that is plain or under an outdated key. What cannot be sealed anew is dropped: it is sent again.
    pub(crate) fn reseal(&self) -> Result<(), Error> {
        let Some(sealer) = self.sealer.get() else {
            return Ok(());
        };
        // behind this, whoever writes has the newest key
        drop(self.writing.write());
        let is_due = |file: &[u8]| {
            file.strip_prefix(&SEALED_MAGIC)
                .is_none_or(|sealed| sealer.is_outdated(sealed))
        };
        let mut dropped = 0_u64;
        self.for_each_file(|path, _| {
            let mut start = Vec::new();
            if let Some(name) = path.file_name().and_then(|name| from_hex(name.to_str()?))
                && let Ok(file) = fs::File::open(path)
                && file.take(START_BYTES).read_to_end(&mut start).is_ok()
                && is_due(&start)
                && self.reseal_file(&name, &**sealer).is_none()
            {
                self.remove(&name);
                dropped += 1;
            }
        })?;
        if dropped > 0 {
            tracing::warn!(
                dropped,
                folder = %self.root.display(),
                "dropped project files whose encryption key is missing or that could not be rewritten; clients will upload them again"
            );
        }
        Ok(())
    }

    fn reseal_file(&self, name: &ContentHash, sealer: &dyn FileSealer) -> Option<()> {
        let path = self.path(name);
        let (modified, file) = (fs::metadata(&path).ok()?.modified(), fs::read(&path).ok()?);
        let packed = match file.strip_prefix(&SEALED_MAGIC) {
            Some(sealed) => sealer.open(name, sealed)?,
            None => Some(file).filter(|file| file.starts_with(&ZSTD_MAGIC))?,
        };
        self.write(name, packed).ok()?;
        // the oldest files go first when the store is full
        let _only_a_hint = modified.and_then(|at| fs::File::open(&path)?.set_modified(at));
        Some(())
    }

    fn write(&self, name: &ContentHash, mut packed: Vec<u8>) -> Result<(), Error> {
        let _writing = self.writing.read().unwrap_or_else(PoisonError::into_inner);
        let path = self.path(name);
        let _counting = self.counting.lock(*name);
        let before = fs::metadata(&path).map(|meta| meta.len());
        if let Some(sealer) = self.sealer.get() {
            packed = [
                &SEALED_MAGIC[..],
                &sealer.seal(name, &packed).map_err(failed("seal", &path))?,
            ]
            .concat();
        }
        let number = self.temporary.fetch_add(1, Ordering::Relaxed);
        let temporary = path.with_extension(format!("{}-{number}", std::process::id()));
        let written = fs::File::create_new(&temporary).and_then(|mut file| file.write_all(&packed));
        let renamed = written.and_then(|()| fs::rename(&temporary, &path));
        if let Err(error) = renamed {
            let _ = fs::remove_file(&temporary);
            return Err(failed("write", &path)(error));
        }
        self.used_bytes
            .fetch_add(packed.len() as u64, Ordering::Relaxed);
        self.files.fetch_add(1, Ordering::Relaxed);
        if let Ok(size) = before {
            self.subtract(size);
        }
        Ok(())
    }

    /// Reads what was stored, at most `limit` bytes of it; `None` when there is nothing readable.
    pub(crate) fn get(&self, name: &ContentHash, limit: u64) -> Result<Option<Vec<u8>>, Error> {
        let path = self.path(name);
        let packed = match fs::read(&path) {
            Ok(packed) => packed,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(failed("read", &path)(error)),
        };
        let packed = self
            .sealer
            .get()
            .and_then(|sealer| sealer.open(name, packed.strip_prefix(&SEALED_MAGIC)?))
            .unwrap_or(packed);
        // zstd allocates all the capacity that it is given
        let size = zstd::zstd_safe::get_frame_content_size(&packed)
            .ok()
            .flatten();
        let capacity = usize::try_from(size.unwrap_or(limit).min(limit)).unwrap_or(usize::MAX);
        match zstd::bulk::decompress(&packed, capacity) {
            Ok(bytes) => Ok(Some(bytes)),
            // the key may not be known yet
            Err(_) if self.sealer.get().is_none() && packed.starts_with(&SEALED_MAGIC) => Ok(None),
            Err(_) => {
                self.remove(name);
                Ok(None)
            }
        }
    }

    /// Drops a file; nothing happens when it is not there.
    pub(crate) fn remove(&self, name: &ContentHash) {
        let _counting = self.counting.lock(*name);
        let path = self.path(name);
        let size = fs::metadata(&path)
            .map(|meta| meta.len())
            .unwrap_or_default();
        if fs::remove_file(&path).is_ok() {
            self.subtract(size);
        }
    }

    /// Takes one file of this size out of the counts.
    fn subtract(&self, size: u64) {
        for (count, less) in [(&self.used_bytes, size), (&self.files, 1)] {
            let minus = |count: u64| Some(count.saturating_sub(less));
            // the closure always gives a value, so the update cannot fail
            let _ = count.fetch_update(Ordering::Relaxed, Ordering::Relaxed, minus);
        }
    }

    /// Calls `visit` with the path and size of every file.
    pub(crate) fn for_each_file(&self, mut visit: impl FnMut(&Path, u64)) -> Result<(), Error> {
        for first in 0..=u8::MAX {
            let folder = self.root.join(format!("{first:02x}"));
            let entries = fs::read_dir(&folder).map_err(failed("list", &folder))?;
            for entry in entries {
                let entry = entry.map_err(failed("list", &folder))?;
                let size = entry.metadata().map(|meta| meta.len()).unwrap_or_default();
                visit(&entry.path(), size);
            }
        }
        Ok(())
    }

    fn path(&self, name: &ContentHash) -> PathBuf {
        let name = hex::encode(name);
        self.root.join(&name[..2]).join(name)
    }
}

/// The contents of all files of all workspaces.
pub(crate) struct Contents {
    folder: HashFolder,
}

impl Contents {
    pub(crate) fn open(root: PathBuf) -> Result<Self, Error> {
        Ok(Self {
            folder: HashFolder::open(root)?,
        })
    }

    pub(crate) fn folder(&self) -> &HashFolder {
        &self.folder
    }

    pub(crate) fn contains(&self, hash: &ContentHash) -> bool {
        self.folder.contains(hash)
    }

    /// Stores a content after checking that it is what its hash says.
    pub(crate) fn put(&self, hash: &ContentHash, bytes: &[u8]) -> Result<(), Error> {
        let size_bytes = bytes.len() as u64;
        if size_bytes > FILE_BYTES_MAX {
            return Err(Error::ContentTooLarge {
                size_bytes,
                limit_bytes: FILE_BYTES_MAX,
            });
        }
        if content_hash(bytes) != *hash {
            return Err(Error::HashMismatch);
        }
        self.folder.put(hash, bytes)
    }

    /// Reads a content and checks it; a damaged one is dropped and reads as missing.
    pub(crate) fn get(&self, hash: &ContentHash) -> Result<Option<Vec<u8>>, Error> {
        let Some(bytes) = self.folder.get(hash, FILE_BYTES_MAX)? else {
            return Ok(None);
        };
        if content_hash(&bytes) != *hash {
            tracing::warn!(
                content = hex::encode(hash),
                "deleted a corrupt copy of an uploaded project file"
            );
            self.folder.remove(hash);
            return Ok(None);
        }
        Ok(Some(bytes))
    }
}

pub(crate) fn failed(verb: &'static str, path: &Path) -> impl Fn(std::io::Error) -> Error + use<> {
    let path = path.to_path_buf();
    move |source| Error::File {
        verb,
        path: path.clone(),
        source,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_content_comes_back_and_survives_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let text = "defmodule A do\nend\n".repeat(1_000);
        let hash = content_hash(text.as_bytes());
        let contents = Contents::open(folder.path().into()).unwrap();
        assert!(!contents.contains(&hash));
        contents.put(&hash, text.as_bytes()).unwrap();
        contents.put(&hash, text.as_bytes()).unwrap();
        let used = contents.folder().used_bytes();
        assert!(used > 0 && used < text.len() as u64 / 10, "{used}");
        let again = Contents::open(folder.path().into()).unwrap();
        assert_eq!(again.folder().used_bytes(), used);
        assert_eq!(again.get(&hash).unwrap().unwrap(), text.as_bytes());
        again.folder().remove(&hash);
        assert_eq!(again.folder().used_bytes(), 0);
    }

    /// Has the keys from the first number to the second; a sealed file is the newest and the plain text.
    struct Keys(std::sync::Mutex<(u8, u8)>);

    impl FileSealer for Keys {
        fn seal(&self, _: &ContentHash, plain: &[u8]) -> std::io::Result<Vec<u8>> {
            Ok([&[self.0.lock().unwrap().1], plain].concat())
        }

        fn open(&self, _: &ContentHash, sealed: &[u8]) -> Option<Vec<u8>> {
            (sealed[0] >= self.0.lock().unwrap().0).then(|| sealed[1..].to_vec())
        }

        fn is_outdated(&self, start: &[u8]) -> bool {
            start[0] < self.0.lock().unwrap().1
        }
    }

    #[test]
    fn files_follow_their_key_and_go_when_they_have_missed_it() {
        let home = tempfile::tempdir().unwrap();
        let (folder, name) = (HashFolder::open(home.path().into()).unwrap(), [1; 32]);
        folder.put(&name, b"text").unwrap();
        let modified = || {
            fs::metadata(folder.path(&name))
                .unwrap()
                .modified()
                .unwrap()
        };
        let (written, keys) = (modified(), Arc::new(Keys((1, 1).into())));
        folder.seal_with(&(Arc::clone(&keys) as _));
        for newest in [1, 2] {
            *keys.0.lock().unwrap() = (1, newest);
            folder.reseal().unwrap();
            assert_eq!(
                fs::read(folder.path(&name)).unwrap()[..5],
                [b'a', b'i', b'e', b'x', newest]
            );
            assert_eq!(folder.get(&name, 9).unwrap().unwrap(), b"text");
        }
        assert_eq!(modified(), written);
        *keys.0.lock().unwrap() = (3, 3);
        folder.reseal().unwrap();
        assert_eq!((folder.contains(&name), folder.used_bytes()), (false, 0));
    }

    #[test]
    fn lies_and_large_files_are_refused() {
        let folder = tempfile::tempdir().unwrap();
        let contents = Contents::open(folder.path().into()).unwrap();
        let hash = content_hash(b"true");
        assert!(matches!(
            contents.put(&hash, b"lie"),
            Err(Error::HashMismatch)
        ));
        let large = vec![0; FILE_BYTES_MAX as usize + 1];
        let refused = contents.put(&content_hash(&large), &large).unwrap_err();
        assert!(
            matches!(refused, Error::ContentTooLarge { .. }),
            "{refused}"
        );
    }

    #[test]
    fn a_read_allocates_the_size_of_the_file_and_not_the_limit() {
        let folder = tempfile::tempdir().unwrap();
        let contents = Contents::open(folder.path().into()).unwrap();
        let hash = content_hash(b"small");
        contents.put(&hash, b"small").unwrap();
        let read = contents.folder().get(&hash, 64 << 20).unwrap().unwrap();
        assert_eq!(read.capacity(), 5);
    }

    #[test]
    fn damage_on_disk_reads_as_missing_and_heals() {
        let folder = tempfile::tempdir().unwrap();
        let contents = Contents::open(folder.path().into()).unwrap();
        let hash = content_hash(b"whole");
        let other = zstd::bulk::compress(b"other", 3).unwrap();
        for damage in [&b""[..], b"garbage", &other] {
            contents.put(&hash, b"whole").unwrap();
            fs::write(contents.folder().path(&hash), damage).unwrap();
            assert!(contents.get(&hash).unwrap().is_none());
            assert!(
                !contents.contains(&hash),
                "so that a sync asks for it again"
            );
        }
        contents.put(&hash, b"whole").unwrap();
        assert_eq!(contents.get(&hash).unwrap().unwrap(), b"whole");
    }
}
