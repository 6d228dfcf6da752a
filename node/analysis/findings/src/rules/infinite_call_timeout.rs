//! A server that waits for another one without end.

use super::self_call::is_server_callback;
use super::{Hit, LintContext, Rule, Severity, is_deferred};
use aiex_syntax::{argument_nodes, line, remote_name, slice, walk};

pub(super) const RULE: Rule = Rule {
    name: "endless_call",
    severity: Severity::Warning,
    summary: "a GenServer callback calls another process with the timeout :infinity",
    reason: "if the other process hangs, so do this one and all callers of either",
    fix: "set a timeout in milliseconds and handle the exit, or reply later with GenServer.reply/2",
    words: &[":infinity"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let text = subject.text();
    for clause in &subject.clauses {
        if !is_server_callback(clause)
            || clause.head.name == "terminate"
            || !subject.uses(&clause.chunk.module, "GenServer")
        {
            continue;
        }
        walk(clause.node, |node| {
            let waits = remote_name(node, text) == Some(("GenServer", "call"))
                && argument_nodes(node)
                    .last()
                    .is_some_and(|last| slice(*last, text) == ":infinity");
            if waits && !is_deferred(node, clause.node, text) {
                let message = format!(
                    "{} waits for another process without a timeout",
                    clause.head.name
                );
                hits.push(Hit::new(line(node), message));
            }
            true
        });
    }
}
