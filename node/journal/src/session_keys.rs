//! Keys of sessions: made with the first event, unwrapped once, kept while they are used.
//!
//! A session's key record holds the wrapped key and, sealed by that key, a second one for digests: a
//! plain digest of a short event would let anybody who holds the disk test guesses at it.

use crate::cluster_keys::KnownRing;
use crate::entry::{from_bytes, to_bytes};
use crate::error::Error;
use aiex_security::{KeyId, KeyRing, SessionSealer, wrapped_by};
use aiex_session::{SessionId, request_digest};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use uuid::Uuid;

/// Most sessions whose keys are kept unwrapped.
const KEPT_KEYS_MAX: u64 = 10_000;
const DIGEST_KEY_PLACE: &[u8] = b"digest key";

/// The opened keys of one session.
#[derive(Debug)]
pub(crate) struct SessionKeys {
    session: SessionId,
    sealer: SessionSealer,
    digest_key: [u8; 32],
}

/// What the shard stores under the session's key.
#[derive(Serialize, Deserialize)]
struct KeyRecord<'a> {
    wrapped: &'a [u8],
    digest_key: &'a [u8],
}

/// The keys a node has opened.
#[derive(Debug)]
pub(crate) struct OpenedKeys {
    cluster: Arc<KnownRing>,
    opened: moka::sync::Cache<SessionId, Arc<SessionKeys>>,
}

impl OpenedKeys {
    pub(crate) fn new(cluster: Arc<KnownRing>) -> Self {
        Self {
            cluster,
            opened: moka::sync::Cache::new(KEPT_KEYS_MAX),
        }
    }

    /// The keys of a session, if they were opened before.
    pub(crate) fn opened(&self, session: SessionId) -> Option<Arc<SessionKeys>> {
        self.opened.get(&session)
    }

    /// Opens a stored key record and keeps the keys.
    pub(crate) fn open(
        &self,
        session: SessionId,
        record: &[u8],
    ) -> Result<Arc<SessionKeys>, Error> {
        let keys = Arc::new(self.unwrap(session, record)?);
        self.opened.insert(session, Arc::clone(&keys));
        Ok(keys)
    }

    /// Makes keys for a new session. They are not kept: another writer's may be the ones that count.
    pub(crate) fn create(&self, session: SessionId) -> Result<(Vec<u8>, SessionKeys), Error> {
        let failed = |error: aiex_security::Error| Error::Seal(error.to_string());
        let id = session.as_bytes();
        let ring = self.cluster.ring();
        let wrapped = ring.new_wrapped_key(id).map_err(failed)?;
        let sealer = ring.sealer(id, &wrapped).map_err(failed)?;
        let digest_key = fresh_digest_key();
        let sealed = sealer
            .seal(id, DIGEST_KEY_PLACE, &digest_key)
            .map_err(failed)?;
        let record = to_bytes(&KeyRecord {
            wrapped: &wrapped,
            digest_key: &sealed,
        });
        let keys = SessionKeys {
            session,
            sealer,
            digest_key,
        };
        Ok((record, keys))
    }

    fn unwrap(&self, session: SessionId, record: &[u8]) -> Result<SessionKeys, Error> {
        let damaged =
            |reason: &dyn ToString| Error::damaged(session, "the key", reason.to_string());
        let record: KeyRecord<'_> =
            from_bytes(record).ok_or_else(|| damaged(&"its record has an invalid format"))?;
        let id = session.as_bytes();
        let sealer = self.cluster.ring().sealer(id, record.wrapped);
        let sealer = sealer.map_err(|error| match error {
            aiex_security::Error::OtherMasterKey { .. } => Error::KeyUnknown {
                session,
                reason: error.to_string(),
            },
            error => damaged(&error),
        })?;
        let digest_key = sealer
            .open(id, DIGEST_KEY_PLACE, record.digest_key)
            .map_err(|error| damaged(&error))?;
        let digest_key = digest_key
            .try_into()
            .map_err(|_| damaged(&"the key has the wrong length"))?;
        Ok(SessionKeys {
            session,
            sealer,
            digest_key,
        })
    }
}

impl SessionKeys {
    pub(crate) const fn session(&self) -> SessionId {
        self.session
    }

    /// Seals bytes to a place inside the session.
    pub(crate) fn seal(&self, place: &[u8], plain: &[u8]) -> Result<Vec<u8>, Error> {
        let sealed = self.sealer.seal(self.session.as_bytes(), place, plain);
        sealed.map_err(|error| Error::Seal(error.to_string()))
    }

    /// Opens bytes that were sealed to the same place.
    pub(crate) fn open(
        &self,
        place: &[u8],
        sealed: &[u8],
    ) -> Result<Vec<u8>, aiex_security::Error> {
        self.sealer.open(self.session.as_bytes(), place, sealed)
    }

    /// Digest that recognises a repeat, and tells nothing to who lacks the key.
    pub(crate) fn digest(&self, payloads: &[Vec<u8>]) -> [u8; 32] {
        let plain = request_digest(payloads);
        *blake3::keyed_hash(&self.digest_key, &plain).as_bytes()
    }
}

/// Says which key of the cluster wraps a session's; `None` for what is no key record.
pub(crate) fn wrapper_of(record: &[u8]) -> Option<KeyId> {
    let record: KeyRecord<'_> = from_bytes(record)?;
    wrapped_by(record.wrapped)
}

/// The same keys, wrapped by the newest key of the cluster; `None` when they are already.
pub(crate) fn wrapped_anew(
    ring: &KeyRing,
    session: SessionId,
    record: &[u8],
) -> Result<Option<Vec<u8>>, Error> {
    let refused = |reason: &dyn ToString| Error::damaged(session, "the key", reason.to_string());
    let record: KeyRecord<'_> =
        from_bytes(record).ok_or_else(|| refused(&"its record has an invalid format"))?;
    let anew = ring.wrapped_anew(session.as_bytes(), record.wrapped);
    let anew = anew.map_err(|error| refused(&error))?;
    Ok(anew.map(|wrapped| {
        to_bytes(&KeyRecord {
            wrapped: &wrapped,
            digest_key: record.digest_key,
        })
    }))
}

/// Two random UUIDs: 244 bits from the operating system.
fn fresh_digest_key() -> [u8; 32] {
    let mut hasher = blake3::Hasher::new();
    hasher.update(Uuid::new_v4().as_bytes());
    hasher.update(Uuid::new_v4().as_bytes());
    *hasher.finalize().as_bytes()
}
