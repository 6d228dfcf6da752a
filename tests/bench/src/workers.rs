//! From `aiex ask --background` to the end of the worker's first compile, on a private node, beside `mix compile`.

use crate::Bench;
use crate::distribution::median;
use crate::report::{Goal, Line, Report};
use anyhow::{Context as _, Result, ensure};
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const AREA: &str = "workers";

pub(crate) fn measure(bench: &Bench, report: &mut Report) -> Result<()> {
    // a model that never answers keeps the turn open
    let (home, model) = (
        bench.folder("workers/aiex")?.with_file_name(""),
        TcpListener::bind("127.0.0.1:0")?,
    );
    let settings = format!(
        "[[llm.provider]]\nname = \"silent\"\ndialect = \"ollama\"\nbase_url = \"http://{}\"\n[[llm.route]]\nmodel = \"silent\"\ntargets = [\"silent/model\"]\n",
        model.local_addr()?
    );
    std::fs::write(home.join("aiex/node.toml"), settings)?;
    for project in &bench.projects {
        let aiex = |line: &str| {
            let mut command = Command::new(bench.binaries.join("aiex"));
            command
                .args(line.split(' '))
                .current_dir(project)
                .envs(["XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME"].map(|it| (it, &home)));
            for name in [
                "AIEX_ENDPOINT",
                "AIEX_TOKEN",
                "AIEX_CONFIG",
                "AIEX_DATA_DIR",
            ] {
                command.env_remove(name);
            }
            command
        };
        run(&mut aiex("start local"))?;
        let rounds: Result<Vec<_>> = (0..=bench.rounds.max(1))
            .map(|_| Ok((first_compile(&aiex)?, by_hand(project)?)))
            .collect();
        run(&mut aiex("stop local"))?;
        let (rounds, name) = (rounds?, project.file_name().unwrap_or_default().display());
        let [seeded, own] = [
            |it: &((f64, String), f64)| it.0.0,
            |it: &((f64, String), f64)| it.1,
        ]
        .map(|of| median(&Vec::from_iter(rounds[1..].iter().map(of))));
        report.add(Line::new(
            AREA,
            format!("{name}: without a seed"),
            rounds[0].0.0,
            "s",
        ));
        let note = format!(
            "{:.2} × mix compile with nothing to do ({own:.2} s); the worker {}",
            seeded / own,
            rounds[1].0.1
        );
        report.add(
            Line::new(AREA, format!("{name}: with a seed"), seeded, "s")
                .goal(Goal::at_most(4.0))
                .note(note),
        );
    }
    Ok(())
}

/// Seconds, and what the worker said of its compile.
fn first_compile(aiex: &dyn Fn(&str) -> Command) -> Result<(f64, String)> {
    let began = Instant::now();
    run(&mut aiex("ask --background --model silent wait"))?;
    let mut watching = aiex("watch session").stdout(Stdio::piped()).spawn()?;
    let mut lines = BufReader::new(watching.stdout.take().context("no output")?)
        .lines()
        .map_while(Result::ok);
    let said = lines
        .find(|it| {
            ["compiled in", "failed", "ended"]
                .iter()
                .any(|word| it.contains(word))
        })
        .unwrap_or_default();
    let seconds = began.elapsed().as_secs_f64();
    watching.kill().and_then(|()| watching.wait())?;
    ensure!(
        said.contains("compiled in"),
        "the worker did not compile: {said}"
    );
    while run(&mut aiex("show worker"))?.starts_with("starting") {}
    run(&mut aiex("take session --now"))?;
    run(&mut aiex("cancel turn"))?;
    Ok((seconds, said))
}

fn by_hand(project: &Path) -> Result<f64> {
    let began = Instant::now();
    run(Command::new("mix")
        .arg("compile")
        .env("MIX_ENV", "test")
        .current_dir(project))?;
    Ok(began.elapsed().as_secs_f64())
}

fn run(command: &mut Command) -> Result<String> {
    let ran = command.output()?;
    ensure!(
        ran.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&ran.stderr)
    );
    Ok(String::from_utf8(ran.stdout)?)
}
