//! A cluster, a project of one file, and a user who can go to any node.

use aiex_client::{Client, Endpoints, Token};
use aiex_placement::{NodeId, NodeState, NodeView, assign_replicas};
use aiex_tests::{Cluster, CommandLine, Node, Ran, binary, wait_until};
use anyhow::{Context, Result, ensure};
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use tempfile::TempDir;

/// Longest that three nodes may take to share all shards, on a machine with other work.
const SETTLED_WITHIN: Duration = Duration::from_secs(600);

pub(crate) struct World {
    // Dropped in this order: the nodes before the directories they write to.
    pub(crate) cluster: Cluster,
    home: TempDir,
}

impl World {
    /// Three nodes that hold every shard, each leading some.
    pub(crate) fn settled() -> Result<Self> {
        Self::settled_as(&binary("aiex-node")?)
    }

    /// The same, with `program` as every node.
    pub(crate) fn settled_as(program: &Path) -> Result<Self> {
        let world = Self::started_as(program, 3)?;
        world.wait_until_shared()?;
        Ok(world)
    }

    pub(crate) fn started_as(program: &Path, nodes: usize) -> Result<Self> {
        Self::configured(program, nodes, None)
    }

    /// Five nodes at rest, with three replicas of each shard.
    pub(crate) fn of_five(config: Option<&str>) -> Result<Self> {
        let world = Self::configured(&binary("aiex-node")?, 5, config)?;
        world.wait_until_placed(0, 3)?;
        Ok(world)
    }

    /// Waits until each shard has so many replicas, on the members where they will stay.
    ///
    /// `shards_moving` alone cannot tell: shards move in rounds, and it is empty between two.
    pub(crate) fn wait_until_placed(&self, asked: usize, replicas: u64) -> Result<()> {
        let mut cluster = Value::Null;
        let waited = wait_until("the replicas are placed", SETTLED_WITHIN, || {
            cluster = self.document(asked, &["show", "cluster"])?;
            let shards = self.document(asked, &["list", "shards"])?;
            Ok(cluster["health"] == "healthy"
                && cluster["shards_moving"] == Value::Array(Vec::new())
                && is_placed(&cluster, &shards, replicas)?)
        });
        waited.with_context(|| format!("{cluster:#}"))
    }

    /// A program's client of these endpoints.
    pub(crate) async fn client(&self, endpoints: &str) -> Result<Client> {
        Ok(Client::connect(
            Endpoints::parse(endpoints)?,
            Token::new(self.cluster.token())?,
        )
        .await?)
    }

    fn configured(program: &Path, nodes: usize, config: Option<&str>) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let project = home.path().join("shop/lib");
        std::fs::create_dir_all(&project)?;
        std::fs::write(home.path().join("shop/.aiex.toml"), "")?;
        let source = "defmodule Shop.Price do\n  def net(gross), do: gross / 1.19\nend\n";
        std::fs::write(project.join("price.ex"), source)?;
        let cluster = Cluster::start_as(program, home.path(), nodes, config)?;
        Ok(Self { cluster, home })
    }

    /// Starts one more node, of this release.
    pub(crate) fn add_node(&mut self) -> Result<()> {
        let home = self
            .home
            .path()
            .join(format!("n{}", self.cluster.nodes.len() + 1));
        std::fs::create_dir_all(&home)?;
        let secret = self.home.path().join("cluster.secret");
        let members = Vec::from_iter(&self.cluster.nodes);
        let node = Node::member(&binary("aiex-node")?, &home, &secret, &members, None)?;
        self.cluster.nodes.push(node);
        Ok(())
    }

    /// Waits until all three nodes hold every shard and lead some.
    pub(crate) fn wait_until_shared(&self) -> Result<()> {
        let mut cluster = Value::Null;
        let waited = wait_until("the shards are shared", SETTLED_WITHIN, || {
            cluster = self.document(0, &["show", "cluster"])?;
            let nodes = cluster["nodes"].as_array().context("no nodes")?;
            let shares = nodes.iter().all(|node| {
                node["shards_led"] != 0 && node["shards_total"] == cluster["shards_total"]
            });
            Ok(cluster["health"] == "healthy" && nodes.len() == 3 && shares)
        });
        waited.with_context(|| format!("{cluster:#}"))
    }

    /// `aiex` in the project, against one node alone.
    pub(crate) fn user(&self, node: usize) -> Result<CommandLine> {
        let directory = self.home.path().join("shop");
        let endpoint = &self.cluster.nodes[node].address;
        Ok(CommandLine::new(self.home.path(), &directory, None)?
            .with_endpoint(Some(endpoint))
            .with_token(Some(self.cluster.token())))
    }

    pub(crate) fn run(&self, node: usize, args: &[&str]) -> Result<Ran> {
        self.user(node)?.run(args)
    }

    /// Runs `aiex … --json`, whatever its exit code, and gives its one document.
    pub(crate) fn document(&self, node: usize, args: &[&str]) -> Result<Value> {
        self.run(node, &[args, &["--json"]].concat())?.document()
    }

    /// Asks until the answer is as wanted.
    pub(crate) fn wait_for(
        &self,
        what: &str,
        args: &[&str],
        wanted: impl Fn(&Value) -> bool,
    ) -> Result<()> {
        wait_until(what, SETTLED_WITHIN, || {
            Ok(wanted(&self.document(0, args)?))
        })
    }
}

/// Compares the documents of `show cluster` and `list shards` with the target of the placement function.
fn is_placed(cluster: &Value, listed: &Value, replicas: u64) -> Result<bool> {
    let nodes = cluster["nodes"].as_array().context("no nodes")?;
    let members = nodes
        .iter()
        .filter(|node| node["state"] != "gone")
        .map(|node| {
            Ok(NodeView {
                id: node_id(&node["node_id"])?,
                zone: node["zone"].as_str().unwrap_or_default().to_owned(),
                weight: 1,
                state: NodeState::Up,
                is_disk_full: false,
            })
        })
        .collect::<Result<Vec<_>>>()?;
    let shards = listed["shards"].as_array().context("no shards")?;
    ensure!(cluster["shards_total"] == shards.len(), "{listed:#}");
    let targets = assign_replicas(&members, shards.len().try_into()?, replicas.try_into()?);
    for (shard, target) in shards.iter().zip(targets) {
        let holders = shard["replicas"].as_array().context("no replicas")?;
        let holders: BTreeSet<NodeId> = holders.iter().map(node_id).collect::<Result<_>>()?;
        if holders != BTreeSet::from_iter(target.replicas) {
            return Ok(false);
        }
    }
    Ok(true)
}

fn node_id(name: &Value) -> Result<NodeId> {
    let number = name.as_str().and_then(|name| name.strip_prefix('n'));
    let number = number.with_context(|| format!("{name} is no node id"))?;
    Ok(NodeId(number.parse()?))
}
