//! New Elixir modules and Mix projects from templates. Nothing is written here.

mod error;
pub mod module_gen;
pub mod project_gen;

pub use error::Error;
