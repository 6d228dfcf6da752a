//! Two people in one session: what both see, and who may answer.

use crate::session::harness::{World, colleague};
use crate::session::tmux::{Terminal, WITHIN};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::{CommandLine, edits, read_lines};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::io::{self, Read as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Child;
use std::sync::mpsc::Receiver;

/// A line that breaks each time it has carried this much, in the middle of whatever that is.
const CUT_AFTER_BYTES: u64 = 12_000;

fn bad_line_to(node: String) -> Result<String> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    std::thread::spawn(move || -> io::Result<()> {
        for near in listener.incoming().take(200) {
            let (mut near, far) = (near?, TcpStream::connect(&node)?);
            let (mut from, mut to) = (near.try_clone()?, far.try_clone()?);
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            std::thread::spawn(move || {
                io::copy(&mut far.take(CUT_AFTER_BYTES), &mut near)
                    .and(near.shutdown(Shutdown::Both))
            });
        }
        Ok(())
    });
    Ok(address)
}

/// `aiex attach session --json`; ends when dropped.
struct Watcher(Child, Receiver<String>, Vec<Value>);

impl Watcher {
    fn start(user: &CommandLine, session: &str) -> Result<Self> {
        let mut child = user.spawn(["attach", "session", session, "--json"])?;
        let lines = read_lines(&mut child)?;
        let mut watcher = Self(child, lines, Vec::new());
        watcher
            .until(|line| line["type"] == "caught_up")
            .map(|()| watcher)
    }

    fn until(&mut self, is_it: impl Fn(&Value) -> bool) -> Result<()> {
        while !self.2.last().is_some_and(&is_it) {
            let line = self
                .1
                .recv_timeout(WITHIN)
                .with_context(|| format!("after {:?}", self.2.last()))?;
            self.2.push(serde_json::from_str(&line)?);
        }
        Ok(())
    }

    fn seen(&self, kind: &str) -> Vec<&Value> {
        self.2.iter().filter(|line| line["type"] == kind).collect()
    }
}

impl Drop for Watcher {
    fn drop(&mut self) {
        let _may_have_ended = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn one_who_is_cut_off_again_and_again_sees_what_the_other_sees() -> Result<()> {
    let world = World::scripted_shop(edits::script(""))?;
    let ana = Terminal::open(world.cli()?, 100, 30)?;
    ana.enter(
        &format!("aiex ask --model scripted into {}", edits::file(1)),
        "[y]es",
    )?;
    let session = world.last_session()?;
    let bob = colleague(
        &world.cli()?,
        &bad_line_to(world.node.address.clone())?,
        world.home.path(),
        "bob",
        "developer",
    )?;
    bob.run(["attach", "session", &session])?.expect(3)?;
    world
        .run(&["share", "session", "--with", "bob"])?
        .expect(0)?;
    let mut both = [
        Watcher::start(&world.cli()?, &session)?,
        Watcher::start(&bob, &session)?,
    ];
    ana.enter("a", "Done.")?;
    for watcher in &mut both {
        watcher.until(|line| line["event"]["type"] == "turn_finished")?;
    }
    let (seen, cuts) = (both[1].seen("event"), both[1].seen("attached").len() - 1);
    println!("{} events, {cuts} cuts", seen.len());
    ensure!(cuts > 0 && seen == both[0].seen("event"));
    ensure!(
        seen.iter()
            .map(|it| &it["seq"])
            .eq(world.events(&session)?.iter().map(|it| &it["seq"]))
    );
    world
        .run(&["share", "session", "--with", "bob", "--role", "none"])?
        .expect(0)?;
    both[1].until(|line| line["error"]["code"] == "permission_denied")
}

#[test]
fn a_request_is_answered_at_another_terminal_and_a_rule_spares_the_next() -> Result<()> {
    let command = Step::tool("run_command", json!({"argv": ["elixir", "--version"]}));
    let world = World::scripted_shop(Script::of_steps([command, Step::text("It ran.")]))?;
    let lea = colleague(
        &world.cli()?,
        &world.node.address,
        world.home.path(),
        "lea",
        "lead",
    )?;
    let ana = Terminal::open(world.cli()?, 120, 30)?;
    for is_strict in [false, true] {
        world.write("../strict.toml", format!("approve_here = {is_strict}"))?;
        ana.enter("clear; AIEX_CONFIG=../strict.toml aiex ask --model scripted which version; echo ended $?", "")?;
        aiex_tests::wait_until("a call waits", WITHIN, || {
            Ok(world.document(&["list", "approvals"])?["approvals"][0].is_object())
        })?;
        ana.wait_for("[y]es")?;
        ensure!(
            lea.run(["list", "approvals"])?
                .expect(0)?
                .contains("no pending approvals")
        );
        world
            .run(&["request", "approval", "--from", "role:lead"])?
            .expect(0)?;
        let listed = lea.run(["list", "approvals", "--json"])?.document()?;
        let call = listed["approvals"][0]["call_id"]
            .as_str()
            .context("nothing waits")?;
        lea.run(["approve", "call", &call[..12], "--reason", "harmless"])?
            .expect(0)?;
        ana.wait_for("approved by lea: harmless")?;
        match is_strict {
            true => ana
                .wait_for("harmless\n  elixir --version\nRun this")
                .and_then(|_| ana.enter("n", "ended 5"))?,
            false => ana.wait_for("ended 0")?,
        };
    }
    let ask = || world.run(&["ask", "--model", "scripted", "which version"]);
    let rule = world
        .run(&[
            "--json",
            "create",
            "rule",
            "--expires-in",
            "1h",
            "elixir",
            "--version",
        ])?
        .document()?;
    ask()?.expect(0)?;
    ensure!(
        world
            .run(&["show", "session"])?
            .expect(0)?
            .contains("by the rule")
    );
    world
        .run(&["revoke", "rule", rule["id"].as_str().context("no id")?])?
        .expect(0)?;
    ask()?.expect(5).map(drop)
}
