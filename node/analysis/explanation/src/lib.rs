//! Explains Elixir code and answers questions about it without a model.

mod explain;
mod offline;

pub use explain::*;
pub use offline::offline_answer;
