//! Explains Elixir code and answers questions about it without a model.

mod explain;
mod search_answer;

pub use explain::*;
pub use search_answer::offline_answer;
