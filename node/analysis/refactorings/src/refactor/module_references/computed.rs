//! Modules that code names without an alias: `Module.concat(Shop, Cart)` and `:"Elixir.Shop.Cart"`.

use super::{ModuleReferences, Reader, ReferenceKind};
use aiex_syntax::{
    alias_text, argument_nodes, kinds, named_children, operator, remote_name, slice, string_value,
};
use tree_sitter::Node;

const PREFIX: &str = "Elixir.";

/// One such place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spelled {
    pub start: usize,
    pub end: usize,
    pub full: String,
    pub spelling: Spelling,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Spelling {
    /// `:"Elixir.Shop.Cart"`; the bytes are those behind `Elixir.`.
    Atom,
    /// The arguments of `Module.concat`, or the members of the list it is given.
    Joined {
        in_list: bool,
        /// The last one, when it is an alias, and what stands before it.
        last: Option<(usize, usize)>,
        before: String,
    },
}

/// `Module.concat(Shop.Kinds, name)`: what comes out is known at run time only.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Computed {
    pub start: usize,
    /// What the name begins with.
    pub below: String,
}

/// A literal that gives a name, or a part of one.
struct Literal {
    full: String,
    through: Option<usize>,
}

impl ModuleReferences {
    /// Whether a byte belongs to a name that is spelled in another way than by an alias.
    pub fn spells(&self, at: usize) -> bool {
        self.spelled
            .iter()
            .any(|name| (name.start..name.end).contains(&at))
    }
}

impl Spelled {
    /// How the place reads when it must name another module; `whole` when none of its parts can stay.
    pub fn written(&self, new: &str, whole: bool) -> (usize, usize, String) {
        match &self.spelling {
            Spelling::Atom => (self.start, self.end, new.to_owned()),
            Spelling::Joined {
                in_list,
                last,
                before,
            } => {
                let rest = new
                    .strip_prefix(before.as_str())
                    .and_then(|rest| rest.strip_prefix('.'));
                match (last, rest) {
                    (Some((start, end)), Some(rest)) if !whole => (*start, *end, rest.to_owned()),
                    _ if *in_list => (self.start, self.end, new.to_owned()),
                    _ => (self.start, self.end, format!("[{new}]")),
                }
            }
        }
    }
}

impl Reader<'_> {
    /// Takes in `:"Elixir.Shop.Cart"`.
    pub(super) fn quoted_atom(&mut self, node: Node<'_>) {
        let children = named_children(node);
        if let [content] = children.as_slice()
            && content.kind() == "quoted_content"
            && let Some(full) = slice(*content, self.text).strip_prefix(PREFIX)
        {
            self.names.spelled.push(Spelled {
                start: content.start_byte() + PREFIX.len(),
                end: content.end_byte(),
                full: full.to_owned(),
                spelling: Spelling::Atom,
            });
        }
    }

    /// Takes in `Module.concat` and `Module.safe_concat`; false for every other call.
    pub(super) fn joined(&mut self, node: Node<'_>) -> bool {
        let is_join = matches!(
            remote_name(node, self.text),
            Some(("Module", "concat" | "safe_concat"))
        );
        let is_piped = node
            .parent()
            .is_some_and(|above| operator(above, self.text) == "|>");
        if !is_join || is_piped || self.resolve("Module").1.is_some() {
            return false;
        }
        let mut parts = argument_nodes(node);
        let in_list = matches!(parts.as_slice(), [only] if only.kind_id() == kinds().list);
        if in_list {
            parts = named_children(parts[0]);
        }
        let (Some(first), Some(last)) = (parts.first().copied(), parts.last().copied()) else {
            return false;
        };
        let literals: Vec<Literal> = parts.iter().map_while(|it| self.literal(*it)).collect();
        let names: Vec<&str> = literals.iter().map(|it| it.full.as_str()).collect();
        if literals.len() < parts.len() {
            if !names.is_empty() {
                let below = names.join(".");
                let start = node.start_byte();
                self.names.computed.push(Computed { start, below });
            }
            return false;
        }
        // Written anew, the last one must mean what it says.
        let is_plain = last.kind_id() == kinds().alias
            && literals.last().is_some_and(|it| it.through.is_none())
            && parts.len() > 1;
        self.names.spelled.push(Spelled {
            start: first.start_byte(),
            end: last.end_byte(),
            full: names.join("."),
            spelling: Spelling::Joined {
                in_list,
                last: is_plain.then(|| (last.start_byte(), last.end_byte())),
                before: names[..names.len() - 1].join("."),
            },
        });
        for (part, literal) in parts.into_iter().zip(literals) {
            if part.kind_id() == kinds().alias {
                self.push(part, literal.full, ReferenceKind::Part, literal.through);
            }
        }
        true
    }

    fn literal(&self, node: Node<'_>) -> Option<Literal> {
        let written = slice(node, self.text);
        let kind = node.kind_id();
        if kind == kinds().alias || written == "__MODULE__" || self.is_own_member(node) {
            let (full, through) = self.resolve(&alias_text(written));
            return Some(Literal { full, through });
        }
        let is_computed = named_children(node)
            .iter()
            .any(|child| child.kind_id() == kinds().interpolation);
        let text = match node.kind() {
            "atom" => written.trim_start_matches(':').to_owned(),
            "quoted_atom" => written.trim_matches([':', '"']).to_owned(),
            "string" => string_value(node, self.text)?,
            _ => return None,
        };
        let full = text.strip_prefix(PREFIX).unwrap_or(&text).to_owned();
        (!is_computed && !full.is_empty()).then_some(Literal {
            full,
            through: None,
        })
    }
}
