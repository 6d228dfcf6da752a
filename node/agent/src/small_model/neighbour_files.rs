//! Further files for a model that cannot look them up.

use super::request_intent::{asks_for_change, removals};
use crate::names_in_text::mentions;
use aiex_analysis::ChunkKind;
use aiex_context::ProjectIndex;

/// The files that these ones call, for a change; for a question, or a function that is to go, the files that call them.
pub(super) fn neighbours(
    index: &ProjectIndex,
    question: &str,
    shown: &[(String, String)],
) -> Vec<(String, String)> {
    let graph = index.graph();
    let is_change = asks_for_change(question);
    let removals = removals(question);
    let mut neighbours: Vec<(String, String)> = Vec::new();
    let sources = shown
        .iter()
        .filter(|(path, _)| !path.ends_with("_test.exs"));
    for (path, _) in sources {
        let chunks = graph.file(path).into_iter().flat_map(|file| &file.chunks);
        for chunk in chunks {
            let goes = matches!(chunk.kind, ChunkKind::Function { .. })
                && mentions(&removals, &chunk.name);
            let near: Vec<(&str, String)> = if is_change && !goes {
                let called = graph.callees(&chunk.id).into_iter();
                let file = called.filter_map(|edge| graph.module(edge.to_module));
                file.map(|(_, file)| (file.path.as_str(), format!("called by {path}")))
                    .collect()
            } else {
                let callers = graph.callers_of_chunk(&chunk.id).into_iter();
                callers
                    .map(|edge| (edge.path, format!("calls {path}")))
                    .collect()
            };
            for (near, reason) in near {
                let is_known =
                    |known: &[(String, String)]| known.iter().any(|(path, _)| path == near);
                if !is_known(shown) && !is_known(&neighbours) {
                    neighbours.push((near.to_owned(), reason));
                }
            }
        }
    }
    neighbours
}
