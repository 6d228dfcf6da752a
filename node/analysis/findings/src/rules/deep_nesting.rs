//! Branches within branches.

use super::{Hit, LintContext, Rule, Severity};
use aiex_graph::metrics::{deepest, deepest_of};
use aiex_syntax::{call_name, do_block};

/// Four levels of `if` and `case` in one function are more than a reader holds.
const MAX_NESTING: u32 = 3;
/// Three blocks of `if` within each other are one choice between several cases.
const MAX_IFS: u32 = 2;

pub(super) const RULE: Rule = Rule {
    name: "deep_nesting",
    severity: Severity::Hint,
    summary: "if, case and similar forms are nested more than three deep, or if alone more than two deep",
    reason: "each level is one more condition to keep in mind for every line inside",
    fix: "move the inner part to a function of its own, match in its clauses, or chain the steps with `with`",
    words: &["if ", "unless ", "case ", "cond ", "try ", "receive "],
    check,
};

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let text = subject.text();
    for clause in &subject.clauses {
        let (depth, line) = deepest(clause.node, text);
        let name = clause.head.name;
        if depth > MAX_NESTING {
            hits.push(Hit::new(
                line,
                format!("{depth} levels of branches in {name}"),
            ));
        } else if depth > MAX_IFS {
            // `if a, do: b, else: c` is a value and no level to a reader.
            let (ifs, line) = deepest_of(clause.node, |node| {
                matches!(call_name(node, text), Some("if" | "unless")) && do_block(node).is_some()
            });
            if ifs > MAX_IFS {
                hits.push(Hit::new(line, format!("{ifs} nested ifs in {name}")));
            }
        }
    }
}
