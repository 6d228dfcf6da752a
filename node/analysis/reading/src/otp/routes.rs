//! Routes of Phoenix and Plug routers, with the prefixes of the scopes around them.

use super::resource_routes::{self, Resource};
use super::{full_name, quote};
use crate::module_facts::{FileAnalysis, ModuleInfo};
use aiex_syntax::chunk::ChunkKind;
use aiex_syntax::{
    alias_text, argument_nodes, call_name, do_block, keyword_value, kinds, line, named_children,
    slice, statements, string_value,
};
use serde::{Deserialize, Serialize};
use tree_sitter::Node;

/// Scopes nested deeper are not entered.
const MAX_SCOPES: u8 = 16;

/// One route as written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// `get`, `post`, `resources`, `live`, `forward`, …
    pub verb: String,
    pub path: String,
    /// Full name of the controller, live view or plug; absent for an inline block.
    pub handler: Option<String>,
    /// `:index`, or the options of `resources`.
    pub action: Option<String>,
    /// The host that the scopes around ask for, as written.
    pub host: Option<String>,
    /// What `resources` stands for; absent for other routes, and where it is computed.
    pub resource: Option<Resource>,
    pub line: u32,
    /// Where the handler's name stands, and what the scopes around put before it.
    pub handler_start: u32,
    pub below: String,
    /// Where the action's name stands, without its colon; the same twice when it is not written.
    pub action_range: (u32, u32),
}

impl Route {
    /// The functions of the handler that requests end in, each with the place of its name.
    pub(super) fn actions(&self) -> Vec<(String, (u32, u32))> {
        if matches!(self.verb.as_str(), "live" | "forward") {
            return Vec::new();
        }
        let requests = self.requests().into_iter();
        let mut actions: Vec<String> = requests.filter_map(|it| it.action).collect();
        actions.dedup();
        // Which ones is decided when it compiles: it may be any.
        if self.verb == "resources" && self.resource.is_none() {
            actions = resource_routes::all_actions();
        }
        let places = actions.into_iter().map(|name| (name, self.action_range));
        places.collect()
    }

    /// Whether requests end in a module, not in one of its actions.
    pub(super) fn leads_to_a_plug(&self) -> bool {
        let has_actions = matches!(self.verb.as_str(), "live" | "resources" | "connect");
        self.verb == "forward" || self.action.is_none() && !has_actions
    }
}

/// What a router says.
#[derive(Debug, Default)]
pub struct Routing {
    pub routes: Vec<Route>,
    /// Where scopes name what they put before their handlers.
    pub scopes: Vec<u32>,
}

/// Prefixes of the scopes around.
#[derive(Clone, Default)]
struct Prefix {
    path: String,
    alias: String,
    host: Option<String>,
}

/// Whether a module can declare routes.
pub fn is_router(module: &ModuleInfo) -> bool {
    module.uses.iter().any(|used| {
        used.module == "Plug.Router"
            || used.module == "Phoenix.Router"
            || used.options.starts_with(":router")
    })
}

/// Reads the routes of a module; none unless it is a router.
pub fn routing(file: &FileAnalysis, module: &ModuleInfo, root: Node<'_>, text: &str) -> Routing {
    let mut routing = Routing::default();
    if !is_router(module) {
        return routing;
    }
    let reader = Reader { module, text };
    for chunk in file
        .chunks
        .iter()
        .filter(|chunk| chunk.module == module.name)
    {
        if !matches!(chunk.kind, ChunkKind::Data { .. }) {
            continue;
        }
        for span in &chunk.spans {
            let range = span.start_byte as usize..span.end_byte as usize;
            reader.range(root, range, &mut routing);
        }
    }
    routing
}

struct Reader<'a> {
    module: &'a ModuleInfo,
    text: &'a str,
}

impl Reader<'_> {
    /// Reads the statements of the module that lie in a range.
    fn range(&self, root: Node<'_>, range: std::ops::Range<usize>, out: &mut Routing) {
        let mut inside = Vec::new();
        aiex_syntax::walk(root, |node| {
            let within = range.start <= node.start_byte() && node.end_byte() <= range.end;
            if within && node.kind_id() == kinds().call {
                inside.push(node);
                return false;
            }
            node.start_byte() < range.end && range.start < node.end_byte()
        });
        for node in inside {
            self.statement(node, &Prefix::default(), MAX_SCOPES, out);
        }
    }

    fn statement(&self, node: Node<'_>, prefix: &Prefix, depth: u8, out: &mut Routing) {
        let Some(depth) = depth.checked_sub(1) else {
            return;
        };
        let name = call_name(node, self.text).unwrap_or_default();
        if matches!(name, "if" | "unless" | "for") || node.kind_id() == kinds().else_block {
            for inner in statements(do_block(node).unwrap_or(node)) {
                self.statement(inner, prefix, depth, out);
            }
        }
        let arguments = argument_nodes(node);
        match name {
            "scope" | "live_session" | "pipeline" | "resources" if do_block(node).is_some() => {
                let inner = match name {
                    "scope" => self.scope(&arguments, node, prefix, out),
                    "resources" => self.member(&arguments, node, prefix, out),
                    _ => prefix.clone(),
                };
                if name == "resources" {
                    out.routes
                        .extend(self.route(name, &arguments, node, prefix));
                }
                for statement in do_block(node).map(statements).unwrap_or_default() {
                    self.statement(statement, &inner, depth, out);
                }
            }
            "get" | "post" | "put" | "patch" | "delete" | "head" | "options" | "match" | "live"
            | "forward" | "resources" | "connect" | "trace" => {
                out.routes
                    .extend(self.route(name, &arguments, node, prefix));
            }
            _ => {}
        }
    }

    fn scope(
        &self,
        arguments: &[Node<'_>],
        node: Node<'_>,
        outer: &Prefix,
        out: &mut Routing,
    ) -> Prefix {
        let kinds = kinds();
        let mut inner = outer.clone();
        for argument in arguments {
            let kind = argument.kind_id();
            if kind == kinds.alias {
                inner.alias = self.put_before(outer, *argument, out);
            } else if kind != kinds.keywords && kind != kinds.list {
                inner.path = join(&outer.path, &self.path(*argument));
            }
        }
        self.options(node, outer, inner, out)
    }

    /// Reads the name that a scope puts before its handlers.
    fn put_before(&self, outer: &Prefix, name: Node<'_>, out: &mut Routing) -> String {
        out.scopes.push(name.start_byte() as u32);
        self.prefixed(outer, &alias_text(slice(name, self.text)))
    }

    /// Takes in the options of a scope; `alias: false` ends the aliases around.
    fn options(
        &self,
        node: Node<'_>,
        outer: &Prefix,
        mut inner: Prefix,
        out: &mut Routing,
    ) -> Prefix {
        if let Some(alias) = keyword_value(node, "alias", self.text) {
            if alias.kind_id() == kinds().alias {
                inner.alias = self.put_before(outer, alias, out);
            } else if slice(alias, self.text) == "false" {
                inner.alias.clear();
            }
        }
        if let Some(path) = keyword_value(node, "path", self.text) {
            inner.path = join(&outer.path, &self.path(path));
        }
        if let Some(host) = keyword_value(node, "host", self.text) {
            inner.host = Some(quote(slice(host, self.text)));
        }
        inner
    }

    /// The scope inside of `resources "/orders", … do`: `/orders/:order_id`.
    fn member(
        &self,
        arguments: &[Node<'_>],
        node: Node<'_>,
        outer: &Prefix,
        out: &mut Routing,
    ) -> Prefix {
        let mut inner = outer.clone();
        if let Some(path) = arguments.first() {
            inner.path = join(&outer.path, &self.path(*path));
        }
        let controller = arguments.get(1).map_or("", |it| slice(*it, self.text));
        if let Some(key) = resource_routes::member_key(node, controller, self.text) {
            inner.path = join(&inner.path, &key);
        }
        if let Some(alias) = keyword_value(node, "alias", self.text)
            && alias.kind_id() == kinds().alias
        {
            inner.alias = self.put_before(outer, alias, out);
        }
        inner
    }

    /// The router expands its own aliases first; then the name is below the alias of its scope.
    fn prefixed(&self, prefix: &Prefix, written: &str) -> String {
        let full = full_name(self.module, written);
        if prefix.alias.is_empty() {
            full
        } else {
            format!("{}.{full}", prefix.alias)
        }
    }

    /// A path as written; what is computed stands in it as in a string.
    fn path(&self, node: Node<'_>) -> String {
        string_value(node, self.text)
            .unwrap_or_else(|| format!("#{{{}}}", quote(slice(node, self.text))))
    }

    fn route(
        &self,
        verb: &str,
        arguments: &[Node<'_>],
        node: Node<'_>,
        prefix: &Prefix,
    ) -> Option<Route> {
        // Phoenix: `match :move, "/events/:id", EventController, :move`
        let (verb, arguments) = match arguments {
            [method, rest @ ..] if verb == "match" && method.kind_id() == kinds().atom => {
                (slice(*method, self.text).trim_start_matches(':'), rest)
            }
            _ => (verb, arguments),
        };
        let (path, rest) = arguments.split_first()?;
        let to = keyword_value(node, "to", self.text);
        let handler = rest
            .first()
            .copied()
            .filter(|handler| handler.kind_id() == kinds().alias)
            .or(to);
        let is_scoped = keyword_value(node, "alias", self.text)
            .is_none_or(|alias| verb == "resources" || slice(alias, self.text) != "false");
        let outer = if is_scoped {
            prefix
        } else {
            &Prefix::default()
        };
        let action = rest.get(1).filter(|_| handler.is_some());
        let start = handler.map_or(node.start_byte(), |handler| handler.start_byte());
        let atom = action.filter(|action| action.kind_id() == kinds().atom);
        Some(Route {
            verb: verb.to_owned(),
            path: join(&prefix.path, &self.path(*path)),
            handler: handler
                .map(|handler| self.prefixed(outer, &alias_text(slice(handler, self.text)))),
            action: action.map(|action| quote(slice(*action, self.text))),
            host: prefix.host.clone(),
            resource: (verb == "resources")
                .then(|| Resource::read(node, self.text))
                .flatten(),
            line: line(node),
            handler_start: start as u32,
            below: outer.alias.clone(),
            action_range: atom.map_or((start as u32, start as u32), |atom| {
                (atom.start_byte() as u32 + 1, atom.end_byte() as u32)
            }),
        })
    }
}

fn join(outer: &str, inner: &str) -> String {
    let inner = inner.trim_start_matches('/');
    let outer = outer.trim_end_matches('/');
    if inner.is_empty() && !outer.is_empty() {
        outer.to_owned()
    } else {
        format!("{outer}/{inner}")
    }
}

/// Returns the named children of a block, for readers of other DSLs.
pub(super) fn block_calls<'t>(node: Node<'t>) -> Vec<Node<'t>> {
    do_block(node).map(named_children).unwrap_or_default()
}
