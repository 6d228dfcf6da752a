//! What every call passes before its service, in this order: audit, trace, identity.

pub(crate) mod audit;
pub(crate) mod authenticate;
pub(crate) mod trace;
