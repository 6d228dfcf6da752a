//! Tests that say little about what they run.

use super::{Hit, LintContext, Rule, Severity};
use aiex_reading::assertion_strength::{Strength, strength};
use aiex_syntax::{argument_nodes, call_name, do_block, keyword_value, line, slice, walk};

pub(super) const MISSING: Rule = Rule {
    name: "test_without_assertion",
    severity: Severity::Warning,
    summary: "a test asserts nothing",
    reason: "it passes whatever the code returns, as long as nothing raises",
    fix: "assert the call's return value or its side effect",
    words: &["test"],
    check: |subject, hits| {
        check(subject, hits, Strength::Nothing, "asserts nothing");
    },
};

pub(super) const TYPES_ONLY: Rule = Rule {
    name: "test_of_types_only",
    severity: Severity::Hint,
    summary: "a test asserts nothing but the types of values",
    reason: "a wrong value of the right type passes",
    fix: "assert the value itself for one ordinary input",
    words: &["test"],
    check: |subject, hits| {
        check(subject, hits, Strength::Types, "asserts types only");
    },
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>, wanted: Strength, words: &str) {
    if !subject.is_test() {
        return;
    }
    let text = subject.text();
    walk(subject.root(), |node| {
        if call_name(node, text) != Some("test") {
            return true;
        }
        let body = do_block(node).or_else(|| keyword_value(node, "do", text));
        if let Some(body) = body
            && strength(body, text) == wanted
        {
            let name = argument_nodes(node).first().map(|name| slice(*name, text));
            hits.push(Hit::new(
                line(node),
                format!("test {} {words}", name.unwrap_or_default()),
            ));
        }
        false
    });
}
