//! Takes secrets out of what goes to a model, and puts them back into its answer. Pure.
//!
//! A placeholder and what it stands for both consist of characters that JSON does not escape, so one can replace the
//! other at any depth of quoting. A secret with other characters, such as a key of several lines, becomes several.

mod clean_texts;
mod expressions;
mod json_strings;
mod lexemes;
mod names;
mod placeholders;
mod request_scan;
mod scanner;
mod shapes;
#[cfg(test)]
mod tests;
mod unnamed;
mod urls;
mod values;

pub use clean_texts::CleanTexts;
pub use json_strings::{JsonField, RawJsonString, rewrite_json_strings, rewrite_raw_json_strings};
pub use placeholders::{Placeholders, SeenSecrets};
pub use request_scan::{RequestScan, ScanResult};
pub use scanner::{Config, Error, SecretScanner};
pub use shapes::TOKEN_SHAPES;
