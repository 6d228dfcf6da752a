//! Seeded turns through the real programs: replies of many calls, a node's death, and providers that fail.

use crate::session::harness::{World, check_has, tool_results};
use aiex_scripted_provider::{Fault, Script, Step, Stop, When};
use aiex_tests::{ScriptedModel, read_lines};
use anyhow::{Result, ensure};
use serde_json::{Value, json};
use std::hash::{DefaultHasher, Hash, Hasher};

/// A number below `bound` that only the seed and the place decide.
fn drawn(place: impl Hash, bound: u64) -> u64 {
    let mut hasher = DefaultHasher::new();
    (aiex_soak::seed(1), place).hash(&mut hasher);
    hasher.finish() % bound
}

fn random_call(round: u64, at: u64) -> (&'static str, Value) {
    let path = format!("{}.txt", drawn((round, at, "file"), 2));
    let edit = |old: &str, all| json!({"path": path, "edits": [{"old": old, "new": format!("{at} x\n{old}"), "all": all}]});
    match drawn((round, at), 12) {
        0..=2 => ("edit_file", edit("end", false)),
        3 | 4 => ("edit_file", edit("x", at.is_multiple_of(2))),
        5 | 6 => (
            "write_file",
            json!({"path": path, "content": format!("{at}\nend\n")}),
        ),
        7 => (
            "edit_files",
            json!({"files": [{"path": path, "delete": true}]}),
        ),
        8 => (
            "run_command",
            json!({"argv": ["sh", "-c", format!("echo {at} | tee -a {path} >> log.txt")]}),
        ),
        9 => ("search_text", json!({"pattern": ".", "glob": "*.txt"})),
        _ => ("read_file", json!({"path": path})),
    }
}

/// What the reads gave, and the files. The node is killed after so many events.
fn run(
    world: &mut World,
    request: &str,
    dies_after: Option<u64>,
) -> Result<(Vec<(String, String)>, crate::session::harness::Files)> {
    for path in ["0.txt", "1.txt", "log.txt"] {
        world.write(path, "end\n")?;
    }
    let mut child = world
        .cli()?
        .spawn(["ask", "--model", "scripted", "--yes", "--json", request])?;
    let lines = read_lines(&mut child)?;
    if let Some(events) = dies_after {
        lines
            .iter()
            .filter(|it| it.contains(r#""type":"event""#))
            .nth(events as usize);
        world.node.kill()?;
        world.node.restart()?;
    }
    let said = Vec::from_iter(lines);
    ensure!(child.wait()?.success(), "{request}: {said:?}");
    let mut events = world.events(&world.last_session()?)?;
    let reads = Vec::from_iter(
        events
            .iter()
            .filter(|it| it["name"] == "read_file" || it["name"] == "search_text")
            .map(|it| it["call_id"].clone()),
    );
    events.retain(|it| reads.contains(&it["call_id"]));
    Ok((tool_results(&events), world.files()?))
}

#[test]
fn a_reply_gives_the_reads_and_files_of_its_calls_one_by_one_also_when_the_node_dies() -> Result<()>
{
    for round in 0..aiex_soak::rounds(2) {
        let calls = Vec::from_iter((0..16).map(|at| random_call(round, at)));
        let steps = calls
            .iter()
            .map(|(name, arguments)| Step::tool(*name, arguments.clone()));
        let mut world = World::scripted_shop(Script::of_steps(steps.chain([Step::text("Done.")])))?;
        let single = run(&mut world, "one by one", None)?;
        // an edit that fails has no effect, but would end the writes of its reply
        let results = tool_results(&world.events(&world.last_session()?)?);
        ensure!(results.len() >= calls.len(), "{results:?}");
        let reply = calls
            .into_iter()
            .zip(results)
            .filter(|((name, _), (status, _))| *name == "read_file" || status == "ok")
            .fold(Step::default(), |step, ((name, arguments), _)| {
                step.and_tool(name, arguments)
            });
        let mut world = World::scripted_shop(Script::of_steps([reply, Step::text("Done.")]))?;
        let whole = run(
            &mut world,
            "in one reply",
            (round % 2 == 1).then(|| drawn(round, 36)),
        )?;
        assert_eq!(whole, single, "round {round}");
    }
    Ok(())
}

fn random_fault(step: u64) -> Fault {
    let after_frames = drawn((step, "frames"), 6) as usize;
    match drawn((step, "fault"), 6) {
        0 => Fault::status(503),
        1 => Fault::rate_limit(30),
        2 => Fault::CutAfterFrames { after_frames },
        3 => Fault::ErrorEvent {
            after_frames,
            kind: "overloaded_error".into(),
        },
        4 => Fault::MalformedFrame { after_frames },
        _ => Fault::EndEarly {
            after_bytes: 100 * after_frames,
        },
    }
}

#[test]
fn in_each_dialect_a_turn_outlasts_failing_calls_and_has_each_effect_once() -> Result<()> {
    let steps = aiex_soak::rounds(12);
    let step = |at: u64| {
        let edit =
            json!({"path": "log.txt", "edits": [{"old": "end", "new": format!("{at}\nend")}]});
        let step =
            Step::text("I add the next line to the log, as before.").and_tool("edit_file", edit);
        // a fifth of all attempts
        if at % 4 == drawn(at / 4, 4) {
            step.fault(random_fault(at))
        } else {
            step
        }
    };
    let model = ScriptedModel::start(Script::of_steps(
        (0..steps).map(step).chain([Step::text("Done.")]),
    ))?;
    let key = tempfile::NamedTempFile::new()?;
    std::fs::write(&key, "a-key-for-this-test")?;
    let settings = model.every_dialect(&format!("file:{}", key.path().display()))
        + "[llm.retry]\nattempts_max = 1\nbackoff_start_ms = 5\n";
    let world = World::scripted_shop_with(Script::default(), &settings)?;
    for route in [
        "over-openai",
        "today-openai-responses",
        "today-anthropic",
        "today-gemini",
        "over-ollama",
    ] {
        world.write("log.txt", "end\n")?;
        let ran = world.run(&["ask", "--yes", "--model", route, "count"])?;
        ensure!(ran.expect(0)? == "Done.\n");
        assert_eq!(
            world.read("log.txt")?,
            String::from_iter((0..steps).map(|at| format!("{at}\n"))) + "end\n"
        );
        assert_eq!(
            ran.stderr.matches("retrying in").count() as u64,
            steps / 4,
            "{route}"
        );
    }
    Ok(())
}

#[test]
fn a_refused_reply_runs_no_call_and_does_not_fail_the_next_question() -> Result<()> {
    let refusal = Step::tool("write_file", json!({"path": "a.txt", "content": "a"}))
        .stopped(Stop::ContentFilter);
    let when = When {
        first_user_contains: Some("forbidden".into()),
        ..When::default()
    };
    let world = World::scripted_shop(
        Script::of_steps([Step::default(), Step::text("Yes.")]).with_rule(when, refusal),
    )?;
    let refused = world.ask(&["--yes", "a forbidden thing"])?;
    ensure!(refused.code != Some(0) && world.read("a.txt").is_err());
    check_has(&refused.stderr, &["refused to answer"])?;
    check_has(
        world.ask(&["--continue", "and this?"])?.expect(0)?,
        &["Yes."],
    )
}
