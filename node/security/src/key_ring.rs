//! The keys of a cluster: versions of the key that wraps what is stored, and the secrets that every node uses.
//!
//! A ring is one value and changes as a whole. A new version takes the secrets over in the same change; what lies
//! elsewhere, the keys of sessions, is wrapped anew one by one, and the old version stays until nothing needs it. The
//! first version is the master key itself, which every node has in a file; later ones are random and wrapped by it.
//! Each secret has a key of its own, bound to the secret's name and to the version that wraps it. No two clusters share a
//! master key, unless one was made of the other's backup; so no name of a cluster is needed, and a restored ring opens.

use crate::entropy::random_bytes;
use crate::xaes::KEY_BYTES;
use crate::{DataKeys, Error, KeyId, MasterKey, SessionSealer, wrapped_by};
use secrecy::{ExposeSecret, SecretString};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// Largest secret that is kept.
pub const SECRET_BYTES_MAX: usize = 2 << 10;

/// Most secrets: with every other limit at its end, a ring stays below 256 KiB.
const SECRETS_MAX: usize = 64;
const NAME_BYTES_MAX: usize = 64;
/// Most versions at once; one is the rule, two while a rotation is under way.
const VERSIONS_MAX: usize = 8;
/// A name that no secret of a user can have.
const DATA_KEYS: &str = ".data";
const SECRET_PLACE: &[u8] = b"secret";
const VERSION_CONTEXT: &str = "aiex 2026 place of a version in the key ring v1";
const SECRET_CONTEXT: &str = "aiex 2026 place of a secret in the key ring v1";

/// A ring as it is stored. Opens with the master key only.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RingRecord {
    versions: Vec<VersionRecord>,
    secrets: BTreeMap<String, SecretRecord>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct VersionRecord {
    version: u32,
    created_unix_ms: i64,
    /// Empty for the master key itself.
    wrapped: Vec<u8>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct SecretRecord {
    wrapped: Vec<u8>,
    sealed: Vec<u8>,
    set_by: String,
    set_unix_ms: i64,
}

/// The opened keys of a cluster.
#[derive(Clone)]
pub struct KeyRing {
    root: Arc<MasterKey>,
    record: RingRecord,
    /// One for each version of the record, the newest last.
    keys: Vec<Arc<MasterKey>>,
    /// The secret [`DATA_KEYS`], opened.
    data: Option<Arc<DataKeys>>,
}

/// A version of the cluster's key, as people may see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyVersion {
    pub version: u32,
    pub id: KeyId,
    /// 0 for the first: it is as old as the cluster.
    pub created_unix_ms: i64,
    /// Secrets that it wraps.
    pub secrets: usize,
}

/// A secret, as people may see it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeptSecret {
    pub name: String,
    pub set_by: String,
    pub set_unix_ms: i64,
    /// The version of the cluster's key that wraps it.
    pub version: u32,
}

impl KeyRing {
    /// The ring of a cluster that never rotated its key.
    pub fn first(root: Arc<MasterKey>) -> Self {
        let first = VersionRecord {
            version: 1,
            created_unix_ms: 0,
            wrapped: Vec::new(),
        };
        Self {
            keys: vec![Arc::clone(&root)],
            root,
            record: RingRecord {
                versions: vec![first],
                secrets: BTreeMap::new(),
            },
            data: None,
        }
    }

    /// Opens a stored ring. Fails when it belongs to another master key.
    pub fn open(root: Arc<MasterKey>, record: RingRecord) -> Result<Self, Error> {
        let open = |stored: &VersionRecord| match stored.wrapped.as_slice() {
            [] => Ok(Arc::clone(&root)),
            wrapped => {
                let key = root.unwrap_key(&version_place(stored.version), wrapped)?;
                MasterKey::from_bytes(&key).map(Arc::new)
            }
        };
        let keys: Vec<_> = record.versions.iter().map(open).collect::<Result<_, _>>()?;
        if keys.is_empty() {
            return Err(Error::RecordRefused);
        }
        Self {
            root,
            record,
            keys,
            data: None,
        }
        .with_data_opened()
    }

    /// Gives what is to be stored.
    pub const fn record(&self) -> &RingRecord {
        &self.record
    }

    /// Gives the versions in use, the newest last.
    pub fn versions(&self) -> Vec<KeyVersion> {
        let secrets = self.secrets();
        let versions = self.record.versions.iter().zip(&self.keys);
        let shown = versions.map(|(stored, key)| KeyVersion {
            version: stored.version,
            id: key.key_id(),
            created_unix_ms: stored.created_unix_ms,
            secrets: secrets
                .iter()
                .filter(|secret| secret.version == stored.version)
                .count(),
        });
        shown.collect()
    }

    /// Gives the names of the versions that a rotation is about to end.
    pub fn old_keys(&self) -> Vec<KeyId> {
        let old = self.keys.split_last().map_or(&[][..], |(_, old)| old);
        old.iter().map(|key| key.key_id()).collect()
    }

    /// Adds a version that everything new is wrapped by, wraps the secrets anew with it, and adds a data key.
    pub fn rotated(&self, now_unix_ms: i64) -> Result<Self, Error> {
        let versions = self.record.versions.len();
        if versions >= VERSIONS_MAX {
            return Err(Error::RotationUnderWay { versions });
        }
        let fresh = random_bytes::<KEY_BYTES>()?;
        let last = self.record.versions.last().map_or(0, |last| last.version);
        let version = last.saturating_add(1);
        let place = version_place(version);
        let mut next = self.clone();
        next.record.versions.push(VersionRecord {
            version,
            created_unix_ms: now_unix_ms,
            wrapped: self.root.wrap_key(&place, &fresh)?,
        });
        next.keys.push(Arc::new(MasterKey::from_bytes(&fresh)?));
        let mut secrets = std::mem::take(&mut next.record.secrets);
        for (name, secret) in &mut secrets {
            let place = secret_place(name);
            if let Some(anew) = next.wrapped_anew(&place, &secret.wrapped)? {
                secret.wrapped = anew;
            }
        }
        next.record.secrets = secrets;
        next.changing_data_keys(|keys| keys.rotated(now_unix_ms))
    }

    /// Leaves the newest version alone. What is still wrapped by another is lost: count before.
    pub fn without_old_keys(&self) -> Result<Self, Error> {
        let mut next = self.clone();
        next.keys.drain(..self.keys.len().saturating_sub(1));
        next.record
            .versions
            .drain(..self.record.versions.len().saturating_sub(1));
        next.changing_data_keys(|keys| Ok(keys.without_older()))
    }

    /// Makes a session's key and gives its wrapped form, to be stored with the session.
    pub fn new_wrapped_key(&self, session: &[u8; 16]) -> Result<Vec<u8>, Error> {
        self.newest().new_wrapped_key(session)
    }

    /// Opens a session's key, whichever version wraps it.
    pub fn sealer(&self, session: &[u8; 16], wrapped: &[u8]) -> Result<SessionSealer, Error> {
        SessionSealer::with_wrapped(self.wrapper(wrapped), session, wrapped)
    }

    /// Wraps a session's key by the newest version; `None` when it is already.
    pub fn wrapped_anew(
        &self,
        session: &[u8; 16],
        wrapped: &[u8],
    ) -> Result<Option<Vec<u8>>, Error> {
        let (from, to) = (self.wrapper(wrapped), self.newest());
        if from.key_id() == to.key_id() {
            return Ok(None);
        }
        let key = from.unwrap_key(session, wrapped)?;
        to.wrap_key(session, &key).map(Some)
    }

    /// Keeps a secret under `name`, in place of the one before. Fails on an unacceptable name or size.
    pub fn with_secret(
        &self,
        name: &str,
        secret: &SecretString,
        set_by: &str,
        now_unix_ms: i64,
    ) -> Result<Self, Error> {
        let secret = secret.expose_secret().as_bytes();
        self.check_secret(name, secret)?;
        self.keeping(name, secret, set_by, now_unix_ms)
    }

    /// Adds the cluster's [`DataKeys`]; `None` when it has them.
    pub fn with_data_keys(&self) -> Result<Option<Self>, Error> {
        if self.record.secrets.contains_key(DATA_KEYS) {
            return Ok(None);
        }
        self.keeping(
            DATA_KEYS,
            hex::encode(random_bytes::<KEY_BYTES>()?.as_ref()).as_bytes(),
            "",
            0,
        )?
        .with_data_opened()
        .map(Some)
    }

    /// Gives them.
    pub fn data_keys(&self) -> Option<Arc<DataKeys>> {
        self.data.clone()
    }

    /// Replaces the key that signs audit checkpoints, whose public half is `replaced`, and begins a rotation.
    pub fn with_new_signer(&self, replaced: String, now_unix_ms: i64) -> Result<Self, Error> {
        self.rotated(now_unix_ms)?
            .changing_data_keys(|keys| keys.with_new_signer(replaced, now_unix_ms))
    }

    fn changing_data_keys(
        self,
        change: impl FnOnce(&DataKeys) -> Result<DataKeys, Error>,
    ) -> Result<Self, Error> {
        let Some(keys) = &self.data else {
            return Ok(self);
        };
        let changed = change(keys)?.encode()?;
        self.keeping(DATA_KEYS, changed.expose_secret().as_bytes(), "", 0)?
            .with_data_opened()
    }

    fn with_data_opened(mut self) -> Result<Self, Error> {
        let stored = self.secret(DATA_KEYS)?;
        let opened = stored.map(|text| DataKeys::decode(text.expose_secret()));
        self.data = opened.transpose()?.map(Arc::new);
        Ok(self)
    }

    /// The master key that opens this ring.
    pub const fn master(&self) -> &Arc<MasterKey> {
        &self.root
    }

    /// Wraps every version by another master key, and begins a rotation: the old one has seen them all.
    pub fn under_master(&self, master: Arc<MasterKey>, now_unix_ms: i64) -> Result<Self, Error> {
        let mut next = self.rotated(now_unix_ms)?;
        for (stored, key) in next.record.versions.iter_mut().zip(&next.keys) {
            stored.wrapped = master.wrap_key(&version_place(stored.version), key.expose())?;
        }
        next.root = master;
        Ok(next)
    }

    fn keeping(
        &self,
        name: &str,
        secret: &[u8],
        set_by: &str,
        now_unix_ms: i64,
    ) -> Result<Self, Error> {
        let place = secret_place(name);
        let wrapped = self.new_wrapped_key(&place)?;
        let sealed = self
            .sealer(&place, &wrapped)?
            .seal(&place, SECRET_PLACE, secret)?;
        let mut next = self.clone();
        let kept = SecretRecord {
            wrapped,
            sealed,
            set_by: set_by.to_owned(),
            set_unix_ms: now_unix_ms,
        };
        next.record.secrets.insert(name.to_owned(), kept);
        Ok(next)
    }

    /// Forgets a secret; `None` when there is none of that name.
    #[must_use]
    pub fn without_secret(&self, name: &str) -> Option<Self> {
        let mut next = self.clone();
        next.record
            .secrets
            .remove(name)
            .filter(|_| name != DATA_KEYS)?;
        Some(next)
    }

    /// Opens a secret; `None` when there is none of that name.
    pub fn secret(&self, name: &str) -> Result<Option<SecretString>, Error> {
        let Some(kept) = self.record.secrets.get(name) else {
            return Ok(None);
        };
        let place = secret_place(name);
        let sealer = self.sealer(&place, &kept.wrapped)?;
        let opened = sealer.open(&place, SECRET_PLACE, &kept.sealed)?;
        let text = String::from_utf8(opened).map_err(|_| Error::RecordRefused)?;
        Ok(Some(SecretString::from(text)))
    }

    /// Gives the secrets by name, without their values.
    pub fn secrets(&self) -> Vec<KeptSecret> {
        let version = |wrapped: &[u8]| {
            let id = wrapped_by(wrapped);
            let mut versions = self.record.versions.iter().zip(&self.keys);
            let found = versions.find(|(_, key)| Some(key.key_id()) == id);
            found.map_or(0, |(stored, _)| stored.version)
        };
        let kept = self
            .record
            .secrets
            .iter()
            .filter(|(name, _)| *name != DATA_KEYS)
            .map(|(name, kept)| KeptSecret {
                name: name.clone(),
                set_by: kept.set_by.clone(),
                set_unix_ms: kept.set_unix_ms,
                version: version(&kept.wrapped),
            });
        kept.collect()
    }

    fn newest(&self) -> &MasterKey {
        self.keys.last().unwrap_or(&self.root)
    }

    /// The key that wrapped this one; the newest, which then refuses it, when none did.
    fn wrapper(&self, wrapped: &[u8]) -> &MasterKey {
        let id = wrapped_by(wrapped);
        let found = self.keys.iter().find(|key| Some(key.key_id()) == id);
        found.map_or(self.newest(), |key| key)
    }

    fn check_secret(&self, name: &str, secret: &[u8]) -> Result<(), Error> {
        let plain =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_".contains(&byte);
        let reason = match secret {
            _ if name.is_empty() || name.len() > NAME_BYTES_MAX || !name.bytes().all(plain) => {
                let reason = "it is not 1 to 64 lower-case letters, digits, - and _".to_owned();
                return Err(Error::Request {
                    field: "name",
                    reason,
                });
            }
            _ if !self.record.secrets.contains_key(name) && self.secrets().len() >= SECRETS_MAX => {
                format!("the cluster already has {SECRETS_MAX} keys")
            }
            [] => "it is empty".to_owned(),
            secret if secret.len() > SECRET_BYTES_MAX => {
                format!("it is above {SECRET_BYTES_MAX} bytes")
            }
            secret if !secret.iter().all(u8::is_ascii_graphic) => {
                "it has white space or characters not allowed in a header".to_owned()
            }
            _ => return Ok(()),
        };
        Err(Error::Request {
            field: "key",
            reason,
        })
    }
}

impl fmt::Debug for KeyRing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("KeyRing").field(&self.keys).finish()
    }
}

fn version_place(version: u32) -> [u8; 16] {
    place(VERSION_CONTEXT, &version.to_be_bytes())
}

fn secret_place(name: &str) -> [u8; 16] {
    place(SECRET_CONTEXT, name.as_bytes())
}

fn place(context: &str, name: &[u8]) -> [u8; 16] {
    let mut place = [0; 16];
    let mut hasher = blake3::Hasher::new_derive_key(context);
    hasher.update(name);
    hasher.finalize_xof().fill(&mut place);
    place
}

#[cfg(test)]
mod tests;
