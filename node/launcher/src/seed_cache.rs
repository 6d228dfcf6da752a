//! Parts of seeds on this node's disk, as the caller has sealed them. The least recently used go first. Blocking.
//!
//! Beside each part, a file `KEY.sessions` names the sessions that have sent this very content. The part is deleted when the
//! last of them is erased. A session that only uses a part, as a worker does with an earlier task's build, does not keep it.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

const UNUSED_MAX: Duration = Duration::from_secs(14 * 24 * 3_600);
/// What a file counts as at least, which also bounds their number.
const FILE_BYTES_MIN: u64 = 64 << 10;
const SENDERS_EXTENSION: &str = "sessions";
/// Older senders are dropped. That can only make a part go earlier.
const SENDERS_MAX: usize = 64;

/// Clones are the same cache.
#[derive(Debug, Clone, Default)]
pub struct SeedCache {
    directory: PathBuf,
    bytes_max: u64,
    /// Held while a part and its senders are changed together.
    changing: Arc<Mutex<()>>,
    clock: UseClock,
}

/// Tells the time that a part's use is dated with.
#[derive(Clone)]
struct UseClock(Arc<dyn Fn() -> SystemTime + Send + Sync>);

impl Default for UseClock {
    fn default() -> Self {
        Self(Arc::new(SystemTime::now))
    }
}

impl std::fmt::Debug for UseClock {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("UseClock")
    }
}

impl SeedCache {
    pub fn new(directory: PathBuf, bytes_max: u64) -> Self {
        Self {
            directory,
            bytes_max,
            changing: Arc::default(),
            clock: UseClock::default(),
        }
    }

    /// Dates each use by `clock` instead of the machine's clock. It must be the clock of [`Self::evict`].
    #[must_use]
    pub fn dated_by(self, clock: impl Fn() -> SystemTime + Send + Sync + 'static) -> Self {
        Self {
            clock: UseClock(Arc::new(clock)),
            ..self
        }
    }

    pub fn get(&self, key: blake3::Hash) -> Option<Vec<u8>> {
        let path = self.path_of(key);
        File::open(&path)
            .ok()?
            .set_modified((self.clock.0)())
            .ok()?;
        fs::read(path).ok()
    }

    /// Stores a part that `session` has sent. `is_same` says whether the bytes stored so far seal the same content.
    ///
    /// # Errors
    /// The disk's.
    pub fn put(
        &self,
        key: blake3::Hash,
        sealed: &[u8],
        session: &str,
        is_same: impl FnOnce(&[u8]) -> bool,
    ) -> io::Result<()> {
        let (_changing, path) = (self.lock(), self.path_of(key));
        fs::create_dir_all(&self.directory)?;

        // Earlier senders of another content must not keep this one when `session` is erased.
        if !fs::read(&path).is_ok_and(|stored| is_same(&stored)) {
            remove_part(&path)?;
        }
        self.add_sender(&path, session)?;
        self.replace(&path, sealed)?;

        self.evict_locked(None);
        Ok(())
    }

    /// Notes that `session` has the content of a stored part, and skips the upload for that reason.
    ///
    /// # Errors
    /// The disk's.
    pub fn note_sender(&self, key: blake3::Hash, session: &str) -> io::Result<()> {
        let (_changing, path) = (self.lock(), self.path_of(key));
        if !path.exists() {
            return Ok(());
        }
        self.add_sender(&path, session)
    }

    /// Returns every session that has sent a part.
    ///
    /// # Errors
    /// The disk's.
    pub fn senders(&self) -> io::Result<BTreeSet<String>> {
        let mut all = BTreeSet::new();
        for part in self.parts()? {
            all.extend(senders_of(&part)?);
        }
        Ok(all)
    }

    /// Deletes the parts that only `erased` sessions have sent.
    ///
    /// Release 0.5.0 did not note senders, so any session may have sent such a part. It goes if `with_unknown_senders`.
    ///
    /// # Errors
    /// The disk's.
    pub fn forget(&self, erased: &BTreeSet<String>, with_unknown_senders: bool) -> io::Result<()> {
        let _changing = self.lock();
        for part in self.parts()? {
            let senders = senders_of(&part)?;
            let mut remaining = senders.clone();
            remaining.retain(|session| !erased.contains(session));

            if remaining.is_empty() && (with_unknown_senders || !senders.is_empty()) {
                remove_part(&part)?;
            } else if remaining != senders {
                self.write_senders(&part, &remaining)?;
            }
        }
        Ok(())
    }

    /// Deletes the parts that do not fit, and those that at `now` were not used for 14 days. Without a time, none is too old.
    pub fn evict(&self, now: Option<SystemTime>) {
        let _changing = self.lock();
        self.evict_locked(now);
    }

    fn evict_locked(&self, now: Option<SystemTime>) {
        let mut files = Vec::new();
        for part in self.parts().unwrap_or_default() {
            match fs::metadata(&part).and_then(|found| Ok((found.modified()?, found.len()))) {
                Ok((used, bytes)) => files.push((Reverse(used), bytes, part)),
                // Only the part's senders are left, by a crash.
                Err(_) => drop(remove_part(&part)),
            }
        }
        files.sort();

        let mut kept = 0;
        for (Reverse(used), bytes, part) in files {
            kept += bytes.max(FILE_BYTES_MIN);
            let unused = now.and_then(|now| now.duration_since(used).ok());
            if kept > self.bytes_max || unused > Some(UNUSED_MAX) {
                remove_part(&part).ok();
            }
        }
    }

    /// Returns the path of each part that has its content or its senders here.
    fn parts(&self) -> io::Result<BTreeSet<PathBuf>> {
        let Some(entries) = unless_absent(fs::read_dir(&self.directory))? else {
            return Ok(BTreeSet::new());
        };
        entries
            .map(|entry| Ok(entry?.path().with_extension("")))
            .collect()
    }

    fn add_sender(&self, part: &Path, session: &str) -> io::Result<()> {
        let mut senders = senders_of(part)?;
        if senders.iter().any(|known| known == session) {
            return Ok(());
        }
        senders.insert(0, session.to_owned());
        senders.truncate(SENDERS_MAX);
        self.write_senders(part, &senders)
    }

    fn write_senders(&self, part: &Path, senders: &[String]) -> io::Result<()> {
        self.replace(
            &part.with_extension(SENDERS_EXTENSION),
            senders.join("\n").as_bytes(),
        )
    }

    fn replace(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let mut file = tempfile::NamedTempFile::new_in(&self.directory)?;
        file.write_all(bytes)?;
        file.as_file().set_modified((self.clock.0)())?;
        file.persist(path)?;
        Ok(())
    }

    fn path_of(&self, key: blake3::Hash) -> PathBuf {
        self.directory.join(key.to_string())
    }

    fn lock(&self) -> MutexGuard<'_, ()> {
        self.changing.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The newest sender comes first. A line that a power failure has damaged names no session, and is left out.
fn senders_of(part: &Path) -> io::Result<Vec<String>> {
    let Some(bytes) = unless_absent(fs::read(part.with_extension(SENDERS_EXTENSION)))? else {
        return Ok(Vec::new());
    };
    let is_id = |line: &&str| {
        line.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    Ok(String::from_utf8_lossy(&bytes)
        .lines()
        .filter(is_id)
        .map(str::to_owned)
        .collect())
}

/// The content goes first, so that a crash leaves none without its senders.
fn remove_part(part: &Path) -> io::Result<()> {
    unless_absent(fs::remove_file(part))?;
    unless_absent(fs::remove_file(part.with_extension(SENDERS_EXTENSION))).map(drop)
}

fn unless_absent<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        other => other.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cache(bytes_max: u64) -> (tempfile::TempDir, SeedCache) {
        let folder = tempfile::tempdir().unwrap();
        let cache = SeedCache::new(folder.path().to_owned(), bytes_max);
        (folder, cache)
    }

    fn key(name: &str) -> blake3::Hash {
        blake3::hash(name.as_bytes())
    }

    fn put(cache: &SeedCache, name: &str, content: &[u8], session: &str) {
        cache
            .put(key(name), content, session, |stored| stored == content)
            .unwrap();
    }

    fn erase(cache: &SeedCache, session: &str) {
        cache
            .forget(&BTreeSet::from([session.to_owned()]), true)
            .unwrap();
    }

    #[test]
    fn a_part_goes_with_the_last_session_that_has_sent_it() {
        let (folder, cache) = cache(u64::MAX);
        for name in ["build", "history", "deps"] {
            put(&cache, name, b"content", "ana");
        }
        put(&cache, "history", b"content", "ben");
        cache.note_sender(key("deps"), "ben").unwrap();

        erase(&cache, "ana");
        let kept = ["build", "history", "deps"].map(|name| cache.get(key(name)).is_some());
        assert_eq!(kept, [false, true, true]);
        assert_eq!(Vec::from_iter(cache.senders().unwrap()), ["ben"]);

        erase(&cache, "ben");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_part_ages_only_by_the_given_clock() {
        let day = |number: u64| SystemTime::UNIX_EPOCH + Duration::from_secs(number * 86_400);
        let (_folder, cache) = cache(u64::MAX);
        // By the machine's own clock, this part would be decades old.
        let cache = cache.dated_by(move || day(100));
        put(&cache, "build", b"content", "ana");

        for (now, is_kept) in [
            (None, true),
            (Some(day(113)), true),
            (Some(day(115)), false),
        ] {
            cache.evict(now);
            assert_eq!(cache.path_of(key("build")).exists(), is_kept, "{now:?}");
        }
    }

    #[test]
    fn the_sender_of_a_replaced_content_does_not_keep_the_new_one() {
        let (_folder, cache) = cache(u64::MAX);
        put(&cache, "build", b"old", "ana");
        put(&cache, "build", b"new", "ben");

        erase(&cache, "ben");
        assert_eq!(cache.get(key("build")), None);
    }

    #[test]
    fn a_part_of_release_0_5_is_used_until_any_session_is_erased() {
        let (_folder, cache) = cache(u64::MAX);
        fs::write(cache.path_of(key("build")), b"content").unwrap();

        cache.forget(&BTreeSet::new(), false).unwrap();
        assert!(cache.get(key("build")).is_some());

        erase(&cache, "ana");
        assert_eq!(cache.get(key("build")), None);
    }

    #[test]
    fn an_evicted_part_takes_its_senders_along() {
        let (folder, cache) = cache(FILE_BYTES_MIN);
        put(&cache, "first", b"content", "ana");
        put(&cache, "second", b"content", "ana");

        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
        assert_eq!(cache.parts().unwrap().len(), 1);
    }
}
