//! The relying party against a scripted issuer that differs in the ways that real providers do.
#![allow(
    clippy::unwrap_used,
    reason = "a failed step of a test is a failed test"
)]

mod claims;
mod flows;
mod scripted_issuer;
mod workloads;
