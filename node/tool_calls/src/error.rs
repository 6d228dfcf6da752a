//! Why a call cannot be read, or an edit not be placed.

/// Each has a hint for whoever reads it, model or person.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The tool's arguments are not what its schema says.
    #[error("arguments of `{tool}` are not usable: {reason}")]
    Arguments {
        tool: &'static str,
        reason: String,
        /// Shows a call that works: a model corrects its own after an example sooner than after a rule.
        hint: &'static str,
    },
    #[error("there is no tool named `{name}`")]
    UnknownTool { name: String },
    /// An edit that cannot be placed; the text already says where and why.
    #[error("{message}")]
    Edit { message: String, hint: &'static str },
}

impl Error {
    /// Says what to do next, in one line.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::Arguments { hint, .. } | Self::Edit { hint, .. } => hint,
            Self::UnknownTool { .. } => "use one of the available tools",
        }
    }
}

/// Short for results of this crate.
pub type Result<T> = std::result::Result<T, Error>;
