//! Where else a name may be defined that the project does not have: in projects that it uses by `path:`.

use super::IndexedSources;
use aiex_analysis::outside_dependencies;
use aiex_context::ProjectIndex;

/// Dependencies that are named; one alone is the usual case.
const NAMED_MAX: usize = 3;

/// Adds to a hint what lies outside of the project, and how it becomes a part of it.
pub(super) fn or_outside(index: &ProjectIndex, hint: &str) -> String {
    let found = outside_dependencies(index.graph(), &IndexedSources(index));
    let named: Vec<String> = found
        .iter()
        .take(NAMED_MAX)
        .map(|(mix, it)| format!("`{}` ({mix}:{})", it.name, it.line))
        .collect();
    if named.is_empty() {
        return hint.to_owned();
    }
    format!(
        "{hint}. Not part of this project: {}; an .aiex.toml in a directory above both, and in neither of them, makes them one",
        named.join(", ")
    )
}
