//! Questions with known answers, taken from any Elixir project: from its docs, its tests and its history.
//!
//! What a search finds for them says how good it is, and its ranking learns from them.

mod checkout;
mod indexes;
mod questions;
mod ranking_metrics;

pub use checkout::Checkout;
pub use indexes::{SourceFile, Workbench, is_product, upload, without_docs};
pub use questions::{Question, Task, of_docs};
pub use ranking_metrics::{RANK_MAX, Standing};
