//! Refactorings of Elixir code, planned as splices. Nothing is written here.

mod error;
mod refactor;

pub use error::Error;
pub use refactor::*;
