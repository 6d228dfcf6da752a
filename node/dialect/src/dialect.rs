//! The five dialects and the door to their codecs.

use crate::client_field_names::in_words_of_client;
use crate::error::Error;
use crate::event::Assembly;
use crate::frames::Framing;
use crate::reader::{self, ReadReply};
use crate::reply::Reply;
use crate::request::Request;
use crate::tool_call_renaming::fitted;
use crate::writer::WriteReply;
use crate::{anthropic, gemini, ollama, openai_chat, openai_responses, vertex};
use http::header::{AUTHORIZATION, HeaderValue};
use http::{HeaderMap, HeaderName};
use std::fmt;

/// A protocol spoken with models. A name is one a configuration may use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Dialect {
    /// OpenAI chat completions, and the many servers that resemble it.
    OpenaiChat,
    /// OpenAI responses.
    OpenaiResponses,
    /// Anthropic messages.
    Anthropic,
    /// Gemini generateContent.
    Gemini,
    /// Ollama chat.
    Ollama,
}

/// What differs between servers of one dialect.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Quirks {
    /// Chat completions: the server knows `max_tokens` and not `max_completion_tokens`.
    pub legacy_max_tokens: bool,
    /// Anthropic, which demands a limit: what the model may say when the client names none.
    pub output_tokens: Option<u64>,
    /// Chat completions: the server wants the reasoning of earlier turns back as `reasoning_content`.
    pub echo_reasoning: bool,
    /// Chat completions: the model caches only what has `cache_control`, as Claude behind a router does.
    pub cache_marks: bool,
    /// Anthropic: a tool's arguments come as they are written, not after minutes of silence.
    pub eager_arguments: bool,
}

/// What each dialect gives.
#[derive(Clone, Copy)]
pub(crate) struct Codec {
    pub(crate) read_request: fn(&[u8]) -> Result<Request, Error>,
    pub(crate) write_request: fn(&Request, Quirks) -> Result<Vec<u8>, Error>,
    /// A reader for one answer.
    pub(crate) reply_reader: fn() -> Box<dyn ReadReply>,
    pub(crate) write_reply: fn(&Reply) -> Result<Vec<u8>, Error>,
    /// A writer for one streamed answer; the flag says whether the client wants its usage.
    pub(crate) reply_writer: fn(bool) -> Box<dyn WriteReply>,
}

impl Dialect {
    /// Every dialect.
    pub const ALL: [Self; 5] = [
        Self::OpenaiChat,
        Self::OpenaiResponses,
        Self::Anthropic,
        Self::Gemini,
        Self::Ollama,
    ];

    /// The name in configuration, metrics and errors.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::OpenaiChat => "openai",
            Self::OpenaiResponses => "openai-responses",
            Self::Anthropic => "anthropic",
            Self::Gemini => "gemini",
            Self::Ollama => "ollama",
        }
    }

    /// Finds a dialect by its name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|dialect| dialect.name() == name)
    }

    const fn codec(self) -> Codec {
        match self {
            Self::OpenaiChat => openai_chat::CODEC,
            Self::OpenaiResponses => openai_responses::CODEC,
            Self::Anthropic => anthropic::CODEC,
            Self::Gemini => gemini::CODEC,
            Self::Ollama => ollama::CODEC,
        }
    }

    /// Reads a client's request.
    ///
    /// Gemini names model and stream in the address: see [`crate::gemini_target`].
    ///
    /// # Errors
    /// [`Error::Invalid`], [`Error::Unsupported`] or [`Error::TooLarge`], each with the field.
    pub fn parse_request(self, body: &[u8]) -> Result<Request, Error> {
        let mut request = (self.codec().read_request)(body)?;
        request.client = Some(self);
        request.tidy();
        Ok(request)
    }

    /// Writes a request to a provider. Equal requests give equal bytes. Names of tools that the provider would refuse are
    /// others there: see [`crate::ToolNames`].
    ///
    /// # Errors
    /// [`Error::Unsupported`] with the client's field that this dialect has no place for.
    pub fn write_request(self, request: &Request, quirks: Quirks) -> Result<Vec<u8>, Error> {
        let written = (self.codec().write_request)(&fitted(request, self), quirks);
        written.map_err(|error| in_words_of_client(error.towards(self), request))
    }

    /// Reads a provider's whole answer. Calls without an id get one that begins with `seed`, so a
    /// seed is used for one answer only, and is at most 24 characters of `[A-Za-z0-9_-]`.
    ///
    /// # Errors
    /// [`Error::Refused`] when the answer is an error in spite of its status, [`Error::Malformed`],
    /// [`Error::Cut`] or [`Error::TooLarge`].
    pub fn parse_reply(self, body: &[u8], seed: &str) -> Result<Reply, Error> {
        let mut assembly = Assembly::default();
        for event in reader::whole(self.reply_reader(), seed, body)? {
            assembly.take(event)?;
        }
        assembly.finish()
    }

    /// Writes a whole answer to a client.
    ///
    /// # Errors
    /// [`Error::Unsupported`] for a block this dialect has no place for.
    pub fn write_reply(self, reply: &Reply) -> Result<Vec<u8>, Error> {
        (self.codec().write_reply)(reply)
    }

    pub(crate) fn reply_reader(self) -> Box<dyn ReadReply> {
        (self.codec().reply_reader)()
    }

    pub(crate) fn reply_writer(self, usage: bool) -> Box<dyn WriteReply> {
        (self.codec().reply_writer)(usage)
    }

    pub(crate) const fn framing(self) -> Framing {
        match self {
            Self::Ollama => Framing::Lines,
            _ => Framing::Events,
        }
    }

    /// The content type of a streamed answer.
    #[must_use]
    pub const fn stream_type(self) -> &'static str {
        match self {
            Self::Ollama => "application/x-ndjson",
            _ => "text/event-stream",
        }
    }

    /// The address of a call. `base_url` is what people write for this dialect: with the version
    /// for the OpenAI dialects, with or without it for the others.
    #[must_use]
    pub fn url(self, base_url: &str, model: &str, stream: bool) -> String {
        let base = base_url.trim_end_matches('/');
        match self {
            Self::OpenaiChat => format!("{base}/chat/completions"),
            Self::OpenaiResponses => format!("{base}/responses"),
            Self::Anthropic => {
                let method = if stream {
                    "streamRawPredict"
                } else {
                    "rawPredict"
                };
                vertex::url(base, "anthropic", model, method)
                    .unwrap_or_else(|| anthropic::url(base, "messages"))
            }
            Self::Gemini => match stream {
                true => gemini::url(base_url, model, "streamGenerateContent?alt=sse"),
                false => gemini::url(base_url, model, "generateContent"),
            },
            Self::Ollama => ollama::url(base_url, "chat"),
        }
    }

    /// Headers of every call to a provider, the key among them, marked sensitive.
    #[must_use]
    pub fn headers(self, key: Option<&HeaderValue>) -> HeaderMap {
        let mut headers = HeaderMap::new();
        let (name, prefix) = match self {
            Self::Anthropic => {
                let version = HeaderValue::from_static("2023-06-01");
                headers.insert(HeaderName::from_static("anthropic-version"), version);
                (HeaderName::from_static("x-api-key"), "")
            }
            Self::Gemini => (HeaderName::from_static("x-goog-api-key"), ""),
            _ => (AUTHORIZATION, "Bearer "),
        };
        let value = key.map(|key| [prefix.as_bytes(), key.as_bytes()].concat());
        if let Some(Ok(mut value)) = value.map(|value| HeaderValue::from_bytes(&value)) {
            value.set_sensitive(true);
            headers.insert(name, value);
        }
        headers
    }
}

impl fmt::Display for Dialect {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
