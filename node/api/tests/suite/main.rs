//! Two nodes' edges beside each other, over real connections.
#![allow(clippy::unwrap_used, reason = "a test that panics has failed")]
#![allow(
    clippy::disallowed_methods,
    reason = "what is spawned ends with its node's runtime"
)]

mod relay;
mod two_nodes;
mod workspaces;
