//! What verdicts cost in a project, beside the developer's own `mix test`. Needs an idle machine.

mod checkout;
pub(crate) mod mutants;
pub(crate) mod xref;

use crate::Bench;
use crate::distribution::median;
use crate::report::{Goal, Line, Report};
use aiex_analysis::{ChunkKind, analyze_file};
use aiex_verify::{inputs::Input, mirrored_test};
use anyhow::{Context, Result, ensure};
use checkout::Checkout;
use rand::{SeedableRng, rngs::StdRng, seq::IndexedRandom};
use std::time::Instant;

const AREA: &str = "verdict";

/// A handwritten function that tests run.
struct Subject {
    name: String,
    path: String,
    /// Where a statement can be put into it, if its file has a test file of its own.
    body: Option<usize>,
    /// Of the suite's recorded time, in the files that run it.
    share: f64,
}

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    for project in &bench.projects {
        let checkout = Checkout::of(bench, project)?;
        let line =
            |what: &str, value| Line::new(AREA, format!("{}: {what}", checkout.name), value, "×");
        // it keeps its manifest only after a run without failures
        ensure!(
            (0..3).any(|_| checkout.mix(&["test", "--stale"]).is_ok_and(|it| it.0)),
            "mix test fails"
        );
        checkout.executor()?.compile_ahead(&Default::default())?;
        let (plain, recorded) = (
            timed(|| checkout.seconds_of(&["test"]).map(drop))?,
            timed(|| checkout.record())?,
        );
        report.add(
            line("recording, processor time", recorded.1 / plain.1)
                .goal(Goal::at_most(1.15))
                .note(format!(
                    "{:.1} s beside {:.1} s; on the clock {:.1} s beside {:.1} s",
                    recorded.1, plain.1, recorded.0, plain.0
                )),
        );
        let mut subjects = subjects(&checkout)?;
        let shares = Vec::from_iter(subjects.iter().map(|it| it.share));
        report.add(
            line("tests of one function, median", median(&shares))
                .goal(Goal::at_most(0.1))
                .note(format!("of the suite's time; {} functions", shares.len())),
        );
        report.add(
            line(
                "tests of one function, mean",
                shares.iter().sum::<f64>() / shares.len() as f64,
            )
            .goal(Goal::at_most(0.2)),
        );
        subjects.retain(|it| it.body.is_some());
        let drawn =
            subjects.choose_multiple(&mut StdRng::seed_from_u64(bench.seed), bench.rounds.max(1));
        let rounds: Vec<_> = drawn
            .map(|it| Ok((&it.name, round(&checkout, it)?)))
            .collect::<Result<_>>()?;
        ensure!(
            !rounds.is_empty(),
            "no file lib/NAME.ex has a test/NAME_test.exs"
        );
        let of = |figure: &dyn Fn(&[f64; 4]) -> f64| {
            median(&Vec::from_iter(rounds.iter().map(|it| figure(&it.1))))
        };
        for (at, what) in [
            (1, "warm verdict"),
            (2, "turn of three edits with its last check"),
            (3, "one mix test --stale"),
        ] {
            let line = line(what, of(&|it| it[at] / it[0])).note(format!(
                "{:.1} s beside {:.1} s for mix test FILE; medians of {} random functions",
                of(&|it| it[at]),
                of(&|it| it[0]),
                rounds.len()
            ));
            report.add(if at == 1 {
                line.goal(Goal::at_most(0.5))
            } else {
                line
            });
        }
        report.attach(AREA, serde_json::json!(rounds));
    }
    Ok(())
}

/// Seconds on the clock, and of all processors: the database works, too.
fn timed(work: impl FnOnce() -> Result<()>) -> Result<(f64, f64)> {
    let busy = || {
        anyhow::Ok(
            std::fs::read_to_string("/proc/stat")?
                .split_whitespace()
                .skip(1)
                .take(3)
                .flat_map(str::parse::<f64>)
                .sum::<f64>()
                / 100.0,
        )
    };
    let (begun, before) = (Instant::now(), busy()?);
    work()?;
    Ok((begun.elapsed().as_secs_f64(), busy()? - before))
}

fn subjects(checkout: &Checkout) -> Result<Vec<Subject>> {
    let map = checkout
        .executor()?
        .test_maps()
        .pop()
        .context("nothing was recorded; that needs OTP 27 or later")?;
    let suite: u64 = map.users(|_| true).values().flatten().sum();
    let mut subjects = Vec::new();
    for (path, text) in checkout
        .sources
        .iter()
        .filter(|it| it.0.ends_with(".ex") && it.0.contains("lib/"))
    {
        let has_test = mirrored_test(path).is_some_and(|it| checkout.sources.contains_key(&it));
        for chunk in analyze_file(path, text)
            .chunks
            .iter()
            .filter(|it| matches!(it.kind, ChunkKind::Function { .. }))
        {
            let inputs = [
                Input::Function(chunk.module.clone(), chunk.name.clone(), chunk.arity.1),
                Input::Module(chunk.module.clone()),
            ];
            let cost: u64 = map.users(|it| inputs.contains(it)).values().flatten().sum();
            let body = chunk.spans.first().filter(|_| has_test).and_then(|span| {
                let code = &text[span.start_byte as usize..span.end_byte as usize];
                let head = code
                    .lines()
                    .find(|it| it.trim_start().starts_with("def") && it.ends_with(" do"))?;
                Some(span.start_byte as usize + code.find(head)? + head.len())
            });
            subjects.extend((cost > 0).then(|| Subject {
                name: format!("{}.{}/{}", chunk.module, chunk.name, chunk.arity.1),
                path: path.clone(),
                body,
                share: cost as f64 / suite as f64,
            }));
        }
    }
    Ok(subjects)
}

/// Seconds of `mix test FILE`, of a warm verdict, of a turn and of `mix test --stale`, after like edits.
fn round(checkout: &Checkout, subject: &Subject) -> Result<[f64; 4]> {
    let path = &subject.path;
    let (head, rest) = checkout.sources[path].split_at(subject.body.unwrap_or(0));
    let edited = |number: u8| format!("{head}\n    _ = {number}{rest}");
    checkout.write(path, &edited(4))?;
    let by_hand = checkout.seconds_of(&["test", &mirrored_test(path).unwrap_or_default()])?;
    let verdicts = checkout.turn(path, &[1, 2, 3].map(edited))?;
    ensure!(
        verdicts
            .iter()
            .all(|it| !it.0.has_failed() && it.0.obstacle().is_none()),
        "{verdicts:?}"
    );
    // the last edit stays, so that the next round pays for its own alone
    let stale = checkout.seconds_of(&["test", "--stale"])?;
    Ok([
        by_hand,
        f64::midpoint(verdicts[1].1, verdicts[2].1),
        verdicts.iter().map(|it| it.1).sum(),
        stale,
    ])
}
