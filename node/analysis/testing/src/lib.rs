//! Generates ExUnit tests, and measures tests by coverage and mutants. Nothing is run here.

mod error;
pub mod measurement;
pub mod mutation;
mod project_types;
mod test_gen;
mod vm_modules;

pub use error::Error;
pub use test_gen::*;
