//! A cluster, a project of one file, and a user who can go to any node.

use aiex_client::{Client, Endpoints, Token};
use aiex_tests::{Cluster, CommandLine, Node, Ran, binary, wait_until};
use anyhow::{Context, Result};
use serde_json::Value;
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

    /// Waits until each shard has so many replicas, and each member holds some.
    pub(crate) fn wait_until_placed(&self, asked: usize, replicas: u64) -> Result<()> {
        let mut cluster = Value::Null;
        let waited = wait_until("the replicas are placed", SETTLED_WITHIN, || {
            cluster = self.document(asked, &["show", "cluster"])?;
            let members = cluster["nodes"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|node| node["state"] != "gone");
            let held = Vec::from_iter(members.filter_map(|node| node["shards_total"].as_u64()));
            Ok(cluster["health"] == "healthy"
                && cluster["shards_moving"] == Value::Array(Vec::new())
                && !held.contains(&0)
                && cluster["shards_total"]
                    .as_u64()
                    .map(|shards| shards * replicas)
                    == Some(held.iter().sum()))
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
