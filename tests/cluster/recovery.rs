//! Drills on nodes that are started as the README says: a lost disk, a clone, a full disk, a lost token.

use crate::cluster::founding::{PATIENCE, Pod, address};
use aiex_tests::{
    CommandLine, Node, binary, copy_tree, http_get, run_to_end, terminate, wait_for_exit,
    wait_until,
};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use tempfile::TempDir;

struct Team(TempDir);

impl Team {
    fn start(&self, node: usize) -> Result<Pod> {
        self.start_by(Command::new(binary("aiex-node")?), node)
    }

    fn start_by(&self, mut command: Command, node: usize) -> Result<Pod> {
        for (name, port) in ["client", "peer", "gossip", "operations"]
            .iter()
            .zip(7400..)
        {
            command.arg(format!("--{name}-address={}", address(node, port)));
        }
        match node {
            0 => command.args(["--bootstrap-token-file", "token"]),
            _ => command.args(["--join", &address(0, 7401)]),
        };
        command
            .args([
                "--cluster-secret",
                "env:SECRET",
                "--data-dir",
                &node.to_string(),
            ])
            .env("SECRET", "0123456789abcdef".repeat(4))
            .current_dir(&self.0)
            .stderr(fs::File::create(self.0.path().join(format!("{node}.log")))?);
        Ok(Pod(command.spawn()?))
    }

    fn read(&self, name: &str) -> Result<String> {
        Ok(fs::read_to_string(self.0.path().join(name))?)
    }

    fn wait_for(&self, what: &str, is_so: impl Fn(&Value) -> bool) -> Result<()> {
        let mut cluster = Value::Null;
        let waited = wait_until(what, PATIENCE, || {
            let Ok(token) = self.read("token") else {
                return Ok(false);
            };
            let aiex = CommandLine::new(self.0.path(), self.0.path(), None)?
                .with_endpoint(Some(&address(0, 7400)))
                .with_token(Some(token.trim()));
            cluster = aiex.run(["show", "cluster", "--json"])?.document()?;
            Ok(is_so(&cluster))
        });
        waited.with_context(|| format!("{cluster:#}"))
    }

    fn wait_until_whole(&self) -> Result<()> {
        self.wait_for("three nodes share the work", |it| {
            let works = |node: &Value| node["shards_total"] == 6 && node["shards_led"] != 0;
            it["health"] == "healthy" && (0..3).all(|node| works(&it["nodes"][node]))
        })
    }

    fn check_refusal(&self, node: usize, reason: &str) -> Result<()> {
        let code = wait_for_exit(&mut self.start(node)?.0, PATIENCE)?;
        let log = self.read(&format!("{node}.log"))?;
        ensure!(code == Some(78) && log.contains(reason), "{code:?}: {log}");
        Ok(())
    }
}

#[test]
fn a_clone_ends_and_a_lost_disk_founds_no_second_cluster() -> Result<()> {
    let team = Team(tempfile::tempdir()?);
    let home = team.0.path();
    let [first, _second, mut third] = [team.start(0)?, team.start(1)?, team.start(2)?];
    team.wait_until_whole()?;
    terminate(third.0.id())?;
    wait_for_exit(&mut third.0, PATIENCE)?;
    copy_tree(&home.join("2"), &home.join("3"))?;
    let _third = team.start(2)?;
    team.wait_until_whole()?;
    team.check_refusal(3, "duplicate node id")?;
    ensure!(
        !team
            .read("3.log")?
            .contains("started this node's Raft groups")
    );
    team.wait_until_whole()?;

    let token = team.read("token")?;
    drop(first);
    fs::remove_dir_all(home.join("0"))?;
    team.check_refusal(0, "token file")?;
    ensure!(team.read("token")? == token);
    fs::remove_file(home.join("token"))?;
    team.check_refusal(0, "running cluster")
}

#[test]
fn a_node_with_a_full_disk_is_not_ready_and_leads_nothing_until_it_has_room() -> Result<()> {
    let team = Team(tempfile::tempdir()?);
    let _first = team.start(0)?;
    let _second = team.start(1)?;
    team.wait_for("the second has its id", |it| it["nodes"][1].is_object())?;
    let mut small = Command::new("unshare");
    small
        .args(["--map-root-user", "--mount", "sh", "-c"])
        .arg(r#"mkdir 2 && mount -t tmpfs -o size=512m tmpfs 2 && exec "$0" "$@""#)
        .arg(binary("aiex-node")?);
    let third = team.start_by(small, 2)?;
    team.wait_until_whole()?;
    let disk = format!("/proc/{}/cwd/2", third.0.id());
    let fill = r#"fallocate -l $(($(stat -fc '%a * %S' "$0") - 6000000)) "$0/filler""#;
    run_to_end(Command::new("sh").args(["-c", fill, &disk]))?.expect(0)?;
    team.wait_for("the others lead", |it| {
        it["reasons"] == json!(["n3: its disk is full"]) && it["nodes"][2]["shards_led"] == 0
    })?;
    ensure!(http_get(&address(2, 7403), "/readyz")?.0 == 503);
    fs::remove_file(format!("{disk}/filler"))?;
    team.wait_until_whole()?;
    ensure!(http_get(&address(2, 7403), "/readyz")?.0 == 200);
    Ok(())
}

#[test]
fn whoever_has_the_data_directory_gets_one_recorded_admin_token() -> Result<()> {
    let home = tempfile::tempdir()?;
    let home = home.path();
    let too_early = ["--new-admin-token", "/dev/null"].map(AsRef::as_ref);
    let refused = Node::start_as(&binary("aiex-node")?, home, None, &too_early);
    ensure!(refused.is_err_and(|it| it.to_string().contains("no new cluster")));
    let mut node = Node::start(home, None)?;
    CommandLine::new(home, home, Some(&node))?
        .run(["list", "tokens"])?
        .expect(0)?;
    node.stop()?;
    fs::remove_file(home.join("node.token"))?;

    let file = home.join("new.token");
    let mut node = Node::start_as(
        &node.program,
        home,
        None,
        &["--new-admin-token".as_ref(), file.as_os_str()],
    )?;
    let wait_until_ready = |node: &Node| {
        wait_until("it is ready", PATIENCE, || {
            Ok(http_get(&node.operations, "/readyz")?.0 == 200)
        })
    };
    wait_until_ready(&node)?;
    let token = fs::read_to_string(&file)?;
    node.restart()?;
    wait_until_ready(&node)?;
    ensure!(fs::read_to_string(&file)? == token);
    let admin = CommandLine::new(home, home, None)?
        .with_endpoint(Some(&node.address))
        .with_token(Some(token.trim()));
    let listed = admin
        .run(["list", "audit", "--action", "token.recovered", "--json"])?
        .document()?;
    ensure!(
        listed["records"].as_array().map(Vec::len) == Some(1),
        "{listed}"
    );
    Ok(())
}

#[test]
fn a_hangup_reloads_the_log_filter() -> Result<()> {
    let home = tempfile::tempdir()?;
    let settings = |filter| format!("[telemetry]\nlog_filter = \"{filter}\"");
    let mut node = Node::start(home.path(), Some(&settings("error")))?;
    let pid = node.pid().context("no process")?.to_string();
    for (filter, logged) in [
        ("inof", "could not reload"),
        ("info", "reloaded the log filter"),
    ] {
        ensure!(!node.log()?.contains("INFO"));
        fs::write(home.path().join("node.toml"), settings(filter))?;
        run_to_end(Command::new("kill").args(["-HUP", &pid]))?.expect(0)?;
        wait_until(logged, PATIENCE, || Ok(node.log()?.contains(logged)))?;
    }
    ensure!(node.stop()? == Some(0));
    Ok(())
}

#[test]
fn an_unusable_certificate_is_not_worth_a_restart() -> Result<()> {
    let home = tempfile::tempdir()?;
    fs::write(
        home.path().join("node.toml"),
        "[node]\ntls_certificate = 'node.toml'\ntls_key = 'node.toml'",
    )?;
    let words = "--config node.toml --data-dir data --client-address 127.0.0.1:0 --operations-address 127.0.0.1:0";
    let ran = run_to_end(
        Command::new(binary("aiex-node")?)
            .args(words.split(' '))
            .current_dir(&home),
    )?;
    ensure!(
        ran.code == Some(78) && ran.stderr.contains("BEGIN CERTIFICATE"),
        "{}",
        ran.transcript()
    );
    Ok(())
}
