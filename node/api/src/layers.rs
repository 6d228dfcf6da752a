//! What every call passes before its service, in this order: audit, trace, admission, identity.

pub(crate) mod admission;
pub(crate) mod audit;
pub(crate) mod authenticate;
pub(crate) mod off_raft_threads;
pub(crate) mod trace;
