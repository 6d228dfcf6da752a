//! What one Elixir file defines and calls, also when it does not parse. Not: anything that needs a second file.

mod analyze;
pub mod ash;
pub mod assertion_strength;
pub mod clause;
mod fallback_parser;
pub mod module_facts;
pub mod otp;
pub mod side_effects;

pub use analyze::*;
