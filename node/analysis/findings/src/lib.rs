//! Lint rules for Elixir: one file for each, with the reason and the fix.

mod rules;

pub use rules::*;
