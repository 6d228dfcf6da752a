//! The places of one file that name a renamed module, written anew.

use super::{Renames, renamed};
use crate::error::Error;
use crate::refactor::module_references::{
    AliasInForce, ModuleReferences, Name, ReferenceKind, last,
};
use crate::refactor::parsed;
use crate::refactor::request::position;
use aiex_graph::CodeGraph;
use aiex_reading::analyze_file;
use aiex_reading::module_facts::{Alias, Directive, FileAnalysis};
use aiex_syntax::splice::{Splice, apply};
use tree_sitter::Tree;

/// The part of a name behind `outer`.
fn below<'n>(name: &'n str, outer: &str) -> Option<&'n str> {
    name.strip_prefix(outer)?.strip_prefix('.')
}

/// What a `use` of the changed text brings; the graph has the old names.
pub(super) fn brought_after(graph: &CodeGraph, renames: &Renames, used: &Directive) -> Vec<Alias> {
    let old = renames
        .iter()
        .find(|(_, new)| **new == used.module)
        .map_or(&used.module, |(old, _)| old);
    let mut aliases = graph.brought_aliases(&Directive {
        module: old.clone(),
        ..used.clone()
    });
    for alias in &mut aliases {
        alias.full = renamed(renames, &alias.full).to_owned();
    }
    aliases
}

/// One file and the names that change.
pub(super) struct Rewrite<'a> {
    graph: &'a CodeGraph,
    pub(super) file: &'a FileAnalysis,
    pub(super) text: &'a str,
    pub(super) tree: Tree,
    pub(super) names: ModuleReferences,
    pub(super) renames: &'a Renames,
}

impl<'a> Rewrite<'a> {
    /// Reads a file. [`Error::BrokenFile`] when it does not parse: places in it could be missed.
    pub(super) fn new(
        graph: &'a CodeGraph,
        file: &'a FileAnalysis,
        text: &'a str,
        renames: &'a Renames,
    ) -> Result<Self, Error> {
        let tree = parsed(&file.path, text)?;
        let names = ModuleReferences::in_graph(graph, tree.root_node(), text, file);
        Ok(Self {
            graph,
            file,
            text,
            tree,
            names,
            renames,
        })
    }

    /// The splices of all code. Tried with the new short names first, then with the old ones kept by `as:`.
    pub(super) fn splices(&self) -> Result<Vec<Splice>, Error> {
        let names = &self.names;
        let touched = names
            .found
            .iter()
            .map(|name| &name.full)
            .chain(names.spelled.iter().map(|name| &name.full))
            .any(|full| self.renames.contains_key(full));
        if !touched {
            return Ok(Vec::new());
        }
        if let Some(name) = names.found.iter().find(|name| self.leaves_its_scope(name)) {
            let reason = format!(
                "this route's `scope` prefixes the module name with {}, and the new name is outside that namespace",
                name.scope
            );
            return Err(self.refuse(name.start, reason));
        }
        let expected = names.meant(|full| renamed(self.renames, full).to_owned());
        for keep_short in [false, true] {
            let splices = self.written(keep_short)?;
            if self.means(&splices, &expected) {
                return Ok(splices);
            }
        }
        let first = names
            .found
            .iter()
            .find(|name| self.renames.contains_key(&name.full));
        Err(self.refuse(
            first.map_or(0, |name| name.start),
            "the last part of the new name already refers to another module in this file"
                .to_owned(),
        ))
    }

    /// Whether a route could not name its handler any more.
    fn leaves_its_scope(&self, name: &Name) -> bool {
        let new = renamed(self.renames, &name.full);
        new != name.full && !name.scope.is_empty() && below(new, &name.scope).is_none()
    }

    /// Whether the text after the splices names exactly the expected modules.
    fn means(&self, splices: &[Splice], expected: &[String]) -> bool {
        let Some(after) = apply(self.text, splices) else {
            return false;
        };
        let file = analyze_file(&self.file.path, &after);
        let brought = |used: &Directive| brought_after(self.graph, self.renames, used);
        parsed(&self.file.path, &after).is_ok_and(|tree| {
            ModuleReferences::with_brought(tree.root_node(), &after, &file, &brought)
                .meant(str::to_owned)
                == expected
        })
    }

    fn written(&self, keep_short: bool) -> Result<Vec<Splice>, Error> {
        let names = &self.names;
        let mut splices = Vec::new();
        for name in &names.found {
            let text = match name.role {
                ReferenceKind::Definition => self.definition(name)?,
                ReferenceKind::Use => self.through(name, keep_short),
                ReferenceKind::Alias(index) => {
                    let target = self.through(name, keep_short);
                    let alias = names.aliases.get(index);
                    let kept = alias.filter(|alias| !alias.named && self.keeps(alias, keep_short));
                    match kept.filter(|alias| last(&target) != alias.short) {
                        Some(alias) => format!("{target}, as: {}", alias.short),
                        None => target,
                    }
                }
                ReferenceKind::Member(_) | ReferenceKind::Prefix | ReferenceKind::Part => continue,
            };
            splices.push(Splice::new(name.start, name.end, text));
        }
        splices.extend(self.spelled());
        self.groups(keep_short, &mut splices);
        splices.retain(|splice| {
            self.text.get(splice.start as usize..splice.end as usize) != Some(splice.text.as_str())
        });
        splices.sort();
        Ok(splices)
    }

    /// Names in atoms and in `Module.concat`; those whose parts go through a renamed alias are written whole.
    fn spelled(&self) -> impl Iterator<Item = Splice> {
        let names = &self.names;
        names.spelled.iter().filter_map(|spelled| {
            let mut parts = names.found.iter().filter(|name| {
                name.role == ReferenceKind::Part
                    && (spelled.start..spelled.end).contains(&name.start)
            });
            let loses_alias = parts.any(|part| {
                let alias = part.through.and_then(|index| names.aliases.get(index));
                alias.is_some_and(|alias| self.renames.contains_key(&alias.full))
            });
            let changes = loses_alias || self.renames.contains_key(&spelled.full);
            let new = renamed(self.renames, &spelled.full);
            let (start, end, text) = changes.then(|| spelled.written(new, loses_alias))?;
            Some(Splice::new(start, end, text))
        })
    }

    /// `defmodule` takes the part of its name that the module around it does not give.
    fn definition(&self, name: &Name) -> Result<String, Error> {
        let new = renamed(self.renames, &name.full);
        if new == name.full {
            return Ok(self
                .text
                .get(name.start..name.end)
                .unwrap_or_default()
                .to_owned());
        }
        let outer = renamed(self.renames, &name.inside);
        if outer.is_empty() {
            return Ok(new.to_owned());
        }
        below(new, outer).map(str::to_owned).ok_or_else(|| {
            self.refuse(
                name.start,
                format!(
                    "it is nested inside {}, so its new name must begin with {outer}",
                    name.inside
                ),
            )
        })
    }

    fn keeps(&self, alias: &AliasInForce, keep_short: bool) -> bool {
        // The alias of a nested module always follows its name.
        let is_written = alias.statement != (0, 0);
        is_written && (keep_short || alias.quoted || alias.kept)
    }

    /// The short name an alias gives afterwards.
    fn short(&self, alias: &AliasInForce, keep_short: bool) -> String {
        let new = renamed(self.renames, &alias.full);
        if alias.named || new == alias.full || self.keeps(alias, keep_short) {
            alias.short.clone()
        } else {
            last(new).to_owned()
        }
    }

    /// How a module is written: through the alias that was used, if that still leads there.
    fn through(&self, name: &Name, keep_short: bool) -> String {
        let written = self.text.get(name.start..name.end).unwrap_or_default();
        let new = renamed(self.renames, &name.full);
        if let Some(rest) = below(new, &name.scope).filter(|_| !name.scope.is_empty()) {
            return if new == name.full { written } else { rest }.to_owned();
        }
        if written.starts_with("__MODULE__") {
            let inside = renamed(self.renames, &name.inside);
            let below = new
                .strip_prefix(inside)
                .filter(|rest| rest.starts_with('.'));
            return below.map_or_else(|| new.to_owned(), |rest| format!("__MODULE__{rest}"));
        }
        let Some(alias) = name.through.and_then(|index| self.names.aliases.get(index)) else {
            return if new == name.full {
                written.to_owned()
            } else {
                new.to_owned()
            };
        };
        let target = renamed(self.renames, &alias.full);
        let short = self.short(alias, keep_short);
        match new.strip_prefix(target) {
            Some(rest) if rest.is_empty() || rest.starts_with('.') => format!("{short}{rest}"),
            _ => new.to_owned(),
        }
    }

    /// `alias Prefix.{A, B}`: members that leave the prefix get a statement of their own.
    fn groups(&self, keep_short: bool, splices: &mut Vec<Splice>) {
        let names = &self.names;
        for prefix in names
            .found
            .iter()
            .filter(|name| name.role == ReferenceKind::Prefix)
        {
            let members: Vec<(&Name, &AliasInForce)> = names
                .found
                .iter()
                .filter_map(|name| match name.role {
                    ReferenceKind::Member(index) => Some((name, names.aliases.get(index)?)),
                    _ => None,
                })
                .filter(|(_, alias)| (alias.statement.0..alias.statement.1).contains(&prefix.start))
                .collect();
            if members
                .iter()
                .any(|(name, _)| renamed(self.renames, &name.full) != name.full)
            {
                self.group(prefix, &members, keep_short, splices);
            }
        }
    }

    fn group(
        &self,
        prefix: &Name,
        members: &[(&Name, &AliasInForce)],
        keep_short: bool,
        splices: &mut Vec<Splice>,
    ) {
        // The part between the braces, when the member can stay there.
        let below = |(name, alias): &(&Name, &AliasInForce), outer: &str| {
            let new = renamed(self.renames, &name.full);
            let rest = new
                .strip_prefix(outer)
                .and_then(|rest| rest.strip_prefix('.'));
            rest.filter(|_| !self.keeps(alias, keep_short) || last(new) == alias.short)
                .map(str::to_owned)
        };
        let written = self.text.get(prefix.start..prefix.end).unwrap_or_default();
        let new_prefix = renamed(self.renames, &prefix.full);
        for (outer, shown) in [(prefix.full.as_str(), written), (new_prefix, new_prefix)] {
            let inside: Vec<Option<String>> =
                members.iter().map(|member| below(member, outer)).collect();
            if inside.iter().all(Option::is_some) {
                splices.push(Splice::new(prefix.start, prefix.end, shown));
                let texts = members.iter().zip(inside.into_iter().flatten());
                splices
                    .extend(texts.map(|((name, _), text)| Splice::new(name.start, name.end, text)));
                return;
            }
        }
        let Some((start, end)) = members.first().map(|(_, alias)| alias.statement) else {
            return;
        };
        // A comment between the braces would be lost; without the change the proof fails and says so.
        if self.text[start..end].contains('#') {
            return;
        }
        let staying: Vec<String> = members
            .iter()
            .filter_map(|member| below(member, &prefix.full))
            .collect();
        let mut statements = match staying.as_slice() {
            [] => Vec::new(),
            [only] => vec![format!("alias {written}.{only}")],
            several => vec![format!("alias {written}.{{{}}}", several.join(", "))],
        };
        for (name, alias) in members
            .iter()
            .filter(|member| below(member, &prefix.full).is_none())
        {
            let new = renamed(self.renames, &name.full);
            let short = self.short(alias, keep_short);
            let named = if short == last(new) {
                String::new()
            } else {
                format!(", as: {short}")
            };
            let kept = if alias.kept { ", warn: false" } else { "" };
            statements.push(format!("alias {new}{named}{kept}"));
        }
        let column = start - self.text[..start].rfind('\n').map_or(0, |at| at + 1);
        splices.push(Splice::new(
            start,
            end,
            statements.join(&format!("\n{}", " ".repeat(column))),
        ));
    }

    pub(super) fn refuse(&self, at: usize, reason: String) -> Error {
        Error::Refused {
            what: super::WHAT,
            reason,
            place: format!("{}:{}", self.file.path, position(self.text, at)),
            hint: "choose another name, or change that code first",
        }
    }
}
