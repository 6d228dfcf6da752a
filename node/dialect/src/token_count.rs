//! What a provider tells of tokens without an answer: how many a request has, and how many a model says at most.

use crate::anthropic;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::vertex::is_vertex;
use serde::Deserialize;

#[derive(Deserialize)]
struct Counted {
    input_tokens: u64,
}

impl Dialect {
    /// Where a provider counts what a model would read of a request in its dialect. None where it does not, or
    /// counts something else.
    #[must_use]
    pub fn token_count_url(self, base_url: &str) -> Option<String> {
        match self {
            Self::Anthropic if !is_vertex(base_url) => {
                Some(anthropic::url(base_url, "messages/count_tokens"))
            }
            _ => None,
        }
    }
}

#[derive(Deserialize)]
struct Model {
    max_tokens: Option<u64>,
}

impl Dialect {
    /// Where a provider describes a model in answer to a GET.
    #[must_use]
    pub fn model_url(self, base_url: &str, model: &str) -> Option<String> {
        match self {
            Self::Anthropic if !is_vertex(base_url) => {
                Some(anthropic::url(base_url, &format!("models/{model}")))
            }
            Self::Gemini if !is_vertex(base_url) => Some(
                self.url(base_url, model, false)
                    .strip_suffix(":generateContent")?
                    .to_owned(),
            ),
            _ => None,
        }
    }
}

/// Reads the answer of [`Dialect::model_url`]; none when it does not tell.
#[must_use]
pub fn output_limit(answer: &[u8]) -> Option<u64> {
    let model: Model = serde_json::from_slice(answer).ok()?;
    model.max_tokens.filter(|most| *most > 0)
}

/// Reads the answer of [`Dialect::token_count_url`].
///
/// # Errors
/// [`Error::Malformed`] when it holds no figure.
pub fn token_count(answer: &[u8]) -> Result<u64, Error> {
    let counted: Result<Counted, _> = serde_json::from_slice(answer);
    let counted = counted.map_err(|_| Error::Malformed("the response contains no token count"))?;
    Ok(counted.input_tokens)
}
