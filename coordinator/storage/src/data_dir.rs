//! The data directory: its lock, its marker, and the stores inside it.
//!
//! | name | what it is |
//! |---|---|
//! | `LOCK` | locked while the node runs |
//! | `NODE` | the marker: which cluster and node this disk belongs to |
//! | `INSTANCE` | the id of a request to join a cluster |
//! | `DAMAGED` | why this disk must not be trusted |
//! | `log/`, `state/`, `blobs/` | the stores |
//! | `log.witness` | the number of the log's last durable round |
//!
//! Ends with [`DataDir::close`]; the lock is held until the last user of a store is gone.

mod damage;
mod marker;

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::Write,
    path::{Path, PathBuf},
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    },
    time::Duration,
};

use crate::{
    BlobStore, Error, RocksDbLimits,
    log::{DurableRoundFile, LogConfig, LogStore, MultiGroupLog, RocksBackend},
    rocksdb_settings::RocksDbSettings,
    state::{RocksState, StateStore},
};

pub(crate) use damage::Damage;
pub use marker::{FORMAT, Marker};

/// How long [`DataDir::close`] waits for the last user of a store.
const CLOSE_LIMIT: Duration = Duration::from_secs(10);

/// The open data directory of a node.
pub struct DataDir {
    /// What the marker says.
    pub marker: Marker,
    /// The log of all groups.
    pub log: Arc<dyn LogStore>,
    /// The state of all replicas.
    pub state: Arc<dyn StateStore>,
    /// Large values.
    pub blobs: Arc<BlobStore>,
    path: PathBuf,
    // In a lock only to let the directory be shared between threads.
    released: Mutex<Receiver<()>>,
}

/// Keeps the directory locked; shared by its stores, so that the lock outlives every open file.
pub(crate) struct DirectoryLock {
    _lock: File,
    /// Dropped with the lock, which tells [`DataDir::close`].
    _released: Sender<()>,
}

impl DataDir {
    /// Locks and opens the directory at `path`, or makes it, with `first_marker` as its marker, if it is absent or empty.
    ///
    /// # Errors
    /// [`Error::ReadOnly`], [`Error::Locked`], [`Error::Format`], [`Error::Quarantined`], [`Error::DiskFull`] or
    /// [`Error::Io`], each naming what to do.
    pub fn open(
        path: &Path,
        first_marker: impl FnOnce() -> Marker,
        limits: RocksDbLimits,
    ) -> Result<Self, Error> {
        let io = |e: &std::io::Error| Error::from_io(path, e);
        fs::create_dir_all(path).map_err(|e| io(&e))?;
        refuse_foreign_files(path)?;
        let (sender, released) = channel();
        let directory_lock = Arc::new(DirectoryLock {
            _lock: lock(path)?,
            _released: sender,
        });
        let damage = Damage::look(path)?;
        let marker = Marker::read(path)?;
        let fresh = marker.is_none();

        let settings = RocksDbSettings::new(limits);
        let durable_round = DurableRoundFile::open(&path.join("log.witness"))?;
        let backend = RocksBackend::open(
            &path.join("log"),
            &settings,
            fresh,
            Arc::clone(&directory_lock),
        )?;
        let log = MultiGroupLog::open(backend, Box::new(durable_round), LogConfig::default())?;
        if fresh && !log.is_pristine() {
            let reason = "it contains a log but its marker file NODE is missing".to_owned();
            return Err(Error::Quarantined { reason });
        }
        let state = RocksState::open(
            &path.join("state"),
            &settings,
            damage,
            Arc::clone(&directory_lock),
        )?;
        let blobs = BlobStore::open(&path.join("blobs"))?.with_lock(directory_lock);
        // Last, so that a directory with a marker has all its stores.
        let marker = read_or_create_marker(path, marker, first_marker)?;
        let (log, state, blobs) = (Arc::new(log), Arc::new(state), Arc::new(blobs));
        Ok(Self {
            marker,
            log,
            state,
            blobs,
            path: path.to_path_buf(),
            released: Mutex::new(released),
        })
    }

    /// Opens the directory at `path` for a log and a state that are not in it, as those of a simulation. Locks nothing.
    ///
    /// # Errors
    /// As [`DataDir::open`].
    pub fn open_with_stores(
        path: &Path,
        first_marker: impl FnOnce() -> Marker,
        (log, state): (Arc<dyn LogStore>, Arc<dyn StateStore>),
    ) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(|e| Error::from_io(path, &e))?;
        let blobs = Arc::new(BlobStore::open(&path.join("blobs"))?);
        let marker = read_or_create_marker(path, Marker::read(path)?, first_marker)?;
        let (_, released) = channel();
        Ok(Self {
            marker,
            log,
            state,
            blobs,
            path: path.to_path_buf(),
            released: Mutex::new(released),
        })
    }

    /// Returns true if the directory at `path` belongs to a node already.
    pub fn is_marked(path: &Path) -> bool {
        path.join(marker::FILE).exists()
    }

    /// Syncs the log, closes the stores and gives up the lock. Blocks until no clone of a store is left.
    ///
    /// # Errors
    /// The failure that closed the log earlier, or [`Error::Locked`] when a store is still in use after ten seconds.
    pub fn close(self) -> Result<(), Error> {
        let Self {
            log,
            state,
            blobs,
            path,
            released,
            ..
        } = self;
        let closed = log.close();
        drop((log, state, blobs));
        match released
            .into_inner()
            .unwrap_or_else(PoisonError::into_inner)
            .recv_timeout(CLOSE_LIMIT)
        {
            Err(RecvTimeoutError::Disconnected) => closed,
            Ok(()) | Err(RecvTimeoutError::Timeout) => Err(Error::Locked { path }),
        }
    }
}

/// Names this program puts into a data directory.
const KNOWN_NAMES: [&str; 13] = [
    damage::FILE,
    damage::NEW_FILE,
    "LOCK",
    "INSTANCE",
    "INSTANCE.new",
    "RESTORING",
    marker::FILE,
    marker::NEW_FILE,
    "log",
    "log.witness",
    "state",
    "blobs",
    "lost+found",
];

/// A directory with other people's files and no marker is not ours to fill.
fn refuse_foreign_files(path: &Path) -> Result<(), Error> {
    if DataDir::is_marked(path) {
        return Ok(());
    }
    for entry in fs::read_dir(path).map_err(|e| Error::from_io(path, &e))? {
        let name = entry.map_err(|e| Error::from_io(path, &e))?.file_name();
        if !KNOWN_NAMES.iter().any(|ours| name == *ours) {
            let found = format!("a directory with other files, such as {}", name.display());
            return Err(Error::Format {
                path: path.to_path_buf(),
                found,
                expected: FORMAT,
            });
        }
    }
    Ok(())
}

/// Returns the marker that is there, or writes the first one.
fn read_or_create_marker(
    path: &Path,
    known: Option<Marker>,
    first_marker: impl FnOnce() -> Marker,
) -> Result<Marker, Error> {
    if let Some(marker) = known {
        return Ok(marker);
    }
    let marker = first_marker();
    marker.write(path)?;
    Ok(marker)
}

fn lock(path: &Path) -> Result<File, Error> {
    let file = path.join("LOCK");
    let open = OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(false)
        .open(&file);
    let handle = open.map_err(|e| Error::from_io(path, &e))?;
    match handle.try_lock() {
        Ok(()) => Ok(handle),
        Err(TryLockError::WouldBlock) => Err(Error::Locked {
            path: path.to_path_buf(),
        }),
        Err(TryLockError::Error(e)) => Err(Error::from_io(path, &e)),
    }
}

/// Syncs the directory itself, so that names made in it survive.
pub(crate) fn sync_directory(path: &Path) -> Result<(), Error> {
    File::open(path)
        .and_then(|dir| dir.sync_all())
        .map_err(|e| Error::from_io(path, &e))
}

/// Writes `bytes` so that `target` holds either the old content or the new one, durably; `temporary` is on the same disk.
pub(crate) fn write_durably(target: &Path, temporary: &Path, bytes: &[u8]) -> Result<(), Error> {
    let write = || {
        let mut file = File::create(temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(temporary, target)
    };
    write().map_err(|e| Error::from_io(target, &e))?;
    target.parent().map_or(Ok(()), sync_directory)
}

#[cfg(test)]
mod tests;
