//! The code graph of a project, and what is read from it: metrics, Mix projects, where a module belongs.

mod graph;
pub mod metrics;
pub mod mix_file;
pub mod module_path;
pub mod reference_check;
pub mod similarity;

pub use graph::*;
