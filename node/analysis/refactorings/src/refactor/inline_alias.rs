//! Writes a module in full wherever an alias stood for it, and removes the alias.

use super::checked_rewrite::{Draft, Piece};
use super::module_references::{AliasInForce, ModuleReferences, Name, ReferenceKind};
use super::parsed_file::{ParsedFile, Rejection};
use super::request::Selection;
use aiex_syntax::{alias_text, named_children};

pub(super) fn inline_alias<'a>(
    file: &'a ParsedFile<'a>,
    place: Selection,
) -> Result<Draft<'a>, Rejection> {
    let names = ModuleReferences::read(file.path, file.text);
    let (index, statement) = alias_at(&names, place)?;
    if statement.quoted {
        let hint = "keep the alias; modules that use the macro may need it";
        return Err(Rejection::new(
            place.start,
            "the alias is in quoted code, which runs where the macro is expanded",
            hint,
        ));
    }
    if statement.kept {
        let hint = "keep the alias, or remove it by hand when nothing needs it";
        return Err(Rejection::new(
            place.start,
            "`warn: false` suggests that it has a hidden use",
            hint,
        ));
    }
    if file.runs_examples() {
        let hint = "keep the alias, or write the full module names in the doctests";
        return Err(Rejection::new(
            place.start,
            "examples that `doctest` runs here may need it",
            hint,
        ));
    }
    let mut draft = Draft::new(file);
    for name in names
        .found
        .iter()
        .filter(|name| name.through == Some(index))
    {
        draft.replace(name.start, name.end, vec![Piece::Text(name.full.clone())]);
    }
    let entry = names
        .found
        .iter()
        .find(|name| matches!(name.role, ReferenceKind::Alias(at) | ReferenceKind::Member(at) if at == index));
    if let Some(entry) = entry {
        remove(file, &mut draft, entry, statement);
    }
    let mut modules = names.meant(str::to_owned);
    if let Some(at) = modules.iter().position(|module| *module == statement.full) {
        modules.remove(at);
    }
    draft.expect_modules(modules);
    Ok(draft)
}

/// The alias whose statement, or whose name between braces, is selected.
fn alias_at(
    names: &ModuleReferences,
    place: Selection,
) -> Result<(usize, &AliasInForce), Rejection> {
    let touches =
        |(start, end): (usize, usize)| start <= place.end && place.start < end.max(start + 1);
    let candidates = names.found.iter().filter_map(|name| match name.role {
        ReferenceKind::Alias(index) => {
            Some((index, names.aliases.get(index)?)).filter(|(_, alias)| touches(alias.statement))
        }
        ReferenceKind::Member(index) if touches((name.start, name.end)) => {
            Some((index, names.aliases.get(index)?))
        }
        _ => None,
    });
    match candidates.collect::<Vec<_>>().as_slice() {
        [only] => Ok(*only),
        [] => Err(Rejection::new(
            place.start,
            "there is no alias here",
            "name the line of the alias: path:LINE",
        )),
        _ => Err(Rejection::new(
            place.start,
            "there are several aliases here",
            "add the column: path:LINE:COLUMN",
        )),
    }
}

/// Takes one alias away: its statement, or its name out of the braces.
fn remove(file: &ParsedFile<'_>, draft: &mut Draft<'_>, entry: &Name, alias: &AliasInForce) {
    let node = file
        .root()
        .named_descendant_for_byte_range(entry.start, entry.end);
    let members = node
        .and_then(|node| node.parent())
        .filter(|_| alias.grouped)
        .map(named_children)
        .unwrap_or_default();
    let at = members
        .iter()
        .position(|member| member.start_byte() == entry.start);
    let neighbour = |offset: usize| members.get(offset);
    match at {
        // `Shop.{Cart}` keeps no braces for one name.
        Some(at)
            if members.len() == 2
                && !file.text[alias.statement.0..alias.statement.1].contains('#') =>
        {
            let (Some(other), Some(group)) =
                (neighbour(1 - at), node.and_then(|node| node.parent()))
            else {
                return;
            };
            draft.replace(
                group.start_byte(),
                group.end_byte(),
                vec![Piece::Text(alias_text(file.slice(*other)))],
            );
        }
        Some(at) if members.len() > 1 => {
            let next = neighbour(at + 1).map(|next| (entry.start, next.start_byte()));
            let range =
                next.or_else(|| Some((neighbour(at.checked_sub(1)?)?.end_byte(), entry.end)));
            let (start, end) = range.unwrap_or((entry.start, entry.end));
            draft.replace(start, end, Vec::new());
        }
        _ => {
            let statement = file
                .root()
                .named_descendant_for_byte_range(alias.statement.0, alias.statement.1);
            let (start, end) =
                statement.map_or(alias.statement, |statement| file.lines_of(statement));
            draft.replace(start, end, Vec::new());
        }
    }
}
