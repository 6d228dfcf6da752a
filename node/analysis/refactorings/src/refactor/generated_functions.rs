//! Functions whose definition no text shows under their name: it is made when a module compiles, or brought by `use`.

use super::name_occurrences::{enclosing_module, is_quoted};
use super::{parsed, text_of};
use crate::error::Error;
use aiex_graph::{CodeGraph, Target};
use aiex_reading::module_facts::ModuleInfo;
use aiex_reading::parse_head;
use aiex_syntax::chunk::FunctionKind;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{argument_nodes, call_name, left, line, operator, target, walk};
use tree_sitter::Node;

/// A definition inside of `quote` that `use` gives to a module.
pub(super) struct Brought {
    /// The module that is used.
    pub(super) by: String,
    /// `path:line`
    pub(super) place: String,
}

/// The true reason why there is nothing to change under a name, if it is one of these.
pub(super) fn reason(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    what: &'static str,
    reference: &str,
) -> Option<Error> {
    let (function, arity) = reference.rsplit_once('/')?;
    let (module, name) = function.rsplit_once('.')?;
    let arity: usize = arity.parse().ok()?;
    let Ok(Target::Module { name: module }) = graph.resolve(module) else {
        return None;
    };
    let (info, file) = graph.module(&module)?;
    if let Ok(Some(found)) = brought(graph, sources, info, name, |it| it == arity) {
        return Some(Error::Refused {
            what,
            reason: format!("`use {}` injects {name}/{arity} into {module}", found.by),
            place: found.place,
            hint: "change the function in the macro by hand; every module that uses the macro calls it by this name",
        });
    }
    let text = text_of(sources, &file.path).ok()?;
    let tree = parsed(&file.path, &text).ok()?;
    let mut found = None;
    walk(tree.root_node(), |node| {
        let is_own = || enclosing_module(file, node.start_byte()) == Some(module.as_str());
        if made_arity(node, &text).is_some_and(|made| made.is_none_or(|made| made == arity))
            && is_own()
            && !is_quoted(node, &text)
        {
            found = found.or(Some(line(node)));
        }
        found.is_none()
    });
    found.map(|line| Error::Refused {
        what,
        reason: format!("the function you named has no `def` of its own; {module} may generate it with `def unquote(name)`"),
        place: format!("{}:{line}", file.path),
        hint: "generated functions cannot be refactored automatically; edit that line and the callers by hand",
    })
}

/// For `def unquote(name)(…)` how many arguments it takes, as far as that is written.
fn made_arity(node: Node<'_>, text: &str) -> Option<Option<usize>> {
    call_name(node, text).and_then(FunctionKind::from_keyword)?;
    let mut head = argument_nodes(node).first().copied()?;
    if operator(head, text) == "when" {
        head = left(head)?;
    }
    if call_name(head, text) == Some("unquote") {
        return Some(None);
    }
    let name = target(head).filter(|name| call_name(*name, text) == Some("unquote"));
    name?;
    let arguments = argument_nodes(head);
    let is_open = |it: &Node<'_>| call_name(*it, text) == Some("unquote_splicing");
    Some((!arguments.iter().any(is_open)).then_some(arguments.len()))
}

/// Finds a function among those that the modules which a module uses write into it.
pub(super) fn brought(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &ModuleInfo,
    name: &str,
    takes: impl Fn(usize) -> bool,
) -> Result<Option<Brought>, Error> {
    let used = module.uses.iter().flat_map(|used| {
        let inner = graph.brought_uses(used).into_iter();
        std::iter::once(used.module.clone()).chain(inner)
    });
    for by in used.filter(|by| *by != module.name) {
        let Some((info, file)) = graph.module(&by).filter(|(_, file)| !file.has_error) else {
            continue;
        };
        let text = text_of(sources, &file.path)?;
        if !text.contains(name) {
            continue;
        }
        let tree = parsed(&file.path, &text)?;
        let span = info.span.start_byte as usize..info.span.end_byte as usize;
        let mut found = None;
        walk(tree.root_node(), |node| {
            if span.contains(&node.start_byte())
                && matches!(call_name(node, &text), Some("def" | "defmacro"))
                && let Some(head) = argument_nodes(node).first()
                && let Some(head) = parse_head(*head, &text)
                && head.name == name
                && takes(usize::from(head.arity))
                && is_quoted(node, &text)
            {
                found = found.or(Some(line(node)));
            }
            found.is_none()
        });
        if let Some(line) = found {
            let place = format!("{}:{line}", file.path);
            return Ok(Some(Brought { by, place }));
        }
    }
    Ok(None)
}
