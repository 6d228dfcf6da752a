//! The cluster's keys for what belongs to no session: audit records, projects' files, tickets of a sign-on, checkpoints.
//!
//! They stand in the key ring as one secret: a seed at first, and a list once one was replaced. Each rotation of the
//! cluster's key adds a version of the data key, and ends the others when nothing is sealed under them any more.
//!
//! What version 1 seals is a sealed record as in `envelope.rs`; later ones put `2 | version 4` before it.

use crate::entropy::random_bytes;
use crate::{Error, SessionSealer};
use secrecy::SecretString;
use serde::{Deserialize, Serialize};
use zeroize::Zeroize as _;

const NO_SESSION: [u8; 16] = [0; 16];
const VERSIONED: u8 = 2;
/// Keys of tickets that outlive their data key, and public keys of earlier signers.
const TICKET_KEYS_MAX: usize = 16;
const REPLACED_SIGNERS_MAX: usize = 64;

/// Wiped when dropped.
#[derive(Clone, Serialize, Deserialize)]
pub struct DataKeys {
    newest: VersionedKey,
    older: Vec<VersionedKey>,
    /// People hold their tickets, so nobody can seal those anew. The time is when the key was replaced.
    replaced_ticket_keys: Vec<VersionedKey>,
    signing: VersionedKey,
    replaced_signers: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
struct VersionedKey {
    age: KeyAge,
    bytes: [u8; 32],
}

/// Which version of a key is in use, and since when.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyAge {
    pub version: u32,
    /// 0 for the first: it is as old as the audit log.
    pub since_unix_ms: i64,
}

impl DataKeys {
    pub(crate) fn decode(text: &str) -> Result<Self, Error> {
        if text.starts_with('{') {
            return serde_json::from_str(text).map_err(|_| Error::RecordRefused);
        }
        let first = |purpose| VersionedKey {
            age: KeyAge {
                version: 1,
                since_unix_ms: 0,
            },
            bytes: blake3::derive_key(purpose, text.as_bytes()),
        };
        Ok(Self {
            newest: first("aiex 2026 data key v1"),
            older: Vec::new(),
            replaced_ticket_keys: Vec::new(),
            signing: first("aiex 2026 audit signing key v1"),
            replaced_signers: Vec::new(),
        })
    }

    pub(crate) fn encode(&self) -> Result<SecretString, Error> {
        let text = serde_json::to_string(self).map_err(|_| Error::RecordRefused)?;
        Ok(SecretString::from(text))
    }

    pub(crate) fn rotated(&self, now_unix_ms: i64) -> Result<Self, Error> {
        let mut next = self.clone();
        next.newest = self.newest.successor(now_unix_ms)?;
        next.older.push(self.newest.clone());
        let mut for_tickets = self.newest.for_tickets();
        for_tickets.age.since_unix_ms = now_unix_ms;
        push_bounded(&mut next.replaced_ticket_keys, for_tickets, TICKET_KEYS_MAX);
        Ok(next)
    }

    pub(crate) fn without_older(&self) -> Self {
        let mut next = self.clone();
        next.older.clear();
        next
    }

    pub(crate) fn with_new_signer(
        &self,
        replaced: String,
        now_unix_ms: i64,
    ) -> Result<Self, Error> {
        let mut next = self.clone();
        next.signing = self.signing.successor(now_unix_ms)?;
        push_bounded(&mut next.replaced_signers, replaced, REPLACED_SIGNERS_MAX);
        Ok(next)
    }

    /// The data key that everything new is sealed under.
    pub const fn newest(&self) -> KeyAge {
        self.newest.age
    }

    /// The lowest version that can still be opened.
    pub fn oldest_version(&self) -> u32 {
        self.older.first().unwrap_or(&self.newest).age.version
    }

    /// True while something may be sealed under an older one.
    pub const fn is_rotating(&self) -> bool {
        !self.older.is_empty()
    }

    /// Encrypts `plain` for one `purpose`, a word, and one `place` of it.
    pub fn seal(&self, purpose: &str, place: &[u8], plain: &[u8]) -> Result<Vec<u8>, Error> {
        self.newest.seal(purpose, place, plain)
    }

    /// Opens what was sealed for the same purpose and place.
    pub fn open(&self, purpose: &str, place: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
        key_of(sealed, self.older.iter().chain([&self.newest]))?.open(purpose, place, sealed)
    }

    /// Encrypts what somebody outside of the cluster is to bring back.
    pub fn seal_ticket(&self, purpose: &str, plain: &[u8]) -> Result<Vec<u8>, Error> {
        self.newest.for_tickets().seal(purpose, b"", plain)
    }

    /// Opens that, unless its key was replaced before `issued_after_unix_ms`.
    pub fn open_ticket(
        &self,
        purpose: &str,
        ticket: &[u8],
        issued_after_unix_ms: i64,
    ) -> Result<Vec<u8>, Error> {
        let (newest, replaced) = (self.newest.for_tickets(), self.replaced_ticket_keys.iter());
        let recent = replaced.filter(|key| key.age.since_unix_ms >= issued_after_unix_ms);
        key_of(ticket, recent.chain([&newest]))?.open(purpose, b"", ticket)
    }

    /// The key that signs audit checkpoints.
    pub const fn signer(&self) -> KeyAge {
        self.signing.age
    }

    /// Its Ed25519 seed.
    pub const fn signing_seed(&self) -> &[u8; 32] {
        &self.signing.bytes
    }

    /// The public keys of those before it, the oldest first.
    pub fn replaced_signers(&self) -> &[String] {
        &self.replaced_signers
    }
}

/// Says which version of the data key sealed this.
pub fn data_key_of(sealed: &[u8]) -> u32 {
    split_version(sealed).0
}

fn split_version(sealed: &[u8]) -> (u32, &[u8]) {
    match sealed.split_first_chunk::<5>() {
        Some(([VERSIONED, version @ ..], record)) => (u32::from_be_bytes(*version), record),
        _ => (1, sealed),
    }
}

fn key_of<'a>(
    sealed: &[u8],
    mut keys: impl Iterator<Item = &'a VersionedKey>,
) -> Result<&'a VersionedKey, Error> {
    let version = data_key_of(sealed);
    keys.find(|key| key.age.version == version)
        .ok_or(Error::DataKeyUnknown { version })
}

fn push_bounded<T>(list: &mut Vec<T>, item: T, limit: usize) {
    list.push(item);
    list.drain(..list.len().saturating_sub(limit));
}

impl VersionedKey {
    fn successor(&self, now_unix_ms: i64) -> Result<Self, Error> {
        Ok(Self {
            age: KeyAge {
                version: self.age.version.saturating_add(1),
                since_unix_ms: now_unix_ms,
            },
            bytes: *random_bytes()?,
        })
    }

    fn for_tickets(&self) -> Self {
        Self {
            age: self.age,
            bytes: blake3::derive_key("aiex 2026 ticket key v1", &self.bytes),
        }
    }

    fn seal(&self, purpose: &str, place: &[u8], plain: &[u8]) -> Result<Vec<u8>, Error> {
        let record =
            self.sealer()
                .seal(&NO_SESSION, &[purpose.as_bytes(), place].join(&0), plain)?;
        Ok(match self.age.version {
            1 => record,
            later => [&[VERSIONED][..], &later.to_be_bytes(), &record].concat(),
        })
    }

    fn open(&self, purpose: &str, place: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
        let place = [purpose.as_bytes(), place].join(&0);
        self.sealer()
            .open(&NO_SESSION, &place, split_version(sealed).1)
    }

    fn sealer(&self) -> SessionSealer {
        SessionSealer::with_key(NO_SESSION, self.bytes)
    }
}

impl Drop for VersionedKey {
    fn drop(&mut self) {
        self.bytes.zeroize();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use secrecy::ExposeSecret as _;

    fn stored_and_read(keys: &DataKeys) -> DataKeys {
        DataKeys::decode(keys.encode().unwrap().expose_secret()).unwrap()
    }

    #[test]
    fn an_old_version_opens_until_it_is_ended_and_leaves_no_trace() {
        let first = DataKeys::decode("a seed").unwrap();
        let old = first.seal("audit", b"here", b"text").unwrap();
        let both = stored_and_read(&first.rotated(5).unwrap());
        let new = both.seal("audit", b"here", b"text").unwrap();
        assert_eq!([&old, &new].map(|it| data_key_of(it)), [1, 2]);
        assert_eq!(both.open("audit", b"here", &old).unwrap(), b"text");
        assert!(both.open("audit", b"there", &new).is_err());
        let second = stored_and_read(&both.without_older());
        assert_eq!(second.open("audit", b"here", &new).unwrap(), b"text");
        for (keys, sealed, unknown) in [(&second, &old, 1), (&first, &new, 2)] {
            let refused = keys.open("audit", b"here", sealed).unwrap_err();
            assert!(matches!(refused, Error::DataKeyUnknown { version } if version == unknown));
        }
        let old_key = serde_json::to_string(&first.newest.bytes).unwrap();
        assert!(both.encode().unwrap().expose_secret().contains(&old_key));
        assert!(!second.encode().unwrap().expose_secret().contains(&old_key));
        assert_eq!(second.signing_seed(), first.signing_seed());
    }

    #[test]
    fn a_ticket_outlives_its_data_key_for_as_long_as_it_may_be_valid() {
        let first = DataKeys::decode("a seed").unwrap();
        let ticket = first.seal_ticket("login", b"text").unwrap();
        let mut keys = first.rotated(5).unwrap().without_older();
        assert_eq!(keys.open_ticket("login", &ticket, 5).unwrap(), b"text");
        assert!(keys.open_ticket("login", &ticket, 6).is_err());
        assert!(first.open("login", b"", &ticket).is_err());
        for _ in 0..TICKET_KEYS_MAX {
            keys = keys.rotated(5).unwrap().without_older();
        }
        assert!(keys.open_ticket("login", &ticket, 5).is_err());
    }
}
