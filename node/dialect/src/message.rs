//! What is said in a conversation, with everything any dialect can say.
//!
//! Blocks keep their order. What only one dialect knows stays [`Block::Other`] and goes back to that dialect alone.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::raw_json::{Fields, Json, each_element};
use crate::signature::Signature;

/// Who speaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Role {
    /// Instructions. Those at the start are what dialects call the system prompt.
    System,
    /// The person, or the results of tools.
    User,
    /// The model.
    Assistant,
}

/// One message: a speaker and blocks in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    pub role: Role,
    pub content: Vec<Block>,
}

impl Message {
    /// A message of one text.
    #[must_use]
    pub fn text(role: Role, text: impl Into<String>) -> Self {
        Self {
            role,
            content: vec![Block::text(text)],
        }
    }
}

/// One part of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Block {
    Text {
        text: String,
    },
    /// The model's words of refusal, where the dialect tells them from text.
    Refusal {
        text: String,
    },
    Image {
        source: Source,
        /// How closely to look (`low`, `high`, …), where the dialect asks.
        detail: Option<String>,
    },
    Document {
        source: Source,
        name: Option<String>,
    },
    /// Reasoning. With a signature it goes back to its own dialect byte for byte.
    Thinking {
        text: String,
        signature: Option<Signature>,
    },
    /// Reasoning that only its own provider can read. In front of a call it belongs to that call.
    RedactedThinking {
        data: Signature,
    },
    /// A call the model asks for. `arguments` is the raw text it wrote: it may not even be JSON.
    ToolUse {
        id: String,
        name: String,
        arguments: String,
    },
    /// The result of the call `id`: texts, images and documents.
    ToolResult {
        id: String,
        content: Vec<Block>,
        is_error: bool,
    },
    /// Everything up to here is worth caching. `ttl` is in the client's words (`5m`, `1h`).
    CachePoint {
        ttl: Option<String>,
    },
    /// A block only `dialect` knows, as it came.
    Other {
        dialect: Dialect,
        value: Json,
    },
}

impl Block {
    /// A text.
    #[must_use]
    pub fn text(text: impl Into<String>) -> Self {
        Self::Text { text: text.into() }
    }

    /// The text of a block that comes in pieces: what is said, thought or asked of a tool.
    pub(crate) const fn text_mut(&mut self) -> Option<&mut String> {
        match self {
            Self::Text { text }
            | Self::Refusal { text }
            | Self::Thinking { text, .. }
            | Self::ToolUse {
                arguments: text, ..
            } => Some(text),
            _ => None,
        }
    }

    /// Names the kind of block in errors.
    pub(crate) const fn kind(&self) -> &'static str {
        match self {
            Self::Text { .. } => "text",
            Self::Refusal { .. } => "refusal",
            Self::Image { .. } => "image",
            Self::Document { .. } => "document",
            Self::Thinking { .. } => "thinking",
            Self::RedactedThinking { .. } => "redacted_thinking",
            Self::ToolUse { .. } => "tool_use",
            Self::ToolResult { .. } => "tool_result",
            Self::CachePoint { .. } => "cache_control",
            Self::Other { .. } => "type",
        }
    }
}

/// Reads what most dialects allow as content: one text, or a list of parts.
pub(crate) fn read_content(
    text: &str,
    mut part: impl FnMut(&str, &mut Vec<Block>) -> Result<(), Error>,
) -> Result<Vec<Block>, Error> {
    if text.starts_with('"') {
        let text: String =
            serde_json::from_str(text).map_err(|_| Error::invalid("", "not a string"))?;
        return Ok(vec![Block::Text { text }]);
    }
    let mut blocks = Vec::new();
    each_element(text, "", |text| part(text, &mut blocks))?;
    Ok(blocks)
}

/// Takes the mark of a cache; `Some(None)` is a mark without a time. Clients write it for Anthropic's models, whatever dialect they speak.
pub(crate) fn cache_point(fields: &mut Fields<'_>) -> Result<Option<Option<String>>, Error> {
    let mark = fields.object("cache_control")?;
    mark.map(|mut mark| mark.text("ttl")).transpose()
}

/// Where the bytes of an image or a document are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Source {
    /// Inline, in base64.
    Base64 { media_type: String, data: String },
    /// At an address the provider fetches.
    Url { url: String },
    /// Uploaded to one provider before.
    File { dialect: Dialect, id: String },
}

/// How the bytes of each kind of image begin, in base64.
const IMAGE_TYPES: [(&str, &str); 4] = [
    ("iVBOR", "image/png"),
    ("/9j/", "image/jpeg"),
    ("R0lGOD", "image/gif"),
    ("UklGR", "image/webp"),
];

impl Source {
    /// Bytes with the type that they have. Some clients write `image/jpg`, or call every image a PNG, and providers that
    /// look at both refuse it.
    pub(crate) fn inline(media_type: &str, data: String) -> Self {
        let named = media_type.split(';').next().unwrap_or_default();
        let mut media_type = named.trim().to_ascii_lowercase();
        if media_type.starts_with("image/") {
            let known = IMAGE_TYPES
                .iter()
                .find(|(start, _)| data.starts_with(start));
            let usual = if media_type == "image/jpg" {
                "image/jpeg"
            } else {
                &media_type
            };
            media_type = known.map_or(usual, |(_, kind)| kind).to_owned();
        }
        Self::Base64 { media_type, data }
    }

    /// Reads an address, which may hold the bytes itself (`data:image/png;base64,…`).
    pub(crate) fn from_url(url: String) -> Self {
        let inline = url
            .strip_prefix("data:")
            .and_then(|rest| rest.split_once(";base64,"));
        match inline {
            Some((media_type, data)) => Self::inline(media_type, data.to_owned()),
            None => Self::Url { url },
        }
    }

    /// The address; inline bytes become a `data:` address. None for an uploaded file.
    pub(crate) fn to_url(&self) -> Option<String> {
        match self {
            Self::Base64 { media_type, data } => Some(format!("data:{media_type};base64,{data}")),
            Self::Url { url } => Some(url.clone()),
            Self::File { .. } => None,
        }
    }
}
