//! What a generator refuses, with a message a person can act on.

/// Why nothing was generated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{name:?} is not a valid application name: {reason}")]
    BadApplicationName { name: String, reason: &'static str },
    #[error("this umbrella has no application yet that {module} could belong to")]
    NoApplication { module: String },
    #[error("{text:?} is not a valid field: {reason}")]
    BadField { text: String, reason: String },
    #[error("a module of the kind {kind} has no fields")]
    NoFields { kind: &'static str },
    #[error("this project does not use Ecto, so it has no schemas")]
    NoEcto,
    #[error("the field {field} is a decimal, but this project does not use the package decimal")]
    NoDecimal { field: String },
    #[error(transparent)]
    NewModule(#[from] aiex_graph::module_path::Error),
}

impl Error {
    /// What the person can do about it.
    pub const fn hint(&self) -> &'static str {
        match self {
            Self::BadApplicationName { .. } => {
                "name the directory like an application: shop, my_shop"
            }
            Self::NoApplication { .. } => {
                "create an application first: aiex create project apps/shop"
            }
            Self::BadField { .. } => "write name:type, as in quantity:integer or tags:array:string",
            Self::NoFields { .. } => "fields can be given only with --kind schema or --kind struct",
            Self::NoEcto => {
                "create a struct instead (--kind struct), or add ecto to the dependencies in mix.exs"
            }
            Self::NoDecimal { .. } => {
                "add :decimal to the dependencies in mix.exs, or use an integer of the smallest unit: price_cents:integer"
            }
            Self::NewModule(error) => error.hint(),
        }
    }
}
