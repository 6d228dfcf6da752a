//! `if x do count = count + 1 end`: the outer variable stays as it was.

use super::{Hit, LintContext, Rule, Severity, ancestors, word_search};
use aiex_syntax::{call_name, kinds, left, line, operator, slice, walk};
use tree_sitter::Node;

pub(super) const RULE: Rule = Rule {
    name: "lost_rebinding",
    severity: Severity::Warning,
    summary: "a variable is rebound inside a block, and the old value is read after it",
    reason: "bindings do not leak out of a block: the outer variable keeps its old value",
    fix: "bind the block's result, `x = if … do … else x end`, or use Enum.reduce/3 instead of a loop",
    words: &[" = "],
    check,
};

/// Calls whose blocks keep what they bind.
const BLOCKS: [&str; 9] = [
    "if", "unless", "case", "cond", "with", "for", "receive", "try", "fn",
];

/// `name = …` as a statement of a block.
struct Rebinding<'t> {
    name: Node<'t>,
    matched: Node<'t>,
    block: Node<'t>,
}

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    let text = subject.text();
    for clause in &subject.clauses {
        for found in rebindings(clause.node, text) {
            if is_lost(subject, &found, clause.node) {
                let name = slice(found.name, text);
                let block = call_name(found.block, text).unwrap_or("fn");
                hits.push(Hit::new(
                    line(found.name),
                    format!("{name} is bound inside `{block}` and keeps its old value after it"),
                ));
            }
        }
    }
}

/// Bindings in blocks whose name the block does not use afterwards, but the code behind it.
fn rebindings<'t>(root: Node<'t>, text: &str) -> Vec<Rebinding<'t>> {
    let kinds = kinds();
    let mut open: Vec<Node<'t>> = Vec::new();
    let mut found = Vec::new();
    walk(root, |node| {
        while open
            .last()
            .is_some_and(|block| block.end_byte() <= node.start_byte())
        {
            open.pop();
        }
        let kind = node.kind_id();
        if kind == kinds.anonymous_function
            || call_name(node, text).is_some_and(|name| BLOCKS.contains(&name))
        {
            open.push(node);
        } else if kind == kinds.binary_operator
            && let Some(block) = open.last()
            && operator(node, text) == "="
            && let Some(name) = left(node).filter(|left| left.kind_id() == kinds.identifier)
            && word_search::stands_in(&text[block.end_byte()..root.end_byte()], slice(name, text))
            && is_statement(node)
        {
            found.push(Rebinding {
                name,
                matched: node,
                block: *block,
            });
        }
        true
    });
    found
}

fn is_statement(node: Node<'_>) -> bool {
    let kinds = kinds();
    node.parent().is_some_and(|parent| {
        let sections = [
            kinds.do_block,
            kinds.else_block,
            kinds.rescue_block,
            kinds.catch_block,
            kinds.after_block,
            kinds.body,
            kinds.pair,
        ];
        sections.contains(&parent.kind_id())
    })
}

/// Whether nothing reads the new variable, and the code behind the block reads an older one of the same name.
fn is_lost(subject: &LintContext<'_>, found: &Rebinding<'_>, root: Node<'_>) -> bool {
    let (scopes, text) = (subject.scopes(), subject.text());
    let start = found.name.start_byte();
    let name = slice(found.name, text);
    let Some(own) = scopes.starting_at(start).and_then(|place| place.variable) else {
        return false;
    };
    let places = scopes.within(root.start_byte(), root.end_byte());
    let is_read = places
        .iter()
        .any(|place| place.variable == Some(own) && place.start != start)
        || scopes
            .hidden
            .iter()
            .any(|hidden| hidden.sees.contains(&own));
    let is_older = |variable| {
        let mut of_it = places
            .iter()
            .filter(|place| place.variable == Some(variable));
        of_it.any(|place| place.binds && place.start < start)
    };
    let old_is_read = places.iter().any(|place| {
        place.start >= found.block.end_byte()
            && !place.binds
            && text.get(place.start..place.end) == Some(name)
            && place.variable.is_some_and(is_older)
    });
    // `x = if … do x = 1 end` gives the value after all.
    let is_given = || {
        ancestors(found.matched, root).any(|outer| {
            operator(outer, text) == "="
                && left(outer).is_some_and(|left| word_search::stands_in(slice(left, text), name))
        })
    };
    !is_read && old_is_read && !is_given()
}
