//! The view that `render` asks: the one that `put_view` names on the way there, else the one named like the controller.

use super::full_name;
use crate::module_facts::ModuleInfo;
use aiex_syntax::{
    argument_nodes, call_name, keyword_pairs, kinds, left, operator, remote_name, right, slice,
    walk,
};
use std::collections::BTreeSet;
use tree_sitter::Node;

const CONTROLLER: &str = "Controller";
/// How the names of views end, and the format each is for.
const VIEWS: [(&str, &str); 2] = [("HTML", "html"), ("JSON", "json")];

/// A module that answers `render`, for one format or all.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct View {
    pub(super) module: String,
    format: Option<String>,
}

impl View {
    pub(super) fn answers(&self, format: Option<&str>) -> bool {
        let both = self.format.as_deref().zip(format);
        both.is_none_or(|(own, asked)| own == asked)
    }
}

pub(super) fn is_controller(module: &ModuleInfo) -> bool {
    module.name.ends_with(CONTROLLER)
}

/// How a controller comes by its view for one format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ViewChoice {
    /// Some `render` may ask the view that is named like the controller.
    ByName,
    /// A plug names the view for all actions, or `put_view` does before every `render`.
    Written,
    /// The controller does not call `render` itself.
    NoRender,
}

/// Says how a controller chooses its view for a format; `None` asks about all formats.
pub fn view_choice(
    module: &ModuleInfo,
    root: Node<'_>,
    text: &str,
    format: Option<&str>,
) -> ViewChoice {
    let views = Views::of(module, root, text);
    let covers = |put: Node<'_>| {
        let mut formats = views.named(put).into_iter().map(|view| view.format);
        formats.any(|own| own.is_none() || own.as_deref() == format)
    };
    let span = module.span.start_byte as usize..module.span.end_byte as usize;
    let (mut has_plug, mut renders) = (false, Vec::new());
    walk(root, |node| {
        match name(node, text).filter(|_| span.contains(&node.start_byte())) {
            Some("plug") => {
                let written = slice(node, text);
                let always = written.contains(":put_view") && !written.contains(" when ");
                has_plug |= always && put(node, text).is_some_and(covers);
            }
            Some("render") => {
                let found = connection(node, text).and_then(|way| nearest(way, text));
                renders.push(found.is_some_and(|(_, put)| covers(put)));
            }
            _ => {}
        }
        true
    });
    if !has_plug && renders.is_empty() {
        ViewChoice::NoRender
    } else if has_plug || renders.iter().all(|is_written| *is_written) {
        ViewChoice::Written
    } else {
        ViewChoice::ByName
    }
}

/// Says whether a module puts a view for a format and leaves the rendering to others, as a pipeline does.
pub fn puts_view_for_later(
    module: &ModuleInfo,
    root: Node<'_>,
    text: &str,
    format: Option<&str>,
) -> bool {
    let views = Views::of(module, root, text);
    views.open.iter().any(|view| view.answers(format))
}

/// The views of a module.
pub(super) struct Views<'a> {
    module: &'a ModuleInfo,
    text: &'a str,
    /// Those that `put_view` names for no certain `render`: in a plug, or in a function of its own.
    open: BTreeSet<View>,
}

impl<'a> Views<'a> {
    pub(super) fn of(module: &'a ModuleInfo, root: Node<'_>, text: &'a str) -> Self {
        let mut views = Self {
            module,
            text,
            open: BTreeSet::new(),
        };
        let span = module.span.start_byte as usize..module.span.end_byte as usize;
        let (mut all, mut settled) = (Vec::new(), BTreeSet::new());
        walk(root, |node| {
            if span.contains(&node.start_byte()) {
                if let Some(put) = put(node, text) {
                    all.push((node.id(), put));
                }
                let way = connection(node, text).filter(|_| name(node, text) == Some("render"));
                settled.extend(way.and_then(|way| nearest(way, text)).map(|it| it.0.id()));
            }
            true
        });
        let open = all.iter().filter(|(id, _)| !settled.contains(id));
        views.open = open.flat_map(|(_, put)| views.named(*put)).collect();
        views
    }

    /// The views that a `render` may ask; none where nothing tells.
    pub(super) fn asked(&self, render: Node<'_>) -> Vec<View> {
        let way = connection(render, self.text);
        let found = way.and_then(|way| nearest(way, self.text));
        let put = found.map(|(_, put)| self.named(put)).unwrap_or_default();
        let is_whole = put.iter().all(|view| view.format.is_none());
        if found.is_some() && is_whole {
            return put;
        }
        let stem = self.module.name.strip_suffix(CONTROLLER);
        let own = stem.into_iter().flat_map(|stem| {
            VIEWS.iter().map(move |(ending, format)| View {
                module: format!("{stem}{ending}"),
                format: Some((*format).to_owned()),
            })
        });
        let others = own.chain(self.open.iter().cloned());
        let left = others.filter(|other| !put.iter().any(|it| it.format == other.format));
        let left: Vec<View> = left.collect();
        put.iter().cloned().chain(left).collect()
    }

    /// `Shop.View`, `html: Shop.View`
    fn named(&self, put: Node<'_>) -> Vec<View> {
        let view = |node: Node<'_>, format: Option<&str>| {
            let is_name = node.kind_id() == kinds().alias;
            is_name.then(|| View {
                module: full_name(self.module, slice(node, self.text)),
                format: format.map(str::to_owned),
            })
        };
        let pairs = keyword_pairs(put, self.text).into_iter();
        let by_format = pairs.filter_map(|(format, node)| view(node, Some(format)));
        view(put, None).into_iter().chain(by_format).collect()
    }
}

fn name<'s>(node: Node<'_>, text: &'s str) -> Option<&'s str> {
    let remote = || remote_name(node, text).filter(|(module, _)| module.ends_with(CONTROLLER));
    call_name(node, text).or_else(|| remote().map(|(_, name)| name))
}

fn is_piped(node: Node<'_>, text: &str) -> bool {
    let above = node.parent();
    above.is_some_and(|above| operator(above, text) == "|>" && right(above) == Some(node))
}

/// What a call names as the view, written or not.
fn put<'t>(node: Node<'t>, text: &str) -> Option<Node<'t>> {
    let arguments = argument_nodes(node);
    let first = arguments.first()?;
    let names = match name(node, text)? {
        "put_view" | "put_new_view" => is_piped(node, text) || arguments.len() > 1,
        "plug" => matches!(slice(*first, text), ":put_view" | ":put_new_view"),
        _ => false,
    };
    arguments.last().copied().filter(|_| names)
}

/// The connection that a call gets: its first argument, or what is piped into it.
fn connection<'t>(call: Node<'t>, text: &str) -> Option<Node<'t>> {
    if is_piped(call, text) {
        return call.parent().and_then(left);
    }
    argument_nodes(call).first().copied()
}

/// The last `put_view` that a connection went through as it is written here, and what it names.
fn nearest<'t>(mut way: Node<'t>, text: &str) -> Option<(Node<'t>, Node<'t>)> {
    loop {
        let call = right(way).filter(|_| operator(way, text) == "|>");
        let call = call.unwrap_or(way);
        if name(call, text) == Some("put_view")
            && let Some(put) = put(call, text)
        {
            return Some((call, put));
        }
        way = connection(call, text).filter(|_| call.kind_id() == kinds().call)?;
    }
}
