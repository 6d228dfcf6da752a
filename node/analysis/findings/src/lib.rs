//! Lint rules for Elixir: one file for each, with the reason and the fix.

mod findings;

pub use findings::*;
