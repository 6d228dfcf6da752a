//! Arguments at the numbers that a function compares with. Line coverage does not tell the two sides of a one-line `if`.

use aiex_graph::CodeGraph;
use aiex_reading::module_facts::ModuleInfo;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::literal::Literal;
use aiex_syntax::{left, operator, parse_tree, right, slice, walk};

const BOUNDARIES_MAX: usize = 3;
/// Of a text or a list that is written out.
const LENGTH_MAX: usize = 64;

/// The last number on one side of a comparison, and the first on the other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Boundary {
    sides: [i64; 2],
    is_length: bool,
}

/// Those of a function, and of the functions of its module that it calls.
pub(super) fn of(graph: &CodeGraph, info: &ModuleInfo, chunk: &Chunk, text: &str) -> Vec<Boundary> {
    let callees = graph
        .callees(&chunk.id)
        .into_iter()
        .filter(|it| it.to_module == info.name)
        .filter_map(|it| Some(graph.chunk(it.to_chunk)?.0));
    let number = |written: &str| {
        let attribute = info
            .attributes
            .iter()
            .find(|it| written.strip_prefix('@') == Some(&it.name));
        attribute
            .map_or(written, |it| &it.value)
            .replace('_', "")
            .parse::<i32>()
            .ok()
            .map(i64::from)
    };
    let mut found = Vec::new();
    for span in [chunk].into_iter().chain(callees).flat_map(|it| &it.spans) {
        let code = text
            .get(span.start_byte as usize..span.end_byte as usize)
            .unwrap_or_default();
        let Some(tree) = parse_tree(code) else {
            continue;
        };
        walk(tree.root_node(), |node| {
            let [one, other] =
                [left(node), right(node)].map(|it| it.and_then(|it| number(slice(it, code))));
            let sides = match (one, operator(node, code), other) {
                (_, "<" | ">=", Some(it)) | (Some(it), ">" | "<=", _) => [it - 1, it],
                (_, ">" | "<=", Some(it)) | (Some(it), "<" | ">=", _) => [it, it + 1],
                _ => return true,
            };
            let boundary = Boundary {
                sides,
                is_length: ["length(", "size(", "count("]
                    .iter()
                    .any(|it| slice(node, code).contains(it)),
            };
            found.extend((!found.contains(&boundary)).then_some(boundary));
            true
        });
    }
    found.truncate(BOUNDARIES_MAX);
    found
}

impl Boundary {
    /// The row with each argument that can hold a number on both sides in turn.
    pub(super) fn rows(self, row: &[Literal]) -> impl Iterator<Item = Vec<Literal>> {
        (0..row.len()).flat_map(move |at| {
            self.sides.into_iter().filter_map(move |side| {
                let mut changed = row.to_vec();
                changed[at] = self.value(&row[at], side)?;
                Some(changed)
            })
        })
    }

    fn value(self, like: &Literal, side: i64) -> Option<Literal> {
        let length = usize::try_from(side).ok().filter(|it| *it <= LENGTH_MAX);
        Some(match (like, self.is_length) {
            (Literal::Integer(_), false) => Literal::parse(&side.to_string())?,
            (Literal::List(items), false) => Literal::List(vec![self.value(items.first()?, side)?]),
            (Literal::List(items), true) => Literal::List(vec![items.first()?.clone(); length?]),
            (Literal::Text(_), true) => Literal::Text("a".repeat(length?)),
            _ => return None,
        })
    }
}
