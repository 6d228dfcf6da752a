//! What a place speaks of: `lib/a.ex:12:9` on a call means the function that is called.

use super::request::SourceRange;
use aiex_graph::{CodeGraph, Target};
use aiex_syntax::chunk::{ChunkKind, FunctionKind};
use aiex_syntax::source_provider::SourceText;
use std::borrow::Cow;

/// Reads `path:LINE:COLUMN`: the function of the project that is called or defined there, else the line.
///
/// `None` for everything else that a target can be.
pub fn target_at(graph: &CodeGraph, sources: &dyn SourceText, target: &str) -> Option<Target> {
    let place = SourceRange::parse(target).ok()?;
    let file = graph.file(&place.path)?;
    let text = sources.text(&file.path)?;
    let selection = place.select(&text).filter(|it| it.start == it.end)?;
    let line = text[..selection.start].matches('\n').count() as u32 + 1;
    let called = file.call_at(&text, selection.start).and_then(|call| {
        let mut edges = graph.edges();
        edges.find(|edge| {
            edge.path == file.path && edge.call.name_start_byte == call.name_start_byte
        })
    });
    if let Some(edge) = called {
        return Some(Target::Function {
            module: edge.to_module.to_owned(),
            name: edge.call.function.clone(),
            arity: edge.call.arity,
        });
    }
    let defined = graph.chunk_at(&file.path, line).filter(|chunk| {
        let is_function = matches!(chunk.kind, ChunkKind::Function { .. });
        is_function && is_head(&text, selection.start, &chunk.name)
    });
    Some(match defined {
        Some(chunk) => Target::Function {
            module: chunk.module.clone(),
            name: chunk.name.clone(),
            arity: chunk.arity.1,
        },
        None => Target::Line {
            path: file.path.clone(),
            line,
        },
    })
}

/// The name of the function that a place speaks of; any other target as it is.
pub(super) fn named<'t>(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    target: &'t str,
) -> Cow<'t, str> {
    match target_at(graph, sources, target) {
        Some(Target::Function {
            module,
            name,
            arity,
        }) => Cow::Owned(format!("{module}.{name}/{arity}")),
        _ => Cow::Borrowed(target),
    }
}

/// Whether a byte stands on the name behind `def`.
fn is_head(text: &str, at: usize, name: &str) -> bool {
    let line = text[..at].rfind('\n').map_or(0, |newline| newline + 1);
    let typed = text[line..].trim_start();
    let Some((keyword, rest)) = typed.split_once(' ') else {
        return false;
    };
    let start = text.len() - rest.trim_start().len();
    FunctionKind::from_keyword(keyword).is_some()
        && text[start..].starts_with(name)
        && (start..=start + name.len()).contains(&at)
}
