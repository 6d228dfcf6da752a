//! What a model is asked, with everything any dialect can ask.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::Message;
use crate::raw_json::{Fields, Json};
use std::borrow::Cow;

/// One request. Order matters everywhere: equal prefixes keep the caches of providers warm.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Request {
    /// Whose words it came in; none when it was made here. Errors name the fields of that dialect.
    pub client: Option<Dialect>,
    /// Whether the first message stood in a field of its own (`system`, `instructions`).
    pub system_apart: bool,
    /// Empty where the dialect names the model in the address.
    pub model: String,
    /// The conversation; messages of [`crate::Role::System`] at its start are the system prompt.
    pub messages: Vec<Message>,
    pub tools: Vec<Tool>,
    pub tool_choice: Option<ToolChoice>,
    /// Whether a reply may hold several calls.
    pub parallel_tools: Option<bool>,
    /// Most tokens of the reply, thinking included.
    pub output_tokens_max: Option<u64>,
    pub temperature: Option<f64>,
    pub top_p: Option<f64>,
    pub top_k: Option<u64>,
    pub presence_penalty: Option<f64>,
    pub frequency_penalty: Option<f64>,
    pub seed: Option<i64>,
    pub stop_sequences: Vec<String>,
    /// How hard to try.
    pub effort: Option<Effort>,
    /// How much to think, where that is asked apart from the effort.
    pub thinking: Option<Thinking>,
    /// Whether the client wants to read the thinking.
    pub thinking_shown: Option<bool>,
    pub output_format: Option<OutputFormat>,
    /// Whether the reply comes piece by piece.
    pub stream: bool,
    /// Whether a stream ends with its usage, where the dialect leaves that to the client.
    pub stream_usage: bool,
    /// Fields only the client's dialect knows.
    pub extra: Vec<Extra>,
}

/// A field of the request that only `dialect` knows, as it came.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Extra {
    pub dialect: Dialect,
    pub name: String,
    pub value: Json,
}

/// A tool a model may call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Tool {
    Function(Function),
    /// Every tool up to here is worth caching.
    CachePoint {
        ttl: Option<String>,
    },
    /// A tool only `dialect` knows, such as its own web search.
    Other {
        dialect: Dialect,
        value: Json,
    },
}

/// A function of the client that a model may call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Function {
    pub name: String,
    pub description: Option<String>,
    /// JSON Schema of the arguments; none for a function without any.
    pub schema: Option<Json>,
    /// Whether the provider must keep arguments to the schema.
    pub strict: Option<bool>,
}

impl Function {
    /// Reads the fields most dialects share; more of them are refused.
    pub(crate) fn read(mut fields: Fields<'_>, dialect: Dialect) -> Result<Self, Error> {
        let function = Self {
            name: fields.need("name")?,
            description: fields.text("description")?,
            schema: fields.json("parameters")?,
            strict: fields.flag("strict")?,
        };
        fields.finish(dialect)?;
        Ok(function)
    }
}

/// Whether and what the model must call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ToolChoice {
    Auto,
    None,
    /// At least one tool.
    Any,
    /// This tool.
    Named(String),
}

/// How hard a model tries, from least to most.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Effort {
    None,
    Minimal,
    Low,
    Medium,
    High,
    Xhigh,
    Max,
}

impl Effort {
    const NAMES: [(Self, &'static str); 7] = [
        (Self::None, "none"),
        (Self::Minimal, "minimal"),
        (Self::Low, "low"),
        (Self::Medium, "medium"),
        (Self::High, "high"),
        (Self::Xhigh, "xhigh"),
        (Self::Max, "max"),
    ];

    /// The word the dialects use.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES
            .iter()
            .find(|(effort, _)| *effort == self)
            .map_or("medium", |(_, name)| name)
    }

    /// Reads the word, in any case.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::NAMES
            .iter()
            .find(|(_, known)| known.eq_ignore_ascii_case(name))
            .map(|(effort, _)| *effort)
    }
}

/// How much a model thinks before it answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Thinking {
    Off,
    /// As much as the model finds right.
    Auto,
    /// At most so many tokens.
    Tokens(u64),
}

impl Thinking {
    /// The effort that stands for a budget where a dialect knows efforts only.
    pub(crate) const fn effort(self) -> Option<Effort> {
        match self {
            Self::Off => Some(Effort::None),
            Self::Auto => None,
            Self::Tokens(0..=4_096) => Some(Effort::Low),
            Self::Tokens(4_097..=16_384) => Some(Effort::Medium),
            Self::Tokens(_) => Some(Effort::High),
        }
    }
}

/// The form an answer must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum OutputFormat {
    /// Any JSON object.
    JsonObject,
    /// JSON after a schema.
    JsonSchema {
        name: Option<String>,
        description: Option<String>,
        schema: Json,
        strict: Option<bool>,
    },
}

impl Request {
    /// Leaves out what asks for nothing.
    pub(crate) fn tidy(&mut self) {
        self.stop_sequences.retain(|sequence| !sequence.is_empty());
        self.top_k = self.top_k.filter(|count| *count > 0);
        // providers refuse a choice where there is nothing to choose from
        let idle = matches!(self.tool_choice, Some(ToolChoice::Auto | ToolChoice::None));
        if idle && self.tools.is_empty() {
            self.tool_choice = None;
        }
    }
}

impl Extra {
    /// Keeps what a codec did not take.
    pub(crate) fn rest(fields: Fields<'_>, dialect: Dialect) -> Result<Vec<Self>, Error> {
        let keep = |(name, text): (Cow<'_, str>, &str)| {
            Ok(Self {
                dialect,
                name: name.into_owned(),
                value: Json::parse(text)?,
            })
        };
        fields.rest().map(keep).collect()
    }
}
