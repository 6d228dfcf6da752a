//! Long sessions and many of them through real programs: what a step and a list cost, as counts at two sizes, and
//! that nothing is too large to be shown, found or undone.

use crate::session::harness::World;
use aiex_scripted_provider::{Script, Step, When};
use aiex_tests::{WorkCounts, metric_total, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::json;
use std::time::Duration;

const STEPS: u64 = 12;

/// "Look at all parts" reads one file after the other; each names the next.
fn reading_world(prompt_tokens: u32) -> Result<World> {
    let read = |part: u64| Step::tool("read_file", json!({"path": format!("docs/{part}.txt")}));
    let after = |text: String| When {
        last_tool_contains: Some(text),
        ..When::default()
    };
    let asked = When {
        last_user_contains: Some("Look at all".to_owned()),
        ..When::default()
    };
    let script = (1..STEPS).fold(
        Script::default().with_rule(asked, read(0)),
        |script, part| script.with_rule(after(format!("next is {part}.")), read(part)),
    );
    let script = script.with_rule(When::default(), Step::text("They are in order."));
    let config = format!("[agent]\nprompt_tokens_max = {prompt_tokens}\n");
    let world = World::scripted_shop_with(script, &config)?;
    for part in 0..STEPS {
        let text = format!("Part {part} of the cart sums prices.\n").repeat(150);
        world.write(
            &format!("docs/{part}.txt"),
            format!("{text}next is {}.\n", part + 1),
        )?;
    }
    Ok(world)
}

#[test]
fn a_late_step_costs_what_an_early_one_does() -> Result<()> {
    let mut world = reading_world(30_000)?;
    world
        .run(&["ask", "--model", "scripted", "Hello"])?
        .expect(0)?;
    let turns = |world: &World, count: u64| {
        let ask = [
            "ask",
            "--continue",
            "--model",
            "scripted",
            "Look at all parts",
        ];
        (0..count).try_for_each(|_| world.run(&ask)?.expect(0).map(drop))
    };
    let measured = |world: &World| {
        let events = |world: &World| metric_total(&world.node, "aiex_journal_events_read_total");
        let appends =
            |world: &World| metric_total(&world.node, "aiex_journal_append_seconds_count");
        let before = (events(world)?, appends(world)?);
        let counts = WorkCounts::during(&world.node, || turns(world, 2))?;
        ensure!(events(world)? - before.0 <= 2 * 4, "the history was read");
        ensure!(appends(world)? - before.1 == 2 * (2 * STEPS + 3));
        Ok(counts)
    };
    turns(&world, 2)?;
    let early = measured(&world)?;
    turns(&world, 12)?;
    let late = measured(&world)?;
    let at_most = |late: u64, early: u64| late * 10 <= early * 13;
    ensure!(
        at_most(late.allocations, early.allocations)
            && at_most(late.allocated_bytes, early.allocated_bytes)
            && at_most(late.log_bytes, early.log_bytes + (20 << 10)),
        "{late:?} against {early:?}"
    );
    ensure!(metric_total(&world.node, "aiex_agent_compaction_saved_tokens_total")? > 100_000);

    world.node.stop()?;
    world.node.restart()?;
    turns(&world, 1)?;
    let read = metric_total(&world.node, "aiex_journal_events_read_total")?;
    ensure!(read < 200, "{read} events were read after a restart");
    let compacted = world.document(&["compact", "session", "--strategy", "requests"])?;
    let tokens = |name: &str| compacted["compaction"][name].as_u64();
    ensure!(
        tokens("tokens_after") < tokens("tokens_before"),
        "{compacted}"
    );
    ensure!(
        world
            .run(&["compact", "session", "--strategy", "requests"])?
            .expect(0)?
            .contains("not compacted")
    );
    world.check_whole(&world.last_session()?)
}

#[test]
fn a_summary_is_written_while_the_model_answers() -> Result<()> {
    let world = reading_world(60_000)?;
    let ask = ["ask", "--model", "scripted", "Look at all parts"];
    world.run(&ask)?.expect(0)?;
    for _ in 0..5 {
        world
            .run(&[&ask[..], &["--continue"]].concat())?
            .expect(0)?;
    }
    // not all need be: this model answers at once
    ensure!(metric_total(&world.node, "aiex_agent_compactions_prepared_total")? > 0);
    world.check_whole(&world.last_session()?)
}

#[test]
fn a_rewind_copies_nothing_and_its_fork_outlives_the_parent() -> Result<()> {
    let mut world = reading_world(30_000)?;
    let ask = |world: &World, more: &[&str]| {
        let args = [&["ask", "--model", "scripted", "Look at all parts"], more].concat();
        world.run(&args)?.expect(0).map(drop)
    };
    ask(&world, &[])?;
    (0..11).try_for_each(|_| ask(&world, &["--continue"]))?;
    let parent = world.last_session()?;
    let all = world.events(&parent)?;
    let count = |world: &World, name: &str| metric_total(&world.node, name);
    let rewind = |world: &World| {
        let names = [
            "aiex_journal_events_read_total",
            "aiex_journal_events_appended_total",
        ];
        let before = [count(world, names[0])?, count(world, names[1])?];
        world
            .run(&["rewind", "session", "--yes", "--only", "conversation"])?
            .expect(0)?;
        let (read, written) = (
            count(world, names[0])? - before[0],
            count(world, names[1])? - before[1],
        );
        ensure!(read < 300 && written == 0, "{read} read, {written} written");
        world.last_session()
    };
    let (first, second) = (rewind(&world)?, rewind(&world)?);
    ask(&world, &["--continue"])?;
    ask(&world, &["--continue"])?;
    let third = rewind(&world)?;
    let in_a_turn = world.document(&["fork", "session", &third, "--at", "400"])?;
    let in_a_turn = in_a_turn["session_id"]
        .as_str()
        .context("no fork")?
        .to_owned();

    let forks = [first, second, third, in_a_turn];
    let before: Vec<_> = forks
        .iter()
        .map(|id| world.events(id))
        .collect::<Result<_>>()?;
    ensure!(all.len() > 600 && before.iter().all(|events| events[1..400] == all[1..400]));
    world
        .run(&["create", "hold", "case", "--session", &forks[3]])?
        .expect(0)?;
    let held = world.run(&["erase", "session", &parent, "--reason", "asked", "--yes"])?;
    ensure!(
        held.code == Some(1) && held.stderr.contains(&forks[3]),
        "{}",
        held.transcript()
    );
    world.run(&["remove", "hold", "case"])?.expect(0)?;
    for (erased, its_forks) in [(&parent, 4), (&forks[1], 2)] {
        let told = world.document(&["erase", "session", erased, "--reason", "asked", "--yes"])?;
        ensure!(
            told["forks"].as_array().map(Vec::len) == Some(its_forks),
            "{told}"
        );
        ensure!(world.run(&["show", "session", erased])?.code == Some(1));
    }
    let undone = world.run(&["rewind", "session", "--undo", "--yes"])?;
    ensure!(undone.stderr.contains("is gone"), "{}", undone.transcript());
    world.node.stop()?;
    world.node.restart()?;
    for kept in [0, 2, 3] {
        ensure!(world.events(&forks[kept])? == before[kept]);
        world.check_whole(&forks[kept])?;
    }
    Ok(())
}

#[test]
fn a_list_reads_no_other_session_says_when_it_is_cut_and_searches_all() -> Result<()> {
    let world = World::shop()?;
    world.run(&["ask", "where is the zebra in Shop.Price?"])?;
    let oldest = world.last_session()?;
    for _ in 0..6 {
        world
            .run(&["fork", "session", &oldest, "--at", "1", "--title", "other"])?
            .expect(0)?;
    }
    let first = world.run(&["list", "sessions", "--limit", "4"])?;
    let cursor = first
        .stderr
        .split("--after ")
        .nth(1)
        .with_context(|| first.transcript())?;
    let decrypted = || metric_total(&world.node, "aiex_journal_summaries_read_total");
    let before = decrypted()?;
    let rest = world.document(&["list", "sessions", "--limit", "4", "--after", cursor.trim()])?;
    ensure!(
        rest["sessions"][2]["session_id"] == oldest && rest["next_cursor"].is_null(),
        "{rest}"
    );
    let found = world.document(&["list", "sessions", "ZEBRA", "--limit", "1"])?;
    ensure!(found["sessions"][0]["session_id"] == oldest, "{found}");
    ensure!(decrypted()? == before);
    let wrong = world.run(&["list", "sessions", "--after", "soon"])?;
    ensure!(
        wrong.code == Some(1) && wrong.stderr.contains("not a cursor"),
        "{}",
        wrong.transcript()
    );
    Ok(())
}

#[test]
fn a_session_that_is_named_is_the_one_that_is_meant_also_by_hints() -> Result<()> {
    let world = World::shop()?;
    world.run(&["ask", "Shop.Price"])?.expect(0)?;
    let named = world.last_session()?;
    world.run(&["ask", "Shop.Order"])?.expect(0)?;
    let first =
        || Ok::<_, anyhow::Error>(world.document(&["list", "sessions"])?["sessions"][0].clone());
    world
        .run(&["rename", "session", &named, "New", "title"])?
        .expect(0)?;
    world.run(&["rename", "session", &named])?.expect(2)?;
    ensure!(first()?["session_id"] == named && first()?["title"] == "New title");
    let other = world.last_session()?;
    world
        .run(&["rename", "session", &named, "again", "--session", &other])?
        .expect(0)?;
    ensure!(first()?["session_id"] == other && first()?["title"] == format!("{named} again"));
    ensure!(world.document(&["show", "status"])?["awaited_calls_complete"] == true);
    ensure!(
        world.document(&["show", "context", &named])?
            == world.document(&["show", "context", "--session", &named])?
    );
    world.run(&["archive", "session", &named])?.expect(0)?;
    let refused = world.run(&["compact", "session", &named])?;
    ensure!(
        refused
            .stderr
            .contains(&format!("aiex unarchive session {named}")),
        "{}",
        refused.transcript()
    );
    Ok(())
}

#[test]
fn a_page_among_many_sessions_costs_what_one_among_few_does() -> Result<()> {
    let world = World::shop()?;
    world.run(&["ask", "Shop.Price"])?.expect(0)?;
    let parent = world.last_session()?;
    let page = || {
        world
            .run(&["list", "sessions", "--limit", "5"])?
            .expect(0)
            .map(drop)
    };
    let mut costs = Vec::new();
    for more in [6, 60] {
        for _ in 0..more {
            world
                .run(&["fork", "session", &parent, "--at", "1"])?
                .expect(0)?;
        }
        page()?;
        let decrypted = || metric_total(&world.node, "aiex_journal_summaries_read_total");
        let before = decrypted()?;
        // the least of some, as a node's timers allocate, too
        let counts = (0..5).map(|_| Ok(WorkCounts::during(&world.node, page)?.allocations));
        costs.extend(counts.collect::<Result<Vec<_>>>()?.into_iter().min());
        ensure!(decrypted()? == before);
    }
    ensure!(costs[1] * 10 <= costs[0] * 13, "{costs:?} allocations");
    Ok(())
}

#[test]
fn a_session_above_the_size_of_a_message_is_shown_and_undone() -> Result<()> {
    let edit = |number: usize| {
        let edits =
            json!([{"old": format!("line {number}\n"), "new": format!("Zeile {number}\n")}]);
        Step::tool(
            "edit_file",
            json!({"path": "priv/texts.po", "edits": edits, "verify": false}),
        )
    };
    let steps = (10_000..10_012).map(edit).chain([Step::text("Done.")]);
    let world = World::scripted_shop(Script::of_steps(steps))?;
    let text: String = (10_000..150_000)
        .map(|number| format!("line {number}\n"))
        .collect();
    world.write("priv/texts.po", &text)?;
    world
        .run(&["ask", "--yes", "--model", "scripted", "go on"])?
        .expect(0)?;
    let stored = metric_total(&world.node, "aiex_journal_blob_bytes_total")?;
    ensure!(
        stored < 2 * text.len() as u64,
        "{stored} bytes for twelve edits"
    );
    let shown = world.document(&["show", "session"])?;
    ensure!(shown["file_changes"]["turns"]["1"]["files"][11]["lines_added"] == 1);
    world.run(&["undo", "--yes"])?.expect(0)?;
    ensure!(world.read("priv/texts.po")? == text);
    Ok(())
}

#[test]
fn old_sessions_are_archived_come_back_and_are_erased_unless_held() -> Result<()> {
    let ages = "[agent]\narchive_after_days = 0.00003\nerase_archived_after_days = 0.0001\n";
    let world = World::scripted_shop_with(Script::default(), ages)?;
    let state = |id: &str| {
        Ok::<_, anyhow::Error>(
            world
                .json(&["show", "session", id])?
                .1
                .pop()
                .unwrap_or_default()["session"]["state"]
                .clone(),
        )
    };
    world.run(&["ask", "Shop.Price"])?.expect(0)?;
    let held = world.last_session()?;
    world
        .run(&["create", "hold", "case-1", "--session", &held])?
        .expect(0)?;
    let limit = Duration::from_secs(90);
    wait_until("the archiving", limit, || Ok(state(&held)? == "archived"))?;
    world.run(&["unarchive", "session", &held])?.expect(0)?;
    ensure!(
        world
            .events(&held)?
            .iter()
            .any(|event| event["type"] == "session_unarchived")
    );
    wait_until("the next archiving", limit, || {
        Ok(state(&held)? == "archived")
    })?;
    world.run(&["ask", "Shop.Order"])?.expect(0)?;
    let younger = world.last_session()?;
    wait_until("the erasure", limit, || Ok(state(&younger)?.is_null()))?;
    ensure!(state(&held)? == "archived");
    Ok(())
}
