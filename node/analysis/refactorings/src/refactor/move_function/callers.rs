//! Calls of the moved function, and the places in documentation that show them.

use super::{Edits, Move};
use crate::error::Error;
use crate::refactor::doc_references::{documentations, shown_arity};
use crate::refactor::module_references::names_in;
use crate::refactor::{parsed, text_of};
use aiex_graph::{Edge, Resolution};
use aiex_reading::module_facts::CallForm;
use aiex_syntax::chunk::Chunk;
use aiex_syntax::left;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::splice::Splice;
use tree_sitter::{Node, Tree};

/// The tree of the file that was asked for last. Callers come file by file, so each file is parsed once.
#[derive(Default)]
pub(in crate::refactor) struct CallerTree<'g>(Option<(&'g str, Option<Tree>)>);

impl<'g> CallerTree<'g> {
    /// The root of the file that a call stands in; `None` when it does not parse.
    pub(in crate::refactor) fn of(
        &mut self,
        edge: &Edge<'g>,
        sources: &dyn SourceText,
    ) -> Result<Option<Node<'_>>, Error> {
        if self.0.as_ref().is_none_or(|(path, _)| *path != edge.path) {
            self.0 = Some((
                edge.path,
                parsed(edge.path, &text_of(sources, edge.path)?).ok(),
            ));
        }
        Ok(self
            .0
            .as_ref()
            .and_then(|(_, tree)| tree.as_ref())
            .map(Tree::root_node))
    }
}

pub(super) fn follow(
    moved: &Move<'_>,
    sources: &dyn SourceText,
    edits: &mut Edits,
) -> Result<(), Error> {
    let mut tree = CallerTree::default();
    for edge in moved.graph.callers_of_chunk(&moved.chunk.id) {
        // A call of itself stays a local one.
        if edge.call.from_chunk == moved.chunk.id && edge.call.module.is_none() {
            continue;
        }
        let splice = call(moved, &edge, tree.of(&edge, sources)?)?;
        edits.entry(edge.path.to_owned()).or_default().push(splice);
    }
    for file in moved.graph.files().filter(|file| !file.is_template()) {
        let text = text_of(sources, &file.path)?;
        let shown = moved.documented(&text);
        if !shown.is_empty() {
            edits.entry(file.path.clone()).or_default().extend(shown);
        }
    }
    for splices in edits.values_mut() {
        splices.sort();
        splices.dedup();
    }
    Ok(())
}

fn call(moved: &Move<'_>, edge: &Edge<'_>, root: Option<Node<'_>>) -> Result<Splice, Error> {
    let to = &moved.to.0.name;
    let reason = match redirected(edge, root, to, edge.call.from_module == *to) {
        Ok(splice) => return Ok(splice),
        Err(reason) => reason,
    };
    Err(moved.refuse_at(reason, format!("{}:{}", edge.path, edge.call.line)))
}

/// A call as it reads when its function is in another module; `at_home` when the call is there, too.
///
/// Gives the reason when it cannot be written so.
pub(in crate::refactor) fn redirected(
    edge: &Edge<'_>,
    root: Option<Node<'_>>,
    to: &str,
    at_home: bool,
) -> Result<Splice, &'static str> {
    match edge.resolution {
        // What it means is decided where the macro is used.
        Resolution::Local if edge.call.quoted => return Err("quoted code calls it here"),
        Resolution::Remote | Resolution::Local => {}
        Resolution::Import => return Err("this call comes from an import"),
        Resolution::Delegate => return Err("a defdelegate here points to the function"),
        _ => return Err("it is called indirectly here"),
    }
    match edge.call.form {
        CallForm::Plain | CallForm::Piped | CallForm::Capture => {}
        CallForm::Component | CallForm::Template => return Err("a template calls it here"),
        CallForm::Delegate | CallForm::ModuleFunctionArgs | CallForm::Named => {
            return Err("it is referenced here as an atom");
        }
        CallForm::Traced => return Err("this call is not visible in the source"),
        CallForm::Route => return Err("a router dispatches requests to it here"),
        CallForm::Child | CallForm::Association => {
            return Err("the function's module is referenced here");
        }
    }
    let start = edge.call.name_start_byte as usize;
    let name = root
        .ok_or("this file does not parse")?
        .named_descendant_for_byte_range(start, edge.call.name_end_byte as usize);
    let receiver = name
        .and_then(|node| node.parent())
        .filter(|dot| dot.kind() == "dot")
        .and_then(left);
    Ok(match receiver {
        Some(receiver) if at_home => Splice::new(receiver.start_byte(), start, ""),
        Some(receiver) => Splice::new(receiver.start_byte(), receiver.end_byte(), to),
        None => Splice::new(start, start, format!("{to}.")),
    })
}

/// `Old.name` in texts, such as `iex>` examples; in code the same change is found by the calls.
pub(in crate::refactor) fn documented(moved: &Chunk, to: &str, text: &str) -> Vec<Splice> {
    let function = format!(".{}", moved.name);
    let goes_on = |c: char| c == '_' || c == '?' || c == '!' || c.is_alphanumeric();
    let shown = names_in(text).filter(|(at, written)| {
        let after = &text[at + written.len()..];
        let rest = after.strip_prefix(&function);
        let rest = rest.filter(|rest| !rest.starts_with(goes_on));
        // Others of the name, with more or fewer arguments, stay.
        let fits = |rest| {
            let arity = shown_arity(&text[..*at], rest);
            arity.is_none_or(|arity| {
                usize::from(moved.arity.0) <= arity && arity <= moved.arity.1.into()
            })
        };
        *written == moved.module && rest.is_some_and(fits)
    });
    let shown: Vec<(usize, &str)> = shown.collect();
    let docs = if shown.is_empty() {
        Vec::new()
    } else {
        documentations(text)
    };
    shown
        .into_iter()
        .filter(|(at, written)| {
            let line = text[..*at].rsplit('\n').next().unwrap_or_default();
            // Also in what an example gives.
            let is_call = text[at + written.len() + function.len()..].starts_with('(');
            line.contains("iex>")
                || line.contains('`')
                || is_call && docs.iter().any(|doc| doc.contains(at))
        })
        .map(|(at, written)| Splice::new(at, at + written.len(), to))
        .collect()
}
