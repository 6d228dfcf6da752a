//! With five replicas, five nodes bear two failures. The number changes while clients write.

use super::harness::World;
use super::note_stream::{connect, insist, note};
use aiex_proto::v1::GetSessionRequest;
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{ScriptedModel, wait_until};
use anyhow::{Context as _, Result, ensure};
use std::time::Duration;
use tokio::runtime::Runtime;

const WRITE_EVERY: Duration = Duration::from_millis(100);

#[test]
fn five_replicas_bear_two_deaths_in_a_turn() -> Result<()> {
    kill_beside_writes(&[[0, 1]])
}

#[test]
fn five_replicas_bear_the_death_of_each_pair() -> Result<()> {
    let pairs = (0..5).flat_map(|one| (0..one).map(move |other| [one, other]));
    kill_beside_writes(&Vec::from_iter(pairs))
}

fn kill_beside_writes(pairs: &[[usize; 2]]) -> Result<()> {
    let slow = Step {
        delay_ms: 10,
        ..Step::text("a long text ".repeat(100) + "The end.")
    };
    let model = ScriptedModel::start(Script::of_steps([slow]))?;
    let mut world = World::of_five(Some(&model.node_config()))?;
    let runtime = Runtime::new()?;
    let (client, sessions) =
        runtime.block_on(connect(&world.cluster.endpoints(), world.cluster.token()))?;
    let mut acknowledged = Vec::new();
    std::thread::scope(|scope| {
        let operator = scope.spawn(|| {
            set_replicas(&world, 5, 2)?;
            for pair in pairs {
                kill_in_a_turn(&mut world, &model, *pair)
                    .with_context(|| format!("without {pair:?}"))?;
            }
            set_replicas(&world, 3, 1)
        });
        runtime.block_on(async {
            let mut pace = tokio::time::interval(WRITE_EVERY);
            for session in sessions
                .iter()
                .cycle()
                .take_while(|_| !operator.is_finished())
            {
                pace.tick().await;
                let text = format!("<{}>", acknowledged.len());
                insist(&client, note(session, &text)).await?;
                acknowledged.push((session, text));
            }
            anyhow::Ok(())
        })?;
        operator.join().ok().context("the operator panicked")?
    })?;
    for session in &sessions {
        let request = GetSessionRequest {
            session_id: session.clone(),
            include_events: true,
            ..Default::default()
        };
        let stored = runtime.block_on(client.get(request))?.events;
        let written = Vec::from_iter(acknowledged.iter().filter(|(id, _)| *id == session));
        ensure!(!written.is_empty() && stored.len() == 1 + written.len());
        for (event, (_, text)) in stored[1..].iter().zip(written) {
            ensure!(event.payload_json.contains(text), "{text} is not {event:?}");
        }
    }
    Ok(())
}

fn set_replicas(world: &World, replicas: u64, tolerated: u64) -> Result<()> {
    world
        .run(0, &["set", "cluster", "--replicas", &replicas.to_string()])?
        .expect(0)?;
    world.wait_until_placed(0, replicas)?;
    world.wait_for("the tolerance follows", &["show", "cluster"], |cluster| {
        cluster["failures_tolerated"] == tolerated
    })
}

fn kill_in_a_turn(world: &mut World, model: &ScriptedModel, pair: [usize; 2]) -> Result<()> {
    let user = world
        .user(0)?
        .with_endpoint(Some(&world.cluster.endpoints()));
    let earlier = model.requests().len();
    let turn = std::thread::scope(|scope| {
        let turn = scope.spawn(|| user.run(["ask", "--model", "scripted", "What is this?"]));
        wait_until("the model is asked", Duration::from_secs(120), || {
            Ok(model.requests().len() > earlier || turn.is_finished())
        })?;
        for node in pair {
            world.cluster.nodes[node].kill()?;
        }
        turn.join().ok().context("the user panicked")?
    })?;
    ensure!(turn.expect(0)?.contains("The end."));
    let backup = format!("create backup ../{earlier}.backup");
    for line in [
        "explain code Shop.Price",
        "list sessions --everywhere",
        "list approvals",
        "show session",
        "fork session",
        "show usage",
        "create token --role developer",
        &backup,
    ] {
        user.run(line.split(' '))?.expect(0)?;
    }
    let cluster = user.run(["show", "cluster", "--json"])?.document()?;
    ensure!(
        cluster["health"] == "degraded" && cluster["failures_tolerated"] == 0,
        "{cluster:#}"
    );
    for node in pair {
        world.cluster.nodes[node].restart()?;
    }
    world.wait_until_placed(0, 5)
}
