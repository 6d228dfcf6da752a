//! Program text that is only known at run time.

use super::interpolation::{given, literal};
use super::{Hit, LintContext, Rule, Severity, is_quoted};
use aiex_syntax::{keyword_value, kinds, line, named_children, remote_name, slice, walk};

pub(super) const RULE: Rule = Rule {
    name: "evaluated_text",
    severity: Severity::Warning,
    summary: "a string built at run time is evaluated as Elixir code",
    reason: "anyone who controls the string can run arbitrary code on the node",
    fix: "parse data with JSON or a dedicated parser; compile templates with EEx.function_from_file/5",
    words: &["eval_string"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    // What builds the project runs its author's own files.
    if subject.is_tooling() || subject.file.path.contains("lib/mix/") {
        return;
    }
    let text = subject.text();
    // What a module reads from its own files is part of the program.
    if text.contains("File.read") {
        return;
    }
    for clause in &subject.clauses {
        // Some functions are there to evaluate, and say so.
        let is_meant = slice(clause.head.call, text).contains("eval");
        walk(clause.node, |node| {
            if let Some((module @ ("Code" | "EEx"), "eval_string")) = remote_name(node, text)
                && !is_meant
                && keyword_value(node, "file", text).is_none()
                && !is_quoted(node, clause.node, text)
            {
                let first = given(node, text).into_iter().next();
                let is_attribute = first.is_some_and(|first| slice(first, text).starts_with('@'));
                let written = first.and_then(|first| literal(subject, first));
                let is_fixed = written.is_some_and(|written| {
                    let mut parts = named_children(written).into_iter();
                    !parts.any(|part| part.kind_id() == kinds().interpolation)
                });
                if !is_attribute && !is_fixed {
                    let message = format!("{module}.eval_string on a string built at run time");
                    hits.push(Hit::new(line(node), message));
                }
            }
            true
        });
    }
}
