//! Replacements of byte ranges in a text.

use serde::{Deserialize, Serialize};

/// Replaces the bytes `start..end` by `text`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Splice {
    pub start: u32,
    pub end: u32,
    pub text: String,
}

impl Splice {
    /// Analysed files are far below 4 GiB.
    pub fn new(start: usize, end: usize, text: impl Into<String>) -> Self {
        Self {
            start: start as u32,
            end: end as u32,
            text: text.into(),
        }
    }
}

/// Applies splices to the text they were made for; `None` when one lies outside or they overlap.
pub fn apply(text: &str, splices: &[Splice]) -> Option<String> {
    let mut out = String::with_capacity(text.len());
    let mut at = 0usize;
    for splice in splices {
        out.push_str(text.get(at..splice.start as usize)?);
        text.get(splice.start as usize..splice.end as usize)?;
        out.push_str(&splice.text);
        at = splice.end as usize;
    }
    out.push_str(text.get(at..)?);
    Some(out)
}
