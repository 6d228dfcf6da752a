//! Which hosts and addresses an allowlist permits: one rule for the sandbox's proxy, workers' tunnels and webhooks.
//! Also what is told of such a host's refusal.

mod destination;
mod error;
mod refusal;
mod resolve;

pub use destination::{Destination, RemoteHost, TLS_PORT, unlisted_loopback};
pub use error::Error;
pub use refusal::{REASON_BYTES_MAX, with_reason};
pub use resolve::{addresses, is_private, listed_addresses};
