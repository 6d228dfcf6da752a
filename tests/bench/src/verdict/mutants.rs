//! Whether verdicts are true: each random mutant is one turn, and plain `mix test` is the judge.

use super::checkout::Checkout;
use crate::Bench;
use crate::report::{Goal, Line, Report};
use aiex_analysis::{analyze_file, mutation};
use anyhow::{Context, Result};
use rand::{SeedableRng, rngs::StdRng, seq::SliceRandom};
use serde::Serialize;
use std::{collections::BTreeMap, fs::File, io::Write, ops::Range};

const AREA: &str = "mutants";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum MutantKind {
    Body,
    Attribute,
    Template,
    Route,
    Factory,
    Configuration,
}

/// Of 20 mutants.
const SHARES: [(MutantKind, usize); 6] = [
    (MutantKind::Body, 11),
    (MutantKind::Attribute, 2),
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

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    for project in &bench.projects {
        let checkout = Checkout::of(bench, project)?;
        checkout.record()?;
        let mut log = File::create(
            bench
                .results
                .join(format!("mutants-{}.ndjson", checkout.name)),
        )?;
        // whether Aiex and the judge passed each
        let mut outcomes = Vec::new();
        for mutant in draw(&checkout, bench) {
            let mut text = checkout.sources[mutant.path].clone();
            text.replace_range(mutant.bytes.clone(), &mutant.replacement);
            let mut verdicts = checkout.turn(mutant.path, &[text])?;
            let seconds: f64 = verdicts.iter().map(|it| it.1).sum();
            let verdict = verdicts.pop().context("no verdict")?.0;
            let blamed = verdict
                .steps
                .iter()
                .flat_map(|it| &it.tests)
                .find_map(|it| it.counted().next()?.split(':').next());
            // a file that fails by itself saves running the others
            let fails_alone = blamed
                .map(|it| checkout.mix(&["test", "--max-failures", "1", it]))
                .transpose()?
                .filter(|it| !it.0);
            let (mut judge, said) =
                fails_alone.map_or_else(|| checkout.mix(&["test", "--max-failures", "1"]), Ok)?;
            let ours = verdict.unfinished().is_none().then(|| verdict.passed());
            let first_said = (ours != Some(judge)).then_some(said);
            // suites have flaky tests; the log keeps what failed the first time
            if ours == Some(true) && !judge {
                judge = checkout.mix(&["test"])?.0;
            }
            writeln!(
                log,
                "{}",
                serde_json::json!({"mutant": mutant, "ours": ours, "judge": judge, "seconds": seconds, "verdict": verdict, "said": first_said})
            )?;
            outcomes.push((ours, judge));
            checkout.write(mutant.path, &checkout.sources[mutant.path])?;
        }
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
    kinds
        .filter_map(|it| all.get_mut(it)?.pop())
        .take(bench.mutants)
        .collect()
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
    for line in text.split_inclusive('\n') {
        let first = line.split_whitespace().next().unwrap_or_default();
        let kind = match first {
            "#" | "@doc" | "@moduledoc" | "@typedoc" | "@spec" | "@type" | "@callback"
            | "@impl" => None,
            _ if line.contains("\"\"\"") => None,
            _ if path.ends_with("eex") => Some(MutantKind::Template),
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

/// In a template, a condition is negated or an assign misspelt; elsewhere a literal gets another value.
fn changed(kind: MutantKind, line: &str) -> Option<(Range<usize>, &'static str)> {
    let swaps: &[_] = if kind == MutantKind::Template {
        &[
            ("<%= if ", "<%= unless "),
            (":if={", ":if={!"),
            ("<%= @", "<%= @x"),
            ("{@", "{@x"),
        ]
    } else {
        &[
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
