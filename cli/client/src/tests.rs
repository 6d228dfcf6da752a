//! What the tests of this crate share.

pub(crate) mod node;
pub(crate) mod path_echo;
