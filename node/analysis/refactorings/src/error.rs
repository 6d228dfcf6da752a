//! What a refactoring refuses, with a message a person can act on.

use aiex_graph::suggestion;

/// Why nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{text:?} is not a function reference; write it as Module.function/arity")]
    BadReference { text: String },
    #[error("there is no function {reference}{}", suggestion(.candidates))]
    UnknownFunction {
        reference: String,
        candidates: Vec<String>,
    },
    #[error("there is no module {module}{}", suggestion(.candidates))]
    UnknownModule {
        module: String,
        candidates: Vec<String>,
    },
    #[error("{name:?} is not a valid function name: {reason}")]
    BadFunctionName { name: String, reason: &'static str },
    #[error("{module}.{name}/{arity} already exists at {place}")]
    NameTaken {
        module: String,
        name: String,
        arity: u8,
        place: String,
    },
    #[error("cannot rename {reference}: {reason} ({place})")]
    RenameRefused {
        reference: String,
        reason: String,
        place: String,
    },
    #[error("cannot {what}: {reason} ({place})")]
    Refused {
        what: &'static str,
        reason: String,
        /// `path:line:column`
        place: String,
        hint: &'static str,
    },
    #[error("{text:?} is not a valid position in a file")]
    BadPlace { text: String },
    #[error("there is no {target} in the project{}", suggestion(.candidates))]
    UnknownTarget {
        target: String,
        candidates: Vec<String>,
    },
    #[error("there is no Elixir file {path} in the project")]
    UnknownFile { path: String },
    #[error("{path} does not parse, so a rename could miss references in it; fix it first")]
    BrokenFile { path: String },
    #[error("the source of {path} could not be read")]
    MissingSource { path: String },
    #[error(transparent)]
    NewModule(#[from] aiex_graph::module_path::Error),
}

impl Error {
    /// Whether the project does not have what was named.
    pub const fn names_nothing(&self) -> bool {
        matches!(
            self,
            Self::UnknownFunction { .. } | Self::UnknownModule { .. } | Self::UnknownTarget { .. }
        )
    }

    /// What the person can do about it.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::BadReference { .. } | Self::UnknownFunction { .. } => {
                "use the full name: Shop.Cart.total/1"
            }
            Self::UnknownModule { .. } => "use the full name: Shop.Cart",
            Self::BadFunctionName { .. } | Self::NameTaken { .. } => "choose another name",
            Self::RenameRefused { .. } => {
                "nothing was changed; rename it by hand or, if the new name conflicts, choose another name"
            }
            Self::Refused { hint, .. } => hint,
            Self::BadPlace { .. } => {
                "write path:LINE, path:LINE:COLUMN or path:LINE-LINE, all inside the file"
            }
            Self::UnknownTarget { .. } => {
                "name a file (lib/a.ex), a module (Shop.Cart) or a function (Shop.Cart.total/1)"
            }
            Self::UnknownFile { .. } => {
                "give the path relative to the project root: lib/shop/cart.ex"
            }
            Self::BrokenFile { .. } => "find the syntax error with: aiex analyze code PATH",
            Self::MissingSource { .. } => "nothing was changed",
            Self::NewModule(error) => error.hint(),
        }
    }
}
