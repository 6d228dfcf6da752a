//! One file under a refactoring: its text, tree and variables, and where in it a node stands.

use super::evaluation_order::is_sequence;
use super::request::{Selection, position};
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::{ChunkKind, FunctionKind};
use aiex_syntax::scope::Scopes;
use aiex_syntax::{call_name, named_children, parse_tree, right, slice, walk};
use std::cell::OnceCell;
use std::collections::{BTreeMap, HashMap};
use tree_sitter::{Node, Tree};

/// Why a refactoring changes nothing: where, and what the person can do about it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Rejection {
    /// A byte of the file as it is.
    pub(super) at: usize,
    pub(super) reason: String,
    pub(super) hint: &'static str,
}

impl Rejection {
    pub(super) fn new(at: usize, reason: impl Into<String>, hint: &'static str) -> Self {
        Self {
            at,
            reason: reason.into(),
            hint,
        }
    }

    /// Names what "it" is, when the person may have meant something else.
    pub(super) fn about(mut self, name: &str) -> Self {
        if let Some(rest) = self.reason.strip_prefix("it ") {
            self.reason = format!("{name} {rest}");
        }
        self
    }
}

/// The bytes of nodes by the name and arity of the function that they are about, in the order of the text.
pub(super) type PlacesByFunction = HashMap<(String, usize), Vec<(usize, usize)>>;

/// A file that parses.
pub(super) struct ParsedFile<'a> {
    pub(super) path: &'a str,
    pub(super) text: &'a str,
    tree: Tree,
    pub(super) scopes: Scopes,
    /// Where a name calls something of the project, and whether that is a macro.
    pub(super) macros: BTreeMap<usize, bool>,
    /// The clauses and the `@spec`s, each found once for all the places that ask.
    pub(super) clauses: OnceCell<PlacesByFunction>,
    pub(super) specs: OnceCell<PlacesByFunction>,
}

impl<'a> ParsedFile<'a> {
    /// `None` when the text does not parse.
    pub(super) fn new(path: &'a str, text: &'a str) -> Option<Self> {
        let tree = parse_tree(text).filter(|tree| !tree.root_node().has_error())?;
        let scopes = Scopes::of(tree.root_node(), text);
        Some(Self {
            path,
            text,
            tree,
            scopes,
            macros: BTreeMap::new(),
            clauses: OnceCell::new(),
            specs: OnceCell::new(),
        })
    }

    /// Learns from the graph which calls lead to macros.
    pub(super) fn with_macros(mut self, graph: &CodeGraph) -> Self {
        let chunks = graph.file(self.path).map(|file| file.chunks.as_slice());
        for edge in chunks
            .unwrap_or_default()
            .iter()
            .flat_map(|chunk| graph.callees(&chunk.id))
        {
            let called = graph.chunk(edge.to_chunk).map(|(called, _)| &called.kind);
            let is_macro = matches!(
                called,
                Some(ChunkKind::Function {
                    function: FunctionKind::Defmacro | FunctionKind::Defmacrop
                })
            );
            self.macros
                .insert(edge.call.name_start_byte as usize, is_macro);
        }
        self
    }

    pub(super) fn root(&self) -> Node<'_> {
        self.tree.root_node()
    }

    /// Visits the nodes that reach into a range of bytes, top down; `visit` says whether to go inside. What stands before
    /// and behind the range costs nothing.
    pub(super) fn walk_range<'t>(
        &'t self,
        (start, end): (usize, usize),
        mut visit: impl FnMut(Node<'t>) -> bool,
    ) {
        let mut cursor = self.tree.walk();
        while cursor.node().start_byte() < end {
            if visit(cursor.node()) && cursor.goto_first_child_for_byte(start).is_some() {
                continue;
            }
            while !cursor.goto_next_sibling() {
                if !cursor.goto_parent() {
                    return;
                }
            }
        }
    }

    /// The nodes that `places` has for a function.
    pub(super) fn nodes_for(
        &self,
        places: &PlacesByFunction,
        name: &str,
        arity: usize,
    ) -> Vec<Node<'_>> {
        let places = places.get(&(name.to_owned(), arity)).into_iter().flatten();
        let node = |(start, end): &(usize, usize)| {
            self.root().named_descendant_for_byte_range(*start, *end)
        };
        places.filter_map(node).collect()
    }

    pub(super) fn slice(&self, node: Node<'_>) -> &'a str {
        slice(node, self.text)
    }

    /// The blanks in front of the first character of a byte's line.
    pub(super) fn indent(&self, byte: usize) -> &'a str {
        let start = self.text[..byte].rfind('\n').map_or(0, |at| at + 1);
        let line = &self.text[start..];
        &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
    }

    /// The bytes of a node with its whole lines, when nothing else stands on them.
    pub(super) fn lines_of(&self, node: Node<'_>) -> (usize, usize) {
        let (start, end) = (node.start_byte(), node.end_byte());
        let line_start = self.text[..start].rfind('\n').map_or(0, |at| at + 1);
        let line_end = self.text[end..]
            .find('\n')
            .map_or(self.text.len(), |at| end + at + 1);
        let alone = self.text[line_start..start].trim().is_empty()
            && self.text[end..line_end].trim().is_empty();
        if alone {
            (line_start, line_end)
        } else {
            (start, end)
        }
    }

    /// `path:line:column` of a byte.
    pub(super) fn place(&self, byte: usize) -> String {
        format!("{}:{}", self.path, position(self.text, byte))
    }

    /// Whether it runs examples from the documentation of modules, which may need its aliases.
    pub(super) fn runs_examples(&self) -> bool {
        let mut found = false;
        walk(self.root(), |node| {
            found |= call_name(node, self.text) == Some("doctest");
            !found
        });
        found
    }

    /// The innermost node around a node for which `fits` holds.
    pub(super) fn around<'t>(
        &self,
        node: Node<'t>,
        fits: impl Fn(Node<'t>) -> bool,
    ) -> Option<Node<'t>> {
        std::iter::successors(node.parent(), Node::parent).find(|above| fits(*above))
    }

    /// The expression a person points at: exactly what is selected, or the largest one that begins at a point.
    pub(super) fn expression(&self, place: Selection) -> Result<Node<'_>, Rejection> {
        let missing = || {
            let hint =
                "select it from its first to its last character: path:LINE:COLUMN-LINE:COLUMN";
            Rejection::new(place.start, "no whole expression is selected", hint)
        };
        if place.start == place.end {
            let node = self
                .root()
                .named_descendant_for_byte_range(place.start, place.start + 1)
                .ok_or_else(missing)?;
            // On the name in `Mod.name(x)` the call is meant.
            let dot = node.parent().filter(|dot| dot.kind() == "dot");
            let named = dot.filter(|dot| right(*dot) == Some(node));
            if let Some(call) = named.and_then(|dot| dot.parent()) {
                return Ok(call);
            }
            let widest = std::iter::successors(Some(node), |node| {
                node.parent()
                    .filter(|above| above.start_byte() == place.start && is_expression(*above))
            })
            .last();
            return widest
                .filter(|node| is_expression(*node) && node.start_byte() == place.start)
                .ok_or_else(missing);
        }
        let selected = self.text.get(place.start..place.end).unwrap_or_default();
        let start = place.start + selected.len() - selected.trim_start().len();
        let end = place.start + selected.trim_end().len();
        let exact = |end: usize| {
            let node = self.root().named_descendant_for_byte_range(start, end)?;
            let mut same = std::iter::successors(Some(node), Node::parent)
                .take_while(|node| node.start_byte() == start && node.end_byte() == end);
            same.find(|node| is_expression(*node))
        };
        // Some count the last column in.
        exact(end).or_else(|| exact(end + 1)).ok_or_else(missing)
    }

    /// The statements selected: whole ones, next to each other in one block.
    pub(super) fn statements(&self, place: Selection) -> Result<Vec<Node<'_>>, Rejection> {
        let selected = self.text.get(place.start..place.end).unwrap_or_default();
        let start = place.start + selected.len() - selected.trim_start().len();
        let end = (place.start + selected.trim_end().len()).max(start);
        let covering = self.root().named_descendant_for_byte_range(start, end);
        let block = std::iter::successors(covering, Node::parent).find(|node| is_sequence(*node));
        let inside: Vec<Node<'_>> = block
            .map(named_children)
            .unwrap_or_default()
            .into_iter()
            .filter(|node| node.start_byte() < end.max(start + 1) && start < node.end_byte())
            .collect();
        let whole = inside
            .first()
            .is_some_and(|node| start <= node.start_byte())
            && inside.last().is_some_and(|node| node.end_byte() <= end)
            && inside.iter().all(|node| is_expression(*node));
        if whole {
            return Ok(inside);
        }
        Err(Rejection::new(
            place.start,
            "the selection covers only part of a statement",
            "select whole statements of one block, by their lines: path:LINE-LINE",
        ))
    }

    /// The function, macro or test that a node stands in.
    pub(super) fn definition<'t>(&self, node: Node<'t>) -> Option<Node<'t>> {
        self.around(node, |above| is_definition(above, self.text))
    }

    /// Refuses code directly in a module: the macros there need their arguments written out.
    pub(super) fn outside_module_body(&self, node: Node<'_>) -> Result<(), Rejection> {
        let in_module = self.around(node, |above| {
            call_name(above, self.text) == Some("defmodule")
        });
        if in_module.is_none() || self.definition(node).is_some() {
            return Ok(());
        }
        Err(Rejection::new(
            node.start_byte(),
            "it is directly in a module body, where macros may depend on its exact syntax",
            "choose code inside a function",
        ))
    }

    /// An `alias`, `import` or `require` inside a definition: it gives names there another meaning than elsewhere.
    pub(super) fn own_directive<'t>(&self, definition: Node<'t>) -> Option<Node<'t>> {
        let mut found = None;
        walk(definition, |node| {
            if matches!(
                call_name(node, self.text),
                Some("alias" | "import" | "require")
            ) {
                found = found.or(Some(node));
            }
            found.is_none()
        });
        found
    }

    /// Refuses code inside `quote`: what it means is decided elsewhere.
    pub(super) fn outside_quote(&self, node: Node<'_>) -> Result<(), Rejection> {
        let quoted = self.around(node, |above| call_name(above, self.text) == Some("quote"));
        match quoted {
            None => Ok(()),
            Some(quote) => Err(Rejection::new(
                quote.start_byte(),
                "it is quoted code, which runs where the macro is expanded",
                "change quoted code by hand, or work on a function that the macro calls",
            )),
        }
    }
}

/// Whether a node gives a value, as opposed to the parts between values.
fn is_expression(node: Node<'_>) -> bool {
    !is_sequence(node)
        && !matches!(
            node.kind(),
            "arguments"
                | "keywords"
                | "pair"
                | "keyword"
                | "map_content"
                | "struct"
                | "stab_clause"
                | "comment"
                | "quoted_content"
                | "escape_sequence"
                | "interpolation"
                | "sigil_name"
                | "operator_identifier"
        )
        || node.kind() == "block"
}

fn is_definition(node: Node<'_>, text: &str) -> bool {
    call_name(node, text).is_some_and(|name| {
        FunctionKind::from_keyword(name).is_some()
            || matches!(name, "test" | "property" | "setup" | "setup_all")
    })
}
