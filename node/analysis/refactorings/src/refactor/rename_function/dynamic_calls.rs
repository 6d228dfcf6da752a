//! Calls of a module that is known only at run time.

use super::super::name_occurrences::FunctionGroup;
use super::family_index::FamilyIndex;
use aiex_graph::CodeGraph;

/// What a call of a module that is known only at run time chooses from.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Choice {
    /// Nothing else in the project has such a function: the call may well mean something outside.
    Unknown,
    /// Several modules, and all of them get the new name.
    Renamed,
    /// The function and others that keep the name: whatever the call is named, it fails for some.
    Divided,
}

pub(super) fn choice(
    graph: &CodeGraph,
    family: &[FunctionGroup],
    index: &FamilyIndex<'_>,
) -> Choice {
    let Some(first) = family.first() else {
        return Choice::Unknown;
    };
    let answers = |module: &str| {
        let mut arities = first.arity.0..=first.arity.1;
        arities.any(|arity| graph.function(module, &first.name, arity).is_some())
    };
    let others = graph
        .modules()
        .filter(|(module, _)| answers(&module.name) && !index.has(&module.name));
    match (family.len(), others.count()) {
        (2.., 0) => Choice::Renamed,
        (1, 1..) => Choice::Divided,
        _ => Choice::Unknown,
    }
}
