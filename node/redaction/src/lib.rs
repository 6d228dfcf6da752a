//! Takes secrets out of what goes to a model, and puts them back into its answer. Pure.
//!
//! A placeholder and what it stands for both consist of characters that JSON does not escape, so one can replace the
//! other at any depth of quoting. A secret with other characters, such as a key of several lines, becomes several.

mod json_strings;
mod placeholders;
mod scanner;
mod shapes;
#[cfg(test)]
mod tests;

pub use json_strings::{JsonField, rewrite_json_strings};
pub use placeholders::{Placeholders, SeenSecrets};
pub use scanner::{Config, Error, SecretScanner};
