//! A node's master key on disk, plain or wrapped by a key service, and its replacement. Everything here blocks.
//!
//! A new key is staged on every node before the cluster changes to it, so a node that dies at any point has the right
//! one. Beside `master.key` stand `staged-ID`, and an empty `retired-ID` for each key that was replaced.

use crate::entropy::random_bytes;
use crate::key_file::{failed, replace_secret_file};
use crate::{Error, KEY_FILE_BYTES, MasterKey, read_secret_file};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use zeroize::Zeroizing;

const WRAPPED: &[u8] = b"aiex master key, wrapped by a KMS v2 plugin\n";
const STAGED: &str = "staged-";

/// A key service. Errors say why, in words safe to show.
pub trait KeyWrapper: std::fmt::Debug + Send + Sync {
    fn wrap_key(&self, key: &[u8]) -> Result<Vec<u8>, String>;
    fn unwrap_key(&self, wrapped: &[u8]) -> Result<Vec<u8>, String>;
    /// False when the service has a newer key than the one that wrapped this.
    fn is_current(&self, wrapped: &[u8]) -> Result<bool, String>;
}

/// The files.
#[derive(Debug)]
pub struct MasterKeyStore {
    path: PathBuf,
    service: Option<Box<dyn KeyWrapper>>,
    writing: Mutex<()>,
}

impl MasterKeyStore {
    /// `path` is that of `master.key`.
    pub fn new(path: PathBuf, service: Option<Box<dyn KeyWrapper>>) -> Self {
        Self {
            path,
            service,
            writing: Mutex::new(()),
        }
    }

    /// True when a key service wraps it.
    pub const fn has_service(&self) -> bool {
        self.service.is_some()
    }

    /// Where the key is.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The key in use; `None` before the first start.
    pub fn load(&self) -> Result<Option<MasterKey>, Error> {
        self.read(&self.path)
    }

    /// The key in use, or a new one.
    pub fn load_or_create(&self) -> Result<MasterKey, Error> {
        let _turn = self.turn();
        if let Some(key) = self.load()? {
            return Ok(key);
        }
        let key = MasterKey::from_bytes(&*random_bytes()?)?;
        self.write(&self.path, &key).map(|()| key)
    }

    /// Writes the key of a node that has no data yet.
    pub fn install(&self, key: &MasterKey) -> Result<(), Error> {
        self.write(&self.path, key)
    }

    /// Keeps a key that the cluster may change to.
    pub fn stage(&self, key: &MasterKey) -> Result<(), Error> {
        self.write(&self.beside(STAGED, key), key)
    }

    /// Those keys.
    pub fn staged(&self) -> Result<Vec<MasterKey>, Error> {
        let folder = self.path.with_file_name(".");
        let files = std::fs::read_dir(&folder)
            .map_err(failed("list", &folder))?
            .flatten();
        let staged = files.filter(|file| file.file_name().to_string_lossy().starts_with(STAGED));
        staged
            .filter_map(|file| self.read(&file.path()).transpose())
            .collect()
    }

    /// Puts a staged key in the place of the one in use; false when it is not staged, or no longer.
    pub fn promote(&self, key: &MasterKey) -> Result<bool, Error> {
        let staged = self.beside(STAGED, key);
        if !staged.exists() {
            return Ok(false);
        }
        let _turn = self.turn();
        if let Some(old) = self.load()?.filter(|old| old.id() != key.id()) {
            replace_secret_file(&self.beside("retired-", &old), b"")?;
        }
        self.install(key)?;
        std::fs::remove_file(&staged)
            .map_err(failed("remove", &staged))
            .map(|()| true)
    }

    /// True for a key that this node has used before its present one.
    pub fn was_retired(&self, key: &MasterKey) -> bool {
        self.beside("retired-", key).exists()
    }

    /// Wraps the key by the service's newest, if it is plain or under an older one; true when it did.
    pub fn follow_service(&self) -> Result<bool, Error> {
        let Some(service) = &self.service else {
            return Ok(false);
        };
        let _turn = self.turn();
        let saved = read_secret_file(&self.path)?.unwrap_or_default();
        if let Some(wrapped) = saved.strip_prefix(WRAPPED)
            && service.is_current(wrapped).map_err(Error::KeyService)?
        {
            return Ok(false);
        }
        self.staged()?.iter().try_for_each(|key| self.stage(key))?;
        self.load()?
            .iter()
            .try_for_each(|key| self.install(key))
            .map(|()| true)
    }

    /// The content of a key file without the service's wrapping.
    pub fn unwrapped(&self, saved: Zeroizing<Vec<u8>>) -> Result<Zeroizing<Vec<u8>>, Error> {
        match (saved.strip_prefix(WRAPPED), &self.service) {
            (None, _) => Ok(saved),
            (Some(wrapped), Some(service)) => service
                .unwrap_key(wrapped)
                .map(Zeroizing::new)
                .map_err(Error::KeyService),
            (Some(_), None) => Err(Error::KeyService(
                "the master key is wrapped by a KMS, but cluster.kms_socket is not set".to_owned(),
            )),
        }
    }

    fn read(&self, path: &Path) -> Result<Option<MasterKey>, Error> {
        let Some(saved) = read_secret_file(path)? else {
            return Ok(None);
        };
        let bytes = self.unwrapped(saved)?;
        let wrong_size = |_| Error::FileSize {
            path: path.into(),
            found: bytes.len() as u64,
            expected: KEY_FILE_BYTES.to_string(),
        };
        MasterKey::from_bytes(bytes.as_slice().try_into().map_err(wrong_size)?).map(Some)
    }

    fn write(&self, path: &Path, key: &MasterKey) -> Result<(), Error> {
        let Some(service) = &self.service else {
            return replace_secret_file(path, key.expose());
        };
        let saved = [
            WRAPPED,
            &service.wrap_key(key.expose()).map_err(Error::KeyService)?,
        ]
        .concat();
        // a plugin that may encrypt and not decrypt would take the only copy
        if self.unwrapped(saved.clone().into())?.as_slice() != key.expose() {
            return Err(Error::KeyService(
                "decrypting did not return the key that was encrypted".to_owned(),
            ));
        }
        replace_secret_file(path, &saved)
    }

    fn beside(&self, prefix: &str, key: &MasterKey) -> PathBuf {
        self.path.with_file_name(format!("{prefix}{}", key.id()))
    }

    fn turn(&self) -> MutexGuard<'_, ()> {
        self.writing.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::KeyRing;
    use std::sync::Arc;

    #[test]
    fn a_node_that_dies_before_it_promotes_a_key_still_opens_everything() {
        let home = tempfile::tempdir().unwrap();
        let start = || MasterKeyStore::new(home.path().join("master.key"), None);
        let (old, new) = (
            Arc::new(start().load_or_create().unwrap()),
            MasterKey::from_bytes(&[2; 32]).unwrap(),
        );
        let ring = KeyRing::first(Arc::clone(&old));
        let session = ring.new_wrapped_key(&[1; 16]).unwrap();
        start().stage(&new).unwrap();
        let record = ring
            .under_master(Arc::new(new), 1)
            .unwrap()
            .record()
            .clone();
        assert!(KeyRing::open(Arc::clone(&old), record.clone()).is_err());
        let ring = KeyRing::open(Arc::new(start().staged().unwrap().remove(0)), record).unwrap();
        assert!(ring.sealer(&[1; 16], &session).is_ok());
        assert!(start().promote(ring.master()).unwrap() && start().was_retired(&old));
        assert_eq!(start().load().unwrap().unwrap().expose(), &[2; 32]);
        assert!(start().staged().unwrap().is_empty());
    }
}
