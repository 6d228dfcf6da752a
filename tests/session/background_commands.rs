//! A server that the model starts: the browser reaches it, its output is read, and it ends with the session.

use crate::session::harness::{World, check_has};
use crate::session::tmux::{Terminal, WITHIN};
use aiex_scripted_provider::{Script, Step};
use aiex_tests::wait_until;
use anyhow::{Result, ensure};
use serde_json::json;
use std::io::Read;
use std::net::{TcpListener, TcpStream};

/// A call that starts a server which greets everybody, and its port.
pub(crate) fn greeter() -> Result<(Step, u16)> {
    let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
    let server = format!(
        "{{:ok, it}} = :gen_tcp.listen({port}, ip: {{127, 0, 0, 1}}); \
         Stream.repeatedly(fn -> {{:ok, one}} = :gen_tcp.accept(it); IO.puts(\"visited\"); \
         :gen_tcp.send(one, \"hello\"); :gen_tcp.close(one) end) |> Stream.run()"
    );
    let arguments = json!({"argv": ["elixir", "-e", server], "background": true, "port": port});
    Ok((Step::tool("run_command", arguments), port))
}

pub(crate) fn greeting(port: u16) -> Option<String> {
    let mut text = String::new();
    let mut stream = TcpStream::connect(("127.0.0.1", port)).ok()?;
    stream.read_to_string(&mut text).ok()?;
    Some(text).filter(|it| !it.is_empty())
}

#[test]
fn a_server_outlives_its_turn_and_not_the_chat() -> Result<()> {
    let (start, port) = greeter()?;
    let client = format!(
        "{{:ok, it}} = :gen_tcp.connect({{127, 0, 0, 1}}, {port}, active: false); IO.puts(elem(:gen_tcp.recv(it, 0), 1))"
    );
    let world = World::scripted_shop(Script::of_steps([
        start,
        Step::text("It is up."),
        Step::tool("run_command", json!({"argv": ["elixir", "-e", client]})),
        Step::tool("read_output", json!({"id": 1})),
        Step::text("It had visitors."),
    ]))?;
    let terminal = Terminal::open(world.cli()?, 120, 40)?;
    let screen = terminal.enter("aiex chat --model scripted start it", "Run this command?")?;
    check_has(
        &screen,
        &[&format!("background, with its port {port} open")],
    )?;
    terminal.press(&["y", "Enter"], "It is up.")?;
    ensure!(greeting(port).as_deref() == Some("hello"));
    terminal.wait_for("\n/help")?;
    terminal.enter("visit it", "Run this command?")?;
    terminal.press(&["y", "Enter"], "It had visitors.")?;
    let results = world.last_results()?;
    ensure!(
        results[2].1.contains("hello") && results[3].1.contains("visited"),
        "{results:#?}"
    );
    terminal.press(&["C-d"], "come back with:")?;
    wait_until("the server has ended", WITHIN, || {
        Ok(greeting(port).is_none())
    })
}

#[test]
fn a_killed_program_takes_its_server_along_and_a_failed_start_is_told() -> Result<()> {
    let (start, port) = greeter()?;
    let fails = json!({"argv": ["sh", "-c", "echo no config; exit 3"], "background": true});
    let waits = json!({"argv": ["tail", "-f", "/dev/null"]});
    let steps = [
        Step::tool("run_command", fails),
        start,
        Step::tool("run_command", waits),
    ];
    let world = World::scripted_shop(Script::of_steps(steps))?;
    let mut child = world
        .cli()?
        .spawn(["ask", "--yes", "--model", "scripted", "go"])?;
    wait_until(
        "the server answers",
        WITHIN,
        || Ok(greeting(port).is_some()),
    )?;
    child.kill()?;
    child.wait()?;
    wait_until("the server has ended", WITHIN, || {
        Ok(greeting(port).is_none())
    })?;
    let (status, output) = world.last_results()?.remove(0);
    ensure!(
        status == "failed" && output.contains("no config"),
        "{output}"
    );
    Ok(())
}
