//! Renames one binding of a variable and everything that reads it. A variable of the same name that is bound anew keeps its name.

use super::checked_rewrite::{Draft, Piece};
use super::identifier::unfit;
use super::parsed_file::{ParsedFile, Rejection};
use super::request::{Selection, position};
use aiex_syntax::names::is_reserved;
use aiex_syntax::scope::Occurrence;
use std::collections::BTreeMap;

pub(super) fn rename_variable<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
    new: &str,
) -> Result<Draft<'a>, Rejection> {
    check_name(place, new)?;
    let occurrence = variable_at(file, place)?;
    let name = &file.text[occurrence.start..occurrence.end];
    let Some(variable) = occurrence.variable else {
        return Err(Rejection::new(
            occurrence.start,
            format!(
                "`{name}` is not bound in this scope: it is a call without parentheses, or a macro's own variable"
            ),
            "place the cursor on the variable itself, or rename the function",
        ));
    };
    if name == new {
        return Err(Rejection::new(
            occurrence.start,
            "it has this name already",
            "choose another name",
        ));
    }
    let hidden = file.scopes.hidden_read(variable);
    let is_read = hidden.is_some() || file.scopes.all(variable).count() > 1;
    let unfit = match (name.starts_with('_'), new.starts_with('_'), is_read) {
        (true, false, false) => {
            Some("the variable is never read: the compiler would warn about an unused variable")
        }
        (false, true, true) => {
            Some("the variable is used: the compiler would warn about the leading underscore")
        }
        _ => None,
    };
    if let Some(reason) = unfit {
        let hint = "a leading underscore is for unused variables";
        return Err(Rejection::new(occurrence.start, reason, hint));
    }
    if let Some(hidden) = hidden {
        return Err(Rejection::new(
            hidden.start,
            hidden.reason,
            "change the code at that position by hand first",
        ));
    }
    let mut draft = Draft::new(file);
    for occurrence in file.scopes.all(variable) {
        draft.replace(
            occurrence.start,
            occurrence.end,
            vec![Piece::Variable(new.to_owned(), variable)],
        );
    }
    Ok(draft)
}

/// The variable under a point, or the only one that a selection binds or, failing that, reads.
pub(super) fn variable_at(
    file: &ParsedFile<'_>,
    place: Selection,
) -> Result<Occurrence, Rejection> {
    let missing = |reason: &str| {
        Rejection::new(
            place.start,
            reason,
            "give the variable's position: path:LINE:COLUMN",
        )
    };
    if place.start == place.end {
        if let Some(found) = file.scopes.at(place.start) {
            return Ok(*found);
        }
        if let Some(node) = file
            .root()
            .descendant_for_byte_range(place.start, place.start)
        {
            file.outside_quote(node)?;
        }
        return Err(missing("there is no variable here"));
    }
    let mut candidates: BTreeMap<(bool, u32), Occurrence> = BTreeMap::new();
    for occurrence in file.scopes.within(place.start, place.end) {
        if let Some(variable) = occurrence.variable {
            candidates
                .entry((!occurrence.binds, variable))
                .or_insert(*occurrence);
        }
    }
    let binding: Vec<Occurrence> = candidates
        .iter()
        .filter(|((reads, _), _)| !reads)
        .map(|(_, o)| *o)
        .collect();
    let candidates = if binding.is_empty() {
        candidates.into_values().collect()
    } else {
        binding
    };
    match candidates.as_slice() {
        [] => Err(missing("there is no variable here")),
        [only] => Ok(*only),
        several => {
            let names: Vec<String> = several
                .iter()
                .map(|o| {
                    format!(
                        "{} at {}",
                        &file.text[o.start..o.end],
                        position(file.text, o.start)
                    )
                })
                .collect();
            Err(missing(&format!(
                "there are several variables here: {}",
                names.join(", ")
            )))
        }
    }
}

/// Refuses what is no name of a variable.
pub(super) fn check_name(place: Selection, name: &str) -> Result<(), Rejection> {
    let unfit = unfit(name);
    let is_free = aiex_syntax::scope::is_variable(name) && !is_reserved(name);
    if unfit.is_none() && is_free {
        return Ok(());
    }
    Err(Rejection::new(
        place.start,
        match unfit {
            Some(reason) => format!("{name:?} is not a valid variable name: {reason}"),
            None => format!("{name:?} is not a valid variable name"),
        },
        "choose a name such as total_price that Elixir does not reserve",
    ))
}
