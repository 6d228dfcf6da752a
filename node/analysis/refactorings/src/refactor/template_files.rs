//! Templates in files of their own. They are compiled into their module and use its aliases, imports and private functions.

use super::module_references::names_in_template;
use super::request::position;
use super::text_of;
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::source_provider::SourceText;
use std::collections::{BTreeMap, HashMap};

/// The template files of a project, by the module that renders them.
pub(super) struct TemplateFiles<'g>(HashMap<&'g str, Vec<&'g FileAnalysis>>);

/// First parts of module names, each with a place that uses it.
pub(super) type ShortNames = BTreeMap<String, String>;

impl<'g> TemplateFiles<'g> {
    pub(super) fn of(graph: &'g CodeGraph) -> Self {
        let mut by_module: HashMap<_, Vec<_>> = HashMap::new();
        for file in graph.files().filter(|file| file.is_template()) {
            if let Some(chunk) = file.chunks.first() {
                by_module
                    .entry(chunk.module.as_str())
                    .or_default()
                    .push(file);
            }
        }
        Self(by_module)
    }

    pub(super) fn of_module(&self, module: &str) -> &[&'g FileAnalysis] {
        self.0.get(module).map_or(&[], Vec::as_slice)
    }

    /// The names that the templates of a file's modules may take from its aliases.
    pub(super) fn short_names(
        &self,
        sources: &dyn SourceText,
        file: Option<&FileAnalysis>,
    ) -> Result<ShortNames, Error> {
        let mut names = ShortNames::new();
        let modules = file.into_iter().flat_map(|file| &file.modules);
        for template in modules.flat_map(|module| self.of_module(&module.name)) {
            let text = text_of(sources, &template.path)?;
            for range in names_in_template(&template.path, &text) {
                let place = || format!("{}:{}", template.path, position(&text, range.start));
                let short = text[range.clone()].split('.').next().unwrap_or_default();
                names.entry(short.to_owned()).or_insert_with(place);
            }
        }
        Ok(names)
    }
}

/// Whether templates are found from where a file stands.
pub(super) fn embeds(file: &FileAnalysis) -> bool {
    let is_embedding =
        |kind: &ChunkKind| matches!(kind, ChunkKind::Data { call } if call == "embed_templates");
    file.chunks.iter().any(|chunk| is_embedding(&chunk.kind))
}
