//! Shell commands put together from values.

use super::interpolation::{foreign, given, literal};
use super::{Hit, LintContext, Rule, Severity};
use aiex_syntax::{line, remote_name, slice, walk};

pub(super) const RULE: Rule = Rule {
    name: "interpolated_command",
    severity: Severity::Warning,
    summary: "a shell command is built from dynamic values",
    reason: "command injection: the shell interprets spaces, quotes and semicolons in the value",
    fix: "use System.cmd/3 with a list of arguments, which bypasses the shell",
    words: &[":os.cmd", "System.shell"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_tooling() {
        return;
    }
    let text = subject.text();
    for clause in &subject.clauses {
        walk(clause.node, |node| {
            if let Some((module @ (":os" | "System"), function @ ("cmd" | "shell"))) =
                remote_name(node, text)
                && (module == ":os") == (function == "cmd")
                && let Some(command) = given(node, text).first()
                && let Some(command) = literal(subject, *command)
                && let Some(value) = foreign(command, text).first()
            {
                let message = format!(
                    "{module}.{function} runs a command string with {}",
                    slice(*value, text)
                );
                hits.push(Hit::new(line(node), message));
            }
            true
        });
    }
}
