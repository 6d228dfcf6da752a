//! Everything the command found out; `--json` prints it as it is.

use aiex_analysis::findings::{self, Finding};
use aiex_analysis::measurement::{Fate, Judged, Measurement, MeasurementRequest, Reach};
use aiex_analysis::mutation::Operator;
use aiex_analysis::{CodeGraph, SourceText};
use serde::Serialize;
use std::collections::BTreeMap;

/// Modules that new tests are suggested for.
const SUGGESTIONS_MAX: usize = 3;

/// See the module.
#[derive(Debug, Default, Serialize)]
pub(super) struct CoverageReport {
    pub(super) totals: Totals,
    pub(super) files: Vec<FileLine>,
    /// Public functions that no test runs.
    pub(super) unreached: Vec<Place>,
    /// Mistakes that no test notices.
    pub(super) survivors: Vec<Survivor>,
    /// What is wrong with the tests themselves.
    pub(super) findings: Vec<Finding>,
    /// Tests that fail as it is; they count for nothing.
    pub(super) failing: Vec<String>,
    /// Why something is missing.
    pub(super) notes: Vec<String>,
    /// Command lines that would help most.
    pub(super) suggestions: Vec<String>,
}

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq, Serialize)]
pub(super) struct Totals {
    pub(super) lines: usize,
    pub(super) reached: usize,
    /// Mistakes that were made, and those that some test noticed.
    pub(super) mutants: usize,
    pub(super) killed: usize,
    /// Mistakes that the time did not suffice for.
    pub(super) left: usize,
}

#[derive(Debug, Serialize)]
pub(super) struct FileLine {
    pub(super) path: String,
    pub(super) lines: usize,
    pub(super) reached: usize,
    pub(super) missed: Vec<u32>,
    pub(super) mutants: usize,
    pub(super) killed: usize,
}

#[derive(Debug, Serialize)]
pub(in crate::commands) struct Place {
    pub(in crate::commands) path: String,
    pub(in crate::commands) line: u32,
    pub(in crate::commands) module: String,
    pub(in crate::commands) function: String,
}

#[derive(Debug, Serialize)]
pub(in crate::commands) struct Survivor {
    #[serde(flatten)]
    pub(in crate::commands) place: Place,
    pub(in crate::commands) operator: Operator,
    /// Whether tests run the function at all.
    pub(in crate::commands) reached: bool,
    /// The changed lines, before with `-` and after with `+`.
    pub(in crate::commands) change: String,
}

impl CoverageReport {
    /// Joins the runs of all applications.
    pub(super) fn new(
        graph: &CodeGraph,
        sources: &dyn SourceText,
        measured: &[(MeasurementRequest, Measurement)],
    ) -> Self {
        let mut report = Self::default();
        for (wanted, found) in measured {
            report.add(graph, sources, wanted, found);
        }
        report.suggestions = report.suggestions();
        report
    }

    fn add(
        &mut self,
        graph: &CodeGraph,
        sources: &dyn SourceText,
        wanted: &MeasurementRequest,
        found: &Measurement,
    ) {
        for file in &found.coverage {
            let own = |judged: &&Judged| judged.mutant.path == file.path && judged.fate.counts();
            let mutants = found.mutants.iter().filter(own);
            let killed = mutants.clone().filter(|judged| judged.fate == Fate::Killed);
            self.files.push(FileLine {
                path: file.path.clone(),
                lines: file.lines,
                reached: file.reached,
                missed: file.missed.clone(),
                mutants: mutants.clone().count(),
                killed: killed.count(),
            });
            let missing = |reach| reach == Reach::Never;
            let functions = file.functions.iter();
            for function in functions.filter(|it| it.is_public && missing(it.reach)) {
                self.unreached.push(Place {
                    path: file.path.clone(),
                    line: function.line,
                    module: function.module.clone(),
                    function: function.function.clone(),
                });
            }
        }
        let (killed, mutants) = found.kills();
        self.totals.lines += found.coverage.iter().map(|file| file.lines).sum::<usize>();
        self.totals.reached += found
            .coverage
            .iter()
            .map(|file| file.reached)
            .sum::<usize>();
        self.totals.mutants += mutants;
        self.totals.killed += killed;
        self.totals.left += found.left;
        self.survivors
            .extend(found.survivors().map(|judged| survivor(sources, judged)));
        for path in &wanted.files {
            if let (Some(file), Some(text)) = (graph.file(path), sources.text(path)) {
                let all = findings::of_file(graph, file, &text);
                self.findings
                    .extend(all.into_iter().filter(Finding::is_about_tests));
            }
        }
        self.failing.extend(found.failing.iter().cloned());
        self.notes.extend(found.stopped.clone());
        self.notes.extend(wanted.limits_met());
        let unfit = found.unfit.iter();
        self.notes
            .extend(unfit.map(|(path, reason)| format!("{path}: {reason}")));
    }

    /// Lines are counted only while a test runs. `has_run` also knows what runs while the tests compile or start.
    pub(super) fn correct_by_test_map(&mut self, has_run: impl Fn(&str) -> Option<bool>) {
        let (mut elsewhere, mut is_unknown) = (Vec::new(), false);
        self.unreached.retain(|place| {
            let name = format!("{}.{}", place.module, place.function);
            let answer = has_run(&name);
            is_unknown |= answer.is_none();
            elsewhere.extend((answer == Some(true)).then_some(name));
            answer != Some(true)
        });
        if !elsewhere.is_empty() {
            self.notes.push(format!("the test map shows that tests run these, for example while they compile; their lines are not counted: {}", elsewhere.join(", ")));
        }
        if is_unknown {
            self.notes.push("code that runs while the tests compile is not seen without a test map; record one with: aiex verify changes --all".to_owned());
        }
        self.suggestions = self.suggestions();
    }

    /// Modules with the most that no test sees.
    fn suggestions(&self) -> Vec<String> {
        let mut open: BTreeMap<&str, usize> = BTreeMap::new();
        let places = self.survivors.iter().map(|survivor| &survivor.place);
        for place in places.chain(&self.unreached) {
            *open.entry(&place.module).or_default() += 1;
        }
        let mut open: Vec<(&str, usize)> = open.into_iter().collect();
        open.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        let modules = open.into_iter().take(SUGGESTIONS_MAX);
        modules
            .map(|(module, _)| format!("aiex create tests {module}"))
            .collect()
    }
}

/// A change that no test notices, with its text.
pub(in crate::commands) fn survivor(sources: &dyn SourceText, judged: &Judged) -> Survivor {
    let mutant = &judged.mutant;
    let text = sources.text(&mutant.path).unwrap_or_default();
    Survivor {
        place: Place {
            path: mutant.path.clone(),
            line: mutant.line,
            module: mutant.module.clone(),
            function: mutant.function.clone(),
        },
        operator: mutant.operator,
        reached: judged.fate == Fate::Survived,
        change: mutant.diff(&text),
    }
}
