//! Budgets over real nodes: what is reached through one is refused by all, and what the team is told it used is what the
//! provider charges. The provider keeps its own bill.

use crate::gateway::client::{Answer, Client};
use aiex_scripted_provider::{Fault, Price, Script, Step};
use aiex_tests::{Cluster, CommandLine, Ran, ScriptedModel, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::io::Read;
use std::time::Duration;
use tempfile::TempDir;

/// Dollars for a million tokens, as the provider and the cluster know them.
const PRICE: [&str; 4] = ["--input", "3", "--output", "15"];
/// Longest that three nodes may take to share all shards.
const SETTLED_WITHIN: Duration = Duration::from_secs(90);
/// Longest until the cluster knows of a call that has ended.
const HEARD_WITHIN: Duration = Duration::from_secs(30);

const PROJECT: &str = "defmodule Shop.MixProject do\n  use Mix.Project\n  def project, do: [app: :shop, version: \"0.1.0\"]\nend\n";

const WHOLE: &str =
    r#"{"model":"over-openai","max_tokens":500,"messages":[{"role":"user","content":"Hi"}]}"#;
const STREAMED: &str = r#"{"model":"over-openai","max_tokens":500,"stream":true,"messages":[{"role":"user","content":"Hi"}]}"#;

/// Three nodes over one provider.
struct Team {
    // Dropped in this order: the nodes before the directory they write to.
    cluster: Cluster,
    provider: ScriptedModel,
    home: TempDir,
}

impl Team {
    fn start(script: Script) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let key = home.path().join("provider.key");
        std::fs::write(&key, "sk-the-teams-own")?;
        let mut script = script.with_key("sk-the-teams-own");
        script.prices = vec![Price {
            input: 3_000_000,
            cache_read: 3_000_000,
            cache_write: 3_000_000,
            output: 15_000_000,
            ..Price::default()
        }];
        let provider = ScriptedModel::start(script)?;
        let config = provider.every_dialect(&format!("file:{}", key.display()));
        let cluster = Cluster::start(home.path(), 3, Some(&config))?;
        let project = home.path().join("shop");
        std::fs::create_dir(&project)?;
        std::fs::write(project.join("mix.exs"), PROJECT)?;
        let team = Self {
            cluster,
            provider,
            home,
        };
        team.wait_until_settled()?;
        for target in ["openai/scripted", "anthropic/scripted"] {
            let price = [&["create", "price", target][..], &PRICE].concat();
            team.aiex(0, &price)?.expect(0)?;
        }
        Ok(team)
    }

    /// Nodes that still share the work out make everybody wait.
    fn wait_until_settled(&self) -> Result<()> {
        wait_until("the cluster is settled", SETTLED_WITHIN, || {
            let cluster = self.aiex(0, &["show", "cluster", "--json"])?.document()?;
            let nodes = cluster["nodes"].as_array().context("no nodes")?;
            let whole = nodes.iter().filter(|node| node["shards_total"] == 6);
            Ok(cluster["health"] == "healthy" && whole.count() == 3)
        })
    }

    fn aiex(&self, node: usize, args: &[&str]) -> Result<Ran> {
        let node = &self.cluster.nodes[node];
        let endpoint = format!("http://{}", node.address);
        let project = self.home.path().join("shop");
        let line = CommandLine::new(self.home.path(), &project, None)?;
        let line = line.with_endpoint(Some(&endpoint));
        line.with_token(Some(self.cluster.token())).run(args)
    }

    fn headers(&self) -> String {
        format!("authorization: Bearer {}\r\n", self.cluster.token())
    }

    fn client(&self, node: usize) -> Result<Client> {
        Client::connect(&self.cluster.nodes[node].address)
    }

    fn ask(&self, node: usize, path: &str, body: &str) -> Result<Answer> {
        self.client(node)?
            .ask(path, &self.headers(), body.as_bytes())
    }

    /// "Try again" is right until the ledger has answered.
    fn ask_until_decided(&self, node: usize, path: &str, body: &str) -> Result<Answer> {
        let mut decided = None;
        wait_until("the node knows the balance", HEARD_WITHIN, || {
            decided = Some(self.ask(node, path, body)?).filter(|answer| answer.status < 500);
            Ok(decided.is_some())
        })?;
        decided.context("no answer")
    }

    fn usage(&self, node: usize) -> Result<Value> {
        let shown = self.aiex(node, &["show", "usage", "--json"])?;
        let document: Value = serde_json::from_str(shown.expect(0)?)?;
        Ok(document["total"].clone())
    }

    /// Waits until the cluster knows of so many calls, and returns what it says.
    fn usage_of(&self, node: usize, calls: usize) -> Result<Value> {
        let mut usage = Value::Null;
        let what = format!("{calls} calls are in the books");
        wait_until(&what, HEARD_WITHIN, || {
            usage = self.usage(node)?;
            Ok(usage["calls"] == calls)
        })
        .with_context(|| usage.to_string())?;
        Ok(usage)
    }

    fn charged(&self) -> u64 {
        let bill = self.provider.bill();
        bill.iter().map(|attempt| attempt.cost_micro_usd).sum()
    }
}

#[test]
fn a_limit_that_was_reached_elsewhere_is_kept_here() -> Result<()> {
    let team = Team::start(Script::of_steps([Step::text("Hello.")]))?;
    let create = ["create", "budget", "requests", "3", "--per", "month"];
    team.aiex(0, &create)?.expect(0)?;
    for node in [1, 2, 1] {
        // What another node has at hand comes back when that has told the ledger; a busy machine takes its time.
        let mut last = None;
        wait_until("the node has its share", HEARD_WITHIN, || {
            let answer = team.ask(node, "/v1/chat/completions", WHOLE)?;
            Ok(last.insert(answer).status == 200)
        })
        .with_context(|| format!("node {node}: {last:?}"))?;
    }
    for node in [0, 1, 2] {
        let refused = team.ask_until_decided(node, "/v1/chat/completions", WHOLE)?;
        ensure!(refused.status == 429, "node {node}: {refused:?}");
        for header in [
            "retry-after-ms: ",
            "x-ratelimit-limit-requests: 3",
            "x-should-retry: false",
        ] {
            ensure!(
                refused.headers.contains(header),
                "no {header:?}: {refused:?}"
            );
        }
        let body: Value = serde_json::from_str(&refused.body)?;
        let scope = &body["error"]["scope"];
        ensure!(
            scope["name"] == "requests/month/all" && scope["limit"] == 3,
            "{body}"
        );
    }
    let asked = WHOLE.replace("over-openai", "over-anthropic");
    let refused = team.ask_until_decided(0, "/v1/messages", &asked)?;
    ensure!(refused.status == 429, "{refused:?}");
    ensure!(refused.body.contains("rate_limit_error"), "{refused:?}");

    // The agent's own turns are bound as well, and say so.
    let turn = team.aiex(2, &["ask", "--model", "over-openai", "hello"])?;
    turn.expect(4)?;
    for words in ["requests/month/all is used up", "aiex list budgets"] {
        ensure!(turn.stderr.contains(words), "{}", turn.transcript());
    }
    ensure!(
        team.provider.bill().len() == 3,
        "{:?}",
        team.provider.bill()
    );

    team.aiex(1, &["remove", "budget", "requests/month/all"])?
        .expect(0)?;
    team.aiex(2, &["ask", "--model", "over-openai", "hello"])?
        .expect(0)?;
    let usage = team.usage_of(0, 4)?;
    ensure!(usage["micro_usd"] == team.charged(), "{usage}");
    Ok(())
}

#[test]
fn the_team_is_told_what_the_provider_charges() -> Result<()> {
    let slow = Step {
        delay_ms: 1,
        ..Step::text("and one more word ".repeat(40))
    };
    let hanging = Step {
        always: Some(Fault::DelayFirstByte { ms: 60_000 }),
        ..Step::text("too late")
    };
    let script = Script::default()
        .with_conversation("hang", [hanging])
        .with_conversation("", [slow]);
    let mut team = Team::start(script)?;

    // Whole answers: not a micro-dollar apart.
    for node in [0, 1, 2] {
        let answer = team.ask(node, "/v1/chat/completions", WHOLE)?;
        ensure!(answer.status == 200, "{answer:?}");
        let mut client = team.client(node)?;
        let headers = format!("{}connection: close\r\n", team.headers());
        client.send("/v1/chat/completions", &headers, STREAMED.as_bytes())?;
        ensure!(client.head()?.0 == 200);
        client.rest()?;
    }
    let usage = team.usage_of(0, 6)?;
    ensure!(usage["uncertain_calls"] == 0, "{usage}");
    ensure!(
        usage["micro_usd"] == team.charged(),
        "{usage}: {}",
        team.charged()
    );

    // Broken off at many places, and a node that dies while the provider thinks.
    let offsets: Vec<usize> = (0..40).map(|step| step * step * 3).collect();
    for (index, offset) in offsets.iter().enumerate() {
        let mut client = team.client(index % 3)?;
        client.send("/v1/chat/completions", &team.headers(), STREAMED.as_bytes())?;
        ensure!(client.head()?.0 == 200);
        client.read_some(*offset)?;
    }
    let body = WHOLE.replace("Hi", "hang");
    let mut client = team.client(1)?;
    client.send("/v1/chat/completions", &team.headers(), body.as_bytes())?;
    let calls = 6 + offsets.len() + 1;
    wait_until("the provider was asked", HEARD_WITHIN, || {
        Ok(team.provider.bill().len() == calls)
    })?;
    team.cluster.nodes[1].kill()?;
    team.cluster.nodes[1].restart()?;
    let usage = team.usage_of(2, calls)?;
    let figure = |name: &str| usage[name].as_u64().context("no figure");
    let least = figure("micro_usd")? - figure("uncertain_micro_usd")?;
    let most = figure("micro_usd")? + figure("margin_micro_usd")?;
    let charged = team.charged();
    println!("{least} ≤ {charged} ≤ {most}: {usage}");
    ensure!((least..=most).contains(&charged), "{charged}: {usage}");
    ensure!(figure("uncertain_calls")? >= 1, "{usage}");
    Ok(())
}

impl Client {
    /// Reads so many bytes, or what there is.
    fn read_some(&mut self, bytes: usize) -> Result<()> {
        self.stream
            .by_ref()
            .take(bytes as u64)
            .read_to_end(&mut Vec::new())?;
        Ok(())
    }
}
