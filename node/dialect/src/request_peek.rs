//! A quick look at a client's body: what admission needs, and where to put another model's name.
//!
//! Builds no tree. When client and provider speak the same dialect this is all that is read: every
//! other byte goes on as it came.

use crate::cost_factors::CostFactors;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_edit::{put_at, value_at};
use crate::raw_json::Fields;
use bytes::Bytes;
use std::ops::Range;

/// Bytes looked at together. Two blocks of nothing but base64 hold an image or a document.
const BLOCK_BYTES: usize = 1_024;
/// Tokens counted for an image or a document of unknown size.
const BINARY_TOKENS: u64 = 1_600;
/// Bytes of text counted as one token.
const BYTES_PER_TOKEN: u64 = 4;

const ASK_USAGE: &str = r#""include_usage":true"#;

/// How much a model has to read, by size alone.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct InputSize {
    /// Bytes of text, structure and escapes included.
    pub text_bytes: u64,
    /// Images and documents sent inline.
    pub binaries: u64,
}

impl InputSize {
    /// Measures JSON text. Looks at few bytes: in text a space or a quote is never far.
    #[must_use]
    pub fn of(json: &[u8]) -> Self {
        let base64 = |byte: &u8| byte.is_ascii_alphanumeric() || b"+/=-_".contains(byte);
        let (mut size, mut run) = (Self::default(), 0);
        size.text_bytes = json.len() as u64;
        for block in json.chunks(BLOCK_BYTES) {
            if block.len() < BLOCK_BYTES || !block.iter().all(base64) {
                run = 0;
                continue;
            }
            run += 1;
            if run == 2 {
                size.binaries += 1;
                size.text_bytes -= 2 * BLOCK_BYTES as u64;
            } else if run > 2 {
                size.text_bytes -= BLOCK_BYTES as u64;
            }
        }
        size
    }

    /// A first estimate of tokens. It is off by a factor that is steady for a model and a language, so a
    /// caller corrects it by what providers report.
    #[must_use]
    pub const fn tokens(&self) -> u64 {
        let text = self.text_bytes.div_ceil(BYTES_PER_TOKEN);
        text.saturating_add(self.binaries.saturating_mul(BINARY_TOKENS))
    }
}

/// What a quick look tells.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Glance {
    /// None where the dialect names the model in the address.
    pub model: Option<String>,
    pub stream: bool,
    pub output_tokens_max: Option<u64>,
    pub input: InputSize,
    pub cost_factors: CostFactors,
    /// Where the model's name stands, quotes included.
    model_at: Option<Range<usize>>,
    /// What makes a stream end with its usage, when the client did not ask for it.
    usage_edit: Option<(Range<usize>, String)>,
}

impl Glance {
    /// Looks at a client's body.
    ///
    /// # Errors
    /// [`Error::Invalid`] when it is no JSON object, has no model, or names a field twice: readers
    /// disagree on which of two counts, and a limit must look at the one the provider obeys.
    pub fn of(dialect: Dialect, body: &[u8]) -> Result<Self, Error> {
        let mut fields = Fields::from_body(body)?;
        if dialect == Dialect::Gemini {
            fields = fields.camel();
        }
        let cost_factors = CostFactors::of(dialect, &fields, body);
        let stream = match fields.once("stream")? {
            Some(text) => text == "true",
            None => dialect == Dialect::Ollama,
        };
        let model = match dialect {
            Dialect::Gemini => None,
            _ => {
                let missing = || Error::invalid("model", "missing");
                Some(fields.once("model")?.ok_or_else(missing)?)
            }
        };
        let output_tokens_max = output_limit(dialect, &mut fields)?;
        let usage_edit = match dialect {
            Dialect::OpenaiChat if stream => ask_usage(body, fields.once_raw("stream_options")?)?,
            _ => None,
        };
        let name = model.map(serde_json::from_str).transpose();
        Ok(Self {
            model: name.map_err(|_| Error::invalid("model", "not a string"))?,
            stream,
            output_tokens_max,
            cost_factors,
            input: InputSize::of(body),
            model_at: model.map(|text| place(body, text)),
            usage_edit,
        })
    }

    /// True when [`Self::splice`] asks for a usage the client did not ask for. The client must not see
    /// it: many break at a chunk without choices. [`crate::Relay`] hides it.
    #[must_use]
    pub const fn adds_usage(&self) -> bool {
        self.usage_edit.is_some()
    }

    /// Gives `body`, which must be the one looked at, with another model's name. Every other byte stays,
    /// except that a chat stream is made to end with its usage.
    #[must_use]
    pub fn splice(&self, body: &[u8], model: &str) -> Bytes {
        // a text always serialises
        let name = serde_json::to_string(model).unwrap_or_default();
        let model = self.model_at.clone().map(|at| (at, name));
        let mut edits: Vec<_> = model.into_iter().chain(self.usage_edit.clone()).collect();
        edits.sort_by_key(|(at, _)| at.start);
        let mut out = Vec::with_capacity(body.len() + 128);
        let mut done = 0;
        for (at, text) in edits {
            out.extend_from_slice(body.get(done..at.start).unwrap_or_default());
            out.extend_from_slice(text.as_bytes());
            done = at.end;
        }
        out.extend_from_slice(body.get(done..).unwrap_or_default());
        Bytes::from(out)
    }
}

impl Dialect {
    /// Returns a client's body with a limit for the answer, in the place of none.
    ///
    /// # Errors
    /// [`Error::Invalid`] when it is no JSON object.
    pub fn with_output_limit(self, body: &[u8], tokens: u64) -> Result<Bytes, Error> {
        let body = String::from_utf8_lossy(body);
        let body = body.trim_start_matches('\u{feff}');
        let has = |path: &[&str]| value_at(body, path).is_some();
        let path: &[&str] = match self {
            Self::OpenaiChat if !has(&["max_tokens"]) => &["max_completion_tokens"],
            Self::OpenaiChat | Self::Anthropic => &["max_tokens"],
            Self::OpenaiResponses => &["max_output_tokens"],
            Self::Gemini if has(&["generation_config"]) => {
                &["generation_config", "max_output_tokens"]
            }
            Self::Gemini => &["generationConfig", "maxOutputTokens"],
            Self::Ollama => &["options", "num_predict"],
        };
        let body = put_at(body, &["max_completion_tokens"], None)?;
        put_at(&body, path, Some(&tokens.to_string())).map(Bytes::from)
    }
}

/// Reads a count in any form that some server takes: `8`, `8.0` or `"8"`. A negative number is none.
pub(crate) fn whole_number(json: &str) -> Option<u64> {
    let number: f64 = json.trim_matches('"').parse().ok()?;
    (number >= 0.0).then(|| number.ceil() as u64)
}

fn output_limit(dialect: Dialect, fields: &mut Fields<'_>) -> Result<Option<u64>, Error> {
    let mut limit = |name| Ok::<_, Error>(fields.once(name)?.and_then(whole_number));
    let (outer, inner) = match dialect {
        // servers disagree on which of the two counts
        Dialect::OpenaiChat => {
            let limits = [
                fields.once("max_tokens")?,
                fields.once("max_completion_tokens")?,
            ];
            let limits = limits.into_iter().flatten().map(whole_number);
            return Ok(limits.reduce(|one, other| Some(one?.max(other?))).flatten());
        }
        Dialect::OpenaiResponses => return limit("max_output_tokens"),
        Dialect::Anthropic => return limit("max_tokens"),
        Dialect::Gemini => ("generationConfig", "maxOutputTokens"),
        Dialect::Ollama => ("options", "num_predict"),
    };
    let mut settings = Fields::read(fields.once(outer)?.unwrap_or("{}"), outer)?;
    if dialect == Dialect::Gemini {
        settings = settings.camel();
    }
    Ok(settings
        .once(inner)?
        .and_then(whole_number)
        .filter(|tokens| *tokens > 0))
}

/// Where `text`, a part of `body`, stands in it.
fn place(body: &[u8], text: &str) -> Range<usize> {
    let start = text.as_ptr() as usize - body.as_ptr() as usize;
    start..start + text.len()
}

/// The smallest change that asks for usage; none when the client asked itself.
fn ask_usage(body: &[u8], options: Option<&str>) -> Result<Option<(Range<usize>, String)>, Error> {
    let Some(options) = options else {
        let open = body.iter().position(|byte| *byte == b'{').unwrap_or(0) + 1;
        let text = format!(r#""stream_options":{{{ASK_USAGE}}},"#);
        return Ok(Some((open..open, text)));
    };
    let place = place(body, options);
    if options == "null" {
        return Ok(Some((place, format!("{{{ASK_USAGE}}}"))));
    }
    let mut fields = Fields::read(options, "stream_options")?;
    Ok(match fields.once_raw("include_usage")? {
        Some("true") => None,
        Some(other) => Some((self::place(body, other), "true".to_owned())),
        None => {
            let open = place.start + 1;
            let comma = if fields.is_empty() { "" } else { "," };
            Some((open..open, format!("{ASK_USAGE}{comma}")))
        }
    })
}

#[cfg(test)]
mod tests;
