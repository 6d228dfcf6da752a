//! The OpenID Connect relying party: asks the company's identity provider who somebody is.
//!
//! Keeps nothing: what a sign-on needs between two steps goes back to the caller, who seals it.

mod config;
mod error;
mod id_token;
mod relying_party;

pub use config::{Config, Identity};
pub use error::Error;
pub use relying_party::{BegunSignOn, PendingSignOn, RelyingParty, SignOnStep};
