//! What a note costs on one node: `cargo run --release -p aiex-node --example note_cost [WRITERS] [SECONDS]`.
//!
//! Every writer leaves notes of 256 bytes in a session of its own, one after the other, through agent, journal and a
//! real disk; no wire. Prints notes per second and the processor time of one.
#![allow(clippy::print_stdout, reason = "the result is for a person")]

use aiex_agent::{Agent, AnalysisEngine, Dependencies, Note, SystemClock};
use aiex_context::WorkspaceStore;
use aiex_coordinator::Coordinator;
use aiex_journal::{SessionMachine, SessionStore};
use aiex_llm::Gateway;
use aiex_security::{AccessRole, MasterKey, Principal, SessionCreate, SessionWrite, authorize};
use aiex_session::SessionId;
use anyhow::Context as _;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

const NOTE_BYTES: usize = 256;
/// Kernel clock ticks per second, as `/proc` counts processor time on Linux.
const TICKS_PER_SECOND: f64 = 100.0;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let mut arguments = std::env::args().skip(1);
    let writers: u64 = arguments.next().map_or(Ok(128), |text| text.parse())?;
    let seconds: u64 = arguments.next().map_or(Ok(5), |text| text.parse())?;
    let dir = tempfile::tempdir_in(".")?;
    let config = aiex_coordinator::Config::new(dir.path().join("cluster"));
    let (handle, coordinator) = Coordinator::start(config, Arc::new(SessionMachine)).await?;
    let workspaces = Arc::new(WorkspaceStore::open(aiex_context::Config {
        dir: dir.path().join("workspaces"),
        ..aiex_context::Config::default()
    })?);
    let engine = Arc::new(AnalysisEngine::new(Arc::clone(&workspaces)));
    let gateway = Gateway::new(aiex_llm::Config::default(), engine, &no_secret)?;
    let key = Arc::new(MasterKey::from_bytes(&[7; 32])?);
    let store = Arc::new(SessionStore::new(handle.clone(), key));
    let agent = Agent::new(Dependencies::new(
        aiex_agent::Config::default(),
        store,
        Arc::new(gateway),
        workspaces,
        Arc::new(SystemClock),
    )?);

    run(&agent, writers, Duration::from_secs(1)).await?;
    let (began, used) = (Instant::now(), processor_seconds()?);
    let notes = run(&agent, writers, Duration::from_secs(seconds)).await?;
    let (took, used) = (began.elapsed().as_secs_f64(), processor_seconds()? - used);
    println!(
        "{writers} writers: {:.0} notes/s, {:.0} µs of processor time each",
        notes as f64 / took,
        used * 1e6 / notes as f64
    );
    agent.shutdown().await;
    drop(handle);
    coordinator.shutdown().await?;
    Ok(())
}

fn no_secret(_: &aiex_llm::SecretRef) -> Result<aiex_llm::SecretString, String> {
    Err("none is needed".to_owned())
}

async fn run(agent: &Agent, writers: u64, time: Duration) -> anyhow::Result<u64> {
    let mut tasks = JoinSet::new();
    for writer in 0..writers {
        #[allow(clippy::disallowed_methods, reason = "ends with its time")]
        tasks.spawn(write(agent.clone(), writer, Instant::now() + time));
    }
    let mut notes = 0;
    while let Some(written) = tasks.join_next().await {
        notes += written??;
    }
    Ok(notes)
}

async fn write(agent: Agent, writer: u64, until: Instant) -> anyhow::Result<u64> {
    let principal = Principal {
        teams: Vec::new(),
        user: "ana".to_owned(),
        roles: vec![AccessRole::Developer],
        scopes: Vec::new(),
        token_id: String::new(),
    };
    let permit =
        authorize(&principal, SessionWrite).map_err(|denied| anyhow::anyhow!(denied.message))?;
    let create =
        authorize(&principal, SessionCreate).map_err(|denied| anyhow::anyhow!(denied.message))?;
    let mut name = [0; 16];
    name[..8].copy_from_slice(&(writer + 1).to_le_bytes());
    let session = SessionId::from_bytes(name);
    agent
        .create(&create, session, "notes".to_owned(), "cost".to_owned())
        .await?;
    let text: String = ('a'..='z').cycle().take(NOTE_BYTES).collect();
    let mut notes = 0;
    while Instant::now() < until {
        let note = Note {
            request_id: uuid::Uuid::now_v7().to_string(),
            expected_seq: None,
            text: text.clone(),
        };
        agent.add_note(&permit, session, note).await?;
        notes += 1;
    }
    Ok(notes)
}

/// Processor time of this process so far, user and system.
fn processor_seconds() -> anyhow::Result<f64> {
    let text = std::fs::read_to_string("/proc/self/stat")?;
    let fields = text.rsplit_once(')').context("no process name")?.1;
    let ticks = fields.split_whitespace().skip(11).take(2);
    let ticks: u64 = ticks.map(str::parse::<u64>).sum::<Result<_, _>>()?;
    Ok(ticks as f64 / TICKS_PER_SECOND)
}
