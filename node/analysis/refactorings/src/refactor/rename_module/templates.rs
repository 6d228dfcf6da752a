//! Template files of a renamed module: names in them follow the aliases of the module that renders them, and files that are
//! found by its name move with it.

use super::rewrite::{Rewrite, brought_after};
use super::{Renames, WHAT, leaf, renamed};
use crate::error::Error;
use crate::refactor::module_references::{last, names_in, names_in_template};
use crate::refactor::request::position;
use crate::refactor::template_files::embeds;
use crate::refactor::{Warning, Weight, text_of};
use aiex_graph::{CodeGraph, module_aliases, resolve_alias};
use aiex_reading::analyze_file;
use aiex_reading::module_facts::{Alias, Directive, FileAnalysis, ModuleInfo};
use aiex_syntax::names::underscore;
use aiex_syntax::source_provider::SourceText;
use aiex_syntax::splice::{Splice, apply};

/// The splices of one template, and the mentions left alone.
pub(super) fn rewrite(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    file: &FileAnalysis,
    renames: &Renames,
    in_texts: bool,
) -> Result<(Vec<Splice>, Vec<Warning>), Error> {
    let text = text_of(sources, &file.path)?;
    let (before, after) = match owner(graph, file) {
        Some(owner) => aliases(graph, sources, owner, renames)?,
        None => (Vec::new(), Vec::new()),
    };
    let mut splices = Vec::new();
    let mut warnings = Vec::new();
    let code = names_in_template(&file.path, &text);
    for range in &code {
        let written = text.get(range.clone()).unwrap_or_default();
        let full = resolve_alias(&before, written);
        let new = renamed(renames, &full);
        if resolve_alias(&after, written) == new {
            continue;
        }
        let short = after.iter().rev().find_map(|alias| {
            let rest = new.strip_prefix(&alias.full)?;
            (rest.is_empty() || rest.starts_with('.')).then(|| format!("{}{rest}", alias.short))
        });
        let ways = [short.filter(|_| written != full), Some(new.to_owned())];
        let way = ways
            .into_iter()
            .flatten()
            .find(|way| resolve_alias(&after, way) == new);
        let way = way.ok_or_else(|| {
            let place = format!("{}:{}", file.path, position(&text, range.start));
            refuse(
                "the last part of the new name already refers to another module in this template",
                place,
            )
        })?;
        splices.push(Splice::new(range.start, range.end, way));
    }
    let in_code = |at: usize| code.iter().any(|range| range.contains(&at));
    for (at, name) in names_in(&text).filter(|(at, _)| !in_code(*at)) {
        let Some(new) = renames.get(name) else {
            continue;
        };
        if in_texts {
            splices.push(Splice::new(at, at + name.len(), new));
        } else {
            warnings.push(Warning {
                weight: Weight::Text,
                path: file.path.clone(),
                line: text[..at].matches('\n').count() as u32 + 1,
                message: format!("a text mentions {name}; pass --mentions to update it too"),
            });
        }
    }
    splices.sort();
    Ok((splices, warnings))
}

/// The module that renders a template.
fn owner<'g>(
    graph: &'g CodeGraph,
    file: &FileAnalysis,
) -> Option<(&'g ModuleInfo, &'g FileAnalysis)> {
    graph.module(&file.chunks.first()?.module)
}

/// The aliases of a module before and after the rename.
fn aliases(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    (module, file): (&ModuleInfo, &FileAnalysis),
    renames: &Renames,
) -> Result<(Vec<Alias>, Vec<Alias>), Error> {
    let before = in_force(file, module, |used| graph.brought_aliases(used));
    let text = text_of(sources, &file.path)?;
    let splices = Rewrite::new(graph, file, &text, renames)?.splices()?;
    let text = apply(&text, &splices).unwrap_or_default();
    let changed = analyze_file(&file.path, &text);
    let name = renamed(renames, &module.name);
    let after = changed.modules.iter().find(|module| module.name == name);
    let after =
        after.map(|module| in_force(&changed, module, |used| brought_after(graph, renames, used)));
    Ok((before, after.unwrap_or_default()))
}

/// Those that `use` brings, then the module's own, which may go through them.
fn in_force(
    file: &FileAnalysis,
    module: &ModuleInfo,
    brought: impl Fn(&Directive) -> Vec<Alias>,
) -> Vec<Alias> {
    let brought = Vec::from_iter(module.uses.iter().flat_map(brought));
    let own = module_aliases(file, module).into_iter().map(|alias| Alias {
        full: resolve_alias(&brought, &alias.full),
        ..alias
    });
    brought.iter().cloned().chain(own).collect()
}

/// Where a template belongs afterwards, when it is found by the name of its module.
pub(super) fn new_path(
    graph: &CodeGraph,
    template: &FileAnalysis,
    renames: &Renames,
) -> Result<Option<String>, Error> {
    // The one template of a LiveView is found by name, whatever else the module embeds.
    let is_render = template.chunks.iter().any(|it| it.name == "render");
    let is_by_name = |(module, file): &(&ModuleInfo, &FileAnalysis)| {
        let stem = format!("{}.", underscore(last(&module.name)));
        !embeds(file) || is_render && leaf(&template.path).starts_with(&stem)
    };
    let Some((module, file)) = owner(graph, template).filter(is_by_name) else {
        return Ok(None);
    };
    let Some(new) = renames.get(&module.name) else {
        return Ok(None);
    };
    let path = template.path.as_str();
    let (folder, name) = path.rsplit_once('/').unwrap_or(("", path));
    let ending = name.split_once('.').map_or("", |(_, ending)| ending);
    let moved = match folder.rsplit_once("/templates/") {
        Some((root, below)) => {
            let old_name = underscore(&module.name);
            let above = old_name.strip_suffix(&format!("{below}_view"));
            let new_name = underscore(new);
            let new_below = above
                .and_then(|above| new_name.strip_prefix(above))
                .and_then(|name| name.strip_suffix("_view"));
            let new_below = new_below.ok_or_else(|| {
                refuse(
                    "this template is found by the name of its view",
                    path.to_owned(),
                )
            })?;
            format!("{root}/templates/{new_below}/{name}")
        }
        None => {
            let home = super::new_path(graph, &file.path, renames);
            let home = home.as_deref().unwrap_or(&file.path);
            let stem = underscore(last(new));
            format!(
                "{}{stem}.{ending}",
                home.strip_suffix(leaf(home)).unwrap_or_default()
            )
        }
    };
    if moved != path && graph.file(&moved).is_some() {
        let reason =
            format!("this template must be renamed with its module, but {moved} already exists");
        return Err(refuse(&reason, path.to_owned()));
    }
    Ok((moved != path).then_some(moved))
}

fn refuse(reason: &str, place: String) -> Error {
    Error::Refused {
        what: WHAT,
        reason: reason.to_owned(),
        place,
        hint: "choose another name, or change that code first",
    }
}
