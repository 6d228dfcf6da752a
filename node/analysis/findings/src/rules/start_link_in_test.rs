//! Tests that start processes with a fixed name by hand.

use super::value_inference::bound_to;
use super::{Hit, LintContext, Rule, Severity, ancestors};
use aiex_graph::{module_aliases, resolve_alias};
use aiex_syntax::{
    argument_nodes, call_name, keyword_value, kinds, left, line, operator, remote_name, right,
    slice, walk,
};
use tree_sitter::Node;

pub(super) const RULE: Rule = Rule {
    name: "start_link_in_test",
    severity: Severity::Warning,
    summary: "several tests start a process under the same name with start_link",
    reason: "nothing waits for it to exit: the next test may find the name still taken and fail at random",
    fix: "start it with start_supervised!/1, which stops it before the next test begins",
    words: &["start_link"],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if !subject.is_test() {
        return;
    }
    let text = subject.text();
    walk(subject.root(), |node| {
        if node.kind_id() == kinds().binary_operator
            && let Some(call) = started(node, text)
            && let Some(test) = surrounding_test(node, subject.root(), text)
            && !ends_it(test, text)
            && let Some(name) = fixed_name(subject, call)
        {
            let is_repeated = call_name(test, text) == Some("setup")
                || text.matches(name.written.as_str()).count() > 1;
            if is_repeated {
                let message = format!("start_link of a process with the name {}", name.shown);
                hits.push(Hit::new(line(node), message));
            }
        }
        true
    });
}

/// A name that a process has whenever it is started.
struct FixedName {
    shown: String,
    /// What stands in the test wherever it is started.
    written: String,
}

/// The call of `{:ok, pid} = Module.start_link(…)` as a statement: a test of `start_link` itself would assert it.
fn started<'t>(node: Node<'t>, text: &str) -> Option<Node<'t>> {
    let is_match = operator(node, text) == "=" && left(node)?.kind_id() == kinds().tuple;
    let is_statement = node.parent()?.kind_id() == kinds().do_block;
    let call = right(node)?;
    let (_, function) = remote_name(call, text)?;
    (is_match && is_statement && function == "start_link").then_some(call)
}

/// The `test` or `setup` around a node whose process runs it.
fn surrounding_test<'t>(node: Node<'t>, root: Node<'t>, text: &str) -> Option<Node<'t>> {
    for outer in ancestors(node, root) {
        match call_name(outer, text) {
            Some("test" | "setup") => return Some(outer),
            Some("def" | "defp" | "defmodule" | "quote" | "setup_all") => return None,
            _ if outer.kind_id() == kinds().anonymous_function => return None,
            _ => {}
        }
    }
    None
}

/// Whether the test is about the start or the end, or ends the process itself.
fn ends_it(test: Node<'_>, text: &str) -> bool {
    let body = slice(test, text);
    let words = [
        "trap_exit",
        "stop(",
        "Process.exit(",
        "Process.unlink(",
        "already_started",
        ":DOWN",
        ":links",
        "start_link/",
    ];
    words.iter().any(|word| body.contains(word))
}

/// The name given in the call, or the one that the module always takes.
fn fixed_name(subject: &LintContext<'_>, call: Node<'_>) -> Option<FixedName> {
    let text = subject.text();
    let (written, _) = remote_name(call, text)?;
    if let Some(name) = given_name(subject, call) {
        let written = format!("name: {name}");
        return Some(FixedName {
            shown: name.to_owned(),
            written,
        });
    }
    let around = subject.file.modules.first()?;
    let module = resolve_alias(&module_aliases(subject.file, around), written);
    let is_named = subject.surroundings?.named.contains(&module);
    is_named.then(|| FixedName {
        shown: module,
        written: format!("{written}.start_link("),
    })
}

fn given_name<'t>(subject: &LintContext<'t>, call: Node<'t>) -> Option<&'t str> {
    let text = subject.text();
    let options = argument_nodes(call).into_iter().next_back()?;
    let name = match options.kind_id() {
        kind if kind == kinds().identifier => {
            let list = bound_to(subject, options)?;
            aiex_syntax::keyword_pairs(list, text)
                .into_iter()
                .find(|(key, _)| *key == "name")
                .map(|(_, value)| value)
        }
        _ => keyword_value(call, "name", text),
    }?;
    let written = slice(name, text);
    let is_fixed = name.kind_id() == kinds().alias
        || name.kind_id() == kinds().atom
        || written == "__MODULE__";
    is_fixed.then_some(written)
}
