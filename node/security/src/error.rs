//! Everything that can go wrong here, each with a hint for the person who reads it.

use crate::CLUSTER_SECRET_CHARACTERS_MIN;
use std::path::PathBuf;

/// Refusals and failures of keys, tokens and sealed records. No message carries secret material.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("the token is not in the form aiex_<id>_<secret>")]
    TokenMalformed,
    #[error("the token is mistyped: its checksum does not match")]
    TokenChecksum,
    #[error("the token is not valid")]
    TokenUnknown,
    #[error("the token has expired")]
    TokenExpired,
    #[error("the token was revoked")]
    TokenRevoked,
    #[error("the login was replaced by a newer one")]
    TokenReplaced,
    #[error("{field} is not valid: {reason}")]
    Request { field: &'static str, reason: String },
    #[error("unknown role `{name}`")]
    UnknownRole { name: String },

    #[error("the encrypted record is damaged, or was moved from another place")]
    RecordRefused,
    #[error("the encrypted record has version {version}, which this build cannot read")]
    RecordVersion { version: u8 },
    #[error(
        "the key was encrypted with master key {wrapped_by}, but this node has master key {present}"
    )]
    OtherMasterKey { wrapped_by: String, present: String },
    #[error(
        "it is encrypted with version {version} of the data key, which this node does not have"
    )]
    DataKeyUnknown { version: u32 },
    #[error("cannot rotate yet: {versions} versions of the cluster's key are in use already")]
    RotationUnderWay { versions: usize },
    #[error("internal error: this encryption key belongs to another session")]
    OtherSession,
    #[error("the plaintext of {size_bytes} bytes is above the limit of {limit_bytes}")]
    RecordTooLarge {
        size_bytes: usize,
        limit_bytes: usize,
    },

    #[error("{path} must be readable by its owner only, but its mode is {mode:04o}", path = path.display())]
    FileModeTooWide { path: PathBuf, mode: u32 },
    #[error("{path} belongs to another user", path = path.display())]
    FileOwner { path: PathBuf },
    #[error("{path} is not a regular file", path = path.display())]
    FileKind { path: PathBuf },
    #[error("{path} has {found} bytes, expected {expected}", path = path.display())]
    FileSize {
        path: PathBuf,
        found: u64,
        expected: String,
    },
    #[error("{path} exists already", path = path.display())]
    FileExists { path: PathBuf },
    #[error("cannot {verb} {path}", path = path.display())]
    File {
        verb: &'static str,
        path: PathBuf,
        source: std::io::Error,
    },
    #[error("key management service (KMS) error: {0}")]
    KeyService(String),
    #[error("the system's random generator failed")]
    Entropy,
    #[error("an encryption key could not be derived")]
    KeyDerivation,

    #[error(
        "the cluster secret has {found} characters, at least {CLUSTER_SECRET_CHARACTERS_MIN} are needed"
    )]
    ClusterSecretShort { found: usize },
    #[error("could not create the peer TLS certificate")]
    Certificate(#[from] rcgen::Error),
}

impl Error {
    /// What the person can do about it; one line, safe to show to anybody.
    pub fn hint(&self) -> String {
        match self {
            Self::TokenMalformed | Self::TokenChecksum => {
                "copy the token again, whole, from where it was created".into()
            }
            Self::TokenUnknown | Self::TokenExpired | Self::TokenRevoked => {
                "ask for a new token: `aiex create token`".into()
            }
            Self::TokenReplaced => "log in again: `aiex login`".into(),
            Self::Request { .. } => "change that field and try again".into(),
            Self::UnknownRole { .. } => {
                format!(
                    "roles are {}",
                    crate::AccessRole::ALL
                        .map(crate::AccessRole::name)
                        .join(", ")
                )
            }
            Self::RecordRefused => "restore this session from a replica or a backup".into(),
            Self::RecordVersion { .. } => "upgrade the node to the version that wrote it".into(),
            Self::OtherMasterKey { .. } => {
                "start the node with the master key file this data was written with".into()
            }
            Self::DataKeyUnknown { .. } => "try again: the keys may just have been rotated".into(),
            Self::RotationUnderWay { .. } => {
                "wait until data under the old keys is re-encrypted on every node; see: aiex show keys".into()
            }
            Self::OtherSession => "this is a bug; please report it".into(),
            Self::RecordTooLarge { .. } => "store large contents as blobs".into(),
            Self::FileModeTooWide { path, .. } => format!("run `chmod 600 {}`", path.display()),
            Self::FileOwner { .. } => "run as the file's owner, or change its owner".into(),
            Self::FileKind { .. } => "name a plain file, not a link, directory or device".into(),
            Self::FileSize { .. } => "restore the file from its backup".into(),
            Self::FileExists { .. } => "remove it first if it is no longer needed".into(),
            Self::File { .. } => "check that the directory exists and is writable".into(),
            Self::KeyService(_) => "check cluster.kms_socket, and the log of the KMS plugin".into(),
            Self::Entropy => "check that getrandom(2) is allowed for this process".into(),
            Self::KeyDerivation => "this is a bug in key derivation; please report it".into(),
            Self::ClusterSecretShort { .. } => {
                "generate a cluster secret with `openssl rand -hex 32` and use it on every node"
                    .into()
            }
            Self::Certificate(_) => "check that getrandom(2) is allowed for this process".into(),
        }
    }
}
