//! Attributes a function should have: `@impl true` where it implements a callback, a `@spec` skeleton where it has none.

pub(super) mod callbacks;
mod skeleton;

use super::checked_rewrite::{Draft, Piece};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_syntax::call_name;
use aiex_syntax::chunk::{Chunk, ChunkKind, FunctionKind};
use tree_sitter::Node;

/// `@impl true` above every callback in the selection that has none.
pub(super) fn add_impl<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    graph: &CodeGraph,
) -> Result<Draft<'a>, Rejection> {
    let analysis = analyze_file(file.path, file.text);
    let mut draft = Draft::new(file);
    for chunk in functions(&analysis.chunks, place).filter(|chunk| chunk.implements.is_none()) {
        let module = analysis
            .modules
            .iter()
            .find(|module| module.name == chunk.module);
        if module.is_some_and(|module| callbacks::implements(graph, module, chunk)) {
            annotate(file, &mut draft, chunk, "@impl true");
        }
    }
    Ok(draft)
}

/// A `@spec` above every public function in the selection that has none. What the code does not show is `term`.
pub(super) fn add_spec<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let analysis = analyze_file(file.path, file.text);
    let mut draft = Draft::new(file);
    for chunk in functions(&analysis.chunks, place)
        .filter(|chunk| chunk.specs.is_empty() && chunk.implements.is_none())
    {
        if let Some(spec) = skeleton::spec(chunk, file.text) {
            annotate(file, &mut draft, chunk, &spec);
        }
    }
    Ok(draft)
}

/// Public functions that stand in, or around, a selection.
fn functions(chunks: &[Chunk], place: Selection) -> impl Iterator<Item = &Chunk> {
    chunks.iter().filter(move |chunk| {
        let touches = chunk.spans.iter().any(|span| {
            (span.start_byte as usize) <= place.end && place.start < span.end_byte as usize
        });
        touches
            && chunk.kind
                == ChunkKind::Function {
                    function: FunctionKind::Def,
                }
    })
}

/// Puts an attribute directly above the first clause.
fn annotate(file: &ParsedFile<'_>, draft: &mut Draft<'_>, chunk: &Chunk, attribute: &str) {
    let Some(span) = chunk.spans.first() else {
        return;
    };
    let mut first: Option<Node<'_>> = None;
    let (start, end) = (span.start_byte as usize, span.end_byte as usize);
    file.walk_range((start, end), |node| {
        let inside = start <= node.start_byte() && node.end_byte() <= end;
        if first.is_none() && inside && call_name(node, file.text) == Some("def") {
            first = Some(node);
        }
        first.is_none()
    });
    // What a macro defines elsewhere is described there.
    let own = first.filter(|first| file.outside_quote(*first).is_ok());
    let Some(at) = own.map(|first| first.start_byte()) else {
        return;
    };
    draft.replace(
        at,
        at,
        vec![Piece::Text(format!("{attribute}\n{}", file.indent(at)))],
    );
}
