//! What the search for telling calls begins with: calls from the project, those at the code's boundaries, made-up ones.

use super::boundaries::Boundary;
use super::candidate_arguments::Inputs;
use super::existing_calls::FoundCall;
use super::propose::texts;
use super::seed_values::Vocabulary;
use super::{MAX_CALLS_PER_FUNCTION, Searched};
use aiex_syntax::literal::Literal;
use aiex_syntax::typespec::Type;

/// Rows at boundaries, beside the others.
const AT_BOUNDARIES_MAX: usize = 12;
/// Rows that only a spec vouches for.
const TYPED_MAX: usize = 3;

pub(super) fn of(
    name: &str,
    inputs: &Inputs,
    vocabulary: &Vocabulary,
    found: &[FoundCall],
    boundaries: &[Boundary],
) -> Searched {
    let arity = inputs.names.len();
    let (known, used) = (
        whole(found, true),
        [vocabulary.calls(name, arity as u8), whole(found, false)].concat(),
    );
    let mut rows = Vec::new();
    // What a test shows already is not shown again.
    let mut add = |more: &[Vec<Literal>], most: usize| {
        let limit = rows.len() + most;
        for row in more {
            if rows.len() < limit && !rows.contains(row) && !known.contains(row) {
                rows.push(row.clone());
            }
        }
        rows.len()
    };

    add(&[&used[..], &inputs.heads].concat(), MAX_CALLS_PER_FUNCTION);
    // nothing in such a row is made up
    let typed = if arity == 1 && inputs.spec.is_some() {
        &inputs.rows[..]
    } else {
        &[]
    };
    let grounded = around(boundaries, &[&used[..], &known, typed].concat());
    add(&grounded, AT_BOUNDARIES_MAX);
    let called = add(
        &inputs.rows,
        if takes_numbers(inputs) { TYPED_MAX } else { 0 },
    );
    let telling = add(
        &around(boundaries, &inputs.rows),
        if grounded.is_empty() {
            AT_BOUNDARIES_MAX
        } else {
            0
        },
    );
    add(
        &inputs.rows,
        MAX_CALLS_PER_FUNCTION.saturating_sub(used.len()),
    );
    let columns =
        inputs
            .columns
            .iter()
            .zip(&inputs.names)
            .enumerate()
            .map(|(at, (column, name))| {
                let given = found
                    .iter()
                    .filter_map(|it| it.arguments[at].as_ref())
                    .take(MAX_CALLS_PER_FUNCTION);
                texts(&Vec::from_iter(
                    vocabulary.named(name).chain(given).chain(column).cloned(),
                ))
            });
    Searched {
        function: format!("{name}/{arity}"),
        parameters: inputs.names.clone(),
        columns: columns.collect(),
        known: known
            .iter()
            .take(MAX_CALLS_PER_FUNCTION)
            .map(|it| texts(it))
            .collect(),
        rows: rows.iter().map(|it| texts(it)).collect(),
        called,
        telling,
    }
}

/// The calls whose arguments are all literals.
fn whole(found: &[FoundCall], in_test: bool) -> Vec<Vec<Literal>> {
    found
        .iter()
        .filter(|it| it.in_test == in_test)
        .filter_map(|it| it.arguments.iter().cloned().collect())
        .collect()
}

/// Made of the first row that gives the most.
fn around(boundaries: &[Boundary], bases: &[Vec<Literal>]) -> Vec<Vec<Literal>> {
    let all = bases
        .iter()
        .map(|row| Vec::from_iter(boundaries.iter().flat_map(|it| it.rows(row))));
    all.rev().max_by_key(Vec::len).unwrap_or_default()
}

/// Any number that a spec allows makes sense; any text does not.
fn takes_numbers(inputs: &Inputs) -> bool {
    inputs.spec.as_ref().is_some_and(|spec| {
        spec.arguments
            .iter()
            .all(|it| matches!(it, Type::Integer(..) | Type::Float | Type::Boolean))
    })
}
