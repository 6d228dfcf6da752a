//! Why a body could not be read, or could not be written in the dialect asked for.

use crate::dialect::Dialect;
use crate::refusal::Refusal;

/// A failure of reading or writing. `field` is a path such as `messages[3].content[0].source`.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum Error {
    /// A provider of `dialect` has no place for this, or the client's own dialect says more than others can.
    /// Nothing was dropped: the caller changes the request or the model.
    #[error("{field}: cannot be translated ({dialect}); {hint}")]
    Unsupported {
        field: String,
        dialect: Dialect,
        hint: &'static str,
    },
    /// The client's body breaks its own dialect's rules.
    #[error("{field}: {problem}")]
    Invalid {
        field: String,
        problem: &'static str,
    },
    /// A named limit was reached.
    #[error("{field}: more than {most} {unit}")]
    TooLarge {
        field: String,
        most: usize,
        unit: &'static str,
    },
    /// A provider's reply breaks its dialect's rules.
    #[error("the provider's reply is malformed: {0}")]
    Malformed(&'static str),
    /// A provider's reply ended before the model had finished.
    #[error("the reply ended before the model finished")]
    Cut,
    /// A provider answered with an error where a reply was expected, whatever the status said.
    #[error("{0}")]
    Refused(Box<Refusal>),
}

impl Error {
    pub(crate) fn unsupported(
        field: impl Into<String>,
        dialect: Dialect,
        hint: &'static str,
    ) -> Self {
        Self::Unsupported {
            field: field.into(),
            dialect,
            hint,
        }
    }

    /// A field of a client that only providers of its own dialect understand.
    pub(crate) fn peculiar(field: impl Into<String>, dialect: Dialect) -> Self {
        let hint =
            "leave it out, or choose a model whose provider uses the same API format as the client";
        Self::unsupported(field, dialect, hint)
    }

    /// Names the provider's dialect as the one that has no place for a field. Who reads a request does not know it.
    #[must_use]
    pub fn towards(mut self, provider: Dialect) -> Self {
        if let Self::Unsupported { dialect, .. } = &mut self {
            *dialect = provider;
        }
        self
    }

    pub(crate) fn invalid(field: impl Into<String>, problem: &'static str) -> Self {
        Self::Invalid {
            field: field.into(),
            problem,
        }
    }

    pub(crate) fn too_large(field: &str, most: usize, unit: &'static str) -> Self {
        Self::TooLarge {
            field: field.to_owned(),
            most,
            unit,
        }
    }

    /// Puts the place of a tool's result in front of a field that was named as if the result were a conversation.
    pub(crate) fn in_result(mut self, place: &str) -> Self {
        if let Self::Unsupported { field, .. } | Self::Invalid { field, .. } = &mut self {
            *field = field.replacen("messages[0]", place, 1);
        }
        self
    }

    /// Puts the place of an object in front of the field named inside it.
    pub(crate) fn within(mut self, place: &str, index: Option<usize>) -> Self {
        if let Self::Unsupported { field, .. }
        | Self::Invalid { field, .. }
        | Self::TooLarge { field, .. } = &mut self
        {
            let dot = if field.is_empty() || field.starts_with('[') {
                ""
            } else {
                "."
            };
            *field = match index {
                Some(index) => format!("{place}[{index}]{dot}{field}"),
                None => format!("{place}{dot}{field}"),
            };
        }
        self
    }
}
