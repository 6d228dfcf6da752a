//! Functions that are near copies of another one.

use super::{Hit, LintContext, Rule, Severity};
use aiex_graph::{CodeGraph, similarity};
use aiex_syntax::source_provider::SourceText;
use std::collections::HashMap;

pub(super) const RULE: Rule = Rule {
    name: "similar_function",
    severity: Severity::Hint,
    summary: "a function is a near copy of another one",
    reason: "a fix in one copy is easily missed in the others",
    fix: "keep one function, and pass what differs as an argument",
    words: &[],
    check,
};

/// By the id of each function but the first of its group, what is said of it.
pub(super) fn copies(graph: &CodeGraph, sources: &dyn SourceText) -> HashMap<String, String> {
    let mut copies = HashMap::new();
    for group in similarity::groups(graph, sources) {
        let first = &group[0];
        let original = format!("{} ({}:{})", first.title(), first.path, first.line());
        let among = match group.len() {
            2 => String::new(),
            size => format!("; the group has {size} functions"),
        };
        copies.extend(group[1..].iter().map(|it| {
            let said = format!("{} is a near copy of {original}{among}", it.chunk.name);
            (it.chunk.id.clone(), said)
        }));
    }
    copies
}

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let Some(project) = subject.surroundings else {
        return;
    };
    for chunk in &subject.file.chunks {
        let said = project.copies.get(&chunk.id);
        hits.extend(said.map(|said| Hit::new(subject.line_of(chunk), said)));
    }
}
