//! Who may do what, and how data is sealed: principals, roles, permits, tokens, keys, redaction.
//!
//! Decisions are pure. Files are read and written in `key_file.rs` and `master_key_store.rs` only, randomness comes from
//! `entropy.rs` only, and time is always an argument. The only crate that knows `aes-gcm` and `rcgen`.

mod action;
mod authorize;
mod cluster_secret;
mod data_keys;
mod entropy;
mod envelope;
mod error;
mod key_file;
mod key_ring;
mod master_key_store;
mod principal;
mod redact;
mod token;
mod xaes;

pub use action::{
    Action, AuditExport, AuditHold, AuditKeyReplace, AuditRead, BudgetRead, BudgetSet,
    ClusterBackup, ClusterOperate, ClusterRead, ConsoleOpen, KeyList, KeyRotate, KeyWrite, Marker,
    MasterKeyReplace, ModelCall, ModelList, OperationsRead, PolicyRead, PolicyWrite, ProfileRead,
    SessionArchive, SessionCreate, SessionErase, SessionExport, SessionFork, SessionImport,
    SessionList, SessionRead, SessionWrite, TemplateRead, TemplateWrite, TokenCreate, TokenList,
    TokenRevoke, WorkspaceRead, WorkspaceWrite,
};
pub use authorize::{Denied, Permit, Scope, authorize, ceiling, reach_of};
pub use cluster_secret::{
    CLUSTER_SECRET_CHARACTERS_MIN, ClusterSecret, ClusterSecrets, PeerCertificates,
};
pub use data_keys::{DataKeys, KeyAge, data_key_of};
pub use entropy::random_nonce;
pub use envelope::{
    KeyId, MasterKey, RECORD_OVERHEAD_BYTES, SessionSealer, WRAPPED_KEY_BYTES, wrapped_by,
};
pub use error::Error;
pub use key_file::{
    KEY_FILE_BYTES, SECRET_FILE_BYTES_MAX, load_versioned_key_file, read_secret_file,
    write_secret_file,
};
pub use key_ring::{KeptSecret, KeyRing, KeyVersion, RingRecord, SECRET_BYTES_MAX};
pub use master_key_store::{KeyWrapper, MasterKeyStore};
pub use principal::{AccessRole, Principal, WORKER_SCOPE};
pub use redact::redact;
pub use token::{
    MintedToken, NewToken, PresentedToken, SignOnRecord, TOKEN_LIFETIME_MS_MAX, TokenRecord, mint,
    mint_for, verify,
};
