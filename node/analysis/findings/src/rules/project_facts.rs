//! What only a look at every text of a project can tell.

use super::{similar_function, unused_public};
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::{Chunk, ChunkKind};
use aiex_syntax::source_provider::SourceText;
use std::collections::{HashMap, HashSet};

/// Facts about a whole project that rules ask for.
#[derive(Debug, Default)]
pub(super) struct Surroundings {
    /// Ids of public functions that stand in no text but their own.
    pub(super) unmentioned: HashSet<String>,
    /// Modules whose process always registers the module's own name.
    pub(super) named: HashSet<String>,
    /// See [`similar_function::copies`].
    pub(super) copies: HashMap<String, String>,
}

impl Surroundings {
    pub(super) fn of(graph: &CodeGraph, sources: &dyn SourceText) -> Self {
        let mut named = HashSet::new();
        for file in graph.files().filter(|file| !file.is_template()) {
            let mut starting = file.chunks.iter().filter(|chunk| {
                matches!(chunk.kind, ChunkKind::Function { .. }) && chunk.name == "start_link"
            });
            if let Some(chunk) = starting.next()
                && let Some(text) = sources.text(&file.path)
                && registers_module(chunk, &text)
            {
                named.insert(chunk.module.clone());
            }
        }
        Self {
            unmentioned: unused_public::unmentioned(graph, sources),
            named,
            copies: similar_function::copies(graph, sources),
        }
    }
}

/// Whether `start_link` always gives the process the name of its module.
fn registers_module(start_link: &Chunk, text: &str) -> bool {
    start_link.spans.iter().any(|span| {
        let own = text.get(span.start_byte as usize..span.end_byte as usize);
        // What stands above the definition is documentation.
        let code = own.and_then(|own| own.split_once("def start_link"));
        code.is_some_and(|(_, code)| code.contains("name: __MODULE__"))
    })
}
