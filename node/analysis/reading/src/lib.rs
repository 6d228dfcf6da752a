//! What one Elixir file defines and calls, also when it does not parse. Not: anything that needs a second file.

mod analyze;
pub mod assertion;
pub mod clause;
pub mod effect;
mod fallback;
pub mod module;
pub mod otp;

pub use analyze::*;
