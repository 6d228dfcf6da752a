//! The verdict on an edit, in turns beside the developer's own `mix compile && mix test FILE` after a like edit.

use crate::Bench;
use crate::distribution::median;
use crate::report::{Goal, Line, Report};
use aiex_tools::{Config, Executor, Grant, Policy, ToolCall};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc;
use std::time::Instant;

const AREA: &str = "verdict";
/// Warm verdicts in a round, each beside a run by hand.
const WARM_EDITS: usize = 3;

/// Seconds of one kind of verdict, each with those of the run by hand before it.
type Pairs = Vec<(f64, f64)>;

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    for project in &bench.projects {
        let name = project.canonicalize()?;
        let name = name.file_name().unwrap_or_default().to_string_lossy();
        // always the same path, which names its test database
        let copy = bench.results.join(format!("verdict-{name}"));
        let _none_yet = fs::remove_dir_all(&copy);
        run(Command::new("cp").arg("-aT").args([project, &copy]))?;
        let measured = Subject::of(&copy).and_then(|mut it| Ok((it.rounds(bench, &name)?, it)));
        fs::remove_dir_all(&copy)?;
        let ([first, warm, confirmed], subject) = measured?;
        for (kind, pairs, goal) in [
            ("first, from the developer's build", first, 3.0),
            ("warm", warm, 0.2),
            ("confirmed by a new VM", confirmed, 0.9),
        ] {
            let of =
                |figure: fn(&(f64, f64)) -> f64| median(&Vec::from_iter(pairs.iter().map(figure)));
            let note = format!(
                "{:.2} s beside {:.2} s; medians of {} edits of {}",
                of(|it| it.0),
                of(|it| it.1),
                pairs.len(),
                subject.source
            );
            let line = Line::new(AREA, format!("{name}: {kind}"), of(|it| it.0 / it.1), "×");
            report.add(line.goal(Goal::at_most(goal)).note(note));
        }
    }
    Ok(())
}

/// A module with a test file of its own.
struct Subject {
    project: PathBuf,
    source: String,
    test: String,
    text: String,
    edits: usize,
}

impl Subject {
    /// The one that the fewest files name: its verdict runs about the tests that the developer would.
    fn of(project: &Path) -> Result<Self> {
        let files = ["lib", "test"].map(|top| ignore::Walk::new(project.join(top)));
        let read = |entry: ignore::DirEntry| {
            let path = entry.path().strip_prefix(project).ok()?.to_str()?;
            Some((path.to_owned(), fs::read_to_string(entry.path()).ok()?))
        };
        let texts: Vec<_> = files
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(read)
            .collect();
        let candidates = texts.iter().filter_map(|(source, text)| {
            let stem = source.strip_prefix("lib/")?.strip_suffix(".ex")?;
            let test = format!("test/{stem}_test.exs");
            let module = text.strip_prefix("defmodule ")?.split(' ').next()?;
            let last = module.rsplit('.').next()?;
            let users = texts.iter().filter(|it| it.1.contains(last)).count();
            let fits = project.join(&test).is_file() && text.ends_with("\nend\n");
            fits.then_some((users, source, test, text))
        });
        let (_, source, test, text) = candidates
            .min()
            .context("no file lib/NAME.ex has a test/NAME_test.exs")?;
        Ok(Self {
            project: project.to_owned(),
            source: source.clone(),
            test,
            text: text.clone(),
            edits: 0,
        })
    }

    /// Each round is a turn of somebody who has not used Aiex in the project before.
    fn rounds(&mut self, bench: &Bench, name: &str) -> Result<[Pairs; 3]> {
        self.by_hand()?;
        let (offered, grants) = mpsc::channel();
        let asking = self.executor(&bench.folder(&format!("{name}-grants"))?, Vec::new())?;
        let asking = asking.offering_grants(move |it| Some(offered.send(it.to_vec()).is_ok()));
        asking.checkup();
        let grants: Vec<Grant> = grants.try_iter().flatten().collect();
        let [mut first, mut warm, mut confirmed] = [(); 3].map(|()| Pairs::new());
        for round in 0..bench.rounds.max(1) {
            let state = bench.folder(&format!("{name}-{round}"))?;
            let executor = self.executor(&state, grants.clone())?;
            first.push(self.pair(&executor, false, false)?);
            for _ in 0..WARM_EDITS {
                warm.push(self.pair(&executor, false, true)?);
            }
            confirmed.push(self.pair(&executor, true, false)?);
        }
        Ok([first, warm, confirmed])
    }

    fn executor(&self, state: &Path, grants: Vec<Grant>) -> Result<Executor> {
        let variables: BTreeMap<String, String> = std::env::vars().collect();
        Ok(Executor::new(Config {
            project_root: self.project.clone(),
            state_dir: state.to_owned(),
            policy: Policy {
                grants,
                ..Policy::default()
            },
            syntax: None,
            search_path: variables.get("PATH").cloned().unwrap_or_default(),
            variables,
        })?)
    }

    /// The module with one more function. Its size is another each time, so that Mix sees the change.
    fn next_text(&mut self) -> String {
        self.edits += 1;
        let body = self.text.strip_suffix("end\n").unwrap_or_default();
        let value = "x".repeat(self.edits % 40 + 1);
        format!("{body}\n  @doc false\n  def measured, do: :{value}\nend\n")
    }

    fn by_hand(&mut self) -> Result<f64> {
        fs::write(self.project.join(&self.source), self.next_text())?;
        let begun = Instant::now();
        for words in [&["compile"][..], &["test", &self.test]] {
            let mut mix = Command::new("mix");
            run(mix
                .args(words)
                .current_dir(&self.project)
                .env("MIX_ENV", "test"))?;
        }
        Ok(begun.elapsed().as_secs_f64())
    }

    /// The whole call of the tool: format, write, compile, choose the tests and run them.
    fn pair(
        &mut self,
        executor: &Executor,
        is_confirmed: bool,
        is_warm: bool,
    ) -> Result<(f64, f64)> {
        let by_hand = self.by_hand()?;
        let file = json!({"path": self.source, "content": self.next_text()});
        let call = |name: &str, arguments: Value| {
            executor.run(&ToolCall {
                call_id: format!("{name}-{}", self.edits),
                name: name.to_owned(),
                arguments: arguments.to_string(),
            })
        };
        call("read_file", json!({"path": self.source}));
        let begun = Instant::now();
        let outcome = call(
            "edit_files",
            json!({"files": [file], "put_back": is_confirmed}),
        );
        let seconds = begun.elapsed().as_secs_f64();
        let holds = outcome.verdict.as_ref().is_some_and(|verdict| {
            let tests = verdict.steps.last();
            verdict.warm == is_warm && tests.is_some_and(|it| it.status == "passed")
        });
        ensure!(
            holds,
            "not the verdict that was to be timed: {}",
            outcome.output
        );
        Ok((seconds, by_hand))
    }
}

fn run(command: &mut Command) -> Result<()> {
    let ran = command
        .output()
        .with_context(|| format!("start {command:?}"))?;
    let said = [ran.stdout, ran.stderr].concat();
    ensure!(
        ran.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&said)
    );
    Ok(())
}
