//! Tests that ask whether a process lives.

use super::{Hit, LintContext, Rule, Severity};
use aiex_syntax::{line, remote_name, walk};

pub(super) const RULE: Rule = Rule {
    name: "alive_in_test",
    severity: Severity::Hint,
    summary: "a test checks whether a process is alive",
    reason: "the check is racy: a process that is about to exit is still alive, and being alive says nothing about its behaviour",
    fix: "monitor the process and assert_receive its :DOWN message, or call it",
    words: &["alive?"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if !subject.is_test() {
        return;
    }
    walk(subject.root(), |node| {
        if remote_name(node, subject.text()) == Some(("Process", "alive?")) {
            hits.push(Hit::new(line(node), "depends on Process.alive?"));
        }
        true
    });
}
