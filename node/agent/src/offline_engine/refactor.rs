//! Refactors the project: plan from the graph, one all-or-nothing edit, verification, and everything back if that fails.

use super::answer_size::{ANSWER_BYTES_MAX, fitted};
use super::create_module::first_line;
use super::edits_as_byte_ranges;
use super::path_dependencies::{check_open, not_found};
use super::resumable_procedure::{Halt, Replay, ToolRequest, ToolResult};
use super::search_replace_edits::unique_edits;
use super::{EngineRefusal, IndexedSources, counted, roll_back_if_failed};
use aiex_analysis::SourceText;
use aiex_analysis::refactor::{FileEdit, Plan, Refactoring, Request, Warning, Weight, apply, plan};
use aiex_context::ProjectIndex;
use aiex_contract::UNCHANGED;
use aiex_session::line_diff;
use aiex_tool_calls::EditFiles;
use aiex_tool_calls::edit::with_ends_of;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

/// Places shown of one warning that can change what the program does; the rest is counted.
const PLACES_SHOWN_MAX: usize = 50;
/// The same for places that only read alike, and for texts.
const ALIKE_SHOWN_MAX: usize = 10;

/// Files of a plan that are listed; the rest is counted.
const FILES_SHOWN_MAX: usize = 2_000;
/// Places times bytes of one file, above which no search texts are made: each is looked for in the whole file.
const SEARCHED_BYTES_MAX: usize = 256 << 20;

/// The request behind the older task for functions.
pub(super) fn rename_function(target: &str, new_name: &str) -> Request {
    Request {
        operation: Refactoring::RenameFunction,
        target: target.to_owned(),
        name: new_name.to_owned(),
        mentions: false,
    }
}

pub(super) fn run(
    index: &ProjectIndex,
    request: &Request,
    dry_run: bool,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let sources = IndexedSources(index);
    check_open(index, &request.target)?;
    let mut plan = plan(index.graph(), &sources, request).map_err(|error| {
        if error.names_nothing() {
            not_found(index, error.to_string(), error.hint())
        } else {
            refused(error)
        }
    })?;
    let describe = |plan: &Plan| match request.operation.description().operands.reach_callers() {
        true => index.closed().noted(describe(plan)),
        false => describe(plan),
    };
    let unproved = |plan: &Plan| plan.unproved(index.graph(), &sources).map_err(refused);
    if dry_run {
        plan.warnings.extend(unproved(&plan)?);
    }
    let title = &plan.title;
    if plan.edits.is_empty() {
        return Ok(format!(
            "Nothing to change: {title}.\n\n{}",
            describe(&plan)
        ));
    }
    if dry_run {
        let (described, diff) = (describe(&plan), diff(&plan, &sources)?);
        let remark = format!(
            "Without --dry-run the whole change is made: {} in {}.",
            counted(plan.places(), "place"),
            counted(plan.edits.len(), "file")
        );
        let scripts = unsearched_scripts(&plan.claim(&sources).map_err(refused)?);
        let answer = format!("Would {title}:\n\n{described}{scripts}\n```diff\n{diff}```\n");
        return Ok(fitted(answer, &remark));
    }
    let edited = replay.try_call(EditFiles::NAME, || edit_request(&plan, &sources))?;
    if edited.was_refused() {
        let message = format!("nothing was changed: {}", first_line(&edited.output));
        let hint = if message.ends_with("in .aiex.toml") {
            "change .aiex.toml, or add --dry-run to see the change"
        } else {
            "if the files have changed meanwhile, run it again"
        };
        return Err(EngineRefusal::new(message, hint).into());
    }
    if let Some(rollback) = roll_back_if_failed(&edited, &originals(&plan, &sources), replay)? {
        return match without_read_variables(request, &plan, &edited) {
            Some(rest) if rollback.is_complete => run(index, &rest, dry_run, replay),
            _ if !rollback.is_complete => Ok(format!("{}\n{}", rollback.answer, describe(&plan))),
            _ if edited.failed_rung().is_some() => {
                Ok(rollback.answer + "To keep it and finish it by hand, add --keep-failed.\n")
            }
            _ => Ok(rollback.answer),
        };
    }
    if edited.output.starts_with(UNCHANGED) {
        return Ok(format!(
            "Nothing was changed: the project's formatter undoes the change ({title}).\n"
        ));
    }
    if edited.was_skipped("compile") {
        plan.warnings.extend(unproved(&plan)?);
    }
    Ok(outcome(request, &plan, &describe(&plan), &edited))
}

/// Scripts are searched by the verification, which a dry run lacks, for the public names that the claim removes.
fn unsearched_scripts(claim: &[String]) -> &'static str {
    let removes_name = |line: &String| {
        matches!(
            line.split_once(' '),
            Some(("-defmodule" | "-def" | "-defdelegate", _))
        )
    };
    if claim.iter().any(removes_name) {
        "\nScripts and deployment files were not searched for the old name; a run without --dry-run searches them.\n"
    } else {
        ""
    }
}

fn outcome(request: &Request, plan: &Plan, described: &str, edited: &ToolResult) -> String {
    let is_compiled = !edited.was_skipped("compile");
    let is_certain = plan
        .warnings
        .iter()
        .all(|warning| warning.weight != Weight::Code)
        && !edited.output.contains("check manually:");
    let mut done = format!(
        "{}: {}.\n\n{described}",
        if is_certain && is_compiled {
            "Done"
        } else {
            "Changed"
        },
        plan.title
    );
    if request.operation == Refactoring::UnderscoreUnused && !request.name.is_empty() {
        let kept = request.name.replace(',', "`, `");
        let _ = writeln!(done, "- kept `{kept}`, which a macro reads by name");
    }
    if !is_certain {
        done.push_str("\nCheck the places above: they may still use the old code, and passing tests do not rule that out.\n");
    }
    if !is_compiled {
        done.push_str("\nThe project was not compiled, and no test ran. Once it compiles, run `aiex verify changes`.\n");
    }
    done
}

fn edit_request(plan: &Plan, sources: &IndexedSources<'_>) -> Result<ToolRequest, EngineRefusal> {
    Ok(ToolRequest {
        text: format!(
            "To {}: {} in {}.\n",
            plan.title,
            counted(plan.places(), "place"),
            counted(plan.edits.len(), "file")
        ),
        arguments: json!({
            "files": recorded_files(plan, sources)?,
            "claim": plan.claim(sources).map_err(refused)?,
            "put_back": true,
        }),
    })
}

/// After a change that was put back: the same without the variables that the compiler missed, for a macro reads them.
fn without_read_variables(request: &Request, plan: &Plan, tried: &ToolResult) -> Option<Request> {
    let is_first = request.operation == Refactoring::UnderscoreUnused && request.name.is_empty();
    if !is_first || tried.failed_rung() != Some("compile") {
        return None;
    }
    // the compiler's words, without the diff above them
    let told = tried.output.rsplit("\ncompile ").next()?;
    let splices = plan.edits.iter().flat_map(|file| &file.splices);
    let renamed = splices.filter_map(|splice| splice.text.strip_prefix('_'));
    let is_missed = |name: &&str| {
        [format!("\"{name}\""), format!(" {name}/0")]
            .iter()
            .any(|words| told.contains(words))
    };
    let missed: BTreeSet<&str> = renamed.filter(is_missed).collect();
    let name = missed.into_iter().collect::<Vec<_>>().join(",");
    let rest = Request {
        name,
        ..request.clone()
    };
    (!rest.name.is_empty()).then_some(rest)
}

fn files(plan: &Plan, sources: &IndexedSources<'_>) -> Result<Vec<Value>, EngineRefusal> {
    let mut files = Vec::with_capacity(plan.edits.len());
    for file in &plan.edits {
        let (before, after) = before_and_after(file, sources)?;
        if file.is_new() {
            files.push(json!({ "path": file.path, "content": after }));
        } else if let Some(new_path) = &file.moved_to {
            files.push(
                json!({ "path": file.path, "delete": true, "expected_hash": file.before_hash }),
            );
            files.push(json!({ "path": new_path, "content": after }));
        } else {
            let edits = unique_edits(&before, &file.splices);
            files.push(
                json!({ "path": file.path, "edits": edits, "expected_hash": file.before_hash }),
            );
        }
    }
    Ok(files)
}

fn refused(error: aiex_analysis::refactor::Error) -> EngineRefusal {
    EngineRefusal::new(error.to_string(), error.hint())
}

/// The files of a call, which the session keeps: with places for texts where those are too large to be written out.
fn recorded_files(plan: &Plan, sources: &IndexedSources<'_>) -> Result<Vec<Value>, EngineRefusal> {
    let is_costly = |file: &FileEdit| {
        let bytes = sources.text(&file.path).map_or(0, |text| text.len());
        file.splices.len() * bytes > SEARCHED_BYTES_MAX
    };
    if plan.edits.iter().any(is_costly) {
        return by_place(plan, sources);
    }
    let files = files(plan, sources)?;
    match edits_as_byte_ranges::fit(&files) {
        true => Ok(files),
        false => by_place(plan, sources),
    }
}

fn by_place(plan: &Plan, sources: &IndexedSources<'_>) -> Result<Vec<Value>, EngineRefusal> {
    let mut files = Vec::with_capacity(plan.edits.len());
    for file in &plan.edits {
        if file.is_new() {
            let (_, text) = before_and_after(file, sources)?;
            files.push(json!({ "path": file.path, "content": text }));
            continue;
        }
        let (hash, places) = (
            &file.before_hash,
            edits_as_byte_ranges::places(&file.splices),
        );
        if let Some(new_path) = &file.moved_to {
            files.push(json!({ "path": file.path, "delete": true, "expected_hash": hash }));
            files.push(json!({ "path": new_path, "from": file.path, "places": places, "expected_hash": hash }));
        } else {
            files.push(json!({ "path": file.path, "places": places, "expected_hash": hash }));
        }
    }
    Ok(files)
}

/// The diff, as far as an answer can show it.
fn diff(plan: &Plan, sources: &IndexedSources<'_>) -> Result<String, EngineRefusal> {
    let mut diffs = String::new();
    for file in &plan.edits {
        let (before, after) = before_and_after(file, sources)?;
        let before = (!file.is_new()).then_some(before.as_str());
        diffs.push_str(&line_diff(&file.path, before, Some(&after)).unified);
        if diffs.len() > ANSWER_BYTES_MAX {
            break;
        }
    }
    Ok(diffs)
}

fn before_and_after(
    file: &FileEdit,
    sources: &IndexedSources<'_>,
) -> Result<(String, String), EngineRefusal> {
    if file.is_new() {
        let text = apply("", &file.splices).unwrap_or_default();
        let origin = file.made_from.as_ref().and_then(|path| sources.text(path));
        let text = origin.map_or(text.clone(), |origin| with_ends_of(&origin, &text));
        return Ok((String::new(), text));
    }
    let before = sources.text(&file.path).ok_or_else(|| {
        EngineRefusal::new(
            format!("{} is missing from the node's index", file.path),
            "run the command again, which uploads the file",
        )
    })?;
    let after = apply(&before, &file.splices).ok_or_else(|| {
        EngineRefusal::new(
            format!("{} changed after the refactoring was planned", file.path),
            "run it again",
        )
    })?;
    let after = with_ends_of(&before, &after);
    Ok((before.into_owned(), after))
}

/// The files as they were; a moved one is gone from its new place, and a new one altogether.
fn originals(plan: &Plan, sources: &IndexedSources<'_>) -> Vec<Value> {
    let mut files = Vec::with_capacity(plan.edits.len());
    for edit in &plan.edits {
        if edit.is_new() {
            files.push(json!({ "path": edit.path, "delete": true }));
        } else if let Some(text) = sources.text(&edit.path) {
            files.push(json!({ "path": edit.path, "content": text }));
        }
        if let Some(new_path) = &edit.moved_to {
            files.push(json!({ "path": new_path, "delete": true }));
        }
    }
    files
}

fn describe(plan: &Plan) -> String {
    let mut text = String::new();
    for file in plan.edits.iter().take(FILES_SHOWN_MAX) {
        if file.is_new() {
            let _ = writeln!(text, "- {}: new", file.path);
            continue;
        }
        let places = match file.splices.len() {
            1 => "1 place".to_owned(),
            many => format!("{many} places"),
        };
        let moved = file
            .moved_to
            .as_ref()
            .map_or_else(String::new, |path| format!(", moves to {path}"));
        let _ = writeln!(text, "- {}: {places}{moved}", file.path);
    }
    if let more @ 1.. = plan.edits.len().saturating_sub(FILES_SHOWN_MAX) {
        let _ = writeln!(text, "- and {}", counted(more, "more file"));
    }
    for (weight, message, places) in warned(&plan.warnings) {
        let most = match weight {
            Weight::Code => PLACES_SHOWN_MAX,
            Weight::Chance | Weight::Text => ALIKE_SHOWN_MAX,
        };
        let shown = places.iter().take(most).map(String::as_str);
        let shown = shown.collect::<Vec<_>>().join(", ");
        let more = match places.len().saturating_sub(most) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let _ = writeln!(text, "- check {shown}{more} manually: {message}");
    }
    text
}

/// The places of each warning; what can change the program comes first.
fn warned(warnings: &[Warning]) -> Vec<(Weight, &str, Vec<String>)> {
    let mut grouped: Vec<(Weight, &str, Vec<String>)> = Vec::new();
    let mut groups = BTreeMap::new();
    for warning in warnings {
        let (weight, message) = (warning.weight, warning.message.as_str());
        let group = *groups.entry((weight, message)).or_insert_with(|| {
            grouped.push((weight, message, Vec::new()));
            grouped.len() - 1
        });
        grouped[group]
            .2
            .push(format!("{}:{}", warning.path, warning.line));
    }
    grouped.sort_by_key(|(weight, ..)| *weight);
    grouped
}

#[cfg(test)]
mod tests {
    use super::*;

    fn warning(weight: Weight, line: u32, message: &str) -> Warning {
        Warning {
            weight,
            path: "a.ex".to_owned(),
            line,
            message: message.to_owned(),
        }
    }

    #[test]
    fn places_that_matter_are_told_first_and_all_of_them() {
        let chances = (1..=12).map(|line| warning(Weight::Chance, line, "many"));
        let mut warnings: Vec<Warning> = chances.collect();
        warnings.extend((20..=27).map(|line| warning(Weight::Code, line, "many")));
        warnings.push(warning(Weight::Text, 30, "a text"));
        let plan = Plan {
            title: String::new(),
            edits: Vec::new(),
            warnings,
        };
        let lines = |lines: std::ops::RangeInclusive<u32>| {
            let places: Vec<String> = lines.map(|line| format!("a.ex:{line}")).collect();
            places.join(", ")
        };
        let expected = format!(
            "- check {} manually: many\n- check {} and 2 more manually: many\n- check a.ex:30 manually: a text\n",
            lines(20..=27),
            lines(1..=10)
        );
        assert_eq!(describe(&plan), expected);
    }
}
