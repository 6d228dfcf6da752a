//! The hook and the MCP server of `aiex create integration`, without a node. `gateway::assistants` has the real clients.

use crate::session::harness::{World, check_has};
use aiex_tests::{CommandLine, run_to_end};
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::process::Stdio;

const PRICE: &str = "lib/shop/price.ex";
const TEST: &str = "test/price_test.exs";
const TEXT: &str = "defmodule PriceTest do\n  use ExUnit.Case\n  test \"adds\", do: assert(Shop.Price.plus(1, 2) == 3)\nend\n";
const BLOCKS: &str = r#"{"decision":"block""#;
const PASSED: &str = r#"{"systemMessage":"Aiex: passed"#;
const NOT_CHECKED: &str = r#"{"systemMessage":"Aiex: not checked"#;

struct Guest {
    world: World,
    user: CommandLine,
}

impl Guest {
    fn set_up() -> Result<Self> {
        let world = World::shop()?;
        world.write(TEST, TEXT)?;
        world.write(".gitignore", "/vms\n")?;
        world.write(
            "config/config.exs",
            "File.write(\"vms\", \"x\", [:append])\n[]\n",
        )?;
        let world = world.with_git()?;
        world.git(&["config", "user.email", "dev@example.com"])?;
        let user = world.cli()?.with_endpoint(None).with_token(None);
        user.run(["create", "integration", "claude", "--yes"])?
            .expect(0)?;
        Ok(Self { world, user })
    }

    fn event(&self, name: &str, directory: &str, timeout: &str) -> Result<String> {
        let event = json!({"hook_event_name": name, "session_id": "one", "cwd": self.world.project.join(directory)});
        self.world.write("../event", event.to_string())?;
        let mut command = self
            .user
            .command(["serve", "hook", "claude", "--timeout", timeout])?;
        command.stdin(std::fs::File::open(self.world.project.join("../event"))?);
        Ok(run_to_end(&mut command)?.expect(0)?.to_owned())
    }

    fn start(&self) -> Result<()> {
        assert_eq!(self.event("SessionStart", "", "900")?, "");
        Ok(())
    }

    fn stop(&self) -> Result<String> {
        self.event("Stop", "", "900")
    }

    fn stop_without_vm(&self) -> Result<String> {
        self.world.write("vms", "")?;
        let said = self.stop()?;
        assert_eq!(self.world.read("vms")?, "");
        Ok(said)
    }

    fn edit(&self, path: &str, old: &str, new: &str) -> Result<()> {
        self.world
            .write(path, self.world.read(path)?.replace(old, new))
    }

    fn git(&self, line: &str) -> Result<String> {
        self.world.git(&Vec::from_iter(line.split(' ')))
    }

    /// The answers to the handshake and to one request.
    fn mcp(&self, method: &str, params: &Value) -> Result<String> {
        let mut server = self
            .user
            .command(["serve", "mcp", "--integration", "claude"])?
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut input = server.stdin.take().context("an input")?;
        let hello = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}});
        for mut message in [
            json!({"id": 1, "method": "initialize", "params": hello}),
            json!({"method": "notifications/initialized"}),
            json!({"id": 2, "method": method, "params": params}),
        ] {
            message["jsonrpc"] = "2.0".into();
            writeln!(input, "{message}")?;
        }
        let answers = BufReader::new(server.stdout.take().context("an output")?)
            .lines()
            .take(2)
            .collect::<Result<_, _>>()?;
        drop(input);
        server.wait()?;
        Ok(answers)
    }
}

#[test]
fn committed_work_blocks_once_also_after_resuming_and_mcp_shares_its_verdict() -> Result<()> {
    let guest = Guest::set_up()?;
    guest.edit(PRICE, "in cents", "in pence")?;
    guest.start()?;
    assert_eq!(guest.stop_without_vm()?, "");
    guest.edit(PRICE, "a + b", "a - b")?;
    guest.git("commit -qam Break")?;
    guest.start()?;
    check_has(
        &guest.mcp("tools/call", &json!({"name": "verify"}))?,
        &[r#""instructions""#, "newly failing", r#""isError":true"#],
    )?;
    check_has(
        &guest.stop_without_vm()?,
        &[BLOCKS, "test adds", "left:  -1"],
    )?;
    check_has(
        &guest.stop_without_vm()?,
        &[r#"{"systemMessage":"Aiex: still failing"#],
    )?;
    assert_eq!(guest.stop_without_vm()?, "");
    guest.edit(TEST, "  test", "  @tag :skip\n  test")?;
    check_has(
        &guest
            .user
            .run(["create", "grant", "skip", TEST])?
            .transcript(),
        &["only the user"],
    )?;
    check_has(&guest.stop()?, &[BLOCKS, "now skipped"])?;
    guest.world.write(TEST, TEXT)?;
    guest.edit(PRICE, "a - b", "b + a")?;
    check_has(&guest.stop()?, &[PASSED])?;
    assert_ne!(guest.world.read("vms")?, "");
    Ok(())
}

#[test]
fn a_colleagues_commit_moves_the_base_and_the_machine_never_blocks() -> Result<()> {
    let guest = Guest::set_up()?;
    guest.git("clone -q . ../theirs")?;
    guest.start()?;
    guest.edit("../theirs/lib/shop/price.ex", "a + b", "a - b")?;
    guest.git("-C ../theirs commit -qam Break")?;
    guest.git("pull -q ../theirs")?;
    assert_eq!(guest.stop_without_vm()?, "");
    guest.edit(PRICE, "in cents", "in pence")?;
    check_has(
        &guest.stop()?,
        &["Aiex: no new failures", "fail without the change too"],
    )?;
    guest.edit(TEST, "assert(", "Process.sleep(:infinity) && assert(")?;
    check_has(&guest.event("Stop", "", "4")?, &[NOT_CHECKED])?;
    assert_eq!(guest.stop_without_vm()?, "");
    guest.edit(
        "mix.exs",
        "deps: deps()",
        r#"deps: [{:absent, path: "absent"}]"#,
    )?;
    assert!(!guest.stop()?.contains(PASSED));
    Ok(())
}

#[test]
fn work_in_a_worktree_counts_there_and_after_its_merge() -> Result<()> {
    let guest = Guest::set_up()?;
    guest.start()?;
    guest.git("worktree add -q ../side")?;
    guest.edit("../side/lib/shop/price.ex", "a + b", "a - b")?;
    guest.git("-C ../side commit -qam Break --author=dev<dev@example.com>")?;
    check_has(&guest.stop()?, &[NOT_CHECKED, "the new worktree"])?;
    check_has(
        &guest.event("Stop", "../side/lib", "900")?,
        &[BLOCKS, "newly failing"],
    )?;
    guest.git("worktree remove --force ../side")?;
    guest.git("merge -q side")?;
    check_has(&guest.stop()?, &[BLOCKS, "newly failing"])
}

#[test]
fn nothing_runs_under_a_deny_list_that_cannot_be_read() -> Result<()> {
    let guest = Guest::set_up()?;
    guest.start()?;
    guest
        .world
        .write(".claude/settings.json", r#"{"permissions": {"deny": ["#)?;
    guest.edit(PRICE, "a + b", "b + a")?;
    check_has(&guest.stop_without_vm()?, &[NOT_CHECKED, "the deny list"])?;
    check_has(
        &guest.mcp("tools/call", &json!({"name": "list_findings"}))?,
        &["the deny list", r#""isError":true"#],
    )
}

#[test]
fn it_is_personal_checked_and_removed() -> Result<()> {
    let guest = Guest::set_up()?;
    let says = |line: &str| anyhow::Ok(guest.user.run(line.split(' '))?.transcript());
    assert_eq!(guest.git("status --porcelain")?, "");
    check_has(
        &says("create integration codex")?,
        &["[mcp_servers.aiex]", "were not written"],
    )?;
    guest
        .world
        .write("../home/.codex/config.toml", "broken = ")?;
    check_has(
        &says("create integration codex --yes")?,
        &["config.toml cannot be edited"],
    )?;
    assert!(guest.world.read("../home/.codex/hooks.json").is_err());
    let tools = guest.mcp("tools/list", &json!({}))?;
    assert!(
        tools.contains(r#""name":"evaluate""#) && !tools.contains("edit_file"),
        "{tools}"
    );
    guest.world.write("../home/.claude.json", "{}")?;
    let checked = says("doctor")?;
    // our own agent does not take the hook for one of the person's
    assert!(
        checked.contains(".claude.json is missing or outdated") && !checked.contains("serve hook"),
        "{checked}"
    );
    says("remove integration claude")?;
    assert_eq!(
        guest.world.read("../home/.claude/settings.json")?.trim(),
        "{}"
    );
    guest.edit(PRICE, "a + b", "a - b")?;
    assert_eq!(guest.stop_without_vm()?, "");
    check_has(&guest.mcp("tools/list", &json!({}))?, &[r#""tools":[]"#])
}
