//! A cluster of three: what is set, replaced or ended on one node counts on all.

use crate::gateway::client::Client;
use aiex_scripted_provider::{Script, Step, When};
use aiex_tests::{
    Cluster, CommandLine, Ran, ScriptedModel, read_lines, run_to_end, wait_for_exit, wait_until,
};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::path::Path;
use std::process::Child;
use std::thread::JoinHandle;
use std::time::Duration;
use tempfile::TempDir;

const TEAM_KEY: &str = "sk-the-teams-own";
/// What the provider says when the system prompt has the team's rules.
const BY_THE_RULES: &str = "By the rules of the house.";
/// A guard against a test that hangs, not a promise.
const WITHIN: Duration = Duration::from_secs(180);

struct Team {
    // Dropped in this order: the nodes before the directories they write to.
    cluster: Cluster,
    _provider: ScriptedModel,
    home: TempDir,
}

impl Team {
    /// Three nodes whose providers all want the key that the cluster keeps as `team`.
    fn start() -> Result<Self> {
        let home = tempfile::tempdir()?;
        let with_rules = When {
            system_contains: Some("rules of the house".into()),
            ..When::default()
        };
        let endless = Step {
            delay_ms: 300,
            ..Step::text("and on it goes ".repeat(5_000))
        };
        let script = Script::default()
            .with_key(TEAM_KEY)
            .with_rule(with_rules, Step::text(BY_THE_RULES))
            .with_conversation("go on for ever", [endless])
            .with_conversation("", [Step::text("Hello.")]);
        let provider = ScriptedModel::start(script)?;
        let config = provider.every_dialect("cluster:team");
        let lib = home.path().join("shop/lib");
        std::fs::create_dir_all(&lib)?;
        std::fs::write(home.path().join("shop/.aiex.toml"), "")?;
        std::fs::write(lib.join("price.ex"), "defmodule Shop.Price do\nend\n")?;
        let cluster = Cluster::start(home.path(), 3, Some(&config))?;
        let team = Self {
            cluster,
            _provider: provider,
            home,
        };
        wait_until("every node has a copy of everything", WITHIN, || {
            let shown = team.document(0, &["show", "cluster"])?;
            let nodes = shown["nodes"].as_array().context("no nodes")?;
            let whole = nodes.iter().filter(|node| node["shards_total"] == 6);
            Ok(shown["health"] == "healthy" && whole.count() == 3)
        })?;
        Ok(team)
    }

    fn command_line(&self, node: usize, token: &str) -> Result<CommandLine> {
        let directory = self.home.path().join("shop");
        let line = CommandLine::new(self.home.path(), &directory, None)?;
        let endpoint = &self.cluster.nodes[node].address;
        Ok(line.with_endpoint(Some(endpoint)).with_token(Some(token)))
    }

    /// Runs `aiex` as the administrator, against one node alone.
    fn run(&self, node: usize, args: &[&str]) -> Result<Ran> {
        self.command_line(node, self.cluster.token())?.run(args)
    }

    /// Runs `aiex … --json` and gives its one document.
    fn document(&self, node: usize, args: &[&str]) -> Result<Value> {
        self.run(node, &[args, &["--json"]].concat())?.document()
    }

    /// Gives the cluster the providers' key, from stdin.
    fn set_key(&self, node: usize) -> Result<()> {
        let file = self.home.path().join("shop/key");
        std::fs::write(&file, format!("{TEAM_KEY}\n"))?;
        let line = self.command_line(node, self.cluster.token())?;
        let mut command = line.command(["create", "key", "team"])?;
        let ran = run_to_end(command.stdin(std::fs::File::open(&file)?))?;
        std::fs::remove_file(&file)?;
        ran.expect(0).map(|_| ())
    }

    /// Asks a node's gateway, and gives status and body.
    fn ask(&self, node: usize) -> Result<(u16, String)> {
        let mut client = Client::connect(&self.cluster.nodes[node].address)?;
        let headers = format!("authorization: Bearer {}\r\n", self.cluster.token());
        let asked = r#"{"model":"over-openai","messages":[{"role":"user","content":"Hi"}]}"#;
        let answer = client.ask("/v1/chat/completions", &headers, asked.as_bytes())?;
        Ok((answer.status, answer.body))
    }

    fn wait_until_answered(&self, node: usize) -> Result<()> {
        let what = format!("node {} answers with the team's key", node + 1);
        wait_until(&what, WITHIN, || Ok(self.ask(node)?.0 == 200))
    }
}

/// How often `wanted` stands in the files below a directory.
fn mentions(directory: &Path, wanted: &[u8]) -> Result<usize> {
    let mut found = 0;
    for entry in std::fs::read_dir(directory)? {
        let path = entry?.path();
        found += match path.is_dir() {
            true => mentions(&path, wanted)?,
            false => {
                let bytes = std::fs::read(&path)?;
                bytes
                    .windows(wanted.len())
                    .filter(|at| *at == wanted)
                    .count()
            }
        };
    }
    Ok(found)
}

#[test]
fn one_key_and_one_template_serve_every_node_through_a_rotation() -> Result<()> {
    let mut team = Team::start()?;
    let (status, body) = team.ask(2)?;
    ensure!(
        status != 200 && body.contains("no key named"),
        "{status} {body}"
    );
    team.set_key(0)?;
    for node in 0..3 {
        team.wait_until_answered(node)?;
    }
    let listed = team.document(1, &["list", "keys"])?;
    ensure!(listed["keys"][0]["name"] == "team", "{listed}");
    ensure!(
        mentions(team.home.path(), TEAM_KEY.as_bytes())? == 0,
        "the key lies about"
    );

    let template = team.home.path().join("elixir.j2");
    std::fs::write(
        &template,
        "Keep to the rules of the house in {{ project }}.",
    )?;
    let file = template.to_str().context("a path")?;
    team.run(1, &["set", "template", "elixir", file])?
        .expect(0)?;
    let ask = ["ask", "--model", "over-anthropic", "what is a price?"];
    let mut sessions = 0;
    wait_until("a turn on another node has the template", WITHIN, || {
        sessions += 1;
        Ok(team.run(2, &ask)?.expect(0)?.contains(BY_THE_RULES))
    })?;

    // the node that began the rotation dies at once
    team.run(2, &["rotate", "keys"])?.expect(0)?;
    team.cluster.nodes[2].restart()?;
    wait_until("nothing is under the old key", WITHIN, || {
        let counted = team.document(0, &["show", "keys"])?;
        let versions = counted["versions"].as_array().context("no versions")?;
        let [only] = versions.as_slice() else {
            return Ok(false);
        };
        let counts = [&only["version"], &only["sessions"], &only["keys"]];
        ensure!(counts == [2, sessions, 1], "{counted}");
        Ok(true)
    })?;
    for node in 0..3 {
        team.wait_until_answered(node)?;
        team.run(node, &["show", "session"])?.expect(0)?;
    }
    team.run(0, &["revoke", "key", "team"])?.expect(0)?;
    wait_until("the key is gone everywhere", WITHIN, || {
        Ok(team.ask(2)?.0 != 200)
    })
}

/// Starts an answer that has no end in any time of interest, waits until it has begun, and reads on.
fn begin_stream(address: &str, token: &str) -> Result<JoinHandle<Result<String>>> {
    let mut client = Client::connect(address)?;
    let headers = format!("authorization: Bearer {token}\r\nconnection: close\r\n");
    let asked = r#"{"model":"over-openai","stream":true,"messages":[{"role":"user","content":"go on for ever"}]}"#;
    client.send("/v1/chat/completions", &headers, asked.as_bytes())?;
    let (status, head) = client.head()?;
    ensure!(status == 200, "{head}");
    while !client.line()?.contains("delta") {}
    // a client that does not read is let go
    Ok(std::thread::spawn(move || {
        Ok(String::from_utf8(client.rest()?)?)
    }))
}

/// Starts a turn that has no end, and reads until its answer has begun.
fn begin_turn(line: &CommandLine) -> Result<Child> {
    let ask = ["ask", "--json", "--model", "over-openai", "go on for ever"];
    let mut child = line.spawn(ask)?;
    let lines = read_lines(&mut child)?;
    while !lines.recv_timeout(WITHIN)?.contains("\"delta\"") {}
    // the program would end, and well, if nobody read it any more
    std::thread::spawn(move || lines.into_iter().for_each(drop));
    Ok(child)
}

#[test]
fn a_revoked_token_ends_what_runs_in_its_name_on_every_node() -> Result<()> {
    let team = Team::start()?;
    team.set_key(0)?;
    let made = team.document(0, &["create", "token", "--user", "bob"])?;
    let (token, id) = (made["token"].as_str(), made["info"]["token_id"].as_str());
    let (token, id) = token.zip(id).context("no token")?;
    let mut streams = Vec::new();
    for (number, node) in team.cluster.nodes.iter().enumerate() {
        team.wait_until_answered(number)?;
        streams.push(begin_stream(&node.address, token)?);
    }
    let mut turns = Vec::new();
    for node in 0..3 {
        turns.push(begin_turn(&team.command_line(node, token)?)?);
    }
    team.run(1, &["revoke", "token", id])?.expect(0)?;
    // none of them would ever end by itself
    for stream in streams {
        let rest = stream.join().ok().context("a reader panicked")??;
        ensure!(rest.contains("the token was revoked"), "{rest}");
    }
    for mut turn in turns {
        let mut said = turn.stderr.take().context("no stderr")?;
        ensure!(wait_for_exit(&mut turn, WITHIN)? == Some(3), "not refused");
        let mut text = String::new();
        std::io::Read::read_to_string(&mut said, &mut text)?;
        ensure!(text.contains("the token was revoked"), "{text}");
    }
    let refused = team.command_line(2, token)?.run(["list", "sessions"])?;
    refused.expect(3).map(|_| ())
}
