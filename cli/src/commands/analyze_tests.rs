//! `aiex analyze tests [TARGET]`: what the project's own tests prove, on this machine alone.

mod report;
mod scope;
mod text;

use super::test_measurement::{Tested, measure};
use crate::args::AnalyzeTests;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_analysis::measurement::MUTANTS_MAX;
use aiex_executor::compiler_facts::recorded_tests;
use aiex_proto::code::ErrorCode;
use report::CoverageReport;
pub(super) use report::{Survivor, survivor};
pub(super) use text::{change, finding, section};

pub(super) fn run(invocation: &Invocation, args: &AnalyzeTests) -> Result<Exit, Error> {
    let output = &invocation.output;
    let tested = Tested::read(invocation)?;
    let scope = scope::AnalysisScope::find(
        &tested.graph,
        args.target.as_deref(),
        &invocation.environment.cwd,
        &tested.workplace.project.root,
    )?;
    let mutants_max = if args.coverage { 0 } else { MUTANTS_MAX };
    let runs = scope.runs(&tested.graph, &tested.texts, mutants_max);
    if runs.is_empty() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "the target has no functions to test",
            "name a module with functions, its file, or a directory such as lib",
        ));
    }
    let budget_ms = u64::from(args.seconds) * 1_000;
    let measured = measure(invocation, &tested.workplace, runs, budget_ms)?;
    output.rest();
    let mut report = CoverageReport::new(&tested.graph, &tested.texts, &measured);
    let built = crate::code_graph::build_facts(invocation, &tested.workplace, &tested.texts)?;
    report.correct_by_test_map(|name| {
        let tests = recorded_tests(&tested.graph, &tested.graph.resolve(name).ok()?, &built);
        (!tests.is_empty()).then(|| tests.into_values().any(|ran| ran))
    });
    output.either(&report, |theme| text::whole(&report, theme))?;
    Ok(if report.files.is_empty() {
        Exit::VerificationFailed
    } else {
        Exit::Done
    })
}

#[cfg(test)]
mod tests;
