//! Texts as vectors: asked in OpenAI's dialect, answered by any provider that has embeddings.
//!
//! OpenAI's own servers get the client's bytes and give theirs. Gemini and Ollama get the same texts in their
//! words; their vectors come back as the client wants them, as numbers or as base64.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::raw_json::{Fields, elements};
use crate::reply::Usage;
use crate::request_peek::Glance;
use crate::{gemini, ollama};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::Deserialize;
use serde::de::IgnoredAny;

/// The dialect of every client.
const CLIENT: Dialect = Dialect::OpenaiChat;
/// Most texts of one call, as at OpenAI.
const TEXTS_MAX: usize = 2_048;
/// Most texts that Gemini takes at once.
const GEMINI_BATCH_MAX: usize = 100;

/// One call for embeddings, ready for its provider.
#[derive(Debug, Clone)]
pub struct Embedding {
    provider: Dialect,
    model: String,
    /// More than one where the provider takes fewer texts at once than the client sends.
    bodies: Vec<Bytes>,
    /// None where the provider's answer is the client's.
    wanted: Option<VectorFormat>,
}

/// What the client makes of vectors in another dialect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct VectorFormat {
    vectors: usize,
    /// As base64 of 32-bit floats, little-endian: what OpenAI's SDKs ask for by themselves.
    base64: bool,
}

impl Embedding {
    /// Puts a client's body, of which `glance` is, into the words of a provider and its name for the model.
    ///
    /// # Errors
    /// [`Error::Unsupported`] when the provider has no embeddings or no place for a field, [`Error::Invalid`]
    /// or [`Error::TooLarge`] with the field.
    pub fn new(
        provider: Dialect,
        model: &str,
        body: &[u8],
        glance: &Glance,
    ) -> Result<Self, Error> {
        let (bodies, wanted) = match provider {
            Dialect::OpenaiChat | Dialect::OpenaiResponses => {
                (vec![glance.splice(body, model)], None)
            }
            Dialect::Gemini => {
                let asked = ParsedRequest::read(body)?;
                let batches = asked.texts.chunks(GEMINI_BATCH_MAX);
                let bodies = batches.map(|texts| Bytes::from(asked.for_gemini(model, texts)));
                (bodies.collect(), Some(asked.wanted()))
            }
            Dialect::Ollama => {
                let asked = ParsedRequest::read(body)?;
                let body = Bytes::from(asked.for_ollama(model));
                (vec![body], Some(asked.wanted()))
            }
            Dialect::Anthropic => {
                let hint = "this provider has no embeddings; choose a model of another provider";
                return Err(Error::unsupported("model", provider, hint));
            }
        };
        Ok(Self {
            provider,
            model: model.to_owned(),
            bodies,
            wanted,
        })
    }

    /// The address, for the same base URLs as [`Dialect::url`].
    #[must_use]
    pub fn url(&self, base_url: &str) -> String {
        match self.provider {
            Dialect::Gemini => gemini::url(base_url, &self.model, "batchEmbedContents"),
            Dialect::Ollama => ollama::url(base_url, "embed"),
            _ => format!("{}/embeddings", base_url.trim_end_matches('/')),
        }
    }

    /// The bodies for the provider, to be sent one after another.
    #[must_use]
    pub fn bodies(&self) -> &[Bytes] {
        &self.bodies
    }

    /// Gives the client's answer, which calls the model by the name the client used, and what was used. `answers` are those to
    /// [`Self::bodies`], in their order.
    ///
    /// # Errors
    /// [`Error::Malformed`] when the provider's answer holds no vector for each text.
    pub fn reply(
        &self,
        mut answers: Vec<Bytes>,
        client_model: &str,
    ) -> Result<(Bytes, Usage), Error> {
        let Some(wanted) = self.wanted else {
            let answer = answers.pop().unwrap_or_default();
            let told: OpenaiAnswer = read(&answer)?;
            return Ok((answer, usage(told.usage.map(|usage| usage.prompt_tokens))));
        };
        let (mut vectors, mut tokens) = (Vec::with_capacity(wanted.vectors), None);
        for answer in &answers {
            let (more, used) = match self.provider {
                Dialect::Gemini => read::<GeminiAnswer>(answer)?.into_vectors(),
                _ => read::<OllamaAnswer>(answer)?.into_vectors(),
            };
            vectors.extend(more);
            tokens = used
                .map(|used| used + tokens.unwrap_or_default())
                .or(tokens);
        }
        if vectors.len() != wanted.vectors {
            return Err(Error::Malformed(
                "the number of embeddings differs from the number of inputs",
            ));
        }
        let usage = usage(tokens);
        let mut out = JsonText::object();
        out.put("object", "list").key("data").open_list();
        for (index, vector) in vectors.iter().enumerate() {
            out.open().put("object", "embedding").put("index", index);
            match wanted.base64 {
                true => out.put("embedding", in_base64(vector)),
                false => out.put("embedding", vector),
            };
            out.close();
        }
        out.close_list().put("model", client_model);
        out.key("usage").open();
        out.put("prompt_tokens", usage.input);
        out.put("total_tokens", usage.input).close();
        Ok((Bytes::from(out.finish()), usage))
    }
}

fn read<'a, T: Deserialize<'a>>(answer: &'a [u8]) -> Result<T, Error> {
    serde_json::from_slice(answer)
        .map_err(|_| Error::Malformed("the response contains no embeddings"))
}

/// Nothing where the provider does not tell.
fn usage(input_tokens: Option<u64>) -> Usage {
    Usage {
        input: input_tokens.unwrap_or_default(),
        ..Usage::default()
    }
}

/// A client's request taken apart.
struct ParsedRequest {
    texts: Vec<String>,
    /// How long each vector is to be; the model's own length when none.
    dimensions: Option<u64>,
    base64: bool,
}

impl ParsedRequest {
    fn read(body: &[u8]) -> Result<Self, Error> {
        let mut fields = Fields::from_body(body)?;
        let _spliced = fields.take("model");
        // names the end user for abuse reports
        let _hint = fields.take("user");
        let input = fields.take("input");
        let input = input.ok_or_else(|| Error::invalid("input", "missing"))?;
        let texts = match input.starts_with('[') {
            true => elements(input, "input")?,
            false => vec![input],
        };
        if texts.len() > TEXTS_MAX {
            return Err(Error::too_large("input", TEXTS_MAX, "texts"));
        }
        let texts: Result<Vec<String>, Error> = texts.into_iter().map(text).collect();
        let asked = Self {
            texts: texts?,
            dimensions: fields.count("dimensions")?,
            base64: match fields.text("encoding_format")?.as_deref() {
                None | Some("float") => false,
                Some("base64") => true,
                Some(_) => {
                    let problem = "neither \"float\" nor \"base64\"";
                    return Err(Error::invalid("encoding_format", problem));
                }
            },
        };
        fields.finish(CLIENT)?;
        match asked.texts.is_empty() {
            true => Err(Error::invalid("input", "empty")),
            false => Ok(asked),
        }
    }

    fn wanted(&self) -> VectorFormat {
        VectorFormat {
            vectors: self.texts.len(),
            base64: self.base64,
        }
    }

    fn for_gemini(&self, model: &str, texts: &[String]) -> Vec<u8> {
        let model = format!("models/{}", model.strip_prefix("models/").unwrap_or(model));
        let mut out = JsonText::object();
        out.key("requests").open_list();
        for text in texts {
            out.open().put("model", &model).key("content").open();
            out.key("parts").open_list().open().put("text", text);
            out.close().close_list().close();
            out.put_some("outputDimensionality", self.dimensions);
            out.close();
        }
        out.close_list();
        out.finish()
    }

    fn for_ollama(&self, model: &str) -> Vec<u8> {
        let mut out = JsonText::object();
        out.put("model", model).put("input", &self.texts);
        // a text that is too long is refused, as it is at OpenAI, instead of shortened unseen
        out.put("truncate", false);
        out.put_some("dimensions", self.dimensions);
        out.finish()
    }
}

fn text(raw: &str) -> Result<String, Error> {
    if raw.starts_with(|first: char| first == '[' || first.is_ascii_digit()) {
        let hint = "send text, not token ids, which differ between models";
        return Err(Error::unsupported("input", CLIENT, hint));
    }
    serde_json::from_str(raw)
        .map_err(|_| Error::invalid("input", "must be a string or a list of strings"))
}

fn in_base64(vector: &[f32]) -> String {
    let bytes: Vec<u8> = vector.iter().flat_map(|part| part.to_le_bytes()).collect();
    STANDARD.encode(bytes)
}

/// An answer of OpenAI's: its vectors go on unread.
#[derive(Deserialize)]
struct OpenaiAnswer {
    #[serde(rename = "data")]
    _data: Vec<IgnoredAny>,
    #[serde(default)]
    usage: Option<OpenaiUsage>,
}

#[derive(Deserialize)]
struct OpenaiUsage {
    #[serde(default)]
    prompt_tokens: u64,
}

#[derive(Deserialize)]
struct OllamaAnswer {
    embeddings: Vec<Vec<f32>>,
    #[serde(default)]
    prompt_eval_count: Option<u64>,
}

impl OllamaAnswer {
    fn into_vectors(self) -> (Vec<Vec<f32>>, Option<u64>) {
        (self.embeddings, self.prompt_eval_count)
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct GeminiAnswer {
    embeddings: Vec<GeminiVector>,
    #[serde(default)]
    usage_metadata: Option<GeminiUsage>,
}

#[derive(Deserialize)]
struct GeminiVector {
    values: Vec<f32>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct GeminiUsage {
    #[serde(default)]
    prompt_token_count: u64,
}

impl GeminiAnswer {
    fn into_vectors(self) -> (Vec<Vec<f32>>, Option<u64>) {
        let vectors = self.embeddings.into_iter().map(|vector| vector.values);
        let usage = self.usage_metadata.map(|usage| usage.prompt_token_count);
        (vectors.collect(), usage)
    }
}

#[cfg(test)]
mod tests;
