//! Functions that a library calls because a declaration names them: `plug :fetch_cart`, `setup [:a_cart, :a_user]`,
//! `@on_load :open`. Of a module that is named it calls what its kind of module has: `plug Shop.Guard`.

use super::full_name;
use crate::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::{
    argument_nodes, call_name, keyword_value, kinds, left, line, named_children, operand, operator,
    right, slice, walk,
};
use std::ops::Range;
use tree_sitter::Node;

/// Lists and tuples around a name are looked through this deep.
const DEPTH_MAX: u8 = 4;

/// What a plug has.
pub(super) const OF_PLUGS: &[Callback] = &[("init", 1), ("call", 2)];

/// Name and arity.
type Callback = (&'static str, u8);

/// A macro that takes functions and modules by name.
struct Declaration {
    keyword: &'static str,
    /// How many arguments a function gets that is named by an atom.
    arity: Option<u8>,
    of_modules: &'static [Callback],
}

const fn declaration(
    keyword: &'static str,
    arity: Option<u8>,
    of_modules: &'static [Callback],
) -> Declaration {
    Declaration {
        keyword,
        arity,
        of_modules,
    }
}

/// Macros of ExUnit, Plug and Phoenix.
const MACROS: [Declaration; 6] = [
    declaration("setup", Some(1), &[]),
    declaration("setup_all", Some(1), &[]),
    declaration("plug", Some(2), OF_PLUGS),
    declaration("pipe_through", Some(2), OF_PLUGS),
    declaration("action_fallback", Some(2), &[("call", 2)]),
    declaration("on_mount", None, &[("on_mount", 4)]),
];

/// Attributes that the compiler reads.
const ATTRIBUTES: [Declaration; 5] = [
    declaration("on_load", Some(0), &[]),
    declaration("before_compile", Some(1), &[]),
    declaration("after_compile", Some(2), &[]),
    declaration("after_verify", Some(1), &[]),
    declaration("on_definition", Some(6), &[]),
];

/// Keywords in a `mix.exs` whose module is started.
const STARTED_BY_MIX: [(&str, Callback); 2] = [("mod", ("start", 2)), ("main_module", ("main", 1))];

/// Blocks in which such macros stand.
const AROUND: [&str; 3] = ["pipeline", "scope", "live_session"];

/// A function that is called by its name, and where the name stands; an empty range where it is not written.
pub(super) struct NamedCallback {
    /// Full name; `None` for a function of the module around, or one that it imports.
    pub(super) module: Option<String>,
    pub(super) function: String,
    pub(super) arity: u8,
    pub(super) range: Range<usize>,
    pub(super) line: u32,
    /// The module that declares it.
    pub(super) from: String,
}

/// Whether a file can hold such declarations.
pub(super) fn declares(file: &FileAnalysis) -> bool {
    let is_macro =
        |name: &str| MACROS.iter().any(|it| it.keyword == name) || AROUND.contains(&name);
    file.chunks.iter().any(|chunk| match &chunk.kind {
        ChunkKind::TestSetup => true,
        ChunkKind::Data { call } => is_macro(call),
        _ => false,
    }) || file.modules.iter().any(|module| {
        let mut attributes = module.attributes.iter();
        is_mix_project(module)
            || attributes.any(|it| ATTRIBUTES.iter().any(|known| known.keyword == it.name))
    })
}

fn is_mix_project(module: &ModuleInfo) -> bool {
    module.uses.iter().any(|used| used.module == "Mix.Project")
}

/// Finds them; what is quoted belongs to other modules and is left out.
pub(super) fn read(file: &FileAnalysis, root: Node<'_>, text: &str) -> Vec<NamedCallback> {
    let mut found = Vec::new();
    walk(root, |node| {
        if call_name(node, text) == Some("quote") {
            return false;
        }
        if let Some(module) = module_around(file, node) {
            let reader = Reader { module, text };
            reader.node(node, &mut found);
        }
        true
    });
    found
}

fn module_around<'f>(file: &'f FileAnalysis, node: Node<'_>) -> Option<&'f ModuleInfo> {
    let is_read = node.kind_id() == kinds().call || node.kind_id() == kinds().unary_operator;
    let at = node.start_byte() as u32;
    let around = file
        .modules
        .iter()
        .filter(|module| is_read && (module.span.start_byte..module.span.end_byte).contains(&at));
    around.min_by_key(|module| module.span.end_byte - module.span.start_byte)
}

struct Reader<'a> {
    module: &'a ModuleInfo,
    text: &'a str,
}

impl Reader<'_> {
    fn node(&self, node: Node<'_>, out: &mut Vec<NamedCallback>) {
        let (call, known): (_, &[Declaration]) = if node.kind_id() == kinds().unary_operator {
            let attribute = operand(node).filter(|_| operator(node, self.text) == "@");
            (attribute, &ATTRIBUTES)
        } else {
            (Some(node), &MACROS)
        };
        let Some((call, name)) = call.and_then(|call| Some((call, call_name(call, self.text)?)))
        else {
            return;
        };
        if let Some(declared) = known.iter().find(|it| it.keyword == name) {
            let arguments = argument_nodes(call);
            if let Some(first) = arguments.first() {
                self.names(*first, declared, DEPTH_MAX, out);
            }
            if name == "plug" {
                arguments.iter().for_each(|it| self.guard(*it, out));
            }
        } else if name == "live_session"
            && let Some(mounted) = keyword_value(call, "on_mount", self.text)
            && let Some(declared) = known.iter().find(|it| it.keyword == "on_mount")
        {
            self.names(mounted, declared, DEPTH_MAX, out);
        } else if is_mix_project(self.module) && name.starts_with("def") {
            self.started_by_mix(call, out);
        }
    }

    /// `:name`, `Module`, `{Module, :name}`, lists of them, and the left side of `when`.
    fn names(
        &self,
        node: Node<'_>,
        declared: &Declaration,
        depth: u8,
        out: &mut Vec<NamedCallback>,
    ) {
        let Some(depth) = depth.checked_sub(1) else {
            return;
        };
        let kinds = kinds();
        let kind = node.kind_id();
        if kind == kinds.atom {
            if let Some(arity) = declared.arity {
                out.extend(self.atom(None, node, arity));
            }
        } else if kind == kinds.list {
            for item in named_children(node) {
                self.names(item, declared, depth, out);
            }
        } else if kind == kinds.binary_operator && operator(node, self.text) == "when" {
            if let Some(named) = left(node) {
                self.names(named, declared, depth, out);
            }
        } else if kind == kinds.tuple {
            match (named_children(node).as_slice(), declared.arity) {
                // `@on_load {:open, 0}`
                ([name, _], Some(arity)) if name.kind_id() == kinds.atom => {
                    out.extend(self.atom(None, *name, arity));
                }
                ([module, name], Some(arity)) if name.kind_id() == kinds.atom => {
                    let module = self.module_of(*module);
                    out.extend(module.and_then(|module| self.atom(Some(module), *name, arity)));
                }
                ([module, ..], None) => self.names(*module, declared, depth, out),
                _ => {}
            }
        } else if let Some(module) = self.module_of(node) {
            out.extend(self.asked(&module, node, declared.of_modules));
        }
    }

    /// The actions in `plug :check when action in [:index, :show]`.
    fn guard(&self, argument: Node<'_>, out: &mut Vec<NamedCallback>) {
        walk(argument, |node| {
            let guard = right(node).filter(|_| operator(node, self.text) == "when");
            if let Some(guard) = guard {
                self.actions(guard, out);
            }
            guard.is_none()
        });
    }

    fn actions(&self, guard: Node<'_>, out: &mut Vec<NamedCallback>) {
        let kinds = kinds();
        walk(guard, |node| {
            if node.kind_id() == kinds.atom {
                out.extend(self.atom(None, node, 2));
            } else if node.kind_id() == kinds.sigil {
                out.extend(self.words(node));
            }
            node.kind_id() != kinds.sigil
        });
    }

    /// `~w(index show)a`
    fn words(&self, sigil: Node<'_>) -> Vec<NamedCallback> {
        let content = named_children(sigil)
            .into_iter()
            .find(|child| child.kind() == "quoted_content");
        let Some(content) = content.filter(|_| slice(sigil, self.text).ends_with('a')) else {
            return Vec::new();
        };
        let text = slice(content, self.text);
        let mut at = 0;
        let words = text.split_whitespace().map(|word| {
            let start = at + text[at..].find(word).unwrap_or_default();
            at = start + word.len();
            let range = content.start_byte() + start..content.start_byte() + at;
            self.named(None, word, 2, range, line(content))
        });
        words.collect()
    }

    fn started_by_mix(&self, definition: Node<'_>, out: &mut Vec<NamedCallback>) {
        walk(definition, |node| {
            let pair = node.child_by_field_id(kinds().field_key);
            let value = node.child_by_field_id(kinds().field_value);
            if let (Some(key), Some(value)) = (pair, value) {
                let key = slice(key, self.text).trim_end().trim_end_matches(':');
                let known = STARTED_BY_MIX.iter().find(|(keyword, _)| *keyword == key);
                let named = if value.kind_id() == kinds().tuple {
                    named_children(value).first().copied()
                } else {
                    Some(value)
                };
                if let (Some((_, callback)), Some(named)) = (known, named)
                    && let Some(module) = self.module_of(named)
                {
                    out.extend(self.asked(&module, named, &[*callback]));
                }
            }
            true
        });
    }

    fn module_of(&self, node: Node<'_>) -> Option<String> {
        let written = slice(node, self.text);
        let is_module = node.kind_id() == kinds().alias || written == "__MODULE__";
        is_module.then(|| full_name(self.module, written))
    }

    /// What a library calls of a module that is named at a node.
    fn asked(&self, module: &str, node: Node<'_>, callbacks: &[Callback]) -> Vec<NamedCallback> {
        let at = node.start_byte();
        let calls = callbacks.iter().map(|(name, arity)| {
            self.named(Some(module.to_owned()), name, *arity, at..at, line(node))
        });
        calls.collect()
    }

    fn atom(&self, module: Option<String>, atom: Node<'_>, arity: u8) -> Option<NamedCallback> {
        let name = slice(atom, self.text).strip_prefix(':')?;
        let range = atom.start_byte() + 1..atom.end_byte();
        Some(self.named(module, name, arity, range, line(atom)))
    }

    fn named(
        &self,
        module: Option<String>,
        function: &str,
        arity: u8,
        range: Range<usize>,
        line: u32,
    ) -> NamedCallback {
        NamedCallback {
            module,
            function: function.to_owned(),
            arity,
            range,
            line,
            from: self.module.name.clone(),
        }
    }
}
