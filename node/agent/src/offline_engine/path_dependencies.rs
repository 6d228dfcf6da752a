//! Where else a name may be defined that the project does not have: in files that the policy closes, and in
//! projects that it uses by `path:`.

use super::{EngineRefusal, IndexedSources};
use aiex_analysis::outside_dependencies;
use aiex_context::ProjectIndex;

/// Dependencies that are named; one alone is the usual case.
const NAMED_MAX: usize = 3;

/// Refuses a target that names a closed file.
pub(super) fn check_open(index: &ProjectIndex, target: &str) -> Result<(), EngineRefusal> {
    let denial = index.closed().denial(target);
    denial.map_or(Ok(()), |denial| {
        Err(EngineRefusal::new(denial, "see: aiex show policy"))
    })
}

/// The refusal of a name that was not found, with where it may be.
pub(super) fn not_found(index: &ProjectIndex, message: String, hint: &str) -> EngineRefusal {
    let message = match index.closed().remark() {
        Some(remark) => format!("{message} ({remark})"),
        None => message,
    };
    EngineRefusal::new(message, or_outside(index, hint))
}

/// Adds to a hint what lies outside of the project, and how it becomes a part of it.
fn or_outside(index: &ProjectIndex, hint: &str) -> String {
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
        "{hint}. Not part of this project: {}; to treat them as one project, put an .aiex.toml in a common parent directory and none in either of them",
        named.join(", ")
    )
}
