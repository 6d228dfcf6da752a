//! `aiex review tests TARGET`: what each test of a file proves, on this machine alone.

mod report;
mod text;

use super::test_measurement::{Tested, first_line, measure, run_with_seeds};
use crate::args::ReviewTests;
use crate::code_target;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_analysis::measurement::{MUTANTS_MAX, MeasurementRequest, test_files};
use aiex_analysis::{CodeGraph, Target};
use aiex_proto::code::ErrorCode;
use report::ReviewReport;

/// Orders in which the tests run: what fails with one of them depends on chance or on another test.
const SEEDS: [u32; 5] = [0, 1, 2, 3, 4];

pub(super) fn run(invocation: &Invocation, args: &ReviewTests) -> Result<Exit, Error> {
    let output = &invocation.output;
    let tested = Tested::read(invocation)?;
    let root = &tested.workplace.project.root;
    let named = code_target::resolve(&args.target, &invocation.environment.cwd, root)?;
    let path = test_file(&tested.graph, &named)?;
    let wanted = MeasurementRequest::of_tests(&tested.graph, &tested.texts, &path, MUTANTS_MAX);
    let wanted = wanted.ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            format!("the tests of {path} call no function of their application"),
            "name another test file, or the module that is tested",
        )
    })?;
    let text = tested.texts.get(&path).map_or("", String::as_str);
    let runs = run_with_seeds(invocation, &tested.workplace, &path, text, &SEEDS)?;
    if !runs.compiled {
        return Err(Error::refused(
            ErrorCode::VerificationFailed,
            format!("{path} does not run: {}", first_line(&runs.diagnostics)),
            "mix test shows the whole message",
        ));
    }
    let budget_ms = u64::from(args.seconds) * 1_000;
    let measured = measure(invocation, &tested.workplace, vec![wanted], budget_ms)?;
    output.rest();
    let report = ReviewReport::new(&tested.graph, &tested.texts, &path, &runs, &measured);
    output.either(&report, |theme| text::whole(&report, theme))?;
    Ok(if report.has_failures() {
        Exit::VerificationFailed
    } else {
        Exit::Done
    })
}

/// The test file that a person means: the file itself, that of a test module, or the nearest one of a module.
fn test_file(graph: &CodeGraph, named: &str) -> Result<String, Error> {
    let found = graph.resolve(named).map_err(|unresolved| {
        Error::refused(
            ErrorCode::NotFound,
            unresolved.to_string(),
            "name a test file (test/shop/cart_test.exs) or a module (Shop.Cart)",
        )
    })?;
    let (path, module) = match found {
        Target::File { path } | Target::Line { path, .. } => (path, None),
        Target::Module { name } | Target::Function { module: name, .. } => {
            let path = graph.module(&name).map(|(_, file)| file.path.clone());
            (path.unwrap_or_default(), Some(name))
        }
    };
    if path.ends_with("_test.exs") {
        return Ok(path);
    }
    let modules = module.map_or_else(|| modules_of(graph, &path), |module| vec![module]);
    let mut tests = modules.iter().flat_map(|module| {
        let tests = test_files(graph, module);
        // `Shop.Cart` is tested by `Shop.CartTest`, wherever others use it, too.
        let own = format!("{module}Test");
        let mirrored = graph.module(&own).map(|(_, file)| file.path.clone());
        mirrored.into_iter().chain(tests)
    });
    tests.next().ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            format!("no test runs {named}"),
            "write some with: aiex create tests",
        )
    })
}

fn modules_of(graph: &CodeGraph, path: &str) -> Vec<String> {
    let modules = graph.file(path).into_iter().flat_map(|file| &file.modules);
    modules.map(|module| module.name.clone()).collect()
}

#[cfg(test)]
mod tests;
