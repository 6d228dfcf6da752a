//! What a project has that decides where a new module goes and how it is written.

use super::Neighbour;
use super::schema_idiom::{SchemaIdiom, idioms};
use aiex_graph::CodeGraph;
use aiex_graph::mix_file::{MIX_FILE, is_mix_file, read_mix_file};
use aiex_syntax::source_provider::SourceText;
use std::collections::{BTreeMap, BTreeSet};

/// See the module.
#[derive(Debug, Default)]
pub struct ProjectConventions {
    /// The modules of the project.
    pub neighbours: Vec<Neighbour>,
    /// What any `mix.exs` depends on, wherever it comes from.
    packages: BTreeSet<String>,
    /// Whether the project is made of applications below `apps`.
    is_umbrella: bool,
    /// Whether most callbacks say whose they are: `@impl GenServer`, not `@impl true`.
    names_behaviours: bool,
    /// How schemas are written, by the place of their application.
    schemas: BTreeMap<String, SchemaIdiom>,
}

impl ProjectConventions {
    /// A project of which only the modules are known.
    pub fn among(neighbours: Vec<Neighbour>) -> Self {
        Self {
            neighbours,
            ..Self::default()
        }
    }

    /// Looks around in a project.
    pub fn read(graph: &CodeGraph, sources: &dyn SourceText) -> Self {
        let neighbours = graph.modules().map(|(module, file)| Neighbour {
            module: module.name.clone(),
            path: file.path.clone(),
        });
        let mix_files = graph.files().filter(|file| is_mix_file(&file.path));
        let read = |path: &str| sources.text(path).map(|text| read_mix_file(&text));
        let top = read(MIX_FILE).unwrap_or_default();
        Self {
            neighbours: neighbours.collect(),
            packages: mix_files
                .filter_map(|file| read(&file.path))
                .flat_map(|mix| {
                    let near = mix.path_dependencies.into_iter().map(|it| it.name);
                    mix.packages.into_iter().chain(near)
                })
                .collect(),
            is_umbrella: top.apps_path.is_some(),
            names_behaviours: names_behaviours(graph),
            schemas: idioms(graph, sources),
        }
    }

    /// What stands behind `@impl` where a callback of `behaviour` is defined.
    pub(super) const fn implements(&self, behaviour: &'static str) -> &'static str {
        if self.names_behaviours {
            behaviour
        } else {
            "true"
        }
    }

    /// Whether a source path belongs to no application, because the umbrella has none yet.
    pub(super) fn lacks_application(&self, path: &str) -> bool {
        let at_the_top = |path: &str| path.starts_with("lib/");
        self.is_umbrella
            && at_the_top(path)
            && !self.neighbours.iter().any(|it| at_the_top(&it.path))
    }

    /// How a schema is written in the application at `place`; none where the project does not use Ecto.
    pub(super) fn schema_idiom(&self, place: &str) -> Option<SchemaIdiom> {
        let uses_ecto = !self.schemas.is_empty() || self.packages.iter().any(|name| is_ecto(name));
        uses_ecto.then(|| self.schemas.get(place).cloned().unwrap_or_default())
    }

    /// Whether migrations make tables: that is not in Ecto itself, but in what stands on it.
    pub(super) fn has_migrations(&self) -> bool {
        let mut packages = self.packages.iter();
        packages.any(|name| is_ecto(name) && name != "ecto")
    }

    /// Whether `Decimal` is at hand; Ecto brings it.
    pub(super) fn has_decimal(&self) -> bool {
        self.schema_idiom("").is_some() || self.packages.contains("decimal")
    }
}

fn names_behaviours(graph: &CodeGraph) -> bool {
    let chunks = graph.files().flat_map(|file| &file.chunks);
    let marked = chunks.filter_map(|chunk| chunk.implements.as_deref());
    let (plain, named): (Vec<&str>, Vec<&str>) = marked
        .filter(|marked| *marked != "false")
        .partition(|marked| *marked == "true");
    named.len() > plain.len()
}

/// `ecto`, or a package that stands on it: `ecto_sql`, `phoenix_ecto`.
fn is_ecto(package: &str) -> bool {
    package == "ecto" || package.starts_with("ecto_") || package.ends_with("_ecto")
}
