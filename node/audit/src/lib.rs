//! The formats of the audit log, and their verification without a cluster.
//!
//! RFC 6962 trees in the C2SP formats tlog-tiles, tlog-checkpoint, tlog-cosignature and tlog-proof. Pure: who calls
//! brings files, time, salts and keys.

mod checkpoint;
mod error;
mod inclusion_proof;
mod merkle_tree;
mod quorum_restore;
mod record;
mod signed_note;
#[cfg(test)]
mod tests;
mod tiles;
mod verify;

pub use checkpoint::{SignedHead, TreeHead};
pub use error::Error;
pub use inclusion_proof::{prove, verify_proof};
pub use merkle_tree::{Frontier, Hash, leaf_hash};
pub use quorum_restore::{QUORUM_RESTORE, QuorumRestore, ShortenedLog};
pub use record::{AuditRecord, ERASED, EXPIRED, Leaf, OK, RecordId, digest};
pub use signed_note::{REPLACED_KEY, Signer, TrustedKeys};
pub use tiles::{TILE_WIDTH, TileWriter};
pub use verify::{Verified, VerifiedRecord, Verifier};
