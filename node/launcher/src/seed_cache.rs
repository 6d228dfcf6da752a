//! Parts of seeds on this node's disk, as the caller has sealed them. The least recently used go first. Blocking.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

const UNUSED_MAX: Duration = Duration::from_secs(14 * 24 * 3_600);
/// What a file counts as at least, which also bounds their number.
const FILE_BYTES_MIN: u64 = 64 << 10;

#[derive(Debug, Clone, Default)]
pub struct SeedCache {
    pub directory: PathBuf,
    pub bytes_max: u64,
}

impl SeedCache {
    pub fn get(&self, key: blake3::Hash) -> Option<Vec<u8>> {
        let path = self.directory.join(key.to_string());
        File::open(&path)
            .ok()?
            .set_modified(SystemTime::now())
            .ok()?;
        fs::read(path).ok()
    }

    /// # Errors
    /// The disk's.
    pub fn put(&self, key: blake3::Hash, sealed: &[u8]) -> io::Result<()> {
        fs::create_dir_all(&self.directory)?;
        let mut file = tempfile::NamedTempFile::new_in(&self.directory)?;
        file.write_all(sealed)?;
        file.persist(self.directory.join(key.to_string()))?;
        self.evict();
        Ok(())
    }

    pub fn evict(&self) {
        let entries = fs::read_dir(&self.directory)
            .into_iter()
            .flatten()
            .flatten();
        let mut files = Vec::from_iter(entries.filter_map(|entry| {
            let found = entry.metadata().ok()?;
            Some((
                found.modified().ok()?.elapsed().unwrap_or_default(),
                found.len(),
                entry.path(),
            ))
        }));
        files.sort();
        let mut kept = 0;
        for (unused, bytes, path) in files {
            kept += bytes.max(FILE_BYTES_MIN);
            if kept > self.bytes_max || unused > UNUSED_MAX {
                fs::remove_file(path).ok();
            }
        }
    }
}
