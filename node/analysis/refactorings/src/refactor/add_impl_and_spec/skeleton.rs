//! A `@spec` from what all clauses of a function show: patterns, guards, evident results.

use aiex_reading::clause::{Clause, Parameter, clauses};
use aiex_syntax::chunk::Chunk;
use aiex_syntax::literal::Literal;

/// Most different results that are listed; beyond that the result is `term`.
const RESULTS_MAX: usize = 4;

/// Guards and the type they prove.
const GUARDS: [(&str, &str); 13] = [
    ("is_binary", "binary"),
    ("is_atom", "atom"),
    ("is_integer", "integer"),
    ("is_float", "float"),
    ("is_number", "number"),
    ("is_list", "list"),
    ("is_map", "map"),
    ("is_tuple", "tuple"),
    ("is_boolean", "boolean"),
    ("is_pid", "pid"),
    ("is_reference", "reference"),
    ("is_function", "fun"),
    ("is_bitstring", "bitstring"),
];

/// `@spec name(a :: type, …) :: type`; `None` for a function without clauses of its own.
pub(super) fn spec(chunk: &Chunk, text: &str) -> Option<String> {
    let clauses = clauses(chunk, text);
    let nameable = chunk
        .name
        .starts_with(|c: char| c == '_' || c.is_lowercase());
    let first = clauses.first().filter(|_| nameable)?;
    let parameters: Vec<String> = (0..first.parameters.len())
        .map(|at| {
            let kind = common(
                clauses
                    .iter()
                    .map(|clause| parameter_type(clause, clause.parameters.get(at))),
            );
            let name = clauses
                .iter()
                .find_map(|clause| clause.parameters.get(at)?.name.clone());
            match name.filter(|name| is_plain(name)) {
                Some(name) => format!("{name} :: {kind}"),
                None => kind,
            }
        })
        .collect();
    Some(format!(
        "@spec {}({}) :: {}",
        chunk.name,
        parameters.join(", "),
        result(&clauses)
    ))
}

fn is_plain(name: &str) -> bool {
    name.chars().all(|c| c == '_' || c.is_alphanumeric())
}

/// The types of all clauses together; one that is unknown makes the whole unknown.
fn common(kinds: impl Iterator<Item = Option<String>>) -> String {
    let mut all: Vec<String> = Vec::new();
    for kind in kinds {
        match kind {
            None => return "term".to_owned(),
            Some(kind) if all.contains(&kind) => {}
            Some(kind) => all.push(kind),
        }
    }
    if all.is_empty() || all.len() > RESULTS_MAX {
        return "term".to_owned();
    }
    all.join(" | ")
}

fn parameter_type(clause: &Clause, parameter: Option<&Parameter>) -> Option<String> {
    let parameter = parameter?;
    // A default may be of another type than the clauses expect.
    if parameter.default.is_some() {
        return None;
    }
    if let Some(structure) = parameter
        .structure
        .as_deref()
        .filter(|name| name.starts_with(|c: char| c.is_ascii_uppercase()))
    {
        return Some(format!("%{structure}{{}}"));
    }
    if let Some(literal) = &parameter.literal {
        return literal_type(literal);
    }
    if let Some(shape) = parameter.shape {
        return Some(shape.to_owned());
    }
    let guard = clause
        .guard
        .as_deref()
        .filter(|guard| !guard.contains(" or ") && !guard.contains("not "))?;
    let name = parameter.text.as_str();
    let proved = GUARDS
        .iter()
        .find(|(guarded, _)| guard.contains(&format!("{guarded}({name})")));
    proved.map(|(_, kind)| (*kind).to_owned())
}

fn literal_type(literal: &Literal) -> Option<String> {
    match literal {
        Literal::Atom(_) => Some("atom".to_owned()),
        Literal::Integer(_) => Some("integer".to_owned()),
        _ => None,
    }
}

/// Only literal atoms and tuples that begin with one say what they are.
fn result(clauses: &[Clause]) -> String {
    let results = clauses
        .iter()
        .flat_map(|clause| match clause.results.as_slice() {
            [] => vec![None],
            some => some.iter().map(|result| result_type(result)).collect(),
        });
    common(results)
}

fn result_type(result: &str) -> Option<String> {
    let is_word = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c == '_' || c.is_ascii_alphanumeric())
    };
    let is_atom = |text: &str| text.strip_prefix(':').is_some_and(is_word);
    if matches!(result, "true" | "false") {
        return Some("boolean".to_owned());
    }
    if result == "nil" || is_atom(result) {
        return Some(result.to_owned());
    }
    let (tag, value) = result
        .strip_prefix('{')?
        .strip_suffix('}')?
        .split_once(", ")?;
    (is_atom(tag) && is_word(value)).then(|| format!("{{{tag}, term}}"))
}
