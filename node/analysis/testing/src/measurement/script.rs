//! The test file that measures.

use super::{
    MUTANTS_MAX, MeasuredFile, MeasuredFunction, TEST_FILES_MAX, application,
    nearest_and_further_test_files,
};
use crate::mutation::{Mutant, mutants, spread};
use crate::test_gen::TestProposal;
use crate::vm_modules::VM_MODULES;
use aiex_graph::CodeGraph;
use aiex_syntax::literal::quote;
use aiex_syntax::source_provider::SourceText;
use std::collections::BTreeSet;

/// Written for Elixir 1.14 and later, with nothing but what ships with it.
const SCRIPT: &str = concat!(
    include_str!("wanted.exs"),
    "\n",
    include_str!("diagnostics.exs"),
    "\n",
    include_str!("sandboxes.exs"),
    "\n",
    include_str!("units.exs"),
    "\n",
    include_str!("reach.exs"),
    "\n",
    include_str!("exchange.exs"),
    "\n",
    include_str!("mutants.exs"),
    "\n",
    include_str!("measure.exs"),
);

/// Time to find out what tests with a database reach. Each runs three times before the first mutant, and they are slow.
const DATABASE_COVERAGE_MS: u64 = 60_000;

/// What one run is to find out.
#[derive(Debug, Clone, Default)]
pub struct MeasurementRequest {
    /// Files of one application.
    pub subjects: Vec<MeasuredFile>,
    /// In the order they are tried; at most [`MUTANTS_MAX`] are. Empty: only coverage is measured.
    pub mutants: Vec<Mutant>,
    /// Test files of the project, by their path in it; all of the subjects' application.
    pub files: Vec<String>,
    /// Text of a test file that is not there yet and whose tests are judged one by one.
    pub candidates: Option<String>,
    /// When to stop trying mutants.
    pub budget_ms: u64,
    /// Time to find out what the tests reach, beside `budget_ms`; within it if absent.
    pub coverage_ms: Option<u64>,
    /// Mutants that are not in the sample. More time does not bring them in.
    pub mutants_left_out: usize,
    /// Test files beyond the limit of some module; those that are also in `files` run for another.
    pub files_left_out: BTreeSet<String>,
    /// Source files that the judged tests call, beyond those that are measured.
    pub subjects_left_out: usize,
}

impl MeasurementRequest {
    /// One module with at most so many of its mutants, and the tests that reach it. `None` when it has no functions to run.
    pub fn of_module(
        graph: &CodeGraph,
        sources: &dyn SourceText,
        module: &str,
        mutants_max: usize,
    ) -> Option<Self> {
        let mut wanted = Self::with_all_mutants(graph, sources, module)?;
        wanted.sample_mutants(mutants_max);
        Some(wanted)
    }

    fn with_all_mutants(graph: &CodeGraph, sources: &dyn SourceText, module: &str) -> Option<Self> {
        let (_, file) = graph.module(module)?;
        let text = sources.text(&file.path)?;
        let (files, further) = nearest_and_further_test_files(graph, module);
        Some(Self {
            subjects: vec![MeasuredFile::new(file, &text, Some(module))?],
            mutants: mutants(file, &text, module),
            files,
            files_left_out: further.into_iter().collect(),
            ..Self::default()
        })
    }

    /// What proposed tests are measured by: their module, and the functions of schemas that its scenarios run.
    pub fn of_proposal(
        graph: &CodeGraph,
        sources: &dyn SourceText,
        proposal: &TestProposal,
        mutants_max: usize,
    ) -> Option<Self> {
        let mut wanted = Self::of_module(graph, sources, &proposal.module, mutants_max)?;
        let Some(plan) = &proposal.database else {
            return Some(wanted);
        };
        wanted.coverage_ms = Some(DATABASE_COVERAGE_MS);
        let own = application(&proposal.path);
        let schemas: BTreeSet<&String> = plan.changesets.iter().map(|(it, _)| it).collect();
        let schemas = schemas.into_iter();
        for more in schemas.filter_map(|it| Self::with_all_mutants(graph, sources, it)) {
            for subject in more.subjects {
                let is_new = wanted.subjects.iter().all(|it| it.path != subject.path);
                if !is_new || application(&subject.path) != own {
                    continue;
                }
                let subject = subject.only(&plan.changesets);
                let inside = more
                    .mutants
                    .iter()
                    .filter(|it| subject.position(it).is_some());
                wanted.mutants.extend(inside.cloned());
                let files = more.files.iter().filter(|it| !wanted.files.contains(it));
                wanted.files.extend(files.cloned().collect::<Vec<_>>());
                let further = more.files_left_out.iter().cloned();
                wanted.files_left_out.extend(further);
                wanted.subjects.push(subject);
            }
        }
        wanted.sample_mutants(mutants_max);
        Some(wanted)
    }

    /// Many files of one application with a sample of their mutants, and all its tests. `None` without functions to run.
    pub fn of_files(
        graph: &CodeGraph,
        sources: &dyn SourceText,
        paths: &[&str],
        mutants_max: usize,
    ) -> Option<Self> {
        let mut wanted = Self::default();
        for path in paths {
            let (Some(file), Some(text)) = (graph.file(path), sources.text(path)) else {
                continue;
            };
            let Some(subject) = MeasuredFile::new(file, &text, None) else {
                continue;
            };
            for module in &file.modules {
                wanted.mutants.extend(mutants(file, &text, &module.name));
            }
            wanted.subjects.push(subject);
        }
        wanted.sample_mutants(mutants_max);
        let own = application(&wanted.subjects.first()?.path).to_owned();
        let tests = graph.files().map(|file| file.path.as_str());
        wanted.files = tests
            .filter(|path| path.ends_with("_test.exs") && application(path) == own)
            .map(ToOwned::to_owned)
            .collect();
        Some(wanted)
    }

    /// Says what the limits of a run leave out, a line for each limit that is met.
    pub fn limits_met(&self) -> Vec<String> {
        let mut lines = Vec::new();
        // Without any mutants, only coverage was asked for.
        if self.mutants_left_out > 0 && !self.mutants.is_empty() {
            let sample = self.mutants.len();
            let all = sample + self.mutants_left_out;
            lines.push(format!(
                "the run is limited to a sample of {sample} of the {all} mutations; the others were not tried"
            ));
        }
        let further = self.files_left_out.iter();
        let not_run = further.filter(|path| !self.files.contains(path)).count();
        if not_run > 0 {
            lines.push(format!(
                "only the {TEST_FILES_MAX} nearest test files of a module are run, which leaves out {not_run}; tests there may cover what these miss"
            ));
        }
        if self.subjects_left_out > 0 {
            lines.push(format!(
                "only the source files that the tests call most are measured, which leaves out {}; a test that adds nothing here may be needed there",
                self.subjects_left_out
            ));
        }
        lines
    }

    fn sample_mutants(&mut self, mutants_max: usize) {
        let all = self.mutants.len();
        self.mutants = spread(std::mem::take(&mut self.mutants));
        self.mutants.truncate(mutants_max.min(MUTANTS_MAX));
        self.mutants_left_out += all - self.mutants.len();
    }
}

/// Gives the source of the measuring test file. It changes files and modules: it is for a copy of the project only.
pub fn script(wanted: &MeasurementRequest) -> String {
    let rows = |rows: Vec<String>| rows.join(",\n");
    let mutants = wanted.mutants.iter().enumerate().take(MUTANTS_MAX);
    let files: Vec<String> = wanted
        .files
        .iter()
        .map(|path| quote(inside(path)))
        .collect();
    let coverage_ms = wanted.coverage_ms;
    let coverage_ms = coverage_ms.map_or_else(|| "nil".to_owned(), |time| time.to_string());
    [VM_MODULES, SCRIPT]
        .concat()
        .replace("<budget_ms>", &wanted.budget_ms.to_string())
        .replace("<coverage_ms>", &coverage_ms)
        .replace(
            "<subjects>",
            &rows(wanted.subjects.iter().map(subject).collect()),
        )
        .replace(
            "<mutants>",
            &rows(
                mutants
                    .filter_map(|(id, it)| mutant(wanted, id, it))
                    .collect(),
            ),
        )
        .replace("<files>", &files.join(", "))
        .replace(
            "<candidates>",
            &wanted
                .candidates
                .as_deref()
                .map_or_else(|| "nil".to_owned(), quote),
        )
}

fn subject(subject: &MeasuredFile) -> String {
    let functions: Vec<String> = subject.functions.iter().map(function).collect();
    format!(
        "      {{{}, {}, {}, [{}]}}",
        quote(inside(&subject.path)),
        subject.size_bytes,
        subject.checksum,
        functions.join(", "),
    )
}

fn function(function: &MeasuredFunction) -> String {
    let places = function.places.iter().map(|span| {
        format!(
            "{{{}, {}, {}, {}}}",
            span.start_line, span.end_line, span.start_byte, span.end_byte
        )
    });
    format!(
        "{{{}, {}, {}, {}, [{}]}}",
        quote(&function.module),
        quote(&function.name),
        function.arity.0,
        function.arity.1,
        places.collect::<Vec<_>>().join(", ")
    )
}

fn mutant(wanted: &MeasurementRequest, id: usize, mutant: &Mutant) -> Option<String> {
    let places = wanted.subjects.iter().enumerate();
    let (subject, function) = places
        .filter_map(|(place, subject)| Some((place, subject.position(mutant)?)))
        .next()?;
    Some(format!(
        "      {{{id}, {subject}, {function}, {}, {}, {}}}",
        mutant.start,
        mutant.end,
        quote(&mutant.replacement)
    ))
}

/// The path as the application sees it, whose directory the run stands in: `apps/shop/lib/a.ex` → `lib/a.ex`.
fn inside(path: &str) -> &str {
    &path[application(path).len()..]
}
