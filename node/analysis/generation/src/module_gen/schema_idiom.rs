//! How the schemas of an application are written, beside their fields: the majority decides.

use aiex_graph::CodeGraph;
use aiex_graph::module_path::application;
use aiex_reading::module_facts::{FileAnalysis, ModuleInfo};
use aiex_reading::otp;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;
use std::collections::BTreeMap;

/// Most schemas that are looked at.
const SCHEMAS_MAX: usize = 200;
/// Attributes that say how a schema stands in the database.
const ATTRIBUTES: [&str; 4] = [
    "primary_key",
    "foreign_key_type",
    "schema_prefix",
    "timestamps_opts",
];
/// The module that every schema uses, directly or through one of the project's own.
const ECTO_SCHEMA: &str = "Ecto.Schema";

/// What a new schema takes over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SchemaIdiom {
    /// What follows `use`: `Ecto.Schema`, or `Shop, :schema`.
    pub(super) uses: String,
    /// Whether that imports `Ecto.Changeset`, too.
    pub(super) has_changeset: bool,
    /// Whether that defines the type `t`, too.
    pub(super) has_type: bool,
    /// As written: `@primary_key {:id, :binary_id, autogenerate: true}`.
    pub(super) attributes: Vec<String>,
    /// Arguments of `timestamps`; none where schemas have none.
    pub(super) timestamps: Option<String>,
}

impl Default for SchemaIdiom {
    fn default() -> Self {
        Self {
            uses: ECTO_SCHEMA.to_owned(),
            has_changeset: false,
            has_type: false,
            attributes: Vec::new(),
            timestamps: Some(String::new()),
        }
    }
}

/// The idiom of each application that has schemas, by its place: `apps/shop/`.
pub(super) fn idioms(graph: &CodeGraph, sources: &dyn SourceText) -> BTreeMap<String, SchemaIdiom> {
    let mut written: BTreeMap<String, Vec<SchemaIdiom>> = BTreeMap::new();
    let schemas = graph.modules().filter(|(info, file)| has_table(info, file));
    for (info, file) in schemas.take(SCHEMAS_MAX) {
        if let Some(idiom) = idiom_of(graph, sources, info, file) {
            let place = application(&file.path).to_owned();
            written.entry(place).or_default().push(idiom);
        }
    }
    written
        .into_iter()
        .map(|(place, all)| (place, majority(&all)))
        .collect()
}

/// Whether a module of an application describes a table: it calls `schema`.
pub(super) fn has_table(info: &ModuleInfo, file: &FileAnalysis) -> bool {
    let inside = &file.path[application(&file.path).len()..];
    inside.starts_with("lib/")
        && file.chunks.iter().any(|chunk| {
            chunk.module == info.name
                && matches!(&chunk.kind, ChunkKind::Data { call } if call == "schema")
        })
}

/// How one schema is written; none when it is not Ecto's.
fn idiom_of(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    info: &ModuleInfo,
    file: &FileAnalysis,
) -> Option<SchemaIdiom> {
    let (used, brought) = info.uses.iter().find_map(|used| {
        let brought = graph.brought_by(used);
        let is_schema = used.module == ECTO_SCHEMA || brought.contains(ECTO_SCHEMA);
        is_schema.then_some((used, brought))
    })?;
    let options = if used.options.is_empty() {
        String::new()
    } else {
        format!(", {}", used.options)
    };
    let text = sources.text(&file.path)?;
    let facts = otp::facts(file, &text);
    let own = facts.iter().find(|facts| facts.module == info.name);
    let mut fields = own
        .iter()
        .flat_map(|facts| &facts.schemas)
        .flat_map(|schema| &schema.fields);
    Some(SchemaIdiom {
        uses: format!("{}{options}", used.module),
        has_changeset: brought.contains("Ecto.Changeset"),
        has_type: defines_type(graph, sources, &used.module),
        attributes: info
            .attributes
            .iter()
            .filter(|it| ATTRIBUTES.contains(&it.name.as_str()) && !it.value.contains('\n'))
            .map(|it| format!("@{} {}", it.name, it.value))
            .collect(),
        timestamps: fields
            .find(|field| field.kind == "timestamps")
            .map(|field| field.of.clone()),
    })
}

/// Whether a module of the project gives those that use it the type `t`.
fn defines_type(graph: &CodeGraph, sources: &dyn SourceText, module: &str) -> bool {
    let text = graph
        .module(module)
        .and_then(|(_, file)| sources.text(&file.path));
    text.is_some_and(|text| text.contains("@type t ") || text.contains("@type t() "))
}

/// What most have in common.
fn majority(all: &[SchemaIdiom]) -> SchemaIdiom {
    let Some(most) = most_frequent(all.iter().map(|idiom| &idiom.uses)) else {
        return SchemaIdiom::default();
    };
    let alike: Vec<&SchemaIdiom> = all.iter().filter(|idiom| idiom.uses == *most).collect();
    let Some(first) = alike.first() else {
        return SchemaIdiom::default();
    };
    let mut attributes: Vec<String> = Vec::new();
    for attribute in alike.iter().flat_map(|idiom| &idiom.attributes) {
        let count = alike
            .iter()
            .filter(|idiom| idiom.attributes.contains(attribute))
            .count();
        if count * 2 > alike.len() && !attributes.contains(attribute) {
            attributes.push(attribute.clone());
        }
    }
    SchemaIdiom {
        attributes,
        timestamps: timestamps(&alike),
        ..(*first).clone()
    }
}

/// None where more than half have none.
fn timestamps(all: &[&SchemaIdiom]) -> Option<String> {
    let written: Vec<&String> = all.iter().filter_map(|it| it.timestamps.as_ref()).collect();
    if written.len() * 2 < all.len() {
        return None;
    }
    most_frequent(written.into_iter()).cloned()
}

/// The most frequent of some values; of equally frequent ones the smallest.
fn most_frequent<T: Ord>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut counts: BTreeMap<T, usize> = BTreeMap::new();
    for value in values {
        *counts.entry(value).or_default() += 1;
    }
    let best = counts.values().copied().max()?;
    counts
        .into_iter()
        .find(|(_, count)| *count == best)
        .map(|(value, _)| value)
}
