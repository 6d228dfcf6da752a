//! The places of a file that make a form and do not name it: `to_form(…)`, `<.form for={…}>`, `form_for(…)`.

use crate::refactor::Splice;
use crate::refactor::call_options::{gap_before, with_option};
use aiex_syntax::scope::is_template;
use aiex_syntax::{
    argument_nodes, call_name, left, named_children, operator, parse_tree, read_attributes,
    read_template, remote_name, right, slice, walk,
};
use std::ops::Range;
use tree_sitter::Node;

/// Functions that make a form.
pub(super) const FUNCTIONS: [&str; 2] = ["to_form", "form_for"];
/// Components that make one, and take `as`.
pub(super) const COMPONENTS: [&str; 2] = ["form", "simple_form"];

/// One form without `as`. All places are bytes of the file.
pub(super) struct FormSite {
    pub(super) start: usize,
    /// What the form is made of.
    pub(super) data: Range<usize>,
    /// The clause around it; empty in a template, whose data comes from elsewhere.
    pub(super) clause: Range<usize>,
    /// What would give it the name; `None` where its options are computed.
    pub(super) naming: Option<Splice>,
}

/// Reads code and templates that begin at byte `offset` of their file.
pub(super) struct FormReader<'a> {
    pub(super) name: &'a str,
    pub(super) found: Vec<FormSite>,
}

impl FormReader<'_> {
    pub(super) fn code(&mut self, text: &str, offset: usize) {
        let Some(tree) = parse_tree(text) else {
            return;
        };
        walk(tree.root_node(), |node| {
            if node.kind() == "sigil"
                && let [name, content, ..] = named_children(node).as_slice()
                && is_template(slice(*name, text))
            {
                self.template(slice(*content, text), offset + content.start_byte());
            }
            let site = self.call(node, text);
            self.found.extend(site.map(|site| site.shifted(offset)));
            // Examples in documentation make no forms.
            operator(node, text) != "@"
        });
    }

    pub(super) fn template(&mut self, text: &str, offset: usize) {
        let template = read_template(text);
        for tag in template.tags.iter().filter(|tag| !tag.closes) {
            if !COMPONENTS.contains(&&text[tag.function.clone()]) {
                continue;
            }
            let attributes = read_attributes(text, tag);
            let named = |name: &str| attributes.iter().find(|it| text[it.name.clone()] == *name);
            let (Some(data), None) = (named("for"), named("as")) else {
                continue;
            };
            let attribute = format!("{}as={{:{}}}", gap_before(text, data.name.start), self.name);
            let site = FormSite {
                start: tag.function.start,
                data: data.value.start + 1..data.value.end - 1,
                clause: 0..0,
                naming: Some(Splice::new(data.value.end, data.value.end, attribute)),
            };
            self.found.push(site.shifted(offset));
        }
        self.code(&template.code, offset);
    }

    fn call(&self, node: Node<'_>, text: &str) -> Option<FormSite> {
        let name = call_name(node, text).or_else(|| Some(remote_name(node, text)?.1))?;
        let arguments = FUNCTIONS.contains(&name).then(|| argument_nodes(node))?;
        let is_named = |it: &Node<'_>| {
            let pairs = aiex_syntax::keyword_pairs(*it, text);
            pairs.iter().any(|(key, _)| *key == "as")
        };
        if arguments.iter().any(is_named) {
            return None;
        }
        let pipe = node.parent().filter(|it| operator(*it, text) == "|>");
        let piped = pipe.filter(|it| right(*it) == Some(node)).and_then(left);
        let data = piped.or(arguments.first().copied())?;
        let mut around = std::iter::successors(node.parent(), Node::parent);
        let clause = around.find(|it| matches!(call_name(*it, text), Some("def" | "defp")));
        let option = format!("as: :{}", self.name);
        let naming = with_option(node, usize::from(piped.is_none()), text, &option);
        Some(FormSite {
            start: node.start_byte(),
            data: data.byte_range(),
            clause: clause.map_or(0..0, |clause| clause.byte_range()),
            naming: naming.filter(|_| name == "to_form"),
        })
    }
}

impl FormSite {
    fn shifted(self, offset: usize) -> Self {
        let moved = |range: Range<usize>| range.start + offset..range.end + offset;
        Self {
            start: self.start + offset,
            data: moved(self.data),
            clause: moved(self.clause),
            naming: self.naming.map(|it| {
                let at = it.start as usize + offset;
                Splice::new(at, at, it.text)
            }),
        }
    }
}
