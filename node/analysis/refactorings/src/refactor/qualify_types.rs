//! Types of a module in specs that leave it: from then on they are written with their module.

use super::Splice;
use super::parsed_file::ParsedFile;
use aiex_reading::module_facts::ModuleInfo;
use aiex_syntax::{
    argument_nodes, call_name, left, line, named_children, operand, operator, right, walk,
};
use tree_sitter::Node;

/// Writes the types of `module` in full in every `@spec` between two bytes of `spans`.
///
/// Gives the reason and its line when one is private.
pub(super) fn own_types(
    module: &ModuleInfo,
    file: &ParsedFile<'_>,
    spans: &[(usize, usize)],
) -> Result<Vec<Splice>, (String, u32)> {
    let mut pending = Vec::new();
    walk(file.root(), |node| {
        let is_inside =
            |(from, to): &(usize, usize)| *from <= node.start_byte() && node.end_byte() <= *to;
        let spec = operand(node).filter(|_| operator(node, file.text) == "@");
        let spec = spec.filter(|call| call_name(*call, file.text) == Some("spec"));
        if let Some(spec) = spec.filter(|_| spans.iter().any(is_inside)) {
            pending.extend(typed_parts(file, spec));
        }
        true
    });
    let mut found = Vec::new();
    while let Some(node) = pending.pop() {
        if operator(node, file.text) == "::" {
            pending.extend(right(node));
            continue;
        }
        let (name, arity) = match node.kind() {
            "identifier" => (Some(file.slice(node)), 0),
            "call" => (call_name(node, file.text), argument_nodes(node).len()),
            _ => (None, 0),
        };
        let mut own = module.types.iter();
        let own =
            own.find(|own| Some(own.name.as_str()) == name && usize::from(own.arity) == arity);
        match own {
            Some(own) if own.kind == "typep" => {
                let reason = format!("its spec needs the private type {}", own.name);
                return Err((reason, line(node)));
            }
            Some(_) => {
                let at = node.start_byte();
                found.push(Splice::new(at, at, format!("{}.", module.name)));
            }
            None => {}
        }
        pending.extend(if node.kind() == "call" {
            argument_nodes(node)
        } else {
            named_children(node)
        });
    }
    Ok(found)
}

/// The arguments of a `@spec`, its result and its constraints: everywhere a type may stand.
fn typed_parts<'t>(file: &ParsedFile<'_>, spec: Node<'t>) -> Vec<Node<'t>> {
    let mut parts = Vec::new();
    let mut typed = argument_nodes(spec).into_iter().next();
    if let Some(node) = typed.filter(|node| operator(*node, file.text) == "when") {
        parts.extend(right(node));
        typed = left(node);
    }
    if let Some(node) = typed.filter(|node| operator(*node, file.text) == "::") {
        parts.extend(right(node));
        parts.extend(left(node).map(argument_nodes).unwrap_or_default());
    }
    parts
}
