//! The code that a function runs within the project, and the schemas it names.

use super::add_new;
use crate::project_types::full_name;
use crate::test_gen::effects::reached;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::ModuleInfo;
use aiex_reading::otp;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::names::underscore;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{call_name, kinds, operand, parse, slice, statements, walk};

/// Most functions whose source is read for one, the nearest first.
const FUNCTIONS_MAX: usize = 12;
/// Most schemas of one function.
const SCHEMAS_MAX: usize = 4;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct ReachedCode {
    /// Clauses without their documentation, and the values of the attributes that they read.
    pub(super) texts: Vec<String>,
    /// Those that the function is named after first, then in the order in which they are met.
    pub(super) schemas: Vec<String>,
    /// The functions among them that belong to a schema of another module: its name and `name/arity`.
    pub(super) changesets: Vec<(String, String)>,
}

impl ReachedCode {
    pub(super) fn of(graph: &CodeGraph, sources: &dyn SourceText, start: &Chunk) -> Self {
        let mut code = Self::default();
        for id in reached(graph, &start.id).into_iter().take(FUNCTIONS_MAX) {
            let Some((chunk, file)) = graph.chunk(id) else {
                continue;
            };
            let (Some((info, _)), Some(text)) =
                (graph.module(&chunk.module), sources.text(&file.path))
            else {
                continue;
            };
            for span in &chunk.spans {
                let clauses = text.get(span.start_byte as usize..span.end_byte as usize);
                code.read(graph, info, clauses.unwrap_or_default());
            }
            if chunk.module != start.module && is_schema(graph, &chunk.module) {
                let function = format!("{}/{}", chunk.name, chunk.arity.1);
                code.changesets.push((chunk.module.clone(), function));
            }
        }
        if let Some((info, _)) = graph
            .module(&start.module)
            .filter(|_| code.schemas.is_empty())
        {
            let aliased = info.aliases.iter().map(|it| it.full.clone());
            add_new(&mut code.schemas, aliased.filter(|it| is_schema(graph, it)));
        }
        code.schemas.sort_by_key(|schema| {
            let noun = underscore(schema.rsplit('.').next().unwrap_or(schema));
            !start.name.contains(&noun)
        });
        code.schemas.truncate(SCHEMAS_MAX);
        code
    }

    fn read(&mut self, graph: &CodeGraph, info: &ModuleInfo, text: &str) {
        let tree = parse(text);
        for clause in statements(tree.root()) {
            if !call_name(clause, text).is_some_and(|name| name.starts_with("def")) {
                continue;
            }
            self.texts.push(slice(clause, text).to_owned());
            walk(clause, |node| {
                let source = slice(node, text);
                if node.kind_id() == kinds().alias || source == "__MODULE__" {
                    let named = Some(full_name(info, source));
                    add_new(&mut self.schemas, named.filter(|it| is_schema(graph, it)));
                } else if source.starts_with('@')
                    && let Some(name) = operand(node)
                {
                    let name = slice(name, text);
                    let read = info.attributes.iter().filter(|it| it.name == name);
                    add_new(&mut self.texts, read.map(|it| it.value.clone()));
                }
                true
            });
        }
    }
}

/// Whether a module of the project defines an Ecto schema.
pub(super) fn is_schema(graph: &CodeGraph, module: &str) -> bool {
    graph.module(module).is_some_and(|(_, file)| {
        let mut own = file.chunks.iter().filter(|it| it.module == module);
        own.any(|chunk| otp::is_schema(&chunk.kind))
    })
}
