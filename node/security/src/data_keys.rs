//! The cluster's keys for what belongs to no session: audit records, projects' files, tickets of a sign-on.
//!
//! Their seed stands in the key ring. Like a session's key it is wrapped anew by each rotation, and never changes.

use crate::{Error, SessionSealer};
use zeroize::Zeroizing;

const NO_SESSION: [u8; 16] = [0; 16];

/// Wiped when dropped.
pub struct DataKeys {
    sealer: SessionSealer,
    signing_seed: Zeroizing<[u8; 32]>,
}

impl DataKeys {
    pub(crate) fn from_seed(seed: &[u8]) -> Self {
        Self {
            sealer: SessionSealer::with_key(
                NO_SESSION,
                blake3::derive_key("aiex 2026 data key v1", seed),
            ),
            signing_seed: Zeroizing::new(blake3::derive_key(
                "aiex 2026 audit signing key v1",
                seed,
            )),
        }
    }

    /// Encrypts `plain` for one `purpose`, a word, and one `place` of it.
    pub fn seal(&self, purpose: &str, place: &[u8], plain: &[u8]) -> Result<Vec<u8>, Error> {
        self.sealer
            .seal(&NO_SESSION, &[purpose.as_bytes(), place].join(&0), plain)
    }

    /// Opens what was sealed for the same purpose and place.
    pub fn open(&self, purpose: &str, place: &[u8], sealed: &[u8]) -> Result<Vec<u8>, Error> {
        self.sealer
            .open(&NO_SESSION, &[purpose.as_bytes(), place].join(&0), sealed)
    }

    /// The seed of the Ed25519 key that signs audit checkpoints.
    pub fn signing_seed(&self) -> &[u8; 32] {
        &self.signing_seed
    }
}
