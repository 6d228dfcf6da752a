//! The gateway against the scripted provider: every dialect, every fault, and the bill.
#![allow(
    clippy::unwrap_used,
    reason = "a failed step of a test is a failed test"
)]

mod answers;
mod bills;
mod embedding;
mod every_dialect;
mod faults;
mod harness;
mod model_quirks;
mod passthrough;
mod rules;
mod unreachable_providers;
