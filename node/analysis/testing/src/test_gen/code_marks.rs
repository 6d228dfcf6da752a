//! Fingerprints of a module's functions, which recorded tests carry as `recorded_from`.

use aiex_graph::CodeGraph;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::splice::{Splice, apply};
use aiex_syntax::{call_name, operand, operator, parse, walk};
use std::collections::HashSet;
use std::sync::Arc;

/// Characters of a mark.
const MARK_CHARS: usize = 8;

/// A mark covers a function and the private functions that it uses. White space, comments and `@doc` do not count.
pub(super) struct CodeMarks<'a> {
    module: &'a str,
    project: &'a CodeGraph,
    /// The module's file alone, without its `@doc`s.
    undocumented: Option<CodeGraph>,
}

impl<'a> CodeMarks<'a> {
    pub(super) fn of(project: &'a CodeGraph, sources: &dyn SourceText, module: &'a str) -> Self {
        let undocumented = project.module(module).and_then(|(_, file)| {
            let code = without_docs(&sources.text(&file.path)?)?;
            let analysis = aiex_reading::analyze_file(&file.path, &code);
            Some(CodeGraph::build(&[Arc::new(analysis)]))
        });
        Self {
            module,
            project,
            undocumented,
        }
    }

    /// Today's mark of `name/arity`.
    pub(super) fn mark(&self, function: &str) -> Option<String> {
        mark_in(self.undocumented.as_ref()?, self.module, function)
    }

    /// Marks of 0.4.0 and earlier include the `@doc`, and hold until that is edited.
    pub(super) fn is_current(&self, function: &str, mark: &str) -> bool {
        self.mark(function).as_deref() == Some(mark)
            || mark_in(self.project, self.module, function).as_deref() == Some(mark)
    }
}

pub(super) fn function_named<'g>(
    graph: &'g CodeGraph,
    module: &str,
    function: &str,
) -> Option<&'g Chunk> {
    let (name, arity) = function.rsplit_once('/')?;
    graph.function(module, name, arity.parse().ok()?)
}

fn without_docs(source: &str) -> Option<String> {
    let mut cuts = Vec::new();
    walk(parse(source).root(), |node| {
        let attribute = operand(node).filter(|_| operator(node, source) == "@");
        let is_doc = attribute.is_some_and(|it| call_name(it, source) == Some("doc"));
        if is_doc {
            cuts.push(Splice::new(node.start_byte(), node.end_byte(), ""));
        }
        !is_doc
    });
    apply(source, &cuts)
}

fn mark_in(graph: &CodeGraph, module: &str, function: &str) -> Option<String> {
    let start = function_named(graph, module, function)?;
    let mut seen = HashSet::from([start.id.as_str()]);
    let mut open = vec![start];
    let mut hashes = Vec::new();
    while let Some(chunk) = open.pop() {
        hashes.push(chunk.body_hash.as_str());
        for edge in graph.callees(&chunk.id) {
            let helper = graph.chunk(edge.to_chunk).map(|(chunk, _)| chunk);
            open.extend(helper.filter(|it| is_helper(it, module) && seen.insert(it.id.as_str())));
        }
    }
    hashes.sort_unstable();
    let whole = blake3::hash(hashes.concat().as_bytes()).to_hex();
    Some(whole.chars().take(MARK_CHARS).collect())
}

fn is_helper(chunk: &Chunk, module: &str) -> bool {
    let is_private = matches!(
        chunk.kind,
        ChunkKind::Function {
            function: FunctionKind::Defp
        }
    );
    is_private && chunk.module == module
}
