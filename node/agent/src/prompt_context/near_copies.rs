//! Of functions that a search found and that are near copies of each other, a prompt shows one and names the others.

use crate::names_in_text::mentions;
use aiex_analysis::similarity::FunctionVector;
use aiex_context::{Hit, ProjectIndex};

/// The hits without copies of better ones, and a text that names those; empty when there are none. What the request names
/// stays.
pub(super) fn split(index: &ProjectIndex, question: &str, hits: Vec<Hit>) -> (Vec<Hit>, String) {
    let mut kept = Vec::new();
    let mut originals: Vec<(String, FunctionVector)> = Vec::new();
    let mut named = String::new();
    for hit in hits {
        let function = index.chunk(&hit.chunk_id).and_then(|(chunk, _)| {
            let is_asked_for = mentions(question, &chunk.module) || question.contains(&hit.path);
            Some((
                FunctionVector::of(chunk, &index.source(&hit.path)?)?,
                is_asked_for,
            ))
        });
        if let Some((vector, is_asked_for)) = function {
            let mut known = originals.iter().filter(|_| !is_asked_for);
            if let Some((title, _)) = known.find(|(_, it)| it.likeness_percent(&vector).is_some()) {
                let line = hit.span.start_line;
                named += &format!(
                    "\n{} ({}:{line}) is a near copy of {title}",
                    hit.title, hit.path
                );
                continue;
            }
            originals.push((hit.title.clone(), vector));
        }
        kept.push(hit);
    }
    if !named.is_empty() {
        named.insert_str(0, "Also found:");
    }
    (kept, named)
}
