//! Which server is played, and where each dialect's half of the work stands.

use crate::planned_answer::{Frame, Performance};
use crate::refusal::Refusal;
use crate::request_summary::Asked;
use crate::{anthropic, families, gemini, ollama, openai, responses};
use http::Uri;
use serde_json::Value;

/// The servers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// Chat completions.
    OpenAi,
    Responses,
    Anthropic,
    Gemini,
    Ollama,
}

impl Dialect {
    /// Its name on the bill.
    pub const fn name(self) -> &'static str {
        match self {
            Self::OpenAi => "openai",
            Self::Responses => "openai-responses",
            Self::Anthropic => "anthropic",
            Self::Gemini => "gemini",
            Self::Ollama => "ollama",
        }
    }

    /// The status of too many requests at once.
    pub const fn overload_status(self) -> u16 {
        match self {
            Self::Anthropic => 529,
            _ => 503,
        }
    }

    pub const fn content_type(self, stream: bool, json_array: bool) -> &'static str {
        match (self, stream) {
            (Self::Ollama, true) => "application/x-ndjson",
            (_, true) if !json_array => "text/event-stream; charset=utf-8",
            _ => "application/json; charset=utf-8",
        }
    }

    /// Reads a request and checks what the real server checks.
    pub fn read(self, body: &Value, uri: &Uri) -> Result<Asked, Refusal> {
        let asked = match self {
            Self::OpenAi => openai::read(body),
            Self::Responses => responses::read(body),
            Self::Anthropic => anthropic::read(body, false),
            Self::Gemini => gemini::read(body, uri),
            Self::Ollama => ollama::read(body),
        }?;
        families::check(self, &asked.model, body)?;
        Ok(asked)
    }

    /// The answer as it is sent: events, or one frame with all of it.
    pub fn frames(self, performance: &Performance, stream: bool) -> Vec<Frame> {
        let whole = match (self, stream) {
            (Self::OpenAi, true) => return openai::frames(performance),
            (Self::Responses, true) => return responses::frames(performance),
            (Self::Anthropic, true) => return anthropic::frames(performance),
            (Self::Gemini, true) => return gemini::frames(performance),
            (Self::Ollama, true) => return ollama::frames(performance),
            (Self::OpenAi, false) => openai::whole(performance),
            (Self::Responses, false) => responses::whole(performance),
            (Self::Anthropic, false) => anthropic::whole(performance),
            (Self::Gemini, false) => gemini::whole(performance),
            (Self::Ollama, false) => ollama::whole(performance),
        };
        // its output is charged when it is made
        vec![Frame::new(whole.to_string(), 0)]
    }

    /// An error inside a stream, after so many frames.
    pub fn error_frame(
        self,
        refusal: &Refusal,
        performance: &Performance,
        after_frames: usize,
    ) -> Frame {
        match self {
            Self::OpenAi => openai::error_frame(refusal),
            Self::Responses => responses::error_frame(refusal, after_frames),
            Self::Anthropic => anthropic::error_frame(refusal),
            Self::Gemini => gemini::error_frame(refusal, performance.json_array, after_frames),
            Self::Ollama => ollama::error_frame(refusal),
        }
    }
}
