//! The places that call a function of the same module.

use super::refuse;
use crate::refactor::parsed_file::{ParsedFile, Rejection};
use aiex_reading::module_facts::{CallForm, FileAnalysis};
use aiex_syntax::chunk::Chunk;
use aiex_syntax::{argument_nodes, left, operator, right, target};
use std::cmp::Reverse;
use tree_sitter::Node;

/// One call: the expression that is replaced, and the arguments with a piped one in front.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct CallSite<'t> {
    pub(super) node: Node<'t>,
    pub(super) arguments: Vec<Node<'t>>,
}

/// Each of the ordered sites, and whether it stands inside another.
pub(super) fn with_nesting<'s, 't>(
    sites: &'s [CallSite<'t>],
) -> impl Iterator<Item = (&'s CallSite<'t>, bool)> {
    sites.iter().scan(0, |reached, site| {
        let is_nested = site.node.end_byte() <= *reached;
        *reached = site.node.end_byte().max(*reached);
        Some((site, is_nested))
    })
}

/// Those of the ordered sites that begin inside a node.
pub(super) fn beginning_in<'s, 't>(
    sites: &'s [CallSite<'t>],
    node: Node<'_>,
) -> &'s [CallSite<'t>] {
    let before = |byte| sites.partition_point(|site| site.node.start_byte() < byte);
    &sites[before(node.start_byte())..before(node.end_byte())]
}

/// All calls of a private function in the order of the text, an outer one before those inside it.
///
/// # Errors
/// When there are none, when the function calls itself, or is only named (`&name/1`).
pub(super) fn sites<'t>(
    file: &'t ParsedFile<'_>,
    analysis: &FileAnalysis,
    chunk: &Chunk,
) -> Result<Vec<CallSite<'t>>, Rejection> {
    let mut sites = Vec::new();
    let calls = analysis.calls.iter().filter(|call| {
        call.from_module == chunk.module
            && call
                .module
                .as_ref()
                .is_none_or(|module| *module == chunk.module)
            && call.function == chunk.name
            && call.arity == chunk.arity.1
    });
    for call in calls {
        let (start, end) = (call.name_start_byte as usize, call.name_end_byte as usize);
        let name = file
            .root()
            .named_descendant_for_byte_range(start, end)
            .unwrap_or_else(|| file.root());
        if !matches!(call.form, CallForm::Plain | CallForm::Piped) {
            return Err(refuse(name, "it is referenced here without being called"));
        }
        if call.from_chunk == chunk.id {
            return Err(refuse(name, "it calls itself"));
        }
        file.outside_quote(name)?;
        sites.push(site(file, name));
    }
    let start = chunk
        .spans
        .first()
        .map_or(0, |span| span.start_byte as usize);
    if sites.is_empty() {
        return Err(Rejection::new(
            start,
            "nothing calls it",
            "remove the function by hand if it is not needed",
        ));
    }
    sites.sort_by_key(|site| (site.node.start_byte(), Reverse(site.node.end_byte())));
    Ok(sites)
}

fn site<'t>(file: &ParsedFile<'_>, name: Node<'t>) -> CallSite<'t> {
    let dot = name.parent().filter(|dot| dot.kind() == "dot");
    let callee = dot.unwrap_or(name);
    let call = callee
        .parent()
        .filter(|call| call.kind() == "call" && target(*call) == Some(callee))
        .unwrap_or(name);
    let mut arguments = argument_nodes(call);
    let pipe = call
        .parent()
        .filter(|pipe| operator(*pipe, file.text) == "|>" && right(*pipe) == Some(call));
    if let Some((pipe, piped)) = pipe.and_then(|pipe| Some((pipe, left(pipe)?))) {
        arguments.insert(0, piped);
        return CallSite {
            node: pipe,
            arguments,
        };
    }
    CallSite {
        node: call,
        arguments,
    }
}
