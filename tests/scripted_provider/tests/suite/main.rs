//! What goes over the wire, in every dialect: answers, faults at every event, limits, and the bill.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a failed step of a test is a failed test"
)]

mod billing;
mod caller;
mod faults;
mod judges;
mod limits;
mod program;
mod readme;
