//! The Gemini dialect, from the server's side: `models/{model}:generateContent` and its stream.

mod answer;
mod fields;
mod request;

pub(crate) use answer::{error_frame, frames, whole};
pub(crate) use request::read;

/// The signature that must come back on the first call of a function in a turn, or on the last text.
/// It has the characters that differ between the two base64 alphabets, as real ones may.
fn thought_signature(name: &str) -> String {
    let mut digest = crate::request_summary::Digest::default();
    digest.text(name);
    format!("Ci+/{:016x}", digest.0)
}
