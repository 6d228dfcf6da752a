//! Functions that `render` finds in a module which another one puts as its view: no text near the call tells.

use super::module_references::ModuleReferences;
use super::name_occurrences::FunctionGroup;
use super::{Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_reading::module_facts::CallForm;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::{kinds, line, parse_tree, walk};

/// Words that tell of a chosen view.
const PUTTING: [&str; 2] = ["put_view", "put_new_view"];

/// The places that may render the function, when its module is put as the view somewhere else.
pub(super) fn rendering(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    subject: &FunctionGroup,
) -> Result<Vec<Warning>, Error> {
    if !subject.accepts(1) {
        return Ok(Vec::new());
    }
    let Some(put) = put_at(graph, sources, &subject.module)? else {
        return Ok(Vec::new());
    };
    let mut warnings = Vec::new();
    for file in graph.files().filter(|file| !file.is_template()) {
        let named = |call: &&aiex_reading::module_facts::Call| {
            call.form == CallForm::Named && call.function == subject.name && call.arity == 1
        };
        let named: Vec<_> = file.calls.iter().filter(named).collect();
        let leads_there = |at| {
            let mut same = named.iter().filter(|call| call.name_start_byte == at);
            same.any(|call| call.module.as_deref() == Some(&subject.module))
        };
        let others = named
            .iter()
            .filter(|call| call.module.is_some() && !leads_there(call.name_start_byte));
        warnings.extend(others.map(|call| Warning {
            weight: Weight::Code,
            path: file.path.clone(),
            line: call.line,
            message: format!(
                "this call may render {}, because {put} sets that module as the view",
                subject.reference()
            ),
        }));
    }
    Ok(warnings)
}

/// Where a module is put as the view, as `path:line`.
fn put_at(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    module: &str,
) -> Result<Option<String>, Error> {
    let short = module.rsplit('.').next().unwrap_or(module);
    for file in graph.files().filter(|file| !file.is_template()) {
        let text = text_of(sources, &file.path)?;
        if !text.contains(short) || !PUTTING.iter().any(|word| text.contains(word)) {
            continue;
        }
        let Some(tree) = parse_tree(&text) else {
            continue;
        };
        let names = ModuleReferences::in_graph(graph, tree.root_node(), &text, file);
        let mut found = None;
        walk(tree.root_node(), |node| {
            let is_it = node.kind_id() == kinds().alias
                && names.at(node.start_byte()) == Some(module)
                && is_put(node, &text);
            found = found.or(is_it.then(|| line(node)));
            found.is_none()
        });
        if let Some(line) = found {
            return Ok(Some(format!("{}:{line}", file.path)));
        }
    }
    Ok(None)
}

/// Whether a name stands among the arguments of such a call, or of a plug of that name.
fn is_put(name: tree_sitter::Node<'_>, text: &str) -> bool {
    let call = std::iter::successors(name.parent(), tree_sitter::Node::parent)
        .find(|above| above.kind_id() == kinds().call);
    call.is_some_and(|call| {
        let written = aiex_syntax::slice(call, text);
        PUTTING.iter().any(|word| written.contains(word))
    })
}
