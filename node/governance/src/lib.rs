//! A node's tokens, policy, keys, audit checkpoints and retention, and the errors that callers are told.
//!
//! It serves no port: `aiex-api` calls it.

mod abandoned_copies;
pub mod audit_checkpoints;
mod audit_retention;
pub mod audit_search;
pub mod call_audit;
mod cluster_settings_watch;
mod kms_plugin;
pub mod legal_holds;
mod lost_erasures;
pub mod master_key;
mod model_audit;
pub mod node_keys;
mod node_parts;
mod node_problems;
mod peers;
pub mod policy_in_force;
mod refusal;
mod security;
mod session_retention;
mod tasks;
pub mod templates;
mod token_freshness;
mod tokens;

pub use kms_plugin::KmsPlugin;
pub use model_audit::AuditedMeter;
pub use node_keys::OwnKeys;
pub use node_parts::NodeParts;
pub use node_problems::{NodeProblem, NodeProblems};
pub use peers::Peers;
pub use policy_in_force::PolicyInForce;
pub use refusal::Refusal;
pub use security::{Security, background_work, need_level};
pub use session_retention::note_erasure;
pub use tasks::blocking;
pub use token_freshness::TokenFreshness;
pub use tokens::{Entrance, FirstTokenError, TokenDirectory};
