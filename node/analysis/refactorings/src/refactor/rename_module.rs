//! Renames a module in the whole project: its definition, everything that names it, its test, and their files.

mod derived_names;
mod generated_modules;
mod mentions;
mod mix_tasks;
mod rewrite;
mod templates;

use super::controller_views::{self, CONTROLLER};
use super::markdown_references::{self, TextMention};
use super::module_references::names_in;
use super::template_files::embeds;
use super::{FileEdit, Plan, Splice, Warning, Weight, text_of};
use crate::error::Error;
use aiex_graph::module_path::{self, check_name};
use aiex_graph::{CodeGraph, Target};
use aiex_reading::module_facts::FileAnalysis;
use aiex_syntax::names::underscore;
use aiex_syntax::source_provider::SourceText;
use mix_tasks::RenamedTask;
use rewrite::Rewrite;
use std::collections::BTreeMap;

const WHAT: &str = "rename the module";
/// The name space of what `mix name` runs.
const TASKS: &str = "Mix.Tasks.";

/// Old and new full names of everything that changes its name.
pub(super) type Renames = BTreeMap<String, String>;

/// Plans the rename. Modules written inside the renamed one go with it; those that only share its name space stay.
///
/// # Errors
/// [`Error::UnknownModule`], [`Error::NewModule`], [`Error::Refused`], [`Error::BrokenFile`],
/// [`Error::MissingSource`].
pub(super) fn rename_module(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    target: &str,
    new: &str,
    in_texts: bool,
) -> Result<Plan, Error> {
    let old = resolve(graph, target)?;
    check_name(new)?;
    mix_tasks::check(graph, &old, new)?;
    let renames = renames(graph, sources, &old, new)?;
    let commands = RenamedTask::all(&renames);
    let mut plan = Plan::new(format!("rename {old} to {new}"));
    if let Some((module, file)) = graph.module(&old) {
        let told = commands.iter();
        let told = told.map(|it| it.announced(&file.path, module.span.start_line));
        plan.warnings.extend(told);
    }
    let mut kept = derived_names::keep(graph, sources, &renames)?;
    plan.warnings.append(&mut kept.warnings);
    for file in graph.files() {
        let text = text_of(sources, &file.path)?;
        let mut moved_to = if file.is_template() {
            templates::new_path(graph, file, &renames)?
        } else {
            new_path(graph, &file.path, &renames)
        };
        // A module and its templates find each other by their paths: they move together, or not at all.
        let is_bound =
            file.is_template() || file.modules.iter().any(|it| graph.renders_files(&it.name));
        if moved_to.is_some()
            && !is_bound
            && let Some(warning) = opened_by_path(graph, sources, &file.path)?
        {
            plan.warnings.push(warning);
            moved_to = None;
        }
        let named = |name: &String| text.contains(super::module_references::last(name));
        let joins = text.contains("Module.concat(") || text.contains("Module.safe_concat(");
        let is_run = commands.iter().any(|command| command.stands_in(&text));
        let options = kept.splices.remove(&file.path).unwrap_or_default();
        let is_named = is_run || joins || renames.keys().any(named);
        if moved_to.is_none() && !is_named && options.is_empty() {
            continue;
        }
        let (mut splices, warnings) = written(graph, sources, file, &renames, in_texts)?;
        splices.extend(options);
        plan.warnings
            .extend(kept_aliases(file, &splices, &old, new));
        plan.warnings.extend(warnings);
        for command in &commands {
            let followed = command.follow(&file.path, &text, in_texts);
            splices.extend(followed.splices);
            plan.warnings.extend(followed.warnings);
        }
        splices.sort();
        if !splices.is_empty() || moved_to.is_some() {
            plan.edits.push(FileEdit {
                moved_to,
                ..FileEdit::new(&file.path, &text, splices)
            });
        }
    }
    markdown_references::follow(&mut plan, sources, in_texts, |text| {
        in_document(&renames, &commands, text)
    });
    plan.warnings.extend(independent(graph, &old, &renames));
    Ok(plan)
}

/// What changes in one file, and what needs a look.
fn written(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    file: &FileAnalysis,
    renames: &Renames,
    in_texts: bool,
) -> Result<(Vec<Splice>, Vec<Warning>), Error> {
    if file.is_template() {
        return templates::rewrite(graph, sources, file, renames, in_texts);
    }
    let text = text_of(sources, &file.path)?;
    let rewrite = Rewrite::new(graph, file, &text, renames)?;
    let mut splices = rewrite.splices()?;
    let mut warnings = mentions::follow(&rewrite, &mut splices, in_texts);
    warnings.extend(mentions::of_running_parts(&rewrite));
    warnings.extend(mentions::of_computed_names(&rewrite));
    Ok((splices, warnings))
}

/// The names and commands in a text that is no code.
fn in_document(renames: &Renames, commands: &[RenamedTask], text: &str) -> Vec<TextMention> {
    let names = names_in(text).filter_map(|(at, name)| {
        let splice = Splice::new(at, at + name.len(), renames.get(name)?);
        let name = name.to_owned();
        Some(TextMention {
            name,
            splice,
            is_full: true,
        })
    });
    let mut found: Vec<TextMention> = names.collect();
    for command in commands {
        found.extend(command.in_document(text));
    }
    found.sort_by_key(|mention| mention.splice.start);
    found
}

fn resolve(graph: &CodeGraph, target: &str) -> Result<String, Error> {
    let unknown = |candidates| Error::UnknownModule {
        module: target.to_owned(),
        candidates,
    };
    match graph.resolve(target) {
        Ok(Target::Module { name }) => Ok(name),
        Ok(_) => Err(unknown(Vec::new())),
        Err(unresolved) => Err(unknown(unresolved.candidates)),
    }
}

/// The module and the views of a controller, what is written inside them, and the modules that test them.
fn renames(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    old: &str,
    new: &str,
) -> Result<Renames, Error> {
    let mut renames = views(graph, old, new)?;
    renames.insert(old.to_owned(), new.to_owned());
    for (old, new) in renames.clone() {
        renames.extend(belongings(graph, &old, &new));
    }
    for (old, new) in renames.clone() {
        let generated = generated_modules::below(graph, sources, &old)?.into_iter();
        renames.extend(generated.map(|it| (format!("{old}.{it}"), format!("{new}.{it}"))));
    }
    for name in renames.values() {
        if let Some((_, file)) = graph.module(name).filter(|_| !renames.contains_key(name)) {
            return Err(module_path::Error::ModuleExists {
                module: name.clone(),
                path: file.path.clone(),
            }
            .into());
        }
    }
    Ok(renames)
}

/// The views that Phoenix finds by the name of a controller.
fn views(graph: &CodeGraph, old: &str, new: &str) -> Result<Renames, Error> {
    let Some(stem) = controller_views::stem(graph, old) else {
        return Ok(Renames::new());
    };
    let views = controller_views::endings(graph, old)
        .into_iter()
        .filter_map(|ending| {
            let (module, file) = graph.module(&format!("{stem}{}", ending.suffix))?;
            Some((ending.suffix, module, file))
        });
    let renamed = views.map(|(kind, view, file)| {
        let whole = (stem == old).then_some(new);
        let stem = new
            .strip_suffix(CONTROLLER)
            .or(whole)
            .ok_or_else(|| Error::Refused {
                what: WHAT,
                reason: format!("Phoenix finds {} by the name of its controller", view.name),
                place: format!("{}:{}", file.path, view.span.start_line),
                hint: "choose a name that ends with Controller",
            })?;
        Ok((view.name.clone(), format!("{stem}{kind}")))
    });
    renamed.collect()
}

/// What is written inside a module, and the module that tests it.
fn belongings(graph: &CodeGraph, old: &str, new: &str) -> Renames {
    let mut renames = Renames::new();
    if let Some((outer, file)) = graph.module(old) {
        let inside = file.modules.iter().filter(|inner| {
            outer.span.start_byte < inner.span.start_byte
                && inner.span.end_byte <= outer.span.end_byte
        });
        for inner in inside {
            if let Some(rest) = inner
                .name
                .strip_prefix(old)
                .filter(|rest| rest.starts_with('.'))
            {
                renames.insert(inner.name.clone(), format!("{new}{rest}"));
            }
        }
    }
    let test = format!("{old}Test");
    if graph
        .module(&test)
        .is_some_and(|(_, file)| file.path.ends_with("_test.exs"))
    {
        let new_test = format!("{new}Test");
        renames.extend(belongings(graph, &test, &new_test));
        renames.insert(test, new_test);
    }
    renames
}

/// Modules below the old name that are written elsewhere.
fn independent(graph: &CodeGraph, old: &str, renames: &Renames) -> Vec<Warning> {
    let below = format!("{old}.");
    let modules = graph
        .modules()
        .filter(|(info, _)| info.name.starts_with(&below) && !renames.contains_key(&info.name));
    // Ecto knows a migration by its file.
    let modules = modules.filter(|(_, file)| !file.path.contains("/migrations/"));
    let warnings = modules.map(|(info, file)| Warning {
        weight: Weight::Chance,
        path: file.path.clone(),
        line: info.span.start_line,
        message: format!("{} is a separate module and keeps its name", info.name),
    });
    warnings.collect()
}

/// The place that names a file in a text, as `File.read!("lib/shop/cart.ex")` does: the file must stay there.
fn opened_by_path(
    graph: &CodeGraph,
    sources: &dyn SourceText,
    path: &str,
) -> Result<Option<Warning>, Error> {
    let end = format!("{}\"", leaf(path));
    for file in graph.files() {
        let text = text_of(sources, &file.path)?;
        let mut places = text.match_indices(&end);
        if let Some((at, _)) = places.find(|(at, _)| text[..*at].ends_with(['/', '"'])) {
            return Ok(Some(Warning {
                weight: Weight::Chance,
                path: file.path.clone(),
                line: text[..at].matches('\n').count() as u32 + 1,
                message: format!("this line may open the file {path}, so that file keeps its name"),
            }));
        }
    }
    Ok(None)
}

/// Where a file belongs afterwards, when its name follows the first module in it; `None` when it stays.
fn new_path(graph: &CodeGraph, path: &str, renames: &Renames) -> Option<String> {
    let file = graph.file(path)?;
    let main = file.modules.first()?;
    let new = renames.get(&main.name)?;
    let end = if path.ends_with("_test.exs") {
        ".exs"
    } else {
        ".ex"
    };
    let stem = path.strip_suffix(end)?;
    let (old_path, new_path) = (underscore(&main.name), underscore(new));
    let follows = |suffix: &str| {
        stem.strip_suffix(suffix)
            .filter(|root| root.is_empty() || root.ends_with('/'))
    };
    let (old_leaf, new_leaf) = (leaf(&old_path), leaf(&new_path));
    let moved = match follows(&old_path) {
        Some(root) => format!("{root}{new_path}{end}"),
        // `lib/shop_web/controllers/cart_controller.ex`: only the last part mirrors the name.
        None if old_path.strip_suffix(old_leaf) == new_path.strip_suffix(new_leaf) => {
            format!("{}{new_leaf}{end}", follows(old_leaf)?)
        }
        None => return None,
    };
    // Templates that are found from the file's folder would be lost.
    let loses = moved.strip_suffix(leaf(&moved)) != path.strip_suffix(leaf(path)) && embeds(file);
    (moved != path && !loses && graph.file(&moved).is_none()).then_some(moved)
}

fn leaf(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The full name after the rename.
pub(super) fn renamed<'n>(renames: &'n Renames, full: &'n str) -> &'n str {
    renames.get(full).map_or(full, String::as_str)
}

/// An alias in quoted code keeps its short name, for the modules that get it.
fn kept_aliases(file: &FileAnalysis, splices: &[Splice], old: &str, new: &str) -> Vec<Warning> {
    let brought = file
        .quoted
        .iter()
        .filter(|it| it.directive.module == old)
        .filter_map(|it| Some((it.directive.line, it.alias.as_ref()?)));
    brought
        .filter(|(_, short)| {
            splices
                .iter()
                .any(|it| it.text.contains(&format!("as: {short}")))
        })
        .map(|(line, short)| Warning {
            weight: Weight::Text,
            path: file.path.clone(),
            line,
            message: format!("modules that use this macro still call {new} by the alias {short}"),
        })
        .collect()
}
