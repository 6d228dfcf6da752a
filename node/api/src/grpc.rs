//! The gRPC services: each call authorizes, asks the part behind it, converts the answer.

pub(crate) mod admin_service;
pub(crate) mod audit_service;
pub(crate) mod budget_service;
pub(crate) mod caller;
pub(crate) mod cluster_service;
pub(crate) mod conflict_service;
pub(crate) mod history_service;
pub(crate) mod import_buffer;
pub(crate) mod key_service;
pub(crate) mod node_keys_service;
pub(crate) mod node_metrics_service;
pub(crate) mod note_service;
pub(crate) mod policy_service;
pub(crate) mod session_code;
pub(crate) mod session_service;
pub(crate) mod session_stream;
mod session_watch;
pub(crate) mod sign_on_service;
pub(crate) mod template_service;
pub(crate) mod worker_service;
pub(crate) mod workspace_copies_service;
pub(crate) mod workspace_service;
