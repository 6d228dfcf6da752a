//! The part of a review that runs the project's code: the verdict, and which changed lines the affected tests run.

use super::report::ChangesReport;
use crate::code_graph::{build_facts, graph_of};
use crate::commands::test_measurement::measure;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::runtime::to_end;
use crate::single_calls::with_offers;
use aiex_analysis::measurement::{
    Coverage, Measurement, MeasurementRequest, application, nearest_and_further_test_files,
};
use aiex_analysis::{CodeGraph, Target};
use aiex_contract::Verdict;
use aiex_executor::compiler_facts::recorded_tests;
use aiex_executor::tool_host::ToolHost;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::Verify;
use aiex_tools::{BaseTree, BuildFacts, FileChange, VerdictPurpose, VerdictRequest};
use similar::{ChangeTag, TextDiff};
use std::collections::{BTreeMap, BTreeSet};

pub(super) fn run(
    invocation: &Invocation,
    workplace: &Workplace,
    changes: &[FileChange],
    present: &BTreeMap<String, String>,
    base: BaseTree,
    report: &mut ChangesReport,
) -> Result<(), Error> {
    if let Some(reason) = workplace.limits().refusal(Verify::NAME) {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            reason,
            "review without tests: --no-tests",
        ));
    }
    let verdict = verdict(invocation, workplace, base)?;
    let can_measure = !verdict.has_failed() && verdict.obstacle().is_none();
    report.verdict = Some(verdict);
    if !can_measure {
        report
            .not_done
            .push("test coverage was not measured".to_owned());
        return Ok(());
    }
    let mut by_application: BTreeMap<&str, Vec<&FileChange>> = BTreeMap::new();
    for change in changes
        .iter()
        .filter(|it| is_program(&it.path) && it.after.is_some())
    {
        if present.get(&change.path) == change.after.as_ref() {
            by_application
                .entry(application(&change.path))
                .or_default()
                .push(change);
        } else {
            report.not_done.push(format!(
                "{} was edited after the reviewed changes; the tests ran with its current content",
                change.path
            ));
        }
    }
    let graph = graph_of(present);
    let built = build_facts(invocation, workplace, present)?;
    let runs = Vec::from_iter(
        by_application
            .values()
            .filter_map(|it| request(&graph, present, it, changes, &built)),
    );
    if runs.is_empty() {
        return Ok(());
    }
    let measured = match measure(invocation, workplace, runs, 0) {
        Err(Error::Interrupted) => return Err(Error::Interrupted),
        Err(error) => {
            report
                .not_done
                .push(format!("test coverage was not measured: {error}"));
            return Ok(());
        }
        Ok(measured) => measured,
    };
    for (wanted, found) in measured {
        report.not_done.extend(not_measured(&wanted, &found));
        for coverage in found.coverage {
            add_untested_lines(coverage, changes, report);
        }
    }
    Ok(())
}

/// What a run leaves open, by its limits or by ending early.
fn not_measured(wanted: &MeasurementRequest, found: &Measurement) -> Vec<String> {
    let (all, measured) = (wanted.subjects.len(), found.coverage.len());
    let mut lines = Vec::new();
    if let Some(why) = found.stopped.as_ref().filter(|_| measured < all) {
        let part = match measured {
            0 => String::new(),
            _ => format!(" in {} of {all} files", all - measured),
        };
        lines.push(format!("test coverage was not measured{part}: {why}"));
    }
    if measured > 0 {
        lines.extend(wanted.limits_met());
    }
    lines
}

fn add_untested_lines(coverage: Coverage, changes: &[FileChange], report: &mut ChangesReport) {
    let change = changes.iter().find(|it| it.path == coverage.path);
    let added = change.map(added_lines).unwrap_or_default();
    let is_cut = coverage.reached + coverage.missed.len() < coverage.lines;
    if is_cut {
        report.not_done.push(format!(
            "{} has more untested lines than were listed",
            coverage.path
        ));
    }
    if let Some(file) = report.files.iter_mut().find(|it| it.path == coverage.path) {
        let missed = BTreeSet::from_iter(coverage.missed);
        let untested = Vec::from_iter(missed.intersection(&added).copied());
        file.untested_lines = Some(untested).filter(|it| !is_cut || !it.is_empty());
    }
}

pub(crate) fn verdict(
    invocation: &Invocation,
    workplace: &Workplace,
    base: BaseTree,
) -> Result<Verdict, Error> {
    invocation
        .output
        .progress("compiling, and running the affected tests");
    let starting = ToolHost::start(invocation.tools_place(workplace, &invocation.settings(None)?))?;
    to_end(async {
        let mut host = starting.ready().await?;
        let answered = host.verify(VerdictRequest {
            in_copy: true,
            test_changes: workplace.settings.test_changes(),
            ..VerdictRequest::new(VerdictPurpose::Request, base)
        })?;
        let verdict = invocation
            .interrupt
            .or(with_offers(&mut host, invocation, answered))
            .await;
        host.cancel();
        verdict?
            .map_err(|error| Error::refused(ErrorCode::Internal, error.to_string(), error.hint()))
    })
}

/// With the tests that ran the changed functions, those without a record that reach the files, and those that were changed.
fn request(
    graph: &CodeGraph,
    texts: &BTreeMap<String, String>,
    files: &[&FileChange],
    all: &[FileChange],
    built: &BuildFacts,
) -> Option<MeasurementRequest> {
    let paths = Vec::from_iter(files.iter().map(|it| it.path.as_str()));
    let mut wanted = MeasurementRequest::of_files(graph, texts, &paths, 0)?;
    let modules = paths
        .iter()
        .filter_map(|path| graph.file(path))
        .flat_map(|file| &file.modules);
    let mut affected = BTreeSet::new();
    for module in modules {
        let (nearest, further) = nearest_and_further_test_files(graph, &module.name);
        affected.extend(nearest);
        wanted.files_left_out.extend(further);
    }
    let mut recorded: BTreeMap<&str, bool> = BTreeMap::new();
    for change in files {
        let lines = added_lines(change)
            .into_iter()
            .filter_map(|line| Some((&graph.chunk_at(&change.path, line)?.id, line)));
        for line in BTreeMap::from_iter(lines).into_values() {
            for (test, has_run) in recorded_tests(
                graph,
                &Target::Line {
                    path: change.path.clone(),
                    line,
                },
                built,
            ) {
                *recorded.entry(test).or_default() |= has_run;
            }
        }
    }
    affected.retain(|it| !recorded.contains_key(it.as_str()));
    wanted
        .files_left_out
        .retain(|it| !recorded.contains_key(it.as_str()));
    affected.extend(
        recorded
            .into_iter()
            .filter(|it| it.1)
            .map(|it| it.0.to_owned()),
    );
    affected.extend(all.iter().map(|it| it.path.clone()));
    wanted.files.retain(|path| affected.contains(path));
    Some(wanted)
}

fn is_program(path: &str) -> bool {
    path.ends_with(".ex")
        && path
            .strip_prefix(application(path))
            .is_some_and(|it| it.starts_with("lib/"))
}

fn added_lines(change: &FileChange) -> BTreeSet<u32> {
    let [before, after] =
        [&change.before, &change.after].map(|it| it.as_deref().unwrap_or_default());
    let diff = TextDiff::from_lines(before, after);
    let added = diff
        .iter_all_changes()
        .filter(|it| it.tag() == ChangeTag::Insert);
    added
        .filter_map(|it| u32::try_from(it.new_index()? + 1).ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_files_and_sources_that_were_left_out_are_counted() {
        let mut texts = BTreeMap::new();
        let changes = ["A", "B"].map(|name| {
            let text = format!("defmodule {name} do\n  def add(a, b), do: a + b\nend\n");
            let path = format!("lib/{name}.ex");
            texts.insert(path.clone(), text.clone());
            FileChange {
                path,
                before: None,
                after: Some(text),
            }
        });
        for number in 0..22 {
            let text = format!(
                "defmodule T{number}Test do\n  use ExUnit.Case\n  test \"x\" do\n    A.add(1, 2)\n  end\nend\n"
            );
            texts.insert(format!("test/t{number}_test.exs"), text);
        }
        let (graph, built) = (graph_of(&texts), BuildFacts::default());
        let wanted = request(&graph, &texts, &changes.each_ref(), &changes, &built).unwrap();
        let found = Measurement {
            coverage: vec![Coverage {
                path: "lib/A.ex".to_owned(),
                lines: 1,
                reached: 1,
                missed: Vec::new(),
                functions: Vec::new(),
            }],
            stopped: Some("why".to_owned()),
            ..Measurement::default()
        };
        let said = not_measured(&wanted, &found).join("\n");
        assert!(said.contains("not measured in 1 of 2 files: why"), "{said}");
        assert!(said.contains("are run, which leaves out 2;"), "{said}");
    }
}
