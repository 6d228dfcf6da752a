//! `length(list) == 0`: counting to learn whether there is anything.

use super::{Hit, LintContext, Rule, Severity, ancestors};
use aiex_syntax::{argument_nodes, call_name, kinds, left, line, operator, right, slice, walk};
use tree_sitter::Node;

pub(super) const RULE: Rule = Rule {
    name: "length_for_emptiness",
    severity: Severity::Hint,
    summary: "a list's length is computed to check whether it is empty",
    reason: "length/1 traverses the whole list, though the first element is enough",
    fix: "compare with [] or match [_ | _]",
    words: &["length("],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let text = subject.text();
    // In a test the number is what the reader wants to see.
    if subject.is_test() {
        return;
    }
    for clause in &subject.clauses {
        let own = subject.graph.function(&clause.chunk.module, "length", 1);
        walk(clause.node, |node| {
            if let Some(is_empty) = asks_for_emptiness(node, text)
                && own.is_none()
            {
                let fix = match (is_guard(node, clause.node, text), is_empty) {
                    (true, true) => "match [] in the pattern instead",
                    (true, false) => "match [_ | _] in the pattern instead",
                    (false, true) => "write list == []",
                    (false, false) => "write list != []",
                };
                let words = slice(node, text).split_whitespace().collect::<Vec<_>>();
                hits.push(Hit::new(line(node), words.join(" ")).with_fix(fix));
            }
            true
        });
    }
}

/// True: whether there is nothing; false: whether there is something; `None`: another question.
fn asks_for_emptiness(node: Node<'_>, text: &str) -> Option<bool> {
    if node.kind_id() != kinds().binary_operator {
        return None;
    }
    let (left, right) = (left(node)?, right(node)?);
    let (counted, sign, number) = if right.kind_id() == kinds().integer {
        (left, operator(node, text), slice(right, text))
    } else {
        let turned = match operator(node, text) {
            "<" => ">",
            ">" => "<",
            "<=" => ">=",
            ">=" => "<=",
            same => same,
        };
        (right, turned, slice(left, text))
    };
    let is_empty = match (sign, number) {
        ("==" | "===" | "<=", "0") | ("<", "1") => true,
        ("!=" | "!==" | ">", "0") | (">=", "1") => false,
        _ => return None,
    };
    is_length(counted, text).then_some(is_empty)
}

/// `length(list)` or `list |> length()`.
fn is_length(node: Node<'_>, text: &str) -> bool {
    let (call, arguments) = if operator(node, text) == "|>" {
        (right(node), 0)
    } else {
        (Some(node), 1)
    };
    call.is_some_and(|call| {
        call_name(call, text) == Some("length") && argument_nodes(call).len() == arguments
    })
}

fn is_guard(node: Node<'_>, root: Node<'_>, text: &str) -> bool {
    ancestors(node, root).any(|outer| operator(outer, text) == "when")
}
