//! The owner of a session dies in mid-turn, again and again: another node goes on where it stood.
//!
//! Like [`crate::survival::kill_nine`], on three nodes. The client says which node it is attached to; that one is killed, and
//! started again while the others carry on.

use crate::survival::kill_nine::{Shown, check_edits, check_log, note};
use crate::survival::seed::Random;
use aiex_tests::{Cluster, CommandLine, ScriptedModel, edits, mix_project, read_lines, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::path::Path;
use std::sync::mpsc::RecvTimeoutError;
use std::time::{Duration, Instant};

/// Owners killed over all turns.
const KILLS: u64 = 12;
/// An owner lives between nothing and this long after the client reached it.
const LIFE_MS_MAX: u64 = 700;
const NODES: usize = 3;
/// Longest that three nodes may take to share all shards.
const SETTLED_WITHIN: Duration = Duration::from_secs(90);
/// Longest that a turn may say nothing.
const SILENCE_MAX: Duration = Duration::from_secs(60);

#[test]
fn a_turn_moves_from_node_to_node_and_repeats_nothing() -> Result<()> {
    let wanted = aiex_soak::rounds(KILLS) as usize;
    let mut random = Random::seeded("owner_dies");
    let home = tempfile::tempdir()?;
    let project = mix_project(home.path(), "shop")?;
    let model = ScriptedModel::start(edits::script(""))?;
    let mut cluster = Cluster::start(home.path(), NODES, Some(&model.node_config()))?;
    let cli = CommandLine::new(home.path(), &project, None)?
        .with_endpoint(Some(&cluster.endpoints()))
        .with_token(Some(cluster.token()));
    let (mut kills, mut turns) = (0, 0);
    let mut longest = Duration::ZERO;
    while kills < wanted {
        wait_until("every shard has three copies", SETTLED_WITHIN, || {
            is_healthy(&cli)
        })?;
        turns += 1;
        let file = edits::file(turns);
        let killed = disturbed_turn(
            &cli,
            &mut cluster,
            &mut random,
            (Path::new(&file), wanted - kills),
        )?;
        check_edits(&project.join(&file))?;
        check_log(&cli, &killed.shown)?;
        kills += killed.kills;
        longest = longest.max(killed.longest_silence);
    }
    println!(
        "owner_dies: {kills} owners killed in {turns} turns, 0 lost, 0 edits applied twice, longest silence {longest:?}"
    );
    Ok(())
}

struct Disturbed {
    kills: usize,
    shown: Shown,
    longest_silence: Duration,
}

/// Runs a turn that writes `file`, and kills whoever owns it a moment after the client has reached it, `kills_max` times.
fn disturbed_turn(
    cli: &CommandLine,
    cluster: &mut Cluster,
    random: &mut Random,
    (file, kills_max): (&Path, usize),
) -> Result<Disturbed> {
    let prompt = format!("write the numbers into {}", file.display());
    let mut child = cli.spawn(["ask", "--model", "scripted", "--yes", "--json", &prompt])?;
    let lines = read_lines(&mut child)?;
    let mut turn = Disturbed {
        kills: 0,
        shown: Shown::new(),
        longest_silence: Duration::ZERO,
    };
    let mut heard = Instant::now();
    let mut doomed: Option<(usize, Instant)> = None;
    loop {
        let wait = doomed.map_or(SILENCE_MAX, |(_, at)| {
            at.saturating_duration_since(Instant::now())
        });
        match lines.recv_timeout(wait) {
            Ok(line) => {
                let events = turn.shown.len();
                note(&line, &mut turn.shown)?;
                if turn.shown.len() > events {
                    turn.longest_silence = turn.longest_silence.max(heard.elapsed());
                    heard = Instant::now();
                }
                if let Some(owner) = attached_to(&line)?
                    && turn.kills < kills_max
                {
                    let life = Duration::from_millis(random.below(LIFE_MS_MAX));
                    doomed = Some((owner, Instant::now() + life));
                }
            }
            Err(RecvTimeoutError::Disconnected) => break,
            Err(RecvTimeoutError::Timeout) => {
                let Some((owner, _)) = doomed.take() else {
                    let _ = child.kill();
                    anyhow::bail!("the turn fell silent after {} kills", turn.kills);
                };
                let node = cluster.nodes.get_mut(owner - 1);
                node.context("an owner that is no node")?.restart()?;
                turn.kills += 1;
            }
        }
    }
    let output = child.wait_with_output()?;
    ensure!(
        output.status.success(),
        "the turn ended with {} after {} kills:\n{}",
        output.status,
        turn.kills,
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(turn)
}

/// The number of the node that a line says the client is attached to.
fn attached_to(line: &str) -> Result<Option<usize>> {
    let item: Value = serde_json::from_str(line)?;
    if item["type"] != "attached" {
        return Ok(None);
    }
    let node = item["node_id"].as_str().context("attached to nobody")?;
    Ok(Some(node.trim_start_matches('n').parse()?))
}

fn is_healthy(cli: &CommandLine) -> Result<bool> {
    let ran = cli.run(["show", "cluster", "--json"])?;
    let cluster: Value = serde_json::from_str(&ran.stdout).unwrap_or_default();
    let nodes = cluster["nodes"].as_array().map_or(0, Vec::len);
    Ok(cluster["health"] == "healthy" && nodes == NODES)
}
