//! `render` in a controller calls a function of its view by the name of the template: `PageController` has `PageHTML`.

use super::named_callbacks::NamedCallback;
use super::views::Views;
use crate::analyze::Located;
use crate::module_facts::ModuleInfo;
use aiex_syntax::{
    argument_nodes, call_name, kinds, line, named_children, operator, right, slice, walk,
};
use std::ops::Range;
use tree_sitter::Node;

/// The name of a template, where it stands, and its format if it is said.
struct RenderedTemplate<'s> {
    name: &'s str,
    range: Range<usize>,
    format: Option<&'s str>,
}

/// Finds what the functions of a module render; without a template the name is that of the action.
pub(super) fn read(
    module: &ModuleInfo,
    root: Node<'_>,
    own: &[Located<'_>],
    text: &str,
) -> Vec<NamedCallback> {
    let views = Views::of(module, root, text);
    let mut found = Vec::new();
    for definition in own {
        walk(definition.node, |node| {
            let template = template(node, definition.head.name, text);
            // Only actions give their name to what they render.
            let template = template.filter(|it| !it.range.is_empty() || definition.head.arity == 2);
            if let Some(template) = template {
                let asked = views.asked(node).into_iter();
                let asked = asked.filter(|view| view.answers(template.format));
                found.extend(asked.map(|view| NamedCallback {
                    module: Some(view.module),
                    function: template.name.to_owned(),
                    arity: 1,
                    range: template.range.clone(),
                    line: line(node),
                    from: module.name.clone(),
                }));
            }
            true
        });
    }
    found
}

fn template<'s>(node: Node<'_>, action: &'s str, text: &'s str) -> Option<RenderedTemplate<'s>> {
    if call_name(node, text) != Some("render") {
        return None;
    }
    let is_piped = node
        .parent()
        .is_some_and(|above| operator(above, text) == "|>" && right(above) == Some(node));
    let arguments = argument_nodes(node);
    let at = node.start_byte();
    let default = Some(RenderedTemplate {
        name: action,
        range: at..at,
        format: None,
    });
    let Some(asked) = arguments.get(usize::from(!is_piped)) else {
        return default;
    };
    let kinds = kinds();
    let kind = asked.kind_id();
    if kind == kinds.atom {
        let range = asked.start_byte() + 1..asked.end_byte();
        return Some(RenderedTemplate {
            name: text.get(range.clone())?,
            range,
            format: None,
        });
    }
    if kind == kinds.string {
        let content = named_children(*asked);
        let [content] = content.as_slice() else {
            return None;
        };
        let (name, format) = slice(*content, text).rsplit_once('.')?;
        let range = content.start_byte()..content.start_byte() + name.len();
        return Some(RenderedTemplate {
            name,
            range,
            format: Some(format),
        });
    }
    let is_assigns = kind == kinds.keywords || kind == kinds.list || kind == kinds.map;
    default.filter(|_| is_assigns)
}
