//! Between the wire and the services behind it.

pub(crate) mod budget;
pub(crate) mod event;
