//! Atoms that are spelled like a renamed function. Some name it: macros take functions of their module as `post_traverse(:name)`.

use super::super::name_occurrences::{FunctionGroup, enclosing_module};
use crate::error::Error;
use aiex_graph::CodeGraph;
use aiex_syntax::chunk::ChunkKind;

/// One atom, where it stands and what it is given to.
pub(super) struct Atom {
    pub(super) path: String,
    pub(super) start: usize,
    pub(super) end: usize,
    pub(super) line: u32,
    /// Name of the call that has it as an argument.
    pub(super) given_to: Option<String>,
}

/// Whether atoms must name the function: it is private, and nothing calls it but itself.
pub(super) fn is_called_by_name(graph: &CodeGraph, subject: &FunctionGroup) -> bool {
    let chunk = graph.function(&subject.module, &subject.name, subject.arity.1);
    chunk.is_some_and(|chunk| {
        let callers = graph.callers_of_chunk(&chunk.id);
        matches!(chunk.kind, ChunkKind::Function { function } if !function.is_public())
            && callers.iter().all(|edge| edge.call.from_chunk == chunk.id)
    })
}

/// The atoms that name such a function: arguments in its own module, all of one call.
///
/// # Errors
/// [`Error::RenameRefused`] when different calls have it, as one of them may mean something else.
pub(super) fn naming<'a>(
    graph: &CodeGraph,
    subject: &FunctionGroup,
    atoms: &'a [Atom],
) -> Result<Vec<&'a Atom>, Error> {
    let is_home = |atom: &&Atom| {
        let file = graph.file(&atom.path);
        let module = file.and_then(|file| enclosing_module(file, atom.start));
        atom.given_to.is_some() && module == Some(subject.module.as_str())
    };
    let found: Vec<&Atom> = atoms.iter().filter(is_home).collect();
    let other = found.iter().find(|atom| atom.given_to != found[0].given_to);
    match other {
        None => Ok(found),
        Some(other) => Err(Error::RenameRefused {
            reference: subject.reference(),
            reason: "it is never called directly, and more than one atom may refer to it"
                .to_owned(),
            place: format!("{}:{}", other.path, other.line),
        }),
    }
}
