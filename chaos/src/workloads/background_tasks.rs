//! Tasks on workers that stand still and come back. Each step adds a line to a file, then calls a server that counts.

use super::turns::PROVIDER_PORT;
use crate::history::BackgroundTask;
use crate::virtual_network::CLIENT;
use aiex_scripted_provider::{Script, ScriptedProvider, Step};
use aiex_tests::CommandLine;
use anyhow::{Context as _, Result};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::net::TcpListener;
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

pub(crate) const NODE_CONFIG: &str = "[workers]\nlauncher = \"process\"\nsilence_ms = 4000\n";
const STEPS: usize = 20;
const OUTSIDE_PORT: u16 = 7_501;
/// Below and above `silence_ms`, in turns.
const PAUSES: [Duration; 2] = [Duration::from_secs(2), Duration::from_secs(6)];
const BETWEEN_PAUSES: Duration = Duration::from_secs(5);

pub(crate) async fn provider() -> Result<ScriptedProvider> {
    let steps = (0..STEPS).map(|step| {
        let outside = json!({"argv": ["curl", "-m", "0.5", format!("http://{CLIENT}:{OUTSIDE_PORT}/{step}")]});
        Step::tool("run_command", json!({"argv": ["sh", "step.sh", step.to_string()]})).and_tool("run_command", outside)
    });
    Ok(ScriptedProvider::bind(
        Script::of_steps(steps.chain([Step::text("Done.")])),
        (CLIENT, PROVIDER_PORT).into(),
    )
    .await?)
}

pub(crate) fn prepare(person: &CommandLine, project: &Path) -> Result<()> {
    fs::create_dir_all(project)?;
    let policy = format!(
        "[[rule]]\nname = \"outside\"\neffect = \"allow\"\naction = \"connect\"\non = [\"{CLIENT}:{OUTSIDE_PORT}\"]\ncommands = [\"curl *\"]\n"
    );
    for (name, text) in [
        (".aiex.toml", ""),
        ("step.sh", "echo $1 >> steps; sleep 0.5"),
        ("policy.toml", &policy),
    ] {
        fs::write(project.join(name), text)?;
    }
    person
        .run(["set", "policy", "policy.toml"])?
        .expect(0)
        .map(drop)
}

/// Sends one task, and takes it when `disturb` has returned.
pub(crate) fn task(
    person: &CommandLine,
    project: &Path,
    disturb: impl FnOnce() -> Result<()>,
) -> Result<BackgroundTask> {
    // it never answers: the requests wait in its backlog until they are counted
    let outside = TcpListener::bind((CLIENT, OUTSIDE_PORT))?;
    let sent = person
        .run("ask --background --yes --json --model scripted work".split(' '))?
        .document()?;
    let session = sent["session_id"]
        .as_str()
        .with_context(|| sent.to_string())?
        .to_owned();
    disturb()?;
    let exit_code = person
        .run("take session --wait --yes --allow-unchecked".split(' '))?
        .code;
    outside.set_nonblocking(true)?;
    let requests = Vec::from_iter(
        outside
            .incoming()
            .map_while(Result::ok)
            .filter_map(|it| BufReader::new(it).lines().next()?.ok()),
    );
    let lines = fs::read_to_string(project.join("steps")).unwrap_or_default();
    Ok(BackgroundTask {
        effects: (0..STEPS)
            .map(|step| lines.lines().filter(|it| it.parse() == Ok(step)).count())
            .collect(),
        outside_calls: (0..STEPS)
            .map(|step| {
                requests
                    .iter()
                    .filter(|it| it.contains(&format!("/{step} ")))
                    .count()
            })
            .collect(),
        workers: person.run(["show", "worker", "--json"])?.document()?["epoch"]
            .as_u64()
            .unwrap_or(0),
        session,
        exit_code,
    })
}

/// The run has a process namespace of its own, so every worker that it sees is its own.
pub(crate) fn pause_workers(shift: &super::Shift) {
    for pause in PAUSES.iter().cycle().take_while(|_| shift.goes_on()) {
        sleep(BETWEEN_PAUSES);
        let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
        let workers = processes.filter(|it| {
            fs::read(it.path().join("cmdline")).is_ok_and(|it| it.ends_with(b"serve\0worker\0-\0"))
        });
        let workers = Vec::from_iter(
            workers.filter_map(|it| Pid::from_raw(it.file_name().to_str()?.parse().ok()?)),
        );
        for (signal, wait) in [(Signal::STOP, *pause), (Signal::CONT, Duration::ZERO)] {
            for worker in &workers {
                kill_process(*worker, signal).ok();
            }
            sleep(wait);
        }
    }
}
