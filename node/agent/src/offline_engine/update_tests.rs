//! Recorded tests after a change: each recorded call is made again, and tests get the values of functions that were
//! changed. What changed though nobody touched the function is shown and left for a person, unless all are wanted.

use super::create_module::first_line;
use super::create_tests::{module_of, report_of};
use super::resumable_procedure::{Halt, Replay, ToolRequest};
use super::{EngineRefusal, IndexedSources, counted};
use aiex_analysis::measurement::application;
use aiex_analysis::refactor::apply;
use aiex_analysis::test_gen::{
    Comparison, Today, agreed, compare, probe_script, read_observations, recorded, trial,
    updated_examples, updates,
};
use aiex_context::ProjectIndex;
use aiex_session::line_diff;
use aiex_tool_calls::edit::with_ends_of;
use aiex_tool_calls::{EditFiles, RunTests};
use serde_json::json;
use std::fmt::Write as _;

/// The name that asks for all values.
const ALL: &str = "all";
/// Name of the probing file in the copy of the project.
const PROBE_FILE: &str = "test/aiex_recorded_test.exs";
/// Values that the report shows of each kind; more are counted.
const SHOWN_MAX: usize = 20;

pub(super) fn run(
    index: &ProjectIndex,
    target: &str,
    extent: &str,
    dry_run: bool,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let (graph, sources) = (index.graph(), IndexedSources(index));
    let module = module_of(index, target)?;
    let recorded = recorded(graph, &sources, &module);
    let Some(first) = recorded.first() else {
        return Ok(format!(
            "No test has recorded a value of `{module}`; nothing to update.\n`aiex create tests {module}` writes tests that do.\n"
        ));
    };
    let path = format!("{}{PROBE_FILE}", application(&first.path));
    let script = || probe_script(&trial(&module, &path, &recorded));
    let probed = replay.call(RunTests::NAME, || ToolRequest {
        text: format!(
            "Repeating {} recorded calls of `{module}` in a copy of the project.\n",
            recorded.len()
        ),
        arguments: json!({ "path": path, "content": script(), "seeds": [0] }),
    })?;
    let mut seen = read_observations(&report_of(&probed)?.printed);
    let all = extent == ALL;
    let compared = compare(graph, &sources, &module, recorded.clone(), &seen);
    let mut caveat = String::new();
    if compared
        .iter()
        .any(|it| it.today == Today::Changed || (all && it.today == Today::Disturbed))
    {
        let probed = replay.call(RunTests::NAME, || ToolRequest {
            text: "Repeating them with a simulated different machine and date.\n".to_owned(),
                arguments: json!({ "path": path, "content": script(), "seeds": [0, 0], "elsewhere": true }), })?;
        let repeated = report_of(&probed)?;
        if let Some(reason) = &repeated.nowhere_else {
            caveat = format!(
                "\nThe calls ran only in this environment, so new values may depend on its paths or clock: the run in a different environment failed ({reason}).\n"
            );
        }
        seen = agreed(seen, &read_observations(&repeated.printed_elsewhere));
    }
    let compared = compare(graph, &sources, &module, recorded, &seen);
    let report = report(&module, &compared, all, dry_run) + &caveat;
    let mut files = Vec::new();
    let mut diff = String::new();
    for (path, after) in updated_files(index, &module, &compared, all)? {
        diff.push_str(&line_diff(&path, index.source(&path).as_deref(), Some(&after)).unified);
        files.push(json!({ "path": path, "content": after }));
    }
    if files.is_empty() {
        return Ok(report);
    }
    if dry_run {
        return Ok(format!("{report}\n```diff\n{diff}```\n"));
    }
    let edited = replay.call(EditFiles::NAME, || ToolRequest {
        text: format!(
            "Writing the current values to {}.\n",
            counted(files.len(), "file")
        ),
        // what is written was just seen, and tests that are left for a person still fail
        arguments: json!({ "files": files, "verify": false }),
    })?;
    if edited.is_error {
        return Err(EngineRefusal::new(
            format!("nothing was changed: {}", first_line(&edited.output)),
            "if the files have changed meanwhile, run it again",
        )
        .into());
    }
    Ok(report)
}

/// Paths and new texts: of the tests, and of the module where its documentation shows the same calls.
fn updated_files(
    index: &ProjectIndex,
    module: &str,
    compared: &[Comparison],
    all: bool,
) -> Result<Vec<(String, String)>, EngineRefusal> {
    let mut files = Vec::new();
    if let Some((_, file)) = index.graph().module(module) {
        let before = index.source(&file.path).unwrap_or_default();
        let after = updated_examples(&before, module, compared, all);
        if *after != *before {
            files.push((file.path.clone(), after));
        }
    }
    for (path, splices) in updates(compared, all) {
        let before = index.source(&path).unwrap_or_default();
        let after = apply(&before, &splices).ok_or_else(|| {
            EngineRefusal::new(format!("{path} changed after it was read"), "run it again")
        })?;
        files.push((path, with_ends_of(&before, &after)));
    }
    Ok(files)
}

fn report(module: &str, compared: &[Comparison], all: bool, dry_run: bool) -> String {
    let updated = if dry_run { "Would update" } else { "Updated" };
    let of = |today: Today| compared.iter().filter(move |it| it.today == today);
    let (same, changed) = (of(Today::Same).count(), of(Today::Changed).count());
    let mut text = format!(
        "{same} of {} recorded values of `{module}` still match.\n",
        compared.len()
    );
    if changed > 0 {
        let _ = writeln!(text, "\n{updated}, as their functions were changed:");
        list(&mut text, of(Today::Changed));
    }
    if of(Today::Disturbed).next().is_some() {
        let heading = match all {
            true => format!("{updated}, though no change to the tested functions was detected:"),
            false => "Not updated: these functions return new values, but no change to them was detected; something they call may have changed. Is that intended?".to_owned(),
        };
        let _ = writeln!(text, "\n{heading}");
        list(&mut text, of(Today::Disturbed));
        if !all {
            let _ = writeln!(text, "\n`aiex update tests {module} --all` records them.");
        }
    }
    if of(Today::Lost).next().is_some() {
        let _ = writeln!(
            text,
            "\nNot updated, because the new result cannot be recorded:"
        );
        list(&mut text, of(Today::Lost));
    }
    text
}

fn list<'a>(text: &mut String, compared: impl Iterator<Item = &'a Comparison>) {
    let mut more = 0;
    for (number, it) in compared.enumerate() {
        if number >= SHOWN_MAX {
            more += 1;
            continue;
        }
        let (recorded, was) = (&it.recorded, it.was());
        let (path, line, call) = (&recorded.path, recorded.line, &recorded.call);
        let _ = writeln!(
            text,
            "- {path}:{line} `{call}`: was {was}, now {}",
            it.gives
        );
    }
    if more > 0 {
        let _ = writeln!(text, "- and {more} more");
    }
}
