//! The Anthropic messages dialect, from the server's side.

mod answer;
mod request;
mod rules;
mod thinking;

pub(crate) use answer::{error_frame, frames, whole};
pub(crate) use request::read;

/// Counts the input of a request to `/v1/messages/count_tokens`.
///
/// # Errors
/// What is wrong with the request.
pub fn count_tokens(body: &serde_json::Value) -> Result<u64, crate::refusal::Refusal> {
    let asked = read(body, true)?;
    Ok(crate::request_summary::tokens(asked.input_bytes()))
}
