//! Tests that run beside others and change what all of them see.

use super::{Hit, LintContext, Rule, Severity};
use aiex_syntax::{line, remote_name, walk};

pub(super) const RULE: Rule = Rule {
    name: "async_with_shared_state",
    severity: Severity::Warning,
    summary: "a test module with `async: true` changes global state",
    reason: "concurrent tests see the change and fail intermittently",
    fix: "remove `async: true`, or pass the value to the function under test",
    words: &["async:"],
    check,
};

/// Calls after which every process sees something else.
const SHARED: [(&str, &str); 9] = [
    ("Application", "put_env"),
    ("Application", "delete_env"),
    ("Application", "put_all_env"),
    ("System", "put_env"),
    ("System", "delete_env"),
    ("File", "cd"),
    ("File", "cd!"),
    ("Logger", "configure"),
    ("Code", "compiler_options"),
];

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let is_async = |option: &str| option.replace(' ', "").contains("async:true");
    let mut modules = subject.file.modules.iter();
    let runs_beside = modules.any(|module| module.uses.iter().any(|used| is_async(&used.options)));
    if !subject.is_test() || !runs_beside {
        return;
    }
    walk(subject.root(), |node| {
        if let Some((module, function)) = remote_name(node, subject.text())
            && SHARED.contains(&(module, function))
        {
            hits.push(Hit::new(
                line(node),
                format!("{module}.{function} in a module with async: true"),
            ));
        }
        true
    });
}
