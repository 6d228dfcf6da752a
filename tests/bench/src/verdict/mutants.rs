//! Whether verdicts are true: each random mutant is one turn, and plain `mix test` is the judge.

use super::checkout::Checkout;
use crate::Bench;
use crate::report::{Goal, Line, Report};
use aiex_analysis::{analyze_file, mutation};
use aiex_tools::Verdict;
use anyhow::{Context, Result};
use rand::{SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde::Serialize;
use serde_json::{Value, json};
use std::{collections::BTreeMap, fs::File, io::Write, ops::Range, path::Path};

const AREA: &str = "mutants";
/// Mutants that Aiex passed share a run of the whole suite.
const JUDGED_TOGETHER: usize = 10;
const APART_BYTES: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum MutantKind {
    Body,
    Attribute,
    Template,
    Route,
    Factory,
    Configuration,
    Schema,
    Plug,
    /// A line of a macro or a `quote` block.
    Macro,
}

/// Of 40 mutants.
const SHARES: [(MutantKind, usize); 9] = [
    (MutantKind::Body, 21),
    (MutantKind::Attribute, 4),
    (MutantKind::Schema, 3),
    (MutantKind::Plug, 3),
    (MutantKind::Macro, 2),
    (MutantKind::Template, 3),
    (MutantKind::Route, 1),
    (MutantKind::Factory, 2),
    (MutantKind::Configuration, 1),
];

#[derive(Debug, Serialize)]
struct DrawnMutant<'s> {
    kind: MutantKind,
    path: &'s str,
    bytes: Range<usize>,
    replacement: String,
}

struct Tried<'s> {
    mutant: DrawnMutant<'s>,
    verdict: Verdict,
    seconds: f64,
    /// With no test file left for the last check.
    has_passed_warm: bool,
}

struct Judge<'c> {
    checkout: &'c Checkout,
    log: File,
}

/// A run that was stopped goes on from its log.
pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    for project in &bench.projects {
        let mut checkout = Checkout::of(bench, project)?;
        checkout.chat = Some(Default::default());
        checkout.record()?;
        let log = bench
            .results
            .join(format!("mutants-{}-{}.ndjson", checkout.name, bench.seed));
        let known = logged(&log);
        let mut judge = Judge {
            checkout: &checkout,
            log: File::options().create(true).append(true).open(&log)?,
        };
        let mut passed: Vec<Tried<'_>> = Vec::new();
        for mutant in draw(&checkout, bench)
            .into_iter()
            .filter(|it| !known.iter().any(|line| line["mutant"] == json!(it)))
        {
            let tried = in_a_turn(&checkout, mutant)?;
            if tried.ours() != Some(true)
                || passed.iter().any(|it| it.mutant.is_near(&tried.mutant))
            {
                judge.hear(&[tried])?;
            } else {
                passed.push(tried);
            }
            if passed.len() == JUDGED_TOGETHER {
                judge.hear(&std::mem::take(&mut passed))?;
            }
        }
        judge.hear(&passed)?;
        let outcomes = Vec::from_iter(logged(&log).iter().map(outcome));
        let note = format!(
            "of {}, of which mix test kills {}",
            outcomes.len(),
            outcomes.iter().filter(|it| !it.1).count()
        );
        for (what, wrong) in [
            ("killed and called passed", Some(true)),
            ("passing and called failed", Some(false)),
            ("not checked", None),
        ] {
            let count = outcomes
                .iter()
                .filter(|it| it.0 == wrong && it.0 != Some(it.1))
                .count();
            report.add(
                Line::new(
                    AREA,
                    format!("{}: {what}", checkout.name),
                    count as f64,
                    "mutants",
                )
                .goal(Goal::at_most(0.0))
                .note(&note),
            );
        }
    }
    Ok(())
}

fn in_a_turn<'s>(checkout: &Checkout, mutant: DrawnMutant<'s>) -> Result<Tried<'s>> {
    let mut verdicts = checkout.turn(
        mutant.path,
        &[
            harmless(checkout, mutant.path),
            mutated(checkout, mutant.path, vec![&mutant]),
        ],
    )?;
    checkout.write(mutant.path, &checkout.sources[mutant.path])?;
    // a last check follows each warm verdict that did not fail
    let of_mutant = &verdicts[verdicts.len().saturating_sub(2)].0;
    Ok(Tried {
        has_passed_warm: of_mutant.warm
            && !of_mutant.has_failed()
            && of_mutant.unfinished().is_none(),
        seconds: verdicts.iter().map(|(_, seconds)| seconds).sum(),
        verdict: verdicts.pop().context("no verdict")?.0,
        mutant,
    })
}

/// Whether Aiex and the judge passed a mutant. A wrong pass in the warm VM counts, although the last check corrects it.
fn outcome(line: &Value) -> (Option<bool>, bool) {
    let passes = line["judge"] == true;
    let was_missed = line["passed_warm"] == true && !passes;
    (
        line["ours"].as_bool().map(|ours| ours || was_missed),
        passes,
    )
}

/// A first edit, so that the mutant meets a warm VM.
fn harmless(checkout: &Checkout, path: &str) -> String {
    let comment = if path.ends_with("eex") {
        "<%!-- edited --%>"
    } else {
        "# edited"
    };
    format!("{}\n{comment}\n", checkout.sources[path])
}

fn logged(log: &Path) -> Vec<Value> {
    std::fs::read_to_string(log)
        .unwrap_or_default()
        .lines()
        .flat_map(serde_json::from_str)
        .collect()
}

fn mutated(checkout: &Checkout, path: &str, mut mutants: Vec<&DrawnMutant<'_>>) -> String {
    let mut text = checkout.sources[path].clone();
    mutants.sort_by_key(|it| it.bytes.start);
    for it in mutants.iter().rev().filter(|it| it.path == path) {
        text.replace_range(it.bytes.clone(), &it.replacement);
    }
    text
}

impl DrawnMutant<'_> {
    /// One might cancel the other.
    fn is_near(&self, other: &Self) -> bool {
        self.path == other.path
            && self.bytes.start <= other.bytes.end + APART_BYTES
            && other.bytes.start <= self.bytes.end + APART_BYTES
    }
}

impl Tried<'_> {
    fn ours(&self) -> Option<bool> {
        self.verdict
            .unfinished()
            .is_none()
            .then(|| !self.verdict.has_failed())
    }
}

impl Judge<'_> {
    /// Applies the mutants together; if `mix test` fails, each half of them.
    fn hear(&mut self, all: &[Tried<'_>]) -> Result<()> {
        let Some(first) = all.first() else {
            return Ok(());
        };
        let (checkout, mutants) = (
            self.checkout,
            Vec::from_iter(all.iter().map(|it| &it.mutant)),
        );
        for it in &mutants {
            checkout.write(it.path, &mutated(checkout, it.path, mutants.clone()))?;
        }
        let blamed = first
            .verdict
            .steps
            .iter()
            .flat_map(|it| &it.tests)
            .find_map(|it| it.counted().next()?.split(':').next());
        // a file that fails by itself saves running the others
        let alone = blamed
            .map(|it| checkout.mix(&["test", "--max-failures", "1", it]))
            .transpose()?
            .filter(|it| !it.0);
        let (mut passes, said) =
            alone.map_or_else(|| checkout.mix(&["test", "--max-failures", "1"]), Ok)?;
        let said = (first.ours() != Some(passes)).then_some(said);
        // suites have flaky tests; the log keeps what failed the first time
        if first.ours() == Some(true) && !passes {
            passes = checkout.mix(&["test", "--max-failures", "1"])?.0;
        }
        for it in &mutants {
            checkout.write(it.path, &checkout.sources[it.path])?;
        }
        if !passes && all.len() > 1 {
            return all
                .chunks(all.len().div_ceil(2))
                .try_for_each(|it| self.hear(it));
        }
        for it in all {
            writeln!(
                self.log,
                "{}",
                json!({"mutant": it.mutant, "ours": it.ours(), "passed_warm": it.has_passed_warm, "judge": passes, "together": all.len(), "seconds": it.seconds, "verdict": it.verdict, "said": said})
            )?;
        }
        Ok(())
    }
}

fn draw<'c>(checkout: &'c Checkout, bench: &Bench) -> Vec<DrawnMutant<'c>> {
    let (mut all, mut random) = (
        BTreeMap::<_, Vec<_>>::new(),
        StdRng::seed_from_u64(bench.seed),
    );
    for mutant in checkout
        .sources
        .iter()
        .flat_map(|(path, text)| of_file(path, text))
    {
        all.entry(mutant.kind).or_default().push(mutant);
    }
    all.values_mut().for_each(|it| it.shuffle(&mut random));
    let mut kinds = Vec::from_iter(
        SHARES
            .into_iter()
            .flat_map(|(kind, share)| std::iter::repeat_n(kind, share)),
    );
    kinds.shuffle(&mut random);
    let kinds = kinds.iter().cycle().take(bench.mutants * kinds.len());
    let mut drawn: Vec<_> = kinds
        .filter_map(|it| all.get_mut(it)?.pop())
        .take(bench.mutants)
        .collect();
    // one after the other, as making and reverting each compiles the whole project
    drawn.sort_by_key(|it| it.kind == MutantKind::Configuration);
    drawn
}

fn of_file<'s>(path: &'s str, text: &str) -> Vec<DrawnMutant<'s>> {
    let (mut found, mut start) = (Vec::new(), 0);
    let is_program = path.contains("lib/") && path.ends_with(".ex");
    if is_program {
        let file = analyze_file(path, text);
        found.extend(
            file.modules
                .iter()
                .flat_map(|it| mutation::mutants(&file, text, &it.name))
                .map(|it| DrawnMutant {
                    kind: MutantKind::Body,
                    path,
                    bytes: it.start as usize..it.end as usize,
                    replacement: it.replacement,
                }),
        );
    }
    let mut is_in_macro = false;
    for line in text.split_inclusive('\n') {
        let first = line.split_whitespace().next().unwrap_or_default();
        is_in_macro =
            ["defmacro", "defmacrop", "quote"].contains(&first) || is_in_macro && line != "  end\n";
        let kind = match first {
            "#" | "@doc" | "@moduledoc" | "@typedoc" | "@spec" | "@type" | "@callback"
            | "@impl" => None,
            _ if line.contains("\"\"\"") => None,
            _ if path.ends_with("eex") => Some(MutantKind::Template),
            _ if is_in_macro && path.ends_with(".ex") => Some(MutantKind::Macro),
            _ if is_program && (first == "field" || first.starts_with("field(")) => {
                Some(MutantKind::Schema)
            }
            _ if is_program && (first == "plug" || first.starts_with("plug(")) => {
                Some(MutantKind::Plug)
            }
            "get" | "post" | "put" | "delete" | "live" | "resources"
                if path.ends_with("router.ex") =>
            {
                Some(MutantKind::Route)
            }
            _ if path.ends_with(".ex")
                && (path.contains("factor") || path.contains("fixtures")) =>
            {
                Some(MutantKind::Factory)
            }
            _ if ["config/config.exs", "config/test.exs"].contains(&path) => {
                Some(MutantKind::Configuration)
            }
            _ => (is_program && line.starts_with("  @")).then_some(MutantKind::Attribute),
        };
        found.extend(kind.and_then(|kind| {
            let (bytes, new) = changed(kind, line)?;
            Some(DrawnMutant {
                kind,
                path,
                bytes: start + bytes.start..start + bytes.end,
                replacement: new.to_owned(),
            })
        }));
        start += line.len();
    }
    found
}

/// In a template, a condition is negated or an assign misspelt; a plug is removed; elsewhere a literal gets another value.
fn changed(kind: MutantKind, line: &str) -> Option<(Range<usize>, &'static str)> {
    let swaps: &[_] = if kind == MutantKind::Template {
        &[
            ("<%= if ", "<%= unless "),
            (":if={", ":if={!"),
            ("<%= @", "<%= @x"),
            ("{@", "{@x"),
        ]
    } else if kind == MutantKind::Plug {
        if line.trim_end().ends_with([',', '(', '[']) {
            return None;
        }
        &[("plug", "# plug")]
    } else {
        &[
            (", :string", ", :integer"),
            (", :integer", ", :string"),
            (" == ", " != "),
            (" \"/", " \"/x"),
            (" \"", " \"x"),
            (" true", " false"),
            (" false", " true"),
            ("~w(", "~w(x"),
            (" 1", " 2"),
            (" 2", " 1"),
            (" 3", " 1"),
            (" 5", " 1"),
            (" 6", " 1"),
        ]
    };
    swaps
        .iter()
        .find_map(|(old, new)| line.find(old).map(|at| (at..at + old.len(), *new)))
}
