//! Every place in a file that names a module, and the module meant there. Aliases are followed in their lexical scope.

mod computed;
mod texts;

pub(super) use computed::{Computed, Spelled};
pub(super) use texts::{last, names_in, names_in_template};

use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_reading::module_facts::{Alias, Directive, FileAnalysis};
use aiex_reading::otp::{Routing, routing};
use aiex_syntax::{
    alias_text, argument_nodes, call_name, keyword_value, left, named_children, parse_tree, right,
    slice,
};
use std::collections::{HashMap, HashSet};
use tree_sitter::Node;

/// Deepest nesting that is followed.
const DEPTH_MAX: usize = 400;

/// How a place names a module.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReferenceKind {
    /// In code, also in a template or a documented example.
    Use,
    /// As the name of a `defmodule` or `defprotocol`.
    Definition,
    /// As what an `alias`, or a `require` with `as:`, stands for. Indexes [`ModuleReferences::aliases`].
    Alias(usize),
    /// Between the braces of `alias Prefix.{A, B}`. Indexes [`ModuleReferences::aliases`].
    Member(usize),
    /// Before those braces: no module by itself.
    Prefix,
    /// Given to `Module.concat`, which makes one name of several. See [`ModuleReferences::spelled`].
    Part,
}

/// One place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Name {
    pub start: usize,
    pub end: usize,
    pub full: String,
    pub role: ReferenceKind,
    /// The alias that gives its first part a meaning.
    pub through: Option<usize>,
    /// The full name of the module around it; empty outside.
    pub inside: String,
    /// What the scopes of a router put before it; mostly empty.
    pub scope: String,
}

/// One alias that is in force somewhere.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AliasInForce {
    pub short: String,
    pub full: String,
    /// The whole statement; empty for the alias that a nested module makes by itself, or that `use` brings.
    pub statement: (usize, usize),
    /// `as:` names it.
    pub named: bool,
    /// Inside `quote`: other modules may get it.
    pub quoted: bool,
    /// The names before and between the braces, if there are any.
    pub grouped: bool,
    /// `warn: false`: it is there for something that does not show.
    pub kept: bool,
}

/// All places of a file.
#[derive(Debug, Default)]
pub struct ModuleReferences {
    /// In the order of the text.
    pub found: Vec<Name>,
    pub aliases: Vec<AliasInForce>,
    /// Modules that are named without an alias.
    pub spelled: Vec<Spelled>,
    /// Names that are put together at run time.
    pub computed: Vec<Computed>,
}

impl ModuleReferences {
    /// Knows only the file's own aliases, which is enough for a change of those.
    pub fn of(root: Node<'_>, text: &str, file: &FileAnalysis) -> Self {
        Self::with_brought(root, text, file, &|_| Vec::new())
    }

    /// Also knows the aliases that `use` brings.
    pub fn in_graph(graph: &CodeGraph, root: Node<'_>, text: &str, file: &FileAnalysis) -> Self {
        Self::with_brought(root, text, file, &|used| graph.brought_aliases(used))
    }

    pub(super) fn with_brought(
        root: Node<'_>,
        text: &str,
        file: &FileAnalysis,
        brought: &dyn Fn(&Directive) -> Vec<Alias>,
    ) -> Self {
        let mut reader = Reader {
            brought,
            text,
            file,
            in_force: Vec::new(),
            module: String::new(),
            quoted: false,
            depth: 0,
            names: Self::default(),
            handlers: HashMap::new(),
            scopes: HashSet::new(),
        };
        for module in &file.modules {
            reader.routes(routing(file, module, root, text));
        }
        reader.scope(root);
        let mut names = reader.names;
        names.found.sort_by_key(|name| (name.start, name.end));
        names
    }

    /// Reads a text from scratch.
    pub fn read(path: &str, text: &str) -> Self {
        let file = analyze_file(path, text);
        parse_tree(text)
            .map(|tree| Self::of(tree.root_node(), text, &file))
            .unwrap_or_default()
    }

    /// The full name of the module that is named at a byte.
    pub fn at(&self, start: usize) -> Option<&str> {
        let before = self.found.partition_point(|name| name.start < start);
        let name = self.found.get(before).filter(|name| name.start == start)?;
        Some(&name.full)
    }

    /// The full names in use, sorted: equal for two texts that mean the same modules.
    pub fn meant(&self, translate: impl Fn(&str) -> String) -> Vec<String> {
        let is_whole =
            |name: &&Name| !matches!(name.role, ReferenceKind::Prefix | ReferenceKind::Part);
        let names = self.found.iter().filter(is_whole).map(|name| &name.full);
        let names = names.chain(self.spelled.iter().map(|name| &name.full));
        let mut all: Vec<String> = names.map(|full| translate(full)).collect();
        all.sort_unstable();
        all
    }
}

struct Reader<'a> {
    text: &'a str,
    file: &'a FileAnalysis,
    brought: &'a dyn Fn(&Directive) -> Vec<Alias>,
    /// Indices into the aliases, innermost last.
    in_force: Vec<usize>,
    module: String,
    quoted: bool,
    depth: usize,
    names: ModuleReferences,
    /// By the place of a handler's name in a router: its full name, and the part of it that scopes give.
    handlers: HashMap<usize, (String, String)>,
    /// Where scopes name that part.
    scopes: HashSet<usize>,
}

impl Reader<'_> {
    fn routes(&mut self, routing: Routing) {
        let scopes = routing.scopes.into_iter();
        self.scopes.extend(scopes.map(|start| start as usize));
        for route in routing.routes {
            if let Some(handler) = route.handler.filter(|_| !route.below.is_empty()) {
                self.handlers
                    .insert(route.handler_start as usize, (handler, route.below));
            }
        }
    }

    fn alias(&mut self, node: Node<'_>) {
        let written = slice(node, self.text);
        if self.scopes.contains(&node.start_byte()) {
            return self.add(node, written, ReferenceKind::Prefix);
        }
        self.add(node, written, ReferenceKind::Use);
        if let Some((full, scope)) = self.handlers.remove(&node.start_byte())
            && let Some(name) = self.names.found.last_mut()
        {
            (name.full, name.scope) = (full, scope);
        }
    }

    /// Reads the children; aliases among them end with the node.
    fn scope(&mut self, node: Node<'_>) {
        let mark = self.in_force.len();
        self.children(node);
        self.in_force.truncate(mark);
    }

    fn children(&mut self, node: Node<'_>) {
        if self.depth >= DEPTH_MAX {
            return;
        }
        self.depth += 1;
        for child in named_children(node) {
            self.node(child);
        }
        self.depth -= 1;
    }

    fn node(&mut self, node: Node<'_>) {
        match node.kind() {
            "alias" => self.alias(node),
            "call" => self.call(node),
            "dot" if self.is_own_member(node) => {
                let written = slice(node, self.text);
                self.add(node, written, ReferenceKind::Use);
            }
            "do_block" | "else_block" | "rescue_block" | "catch_block" | "after_block"
            | "stab_clause" => self.scope(node),
            "sigil" => self.template(node),
            "quoted_atom" => self.quoted_atom(node),
            _ => self.children(node),
        }
    }

    fn call(&mut self, node: Node<'_>) {
        match call_name(node, self.text) {
            Some("alias" | "require" | "import") => self.directive(node),
            Some("use") => {
                self.directive(node);
                self.enter_brought(node);
            }
            Some("defmodule" | "defprotocol" | "defimpl") => self.definition(node),
            Some("quote") => {
                let around = std::mem::replace(&mut self.quoted, true);
                self.children(node);
                self.quoted = around;
            }
            None if self.joined(node) => {}
            _ => self.children(node),
        }
    }

    fn definition(&mut self, node: Node<'_>) {
        let defined = self
            .file
            .modules
            .iter()
            .find(|module| module.span.start_byte as usize == node.start_byte());
        let Some(defined) = defined else {
            return self.children(node);
        };
        let mut arguments = argument_nodes(node);
        let is_implementation = call_name(node, self.text) == Some("defimpl");
        let name = arguments
            .first()
            .copied()
            .filter(|name| name.kind() == "alias" && !is_implementation);
        if let Some(name) = name {
            arguments.remove(0);
            self.push(name, defined.name.clone(), ReferenceKind::Definition, None);
        }
        // The short name holds in the module's own body, too.
        if let Some(name) = name.filter(|_| !self.module.is_empty()) {
            self.enter_nested(name);
        }
        let around = std::mem::replace(&mut self.module, defined.name.clone());
        for child in named_children(node)
            .into_iter()
            .filter(|child| child.kind() != "arguments")
        {
            self.node(child);
        }
        for argument in arguments {
            self.node(argument);
        }
        self.module = around;
    }

    /// `defmodule A.B` inside `M` makes `A` mean `M.A`.
    fn enter_nested(&mut self, name: Node<'_>) {
        let written = alias_text(slice(name, self.text));
        if written.starts_with("Elixir.") {
            return;
        }
        let short = written.split('.').next().unwrap_or_default().to_owned();
        let full = format!("{}.{short}", self.module);
        self.enter(AliasInForce {
            short,
            full,
            statement: (0, 0),
            named: false,
            quoted: false,
            grouped: false,
            kept: false,
        });
    }

    /// Their short names are written in the macro, and stay.
    fn enter_brought(&mut self, node: Node<'_>) {
        let module = self
            .file
            .modules
            .iter()
            .find(|module| module.name == self.module);
        let used = module.and_then(|module| {
            module
                .uses
                .iter()
                .find(|used| used.line == aiex_syntax::line(node))
        });
        for alias in used.map(self.brought).unwrap_or_default() {
            self.enter(AliasInForce {
                short: alias.short,
                full: alias.full,
                statement: (0, 0),
                named: true,
                quoted: false,
                grouped: false,
                kept: true,
            });
        }
    }

    fn directive(&mut self, node: Node<'_>) {
        let arguments = argument_nodes(node);
        let Some(first) = arguments.first().copied() else {
            return self.children(node);
        };
        let short = keyword_value(node, "as", self.text);
        for other in arguments.iter().skip(1) {
            let parts = if other.kind() == "keywords" {
                named_children(*other)
            } else {
                vec![*other]
            };
            // `as: Short` names no module of its own.
            for part in parts
                .into_iter()
                .filter(|part| short.is_none() || short != named_children(*part).pop())
            {
                self.node(part);
            }
        }
        let makes_alias = call_name(node, self.text) == Some("alias") || short.is_some();
        let kept = keyword_value(node, "warn", self.text)
            .is_some_and(|warn| slice(warn, self.text) == "false");
        let statement = (node.start_byte(), node.end_byte());
        let members =
            right(first).filter(|members| first.kind() == "dot" && members.kind() == "tuple");
        if let (Some(members), Some(prefix)) = (members, left(first)) {
            return self.group(prefix, members, statement, (makes_alias, kept));
        }
        let is_name = first.kind() == "alias" || self.is_own_member(first);
        if !is_name && slice(first, self.text) != "__MODULE__" {
            return self.node(first);
        }
        let (full, through) = self.resolve(slice(first, self.text));
        let role = if makes_alias {
            ReferenceKind::Alias(self.names.aliases.len())
        } else {
            ReferenceKind::Use
        };
        if is_name {
            self.push(first, full.clone(), role, through);
        }
        if makes_alias {
            let written = short.map(|short| slice(short, self.text).to_owned());
            self.enter(AliasInForce {
                named: written.is_some(),
                short: written.unwrap_or_else(|| last(&full).to_owned()),
                full,
                statement,
                quoted: self.quoted,
                grouped: false,
                kept,
            });
        }
    }

    /// `Prefix.{A, B}`: the aliases hold from behind the braces.
    fn group(
        &mut self,
        prefix: Node<'_>,
        members: Node<'_>,
        statement: (usize, usize),
        (makes_alias, kept): (bool, bool),
    ) {
        let outer = self.resolve(slice(prefix, self.text)).0;
        self.add(prefix, slice(prefix, self.text), ReferenceKind::Prefix);
        let first = self.names.aliases.len();
        for member in named_children(members) {
            let full = format!("{outer}.{}", alias_text(slice(member, self.text)));
            if !makes_alias {
                self.push(member, full, ReferenceKind::Use, None);
                continue;
            }
            let role = ReferenceKind::Member(self.names.aliases.len());
            self.names.aliases.push(AliasInForce {
                short: last(&full).to_owned(),
                full: full.clone(),
                statement,
                named: false,
                quoted: self.quoted,
                grouped: true,
                kept,
            });
            self.push(member, full, role, None);
        }
        self.in_force.extend(first..self.names.aliases.len());
    }

    fn enter(&mut self, alias: AliasInForce) {
        self.in_force.push(self.names.aliases.len());
        self.names.aliases.push(alias);
    }

    /// `__MODULE__.Item`
    fn is_own_member(&self, node: Node<'_>) -> bool {
        left(node).is_some_and(|left| slice(left, self.text) == "__MODULE__")
            && right(node).is_some_and(|right| right.kind() == "alias")
    }

    fn add(&mut self, node: Node<'_>, written: &str, role: ReferenceKind) {
        let (full, through) = self.resolve(written);
        self.push(node, full, role, through);
    }

    fn push(&mut self, node: Node<'_>, full: String, role: ReferenceKind, through: Option<usize>) {
        self.push_bytes((node.start_byte(), node.end_byte()), full, role, through);
    }

    fn push_bytes(
        &mut self,
        (start, end): (usize, usize),
        full: String,
        role: ReferenceKind,
        through: Option<usize>,
    ) {
        self.names.found.push(Name {
            start,
            end,
            full,
            role,
            through,
            inside: self.module.clone(),
            scope: String::new(),
        });
    }

    fn resolve(&self, written: &str) -> (String, Option<usize>) {
        let written = alias_text(written);
        if let Some(full) = written.strip_prefix("Elixir.") {
            return (full.to_owned(), None);
        }
        if let Some(rest) = written.strip_prefix("__MODULE__") {
            return (format!("{}{rest}", self.module), None);
        }
        let first = written.split('.').next().unwrap_or_default();
        let known = self.in_force.iter().rev().find(|index| {
            self.names
                .aliases
                .get(**index)
                .is_some_and(|alias| alias.short == first)
        });
        match known.and_then(|index| Some((*index, self.names.aliases.get(*index)?))) {
            Some((index, alias)) => (
                format!("{}{}", alias.full, &written[first.len()..]),
                Some(index),
            ),
            None => (written, None),
        }
    }

    /// Code and components in a template: `<Shop.Cart.list items={@items} />`.
    fn template(&mut self, node: Node<'_>) {
        let children = named_children(node);
        let [name, content, ..] = children.as_slice() else {
            return;
        };
        if !aiex_syntax::scope::is_template(slice(*name, self.text)) {
            return self.children(node);
        }
        let (text, start) = (slice(*content, self.text), content.start_byte());
        for range in names_in_template("", text) {
            let (full, through) = self.resolve(text.get(range.clone()).unwrap_or_default());
            let range = (start + range.start, start + range.end);
            self.push_bytes(range, full, ReferenceKind::Use, through);
        }
    }
}
