//! New modules from templates: idiomatic, documented, specified, with tests that run and formatted as `mix format` leaves them.
//!
//! Decides path and text; writes nothing.

mod field;
mod plural;
mod project_conventions;
mod schema;
mod schema_idiom;
mod similar_modules;
mod struct_module;
mod templates;

pub use aiex_graph::module_path::Neighbour;
pub use aiex_syntax::names::underscore;
pub use field::{Field, check_fields};
pub use project_conventions::ProjectConventions;
pub use similar_modules::examples;
use templates::Text;

use crate::error::Error;
use aiex_graph::module_path::{application, place_of};
use serde::{Deserialize, Serialize};

/// Longest description, in bytes.
const MAX_DESCRIPTION: usize = 4 * 1024;

/// What is generated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ModuleKind {
    Plain,
    GenServer,
    Supervisor,
    Behaviour,
    Struct,
    Schema,
}

impl ModuleKind {
    /// Every kind, in the order they are offered.
    pub const ALL: [Self; 6] = [
        Self::Plain,
        Self::GenServer,
        Self::Supervisor,
        Self::Behaviour,
        Self::Struct,
        Self::Schema,
    ];

    /// Name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::GenServer => "genserver",
            Self::Supervisor => "supervisor",
            Self::Behaviour => "behaviour",
            Self::Struct => "struct",
            Self::Schema => "schema",
        }
    }

    /// The behaviour of Elixir that a module of this kind implements.
    const fn behaviour(self) -> Option<&'static str> {
        match self {
            Self::GenServer => Some("GenServer"),
            Self::Supervisor => Some("Supervisor"),
            _ => None,
        }
    }

    /// Reads the name used on the command line.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// What is asked for.
#[derive(Debug, Clone, Copy)]
pub struct ModuleRequest<'a> {
    pub kind: ModuleKind,
    /// Full name: `Shop.Cart`.
    pub name: &'a str,
    /// What it is for; may be empty.
    pub description: &'a str,
    /// Fields of a schema or a struct; may be empty.
    pub fields: &'a [Field],
}

/// A module and its test, ready to be written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GeneratedModule {
    pub module: String,
    pub path: String,
    pub source: String,
    pub test_path: String,
    pub test_source: String,
    /// The table of a schema, where migrations make tables.
    pub table: Option<String>,
}

/// Generates a module.
///
/// The surroundings decide the application of an umbrella, the source root and how a schema is written. An empty
/// description is replaced by what the template does, missing fields by a name.
///
/// # Errors
/// [`Error::NewModule`],
/// [`Error::NoApplication`]; for fields those of [`check_fields`] and [`Error::NoDecimal`]; [`Error::NoEcto`] for a schema
/// where none can be.
pub fn create(
    wanted: &ModuleRequest<'_>,
    surroundings: &ProjectConventions,
) -> Result<GeneratedModule, Error> {
    let name = wanted.name.trim();
    let place = place_of(name, &surroundings.neighbours)?;
    if surroundings.lacks_application(&place.source) {
        return Err(Error::NoApplication {
            module: name.to_owned(),
        });
    }
    check_fields(wanted.kind, wanted.fields)?;
    let decimal = wanted.fields.iter().find(|field| field.is_decimal());
    if let Some(field) = decimal.filter(|_| !surroundings.has_decimal()) {
        return Err(Error::NoDecimal {
            field: field.name.clone(),
        });
    }
    let text = text(name, wanted, surroundings, application(&place.source))?;
    let (mut source, test_source) = text.render(name, &documentation(wanted.description));
    if let Some(behaviour) = wanted.kind.behaviour() {
        let marked = format!("@impl {}", surroundings.implements(behaviour));
        source = source.replace("@impl true", &marked);
    }
    Ok(GeneratedModule {
        module: name.to_owned(),
        path: place.source,
        source,
        test_path: place.test,
        test_source,
        table: (wanted.kind == ModuleKind::Schema && surroundings.has_migrations())
            .then(|| schema::table(name)),
    })
}

/// What is written for a kind, in the application at `place`.
fn text(
    name: &str,
    wanted: &ModuleRequest<'_>,
    surroundings: &ProjectConventions,
    place: &str,
) -> Result<Text, Error> {
    Ok(match wanted.kind {
        ModuleKind::Plain => templates::PLAIN.text(),
        ModuleKind::GenServer => templates::GENSERVER.text(),
        ModuleKind::Supervisor => templates::SUPERVISOR.text(),
        ModuleKind::Behaviour => templates::BEHAVIOUR.text(),
        ModuleKind::Struct if wanted.fields.is_empty() => templates::STRUCT.text(),
        ModuleKind::Struct => struct_module::text(wanted.fields),
        ModuleKind::Schema => {
            let idiom = surroundings.schema_idiom(place).ok_or(Error::NoEcto)?;
            let named = [Field::named()];
            let fields = if wanted.fields.is_empty() {
                &named
            } else {
                wanted.fields
            };
            schema::text(name, fields, &idiom)
        }
    })
}

/// The description as lines of a heredoc: nothing in it ends the heredoc or interpolates.
fn documentation(description: &str) -> Vec<String> {
    let mut end = description.len().min(MAX_DESCRIPTION);
    while !description.is_char_boundary(end) {
        end -= 1;
    }
    let text = description[..end].trim();
    let safe = text
        .replace('\\', "\\\\")
        .replace("#{", "\\#{")
        .replace("\"\"\"", "\\\"\"\"");
    let lines = safe.lines().map(|line| {
        line.trim_end()
            .chars()
            .filter(|c| !c.is_control())
            .collect()
    });
    lines.collect()
}

#[cfg(test)]
mod tests;
