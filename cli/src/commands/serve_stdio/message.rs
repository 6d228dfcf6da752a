//! What a client may say: one JSON object a line.

use crate::error::Error;
use crate::person::ApprovalChoice;
use crate::served_commands::Manner;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use std::io::{self, BufRead, Read as _};

/// Most bytes of a line; a question alone may have 1 MiB.
pub(super) const LINE_BYTES_MAX: usize = 4 << 20;
/// Most bytes of an id.
const ID_BYTES_MAX: usize = 64;

/// One message.
#[derive(Debug)]
pub(super) enum ClientMessage {
    Hello(Hello),
    /// Asks a request to stop.
    Cancel {
        request: Value,
    },
    /// Answers a question of a request.
    Answer {
        request: Value,
        answer: ApprovalChoice,
    },
    Call(MethodCall),
}

/// Who the client is and how it wants to be served; holds for the requests after it.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(default)]
pub(super) struct Hello {
    pub(super) protocol: u64,
    /// Also give results and notes as text for people.
    pub(super) text: bool,
    /// Colour that text.
    pub(super) color: bool,
    /// The client answers questions; without it the answer is no.
    pub(super) questions: bool,
}

impl Hello {
    pub(super) fn manner(self) -> Manner {
        Manner {
            text: self.text,
            color: self.color,
            questions: self.questions,
        }
    }
}

/// A request that a verb carries out.
#[derive(Debug)]
pub(super) struct MethodCall {
    pub(super) method: String,
    pub(super) params: Map<String, Value>,
}

/// Something that is no message; the id is null when it has none.
#[derive(Debug)]
pub(super) struct Refused {
    pub(super) id: Value,
    pub(super) error: Error,
}

/// What a client sends instead of an [`ApprovalChoice`].
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AnswerParams {
    request: Value,
    call_id: String,
    answer: String,
    plan: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CancelParams {
    request: Value,
}

impl Default for Hello {
    fn default() -> Self {
        Self {
            protocol: super::PROTOCOL,
            text: false,
            color: false,
            questions: false,
        }
    }
}

impl ClientMessage {
    /// Reads a line.
    ///
    /// # Errors
    /// What is wrong with it, with the id as far as it has one.
    pub(super) fn read(line: &[u8]) -> Result<(Value, Self), Refused> {
        let nameless = |error| Refused {
            id: Value::Null,
            error,
        };
        let line: Value = serde_json::from_slice(line)
            .map_err(|error| nameless(malformed(&format!("the line is not JSON: {error}"))))?;
        let Value::Object(mut line) = line else {
            return Err(nameless(malformed("the line is not a JSON object")));
        };
        let id = line.remove("id").unwrap_or_default();
        let usable = match &id {
            Value::String(id) => !id.is_empty() && id.len() <= ID_BYTES_MAX,
            Value::Number(id) => id.is_i64() || id.is_u64(),
            _ => false,
        };
        if !usable {
            return Err(nameless(malformed(
                "the id must be an integer or a string of up to 64 bytes",
            )));
        }
        match Self::of(line) {
            Ok(message) => Ok((id, message)),
            Err(error) => Err(Refused { id, error }),
        }
    }

    fn of(mut line: Map<String, Value>) -> Result<Self, Error> {
        let Some(Value::String(method)) = line.remove("method") else {
            return Err(malformed("the method is missing"));
        };
        let params = match line.remove("params") {
            None | Some(Value::Null) => Map::new(),
            Some(Value::Object(params)) => params,
            Some(_) => return Err(malformed("params is not an object")),
        };
        if let Some(unknown) = line.keys().next() {
            return Err(malformed(&format!("'{unknown}' is not a request field")));
        }
        Ok(match method.as_str() {
            "hello" => Self::Hello(of_params(params)?),
            "cancel" => {
                let CancelParams { request } = of_params(params)?;
                Self::Cancel { request }
            }
            "answer" => {
                let AnswerParams {
                    request,
                    call_id,
                    answer: words,
                    plan,
                } = of_params(params)?;
                let answer = ApprovalChoice {
                    call_id,
                    words,
                    plan,
                };
                Self::Answer { request, answer }
            }
            _ => Self::Call(MethodCall { method, params }),
        })
    }
}

/// A line as it came.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RawLine {
    Text(Vec<u8>),
    /// It was longer than a line may be, and was skipped.
    TooLong,
    End,
}

/// Reads up to the next newline; the last line may lack it.
pub(crate) fn next_line(input: &mut impl BufRead) -> io::Result<RawLine> {
    let mut line = Vec::new();
    let limit = LINE_BYTES_MAX as u64 + 1;
    input.by_ref().take(limit).read_until(b'\n', &mut line)?;
    if line.last() == Some(&b'\n') {
        line.pop();
        return Ok(RawLine::Text(line));
    }
    if line.len() <= LINE_BYTES_MAX {
        let ended = line.is_empty();
        return Ok(if ended {
            RawLine::End
        } else {
            RawLine::Text(line)
        });
    }
    input.skip_until(b'\n')?;
    Ok(RawLine::TooLong)
}

fn of_params<T: DeserializeOwned>(params: Map<String, Value>) -> Result<T, Error> {
    serde_json::from_value(Value::Object(params))
        .map_err(|error| malformed(&format!("params: {error}")))
}

fn malformed(message: &str) -> Error {
    Error::usage(message, "docs/serve-stdio.md describes the protocol")
}
