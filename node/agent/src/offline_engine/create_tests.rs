//! Tests for a module: propose, probe what calls give, try every test three times, measure what those that always pass
//! prove, keep those that add something.
//!
//! The proposal is made again for every reply, and is equal each time.

mod report;

use super::create_module::first_line;
use super::path_dependencies::{check_open, not_found};
use super::resumable_procedure::{Halt, Replay, ToolRequest, ToolResult};
use super::{EngineRefusal, IndexedSources, counted, roll_back_if_failed};
use aiex_analysis::measurement::{self, Measurement, MeasurementRequest};
use aiex_analysis::test_gen::{
    Filtered, Score, TestProposal, TestResult, filter, judge, new_doctests, probe_script, propose,
    read_observations, render, trim, with_observations, written,
};
use aiex_analysis::{Target, Unresolved};
use aiex_context::ProjectIndex;
use aiex_session::line_diff;
use aiex_tool_calls::TestReport;
use aiex_tool_calls::edit::with_ends_of;
use aiex_tool_calls::{EditFiles, RunTests, WriteFile};
use report::{left_open, nothing_kept, summary};
use serde_json::json;
use std::fmt::Write as _;

/// Seeds of the trial runs; a test is kept when it passes with each.
const TRIAL_SEEDS: [u32; 3] = [1, 2, 3];
/// Seed of the run that only looks.
const PROBE_SEED: u32 = 0;
/// Mutants that the tests are measured by, and the time for trying them.
const MUTANTS_MAX: usize = 80;
const MEASURING_BUDGET_MS: u64 = 18_000;
/// The measuring run ends by itself; this is for a machine on which even its first part does not.
const MEASURING_LIMIT_MS: u64 = 180_000;

/// What becomes of the tests that are kept.
#[derive(Debug, Clone, Copy)]
pub(super) struct TestOutput {
    pub(super) dry_run: bool,
    /// Some also go into the `@doc` of their functions.
    pub(super) doctests: bool,
}

pub(super) fn run(
    index: &ProjectIndex,
    target: &str,
    proposed: &str,
    output: TestOutput,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let module = module_of(index, target)?;
    let mut remark = String::new();
    if !proposed.is_empty() {
        let reason = match written(index.graph(), &module, proposed) {
            Err(error) => error.to_string(),
            Ok(proposal) if proposal.tests.is_empty() => return Ok(nothing_kept(&proposal, None)),
            Ok(proposal) => {
                let trial = parsed_report(&replay.call(RunTests::NAME, || try_all(&proposal))?)?;
                if !trial.did_not_compile() {
                    return keep_the_best(index, &proposal, &trial, output, replay);
                }
                format!("they do not compile: {}", first_line(&trial.diagnostics))
            }
        };
        remark = format!("The tests that the model proposed were left out: {reason}\n\n");
    }
    let mut proposal =
        propose(index.graph(), &IndexedSources(index), &module).map_err(|error| {
            EngineRefusal::new(error.to_string(), "name a module with public functions")
        })?;
    if proposal.needs_probe() {
        let probed = report_of(&replay.call(RunTests::NAME, || probe(&proposal))?)?;
        let observations = read_observations(&probed.printed);
        if observations.is_empty() {
            remark.push_str(
                "The run that calls the functions gave no result, so no call was recorded.\n\n",
            );
        }
        proposal = with_observations(proposal, &observations);
    }
    if proposal.tests.is_empty() {
        return Ok(remark + &nothing_kept(&proposal, None));
    }
    let trial = report_of(&replay.call(RunTests::NAME, || try_all(&proposal))?)?;
    Ok(remark + &keep_the_best(index, &proposal, &trial, output, replay)?)
}

/// Measures what the tests prove that passed their trial, and writes those that add something.
fn keep_the_best(
    index: &ProjectIndex,
    proposal: &TestProposal,
    trial: &TestReport,
    output: TestOutput,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let mut caveat = match &trial.nowhere_else {
        Some(reason) => format!(
            "\nThey ran only in this environment, so some may depend on its paths or clock: the run in a different environment failed ({reason}).\n"
        ),
        None => String::new(),
    };
    let passed = filter(proposal, &flat(trial), TRIAL_SEEDS.len() as u32);
    if passed.kept.is_empty() {
        return Ok(nothing_kept(proposal, Some((&passed, trial))) + &caveat);
    }
    let wanted = wanted(index, proposal, &passed);
    for limit in wanted.limits_met() {
        let _ = writeln!(caveat, "\nNote: {limit}.");
    }
    let measured = replay.call(RunTests::NAME, || measure(proposal, &passed, &wanted))?;
    let worth = Worth::of(proposal, passed, &measured_by(&wanted, &measured));
    if worth.filtered.kept.is_empty() {
        let mut text = nothing_kept(proposal, Some((&worth.filtered, trial)));
        if let Ok(score) = &worth.score {
            let _ = writeln!(text, "\n{}", left_open(score));
        }
        return Ok(text + &caveat);
    }
    Ok(write(index, proposal, &worth, output, replay)? + &caveat)
}

fn write(
    index: &ProjectIndex,
    proposal: &TestProposal,
    worth: &Worth,
    output: TestOutput,
    replay: &mut Replay,
) -> Result<String, Halt> {
    let kept = &worth.filtered.kept;
    let tested = index.graph().module(&proposal.module);
    let source = tested
        .and_then(|(_, file)| index.source(&file.path))
        .unwrap_or_default();
    let documented = output
        .doctests
        .then(|| new_doctests(index.graph(), &IndexedSources(index), proposal, kept))
        .flatten();
    let content = documented
        .as_ref()
        .map_or_else(|| render(proposal, kept), |it| it.tests.clone());
    let content = with_ends_of(&source, &content);
    let mut summary = summary(proposal, worth);
    let mut originals = vec![json!({ "path": proposal.path, "delete": true })];
    let mut call = (
        WriteFile::NAME,
        json!({ "path": proposal.path, "content": content, "put_back": true }),
    );
    let mut diff = String::new();
    if let Some(it) = &documented {
        let after = with_ends_of(&source, &it.source);
        let _ = writeln!(
            summary,
            "\nNew doctests in {}: {}.",
            it.path,
            it.functions.join(", ")
        );
        diff = format!(
            "\n```diff\n{}```\n",
            line_diff(&it.path, Some(&source), Some(&after)).unified
        );
        originals.push(json!({ "path": it.path, "content": &*source }));
        let files = json!([{ "path": proposal.path, "content": content }, { "path": it.path, "content": after }]);
        call = (EditFiles::NAME, json!({ "files": files, "put_back": true }));
    } else if output.doctests {
        summary.push_str("\nNo new doctests: they need a public function without examples, and a short call with arguments from your code.\n");
    }
    if output.dry_run {
        let path = &proposal.path;
        return Ok(format!(
            "{summary}\nWould write {path}:\n\n```elixir\n{content}```\n{diff}"
        ));
    }
    let written = replay.call(call.0, || ToolRequest {
        text: format!(
            "Writing {} to {}.\n",
            counted(kept.len(), "test"),
            proposal.path
        ),
        arguments: call.1,
    })?;
    if written.was_refused() {
        return Err(EngineRefusal::new(
            format!(
                "the tests were not written: {}",
                first_line(&written.output)
            ),
            "nothing was changed; fix the reported problem and run it again",
        )
        .into());
    }
    let rollback = roll_back_if_failed(&written, &originals, replay)?;
    Ok(rollback.map_or(summary, |rollback| rollback.answer))
}

/// The one module a target means.
pub(crate) fn module_of(index: &ProjectIndex, target: &str) -> Result<String, EngineRefusal> {
    check_open(index, target)?;
    let resolved = index
        .graph()
        .resolve(target)
        .map_err(|unresolved: Unresolved| {
            let hint = "name a module (Shop.Cart) or a file (lib/shop/cart.ex)";
            not_found(index, unresolved.to_string(), hint)
        })?;
    match resolved {
        Target::Module { name } => Ok(name),
        Target::Function { module, .. } => Ok(module),
        Target::File { path } | Target::Line { path, .. } => {
            let modules: Vec<&str> = index
                .graph()
                .file(&path)
                .map(|file| {
                    file.modules
                        .iter()
                        .map(|module| module.name.as_str())
                        .collect()
                })
                .unwrap_or_default();
            match modules.as_slice() {
                [] => Err(EngineRefusal::new(
                    format!("{path} defines no module"),
                    "name a file with a module",
                )),
                [only] => Ok((*only).to_owned()),
                [first, ..] if modules.iter().all(|module| module.starts_with(first)) => {
                    Ok((*first).to_owned())
                }
                _ => Err(EngineRefusal::new(
                    format!("{path} defines several modules"),
                    format!("name one of: {}", modules.join(", ")),
                )),
            }
        }
    }
}

fn probe(proposal: &TestProposal) -> ToolRequest {
    ToolRequest {
        text: format!(
            "Calling the functions of `{}` in a copy of the project, with many arguments, to see what they return.\n",
            proposal.module
        ),
        arguments: json!({ "path": proposal.path, "content": probe_script(proposal), "seeds": [PROBE_SEED], "elsewhere": true }),
    }
}

fn try_all(proposal: &TestProposal) -> ToolRequest {
    let all: Vec<String> = proposal.tests.iter().map(|test| test.id.clone()).collect();
    ToolRequest {
        text: format!(
            "Running {} with {} seeds, here and with a simulated different machine and date.\n",
            counted(all.len(), "proposed test"),
            TRIAL_SEEDS.len()
        ),
        arguments: json!({ "path": proposal.path, "content": render(proposal, &all), "seeds": TRIAL_SEEDS, "elsewhere": true }),
    }
}

/// What the passing tests are measured by: mutants of the module and of the changesets it runs, beside the tests that
/// are there already.
fn wanted(index: &ProjectIndex, proposal: &TestProposal, passed: &Filtered) -> MeasurementRequest {
    let sources = IndexedSources(index);
    let module = MeasurementRequest::of_proposal(index.graph(), &sources, proposal, MUTANTS_MAX);
    MeasurementRequest {
        candidates: Some(render(proposal, &passed.kept)),
        budget_ms: MEASURING_BUDGET_MS,
        ..module.unwrap_or_default()
    }
}

fn measure(proposal: &TestProposal, passed: &Filtered, wanted: &MeasurementRequest) -> ToolRequest {
    ToolRequest {
        text: format!(
            "Measuring {}: line coverage, and which of {} of `{}` are killed.\n",
            counted(passed.kept.len(), "passing test"),
            counted(wanted.mutants.len(), "mutant"),
            proposal.module
        ),
        arguments: json!({
            "path": proposal.path, "content": measurement::script(wanted), "seeds": [PROBE_SEED],
            "timeout_ms": MEASURING_LIMIT_MS,
        }),
    }
}

/// A run that could not be made measures nothing, and says why.
fn measured_by(wanted: &MeasurementRequest, run: &ToolResult) -> Measurement {
    match report_of(run) {
        Ok(report) => measurement::read(wanted, &report.printed),
        Err(refusal) => Measurement {
            stopped: Some(refusal.message),
            ..Measurement::default()
        },
    }
}

/// The tests that stay, and what they prove.
struct Worth {
    filtered: Filtered,
    /// Or why nobody knows.
    score: Result<Score, String>,
}

impl Worth {
    fn of(proposal: &TestProposal, passed: Filtered, measured: &Measurement) -> Self {
        match judge(proposal, &passed, measured) {
            Some((filtered, score)) => Self {
                filtered,
                score: Ok(score),
            },
            None => Self {
                filtered: trim(proposal, passed),
                score: Err(measured
                    .stopped
                    .clone()
                    .unwrap_or_else(|| "the run reported no results for them".to_owned())),
            },
        }
    }
}

fn parsed_report(result: &ToolResult) -> Result<TestReport, EngineRefusal> {
    // a run with failing tests is an error for a model, and a report for us
    serde_json::from_str(&result.output).map_err(|_| {
        EngineRefusal::new(
            format!("the tests could not be run: {}", first_line(&result.output)),
            "aiex doctor shows whether Elixir and a sandbox are available",
        )
    })
}

/// The report of a run whose tests compiled.
pub(super) fn report_of(result: &ToolResult) -> Result<TestReport, EngineRefusal> {
    let report = parsed_report(result)?;
    if report.did_not_compile() {
        return Err(EngineRefusal::new(
            format!(
                "the project or the proposed tests do not compile: {}",
                first_line(&report.diagnostics)
            ),
            "run `mix test` to see whether the project compiles by itself",
        ));
    }
    Ok(report)
}

/// The report by run, as the filter wants it. Tests that were left out of the report count as not run.
fn flat(report: &TestReport) -> Vec<TestResult> {
    let mut flat = Vec::new();
    for test in &report.tests {
        for (run, state) in (0_u32..).zip(&test.states) {
            if state == "missing" {
                continue;
            }
            flat.push(TestResult {
                run,
                name: test.name.clone(),
                describe: test.describe.clone(),
                passed: state == "passed",
                message: test.message.clone().unwrap_or_default(),
                elsewhere: report
                    .runs
                    .get(run as usize)
                    .is_some_and(|run| run.elsewhere),
            });
        }
    }
    flat
}
