//! Markdown that mentions a renamed function.

use crate::refactor::Plan;
use crate::refactor::documentation::qualified;
use crate::refactor::documents::{self, Mention};
use crate::refactor::sites::Subject;
use aiex_graph::CodeGraph;
use aiex_syntax::sources::SourceText;
use aiex_syntax::splice::Splice;

/// Follows `Shop.Cart.total/1` in documents, or says where it stands.
pub(super) fn follow(
    plan: &mut Plan,
    (graph, sources): (&CodeGraph, &dyn SourceText),
    family: &[Subject],
    (new_name, in_texts): (&str, bool),
) {
    documents::follow(plan, sources, in_texts, |text| {
        let mut found = Vec::new();
        for subject in family {
            let full = format!("{}.", subject.module);
            for (start, end) in qualified(text, subject, is_alone(graph, subject)) {
                found.push(Mention {
                    name: subject.reference(),
                    splice: Splice::new(start, end, new_name),
                    is_full: text[..start].ends_with(&full),
                });
            }
        }
        found.sort_by_key(|mention| mention.splice.start);
        found.dedup_by_key(|mention| mention.splice.start);
        found
    });
}

/// Whether no other function of the module has the name.
pub(super) fn is_alone(graph: &CodeGraph, subject: &Subject) -> bool {
    let groups = graph.functions_of(&subject.module);
    groups.iter().filter(|it| it.name == subject.name).count() < 2
}
