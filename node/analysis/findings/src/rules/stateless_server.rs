//! A server that only calculates: a process used where a module would do.

use super::self_call::is_server_callback;
use super::{Hit, LintContext, Rule, Severity};
use aiex_graph::CodeGraph;
use aiex_reading::Located;
use aiex_syntax::{argument_nodes, kinds, line, named_children, slice, walk};
use std::collections::HashSet;
use tree_sitter::Node;

pub(super) const RULE: Rule = Rule {
    name: "stateless_server",
    severity: Severity::Warning,
    summary: "a GenServer never changes its state and has no side effects",
    reason: "every caller waits in one queue for work that needs no process, and a crash there fails them all",
    fix: "make the callbacks plain functions and call them directly; a process is for state, concurrency or fault isolation",
    words: &["use GenServer"],
    check,
};

/// Functions followed from one callback.
const FOLLOWED_MAX: usize = 100;

/// Modules whose functions only calculate.
const CALCULATING: [&str; 27] = [
    "Atom",
    "Base",
    "Bitwise",
    "Date",
    "DateTime",
    "Decimal",
    "Enum",
    "Float",
    "Integer",
    "Jason",
    "Kernel",
    "Keyword",
    "List",
    "Map",
    "MapSet",
    "NaiveDateTime",
    "Range",
    "Regex",
    "Stream",
    "String",
    "Time",
    "Tuple",
    "URI",
    "Version",
    ":lists",
    ":maps",
    ":math",
];

/// Functions of the kernel that only calculate.
const PLAIN: &str = " abs binary_part byte_size ceil div elem floor hd inspect length map_size max min not put_elem rem \
round tl to_charlist to_string trunc tuple_size raise get_in put_in update_in struct struct! then tap match? ";

fn check(subject: &LintContext<'_>, hits: &mut Vec<Hit>) {
    if subject.is_test() {
        return;
    }
    for module in &subject.file.modules {
        let is_server = module.uses.iter().any(|used| used.module == "GenServer");
        let others = module.uses.len() > 1 || module.behaviours.iter().any(|b| b != "GenServer");
        let callbacks: Vec<&Located<'_>> = subject
            .clauses
            .iter()
            .filter(|clause| clause.chunk.module == module.name && is_server_callback(clause))
            .collect();
        let answers = callbacks
            .iter()
            .find(|clause| clause.head.name == "handle_call");
        if let Some(first) = answers
            && is_server
            && !others
            && callbacks
                .iter()
                .all(|clause| only_calculates(subject, clause))
        {
            hits.push(Hit::new(
                line(first.node),
                format!("{} is a process that only runs pure functions", module.name),
            ));
        }
    }
}

fn only_calculates(subject: &LintContext<'_>, clause: &Located<'_>) -> bool {
    let keeps = match clause.head.name {
        "init" => true,
        "handle_call" | "handle_cast" | "handle_info" => keeps_state(clause, subject.text()),
        _ => false,
    };
    keeps && is_calculation(subject.graph, &clause.chunk.id)
}

/// Whether every answer of a clause ends in the state as it came.
fn keeps_state(clause: &Located<'_>, text: &str) -> bool {
    let Some(state) = argument_nodes(clause.head.call).into_iter().next_back() else {
        return false;
    };
    let (mut answers, mut kept) = (0, 0);
    walk(clause.node, |node| {
        if node.kind_id() == kinds().tuple {
            let parts = named_children(node);
            let tag = parts.first().map_or("", |tag| slice(*tag, text));
            let length = match tag {
                ":reply" => 3,
                ":noreply" => 2,
                ":stop" => 0,
                _ => return true,
            };
            let same = |last: &Node<'_>| slice(*last, text) == slice(state, text);
            answers += 1;
            kept += usize::from(parts.len() == length && parts.last().is_some_and(same));
        }
        true
    });
    let rebound = format!("{} = ", slice(state, text));
    let is_plain = state.kind_id() == kinds().identifier;
    is_plain && answers > 0 && answers == kept && !slice(clause.node, text).contains(&rebound)
}

/// Whether a function and everything it calls is known to have no effect.
fn is_calculation(graph: &CodeGraph, chunk_id: &str) -> bool {
    let mut seen = HashSet::from([chunk_id]);
    let mut pending = vec![chunk_id];
    while let Some(id) = pending.pop() {
        let within = graph.callees(id);
        for call in graph.calls_in(id) {
            let known = match &call.module {
                Some(module) => {
                    CALCULATING.contains(&module.as_str()) && !reads_clock(&call.function)
                }
                None => {
                    call.function.starts_with("is_")
                        || !call.function.starts_with(char::is_alphabetic)
                        || PLAIN.contains(&format!(" {} ", call.function))
                }
            };
            if !known && !within.iter().any(|edge| std::ptr::eq(edge.call, call)) {
                return false;
            }
        }
        for edge in within {
            if seen.insert(edge.to_chunk) {
                pending.push(edge.to_chunk);
            }
        }
        if seen.len() > FOLLOWED_MAX {
            return false;
        }
    }
    true
}

fn reads_clock(function: &str) -> bool {
    function.contains("now") || function.ends_with("today")
}
