//! The parts that pages are made of. Nothing here reads data.

pub(crate) mod code;
pub(crate) mod format;
pub(crate) mod layout;
pub(crate) mod markdown;
pub(crate) mod plot;
pub(crate) mod widgets;
