//! The only map from the services' errors to what a client sees: a code, a safe message, a hint.

use aiex_proto::code::{CODE_HEADER, ErrorCode, HINT_HEADER, RETRY_AFTER_HEADER};
use std::time::Duration;
use tonic::metadata::{Ascii, Binary, MetadataValue};
use tonic::{Code, Status};

const NEW_ID_HINT: &str = "send the request with a new request id";

/// What a client is told. The chain behind it is logged where it is made.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    pub code: ErrorCode,
    pub message: String,
    pub hint: String,
    /// Set by an overloaded node. Only the client tries such a call again.
    pub retry_after: Option<Duration>,
}

impl Refusal {
    pub fn new(code: ErrorCode, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self {
            code,
            message: message.into(),
            hint: hint.into(),
            retry_after: None,
        }
    }

    pub fn overloaded(retry_after: Duration) -> Self {
        Self {
            retry_after: Some(retry_after),
            ..Self::new(
                ErrorCode::Unavailable,
                "the node is overloaded; running turns come first",
                "try again in a moment; if it persists, see docs/runbooks/overloaded.md",
            )
        }
    }

    pub fn invalid(message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self::new(ErrorCode::InvalidArgument, message, hint)
    }

    /// A defect or damage, which is logged and not told.
    pub fn internal(error: impl std::fmt::Display) -> Self {
        tracing::error!(%error, "a request failed with an internal error");
        Self::new(
            ErrorCode::Internal,
            "internal node error",
            "see the node's log",
        )
    }

    /// Reads what another node refused; `None` when it said nothing in the contract's terms, as when the link broke.
    pub fn of_status(status: &Status) -> Option<Self> {
        let code = status.metadata().get(CODE_HEADER)?.to_str().ok()?;
        let hint = status.metadata().get_bin(HINT_HEADER);
        let hint = hint.and_then(|hint| hint.to_bytes().ok());
        let wait = status
            .metadata()
            .get(RETRY_AFTER_HEADER)
            .and_then(|it| it.to_str().ok()?.parse().ok());
        Some(Self {
            retry_after: wait.map(Duration::from_millis),
            ..Self::new(
                ErrorCode::parse(code)?,
                status.message(),
                hint.map_or_else(String::new, |hint| {
                    String::from_utf8_lossy(&hint).into_owned()
                }),
            )
        })
    }

    /// True when the same request may work in a moment.
    pub const fn retryable(&self) -> bool {
        matches!(self.code, ErrorCode::Unavailable)
    }
}

/// The transport's code for ours.
const fn transport_code(code: ErrorCode) -> Code {
    match code {
        ErrorCode::InvalidArgument => Code::InvalidArgument,
        ErrorCode::Unauthenticated => Code::Unauthenticated,
        ErrorCode::PermissionDenied | ErrorCode::ApprovalDenied => Code::PermissionDenied,
        ErrorCode::NotFound => Code::NotFound,
        ErrorCode::Conflict | ErrorCode::VerificationFailed => Code::FailedPrecondition,
        ErrorCode::LimitReached | ErrorCode::BudgetReached => Code::ResourceExhausted,
        ErrorCode::Unavailable | ErrorCode::ProviderFailed => Code::Unavailable,
        ErrorCode::Internal => Code::Internal,
    }
}

impl From<Refusal> for Status {
    fn from(refusal: Refusal) -> Self {
        let mut status = Status::new(transport_code(refusal.code), refusal.message);
        let code: MetadataValue<Ascii> = MetadataValue::from_static(refusal.code.as_str());
        status.metadata_mut().insert(CODE_HEADER, code);
        if let Some(wait) = refusal.retry_after {
            status
                .metadata_mut()
                .insert(RETRY_AFTER_HEADER, (wait.as_millis() as u64).into());
        }
        if !refusal.hint.is_empty() {
            let hint: MetadataValue<Binary> = MetadataValue::from_bytes(refusal.hint.as_bytes());
            status.metadata_mut().insert_bin(HINT_HEADER, hint);
        }
        status
    }
}

impl From<aiex_agent::Error> for Refusal {
    fn from(error: aiex_agent::Error) -> Self {
        use aiex_agent::Error as E;
        let message = error.to_string();
        match error {
            E::SessionNotFound(_) => Self::new(
                ErrorCode::NotFound,
                message,
                "list the sessions with: aiex list sessions",
            ),
            E::Rejected { code, hint, .. } => Self::new(code, message, hint),
            E::Unavailable(_) | E::Elsewhere { .. } | E::ShuttingDown => Self::new(
                ErrorCode::Unavailable,
                message,
                "try again; completed steps are saved. If it persists, see: aiex show cluster",
            ),
            E::Damaged(_) => {
                tracing::error!(%message, "stored data is damaged");
                Self::new(ErrorCode::Internal, message, "see the node's log")
            }
            E::LimitReached { hint, .. } => Self::new(ErrorCode::LimitReached, message, hint),
        }
    }
}

impl From<aiex_security::Denied> for Refusal {
    fn from(denied: aiex_security::Denied) -> Self {
        Self::new(ErrorCode::PermissionDenied, denied.message, denied.hint)
    }
}

impl From<aiex_session::StoreError> for Refusal {
    fn from(error: aiex_session::StoreError) -> Self {
        use aiex_session::StoreError as E;
        let message = error.to_string();
        match error {
            E::NotFound => Self::new(
                ErrorCode::NotFound,
                message,
                "list the sessions with: aiex list sessions",
            ),
            E::IdempotencyConflict { .. } => Self::new(ErrorCode::Conflict, message, NEW_ID_HINT),
            E::SeqConflict { .. } => Self::new(
                ErrorCode::Conflict,
                message,
                "reload the session, then try again",
            ),
            E::TooLarge { .. } => Self::new(
                ErrorCode::LimitReached,
                message,
                "split the request into smaller ones",
            ),
            E::Invalid(_) => Self::invalid(message, "this is a bug; report it with the node's log"),
            E::Unavailable(_) | E::Elsewhere { .. } => Self::new(
                ErrorCode::Unavailable,
                message,
                "try again; if it persists, see: aiex show cluster",
            ),
            E::Damaged(_) => {
                tracing::error!(%message, "stored data is damaged");
                Self::new(ErrorCode::Internal, message, "see the node's log")
            }
        }
    }
}

impl From<aiex_coordinator::Error> for Refusal {
    fn from(error: aiex_coordinator::Error) -> Self {
        use aiex_coordinator::Error as E;
        let message = error.to_string();
        match error {
            E::NotLeader { .. } | E::Unavailable { .. } | E::OutcomeUnknown => {
                Self::new(ErrorCode::Unavailable, message, "try again")
            }
            E::ShardDown { .. } => Self::new(
                ErrorCode::Unavailable,
                message,
                "see: aiex show cluster; for nodes that are lost for good, see docs/runbooks/lost-quorum.md",
            ),
            E::Removed { .. } => Self::new(
                ErrorCode::Unavailable,
                message,
                "use another node's address",
            ),
            E::ChangeRefused { hint, .. } => Self::new(ErrorCode::Conflict, message, hint),
            E::RegistryFull { .. } => Self::new(
                ErrorCode::LimitReached,
                message,
                "remove entries of this kind that are no longer needed",
            ),
            E::Overloaded { .. } | E::TooLarge { .. } => Self::new(
                ErrorCode::LimitReached,
                message,
                "try again with fewer or smaller requests",
            ),
            E::IdempotencyConflict { .. } => Self::new(ErrorCode::Conflict, message, NEW_ID_HINT),
            E::VersionMismatch { .. } => Self::new(
                ErrorCode::Conflict,
                message,
                "another request conflicts with this one; check the current state, then try again",
            ),
            E::Placement(_) => Self::new(ErrorCode::Conflict, message, "see: aiex list nodes"),
            E::LimitReached { retry_after, .. } => {
                let hint = retry_after.map_or("send a smaller request", |_| "try again later");
                Self::new(ErrorCode::BudgetReached, message, hint)
            }
            E::Quota(_) => Self::invalid(message, "see the node's log"),
            // the node gives up, and others have what it had
            E::DataDirectory(aiex_coordinator::StorageError::Quarantined { .. }) => {
                tracing::error!(%message, "the disk is damaged");
                Self::new(ErrorCode::Unavailable, message, "try again")
            }
            E::BlobMissing { .. }
            | E::Damaged { .. }
            | E::DataDirectory(_)
            | E::Port { .. }
            | E::NotAdmitted { .. }
            | E::NoWayBack
            | E::ClusterExists { .. }
            | E::Cloned { .. }
            | E::Backup { .. }
            | E::Storage { .. } => {
                tracing::error!(%message, "storage failed");
                Self::new(ErrorCode::Internal, message, "see the node's log")
            }
        }
    }
}

impl From<aiex_journal::Error> for Refusal {
    fn from(error: aiex_journal::Error) -> Self {
        use aiex_security::Error as Keys;
        match error {
            aiex_journal::Error::Shard(error) => error.into(),
            aiex_journal::Error::Keys(error @ Keys::Request { .. }) => {
                Self::invalid(error.to_string(), error.hint())
            }
            aiex_journal::Error::Keys(error @ Keys::RotationUnderWay { .. }) => {
                Self::new(ErrorCode::Conflict, error.to_string(), error.hint())
            }
            aiex_journal::Error::NotPurged { .. } => Self::new(
                ErrorCode::Unavailable,
                error.to_string(),
                "erase the session again",
            ),
            error => aiex_session::StoreError::from(error).into(),
        }
    }
}

impl From<aiex_context::Error> for Refusal {
    fn from(error: aiex_context::Error) -> Self {
        use aiex_context::Error as E;
        let code = match &error {
            E::UnknownWorkspace { .. } => ErrorCode::NotFound,
            E::ContentTooLarge { .. }
            | E::TooManyFiles { .. }
            | E::Full { .. }
            | E::BudgetTooSmall { .. } => ErrorCode::LimitReached,
            E::HashMismatch
            | E::PathRefused { .. }
            | E::ContentMissing { .. }
            | E::NoPrompt { .. } => ErrorCode::InvalidArgument,
            E::File { .. } => {
                tracing::error!(%error, "could not use this node's disk for project files");
                ErrorCode::Unavailable
            }
            E::Tokenizer | E::Indexing { .. } => {
                tracing::error!(%error, "could not index the project or build the prompt");
                ErrorCode::Internal
            }
        };
        Self::new(code, error.to_string(), error.hint())
    }
}

impl From<aiex_audit_trail::Error> for Refusal {
    fn from(error: aiex_audit_trail::Error) -> Self {
        match error {
            aiex_audit_trail::Error::Log(error) => error.into(),
            aiex_audit_trail::Error::OpenFiles(_) => Self::new(
                ErrorCode::Unavailable,
                error.to_string(),
                aiex_llm::OPEN_FILES_HINT,
            ),
            aiex_audit_trail::Error::Sink(_) => Self::new(
                ErrorCode::Unavailable,
                error.to_string(),
                "check the audit sink and its settings",
            ),
            aiex_audit_trail::Error::Spool(_) => Self::new(
                ErrorCode::Unavailable,
                error.to_string(),
                "use another node, and check this node's disk and log",
            ),
        }
    }
}

impl From<aiex_budget::Error> for Refusal {
    fn from(error: aiex_budget::Error) -> Self {
        use aiex_budget::Error;
        let message = error.to_string();
        match error {
            Error::Name { .. } | Error::Window { .. } => {
                Self::invalid(message, "see: aiex create budget --help")
            }
            Error::Price(_) => Self::invalid(message, "see: aiex create price --help"),
            Error::FeatureLevel { level } => Self::invalid(
                message,
                format!("upgrade every node, then: aiex set cluster --feature-level {level}"),
            ),
            Error::UsedUp { .. } | Error::Reserved { .. } => {
                Self::new(ErrorCode::BudgetReached, message, "see: aiex list budgets")
            }
            Error::Unpriced { target, .. } => {
                let hint = format!("see: aiex create price {target} --help");
                Self::new(ErrorCode::BudgetReached, message, hint)
            }
            Error::Silent { .. } => Self::new(ErrorCode::Unavailable, message, "try again"),
            Error::Contended => Self::new(ErrorCode::Conflict, message, "try again"),
            Error::TooMuch => Self::new(
                ErrorCode::LimitReached,
                message,
                "see: aiex show usage --help",
            ),
            Error::Cluster(error) => error.into(),
        }
    }
}

impl From<aiex_identity::Error> for Refusal {
    fn from(error: aiex_identity::Error) -> Self {
        use aiex_identity::Error as E;
        let (code, hint) = match error {
            E::Unreachable(_) => (
                ErrorCode::Unavailable,
                "try again; the nodes must reach sign_on.issuer",
            ),
            E::Protocol(_) => (
                ErrorCode::Internal,
                "check that the identity provider works, and that the nodes' [sign_on] settings match it",
            ),
            E::Refused(_) => (
                ErrorCode::Unauthenticated,
                "log in again with aiex login, or ask your account's administrator",
            ),
        };
        Self::new(code, error.to_string(), hint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_carries_code_and_hint() {
        let status = Status::from(Refusal::new(ErrorCode::NotFound, "no", "do this – now"));
        assert_eq!(status.code(), Code::NotFound);
        let code = status
            .metadata()
            .get(CODE_HEADER)
            .unwrap()
            .to_str()
            .unwrap();
        assert_eq!(ErrorCode::parse(code), Some(ErrorCode::NotFound));
        let hint = status
            .metadata()
            .get_bin(HINT_HEADER)
            .unwrap()
            .to_bytes()
            .unwrap();
        assert_eq!(hint, "do this – now".as_bytes());
        let read = Refusal::of_status(&status);
        assert_eq!(
            read,
            Some(Refusal::new(ErrorCode::NotFound, "no", "do this – now"))
        );
        assert_eq!(Refusal::of_status(&Status::not_found("a proxy's")), None);
    }
}
