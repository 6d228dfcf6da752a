//! Markdown that mentions a renamed function.

use crate::refactor::Plan;
use crate::refactor::doc_references::qualified;
use crate::refactor::markdown_references::{self, TextMention};
use crate::refactor::name_occurrences::FunctionGroup;
use aiex_graph::CodeGraph;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::splice::Splice;

/// Follows `Shop.Cart.total/1` in documents, or says where it stands.
pub(super) fn follow(
    plan: &mut Plan,
    (graph, sources): (&CodeGraph, &dyn SourceText),
    family: &[FunctionGroup],
    (new_name, in_texts): (&str, bool),
) {
    markdown_references::follow(plan, sources, in_texts, |text| {
        let mut found = Vec::new();
        let is_named = family.first().is_some_and(|it| text.contains(&it.name));
        for subject in family.iter().filter(|_| is_named) {
            let full = format!("{}.", subject.module);
            for (start, end) in qualified(text, subject, is_alone(graph, subject)) {
                found.push(TextMention {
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
pub(super) fn is_alone(graph: &CodeGraph, subject: &FunctionGroup) -> bool {
    let groups = graph.functions_of(&subject.module);
    groups.iter().filter(|it| it.name == subject.name).count() < 2
}
