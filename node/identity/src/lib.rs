//! The OpenID Connect relying party: asks the company's identity provider who somebody is, and verifies the ID tokens
//! of CI jobs.
//!
//! Keeps nothing: what a sign-on needs between two steps goes back to the caller, who seals it.

mod claims;
mod config;
mod error;
mod id_token;
mod issuer;
mod metadata;
mod relying_party;
mod workload;

pub use claims::Identity;
pub use config::Config;
pub use error::Error;
pub use relying_party::{BegunSignOn, PendingSignOn, RelyingParty, RenewedSignOn, SignOnStep};
pub use workload::WorkloadGrant;
