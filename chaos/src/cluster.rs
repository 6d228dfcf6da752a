//! The nodes of a run: real processes, each with a namespace, a folder, a disk and a clock of its own.

use crate::faults::interposer::{Control, Felt, Interposer, Orders};
use crate::faults::process;
use crate::virtual_network::Switch;
use anyhow::{Context, Result, bail};
use std::ffi::OsString;
use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

/// Port for clients, the same on every node.
const CLIENT_PORT: u16 = 7400;
/// Port for other nodes.
const PEER_PORT: u16 = 7401;
/// Port for gossip, by UDP.
const GOSSIP_PORT: u16 = 7402;
/// Port for probes and metrics.
const OPERATIONS_PORT: u16 = 7403;

/// Names of the files that all nodes read.
const SECRET: &str = "cluster.secret";
const CONFIG: &str = "node.toml";

/// What a node says of a disk that it does not trust.
const QUARANTINED: &str = "this disk is quarantined";

/// What all nodes share.
#[derive(Debug)]
pub(crate) struct Setup {
    pub(crate) nodes: usize,
    /// Where the nodes keep their data; it goes away with the run.
    pub(crate) disks: PathBuf,
    /// Where their configurations and logs stay.
    pub(crate) folder: PathBuf,
    /// Where `aiex-node` stands.
    pub(crate) binaries: PathBuf,
    /// More configuration, as TOML; the same for every node.
    pub(crate) config: String,
}

/// Running nodes, counted from 0. Dropping it kills them.
#[derive(Debug)]
pub(crate) struct Cluster {
    setup: Setup,
    pub(crate) switch: Switch,
    interposer: Interposer,
    nodes: Vec<Node>,
    /// A node with an empty disk joins from now on, whichever it is.
    founded: bool,
}

#[derive(Debug)]
struct Node {
    child: Option<Child>,
    control: Control,
    /// Where the log of its present life begins, in bytes.
    log_from: u64,
}

impl Cluster {
    /// Starts the first node, which founds the cluster.
    ///
    /// # Errors
    /// When a tool is missing or a node cannot be started.
    pub(crate) fn start(switch: Switch, setup: Setup) -> Result<Self> {
        write_secret(&setup.folder.join(SECRET))?;
        std::fs::write(setup.folder.join(CONFIG), &setup.config)?;
        let mut cluster = Self {
            switch,
            interposer: Interposer::compile(&setup.folder)?,
            nodes: Vec::new(),
            founded: false,
            setup,
        };
        for node in 0..cluster.setup.nodes {
            let control = Control::create(cluster.file(node, "control"))?;
            cluster.nodes.push(Node {
                child: None,
                control,
                log_from: 0,
            });
        }
        cluster.launch(0)?;
        Ok(cluster)
    }

    /// Starts the other nodes, once the first one answers; they join it.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub(crate) fn join(&mut self) -> Result<()> {
        self.founded = true;
        (1..self.size()).try_for_each(|node| self.launch(node))
    }

    /// Number of nodes, running or not.
    pub(crate) fn size(&self) -> usize {
        self.nodes.len()
    }

    /// Kills a node at once; gives the evidence.
    ///
    /// # Errors
    /// When it does not run.
    pub(crate) fn kill(&mut self, node: usize) -> Result<String> {
        let child = self.nodes[node].child.take();
        process::kill(&mut child.context("the node does not run")?)
    }

    /// Starts a node that does not run, on its own disk; it is not waited for.
    ///
    /// # Errors
    /// When the program cannot be started.
    pub(crate) fn launch(&mut self, node: usize) -> Result<()> {
        let log = File::options()
            .create(true)
            .append(true)
            .open(self.file(node, "log"))?;
        self.nodes[node].log_from = log.metadata()?.len();
        let mut command = Switch::command(node, self.setup.binaries.join("aiex-node"));
        command
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .args(self.arguments(node))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log);
        self.interposer
            .preload(&mut command, &self.nodes[node].control);
        let child = command.spawn().context("start aiex-node")?;
        self.nodes[node].child = Some(child);
        Ok(())
    }

    /// Stops a node where it stands; gives the evidence.
    ///
    /// # Errors
    /// When it does not run.
    pub(crate) fn pause(&self, node: usize) -> Result<String> {
        process::pause(self.child(node)?)
    }

    /// Wakes a stopped node.
    ///
    /// # Errors
    /// When it is gone.
    pub(crate) fn resume(&self, node: usize) -> Result<()> {
        process::resume(self.child(node)?)
    }

    /// Orders what a node's disk and clock do from now on.
    ///
    /// # Errors
    /// When the control file cannot be written.
    pub(crate) fn order(&self, node: usize, orders: Orders) -> Result<()> {
        self.nodes[node].control.order(orders)
    }

    /// What a node felt of all orders so far.
    ///
    /// # Errors
    /// When the control file cannot be read.
    pub(crate) fn felt(&self, node: usize) -> Result<Felt> {
        self.nodes[node].control.felt()
    }

    /// Nodes that ended by themselves; they count as not running afterwards.
    ///
    /// # Errors
    /// When a process cannot be asked.
    pub(crate) fn ended(&mut self) -> Result<Vec<(usize, String)>> {
        let mut ended = Vec::new();
        for node in 0..self.size() {
            ended.extend(self.end_of(node)?.map(|how| (node, how)));
        }
        Ok(ended)
    }

    /// How a node ended by itself, if it did; it counts as not running afterwards.
    ///
    /// # Errors
    /// When the process cannot be asked.
    pub(crate) fn end_of(&mut self, node: usize) -> Result<Option<String>> {
        let place = &mut self.nodes[node].child;
        let Some(child) = place else { return Ok(None) };
        let status = child.try_wait()?;
        if status.is_some() {
            *place = None;
        }
        Ok(status.map(|status| status.to_string()))
    }

    /// True while the node's process is there.
    pub(crate) fn runs(&self, node: usize) -> bool {
        self.nodes[node].child.is_some()
    }

    /// Everything the node keeps.
    pub(crate) fn data_dir(&self, node: usize) -> PathBuf {
        self.setup.disks.join(format!("node{node}"))
    }

    /// True when a node that ended said that it does not trust its disk: a new start would end the same way.
    ///
    /// # Errors
    /// When its log cannot be read.
    pub(crate) fn distrusts_disk(&self, node: usize) -> Result<bool> {
        let log = std::fs::read(self.log_file(node))?;
        let from = usize::try_from(self.nodes[node].log_from)?;
        let last_life = String::from_utf8_lossy(log.get(from..).unwrap_or_default());
        Ok(last_life.contains(QUARANTINED))
    }

    /// The name in the cluster that stands on a node's disk.
    ///
    /// # Errors
    /// When nothing stands there.
    pub(crate) fn id_on_disk(&self, node: usize) -> Result<String> {
        id_in(&self.data_dir(node))
    }

    /// Takes a stopped node's disk away; it will join as a new node.
    ///
    /// # Errors
    /// When it runs, or the folder cannot be removed.
    pub(crate) fn empty(&self, node: usize) -> Result<()> {
        if self.runs(node) {
            bail!("node {node} runs on the disk that is to be taken away");
        }
        Ok(std::fs::remove_dir_all(self.data_dir(node))?)
    }

    /// The file that a node writes its log to.
    pub(crate) fn log_file(&self, node: usize) -> PathBuf {
        self.file(node, "log")
    }

    /// The first administrator's token.
    ///
    /// # Errors
    /// When no node has written it yet.
    pub(crate) fn token(&self) -> Result<String> {
        let text = std::fs::read_to_string(self.token_file())?;
        Ok(text.trim().to_owned())
    }

    /// Where clients reach a node.
    pub(crate) fn address(node: usize) -> String {
        format!("{}:{CLIENT_PORT}", Switch::address(node))
    }

    /// Where clients reach the cluster, `first` first.
    pub(crate) fn addresses(&self, first: usize) -> String {
        let nodes = (0..self.size()).map(|step| Self::address((first + step) % self.size()));
        nodes.collect::<Vec<_>>().join(",")
    }

    fn arguments(&self, node: usize) -> Vec<OsString> {
        let address = Switch::address(node);
        let at = |port: u16| format!("{address}:{port}").into();
        let kept = |name: &str| self.setup.folder.join(name).into_os_string();
        let mut secret = OsString::from("file:");
        secret.push(kept(SECRET));
        let mut words = vec![
            ("--config", kept(CONFIG)),
            ("--data-dir", self.data_dir(node).into_os_string()),
            ("--client-address", at(CLIENT_PORT)),
            ("--peer-address", at(PEER_PORT)),
            ("--gossip-address", at(GOSSIP_PORT)),
            ("--operations-address", at(OPERATIONS_PORT)),
            ("--cluster-secret", secret),
        ];
        if self.founded {
            let others = (0..self.setup.nodes).filter(|other| *other != node);
            let members = others.map(|other| format!("{}:{PEER_PORT}", Switch::address(other)));
            words.extend(members.map(|member| ("--join", member.into())));
        } else {
            words.push(("--bootstrap-token-file", self.token_file().into_os_string()));
        }
        let words = words.into_iter();
        words
            .flat_map(|(name, value)| [name.into(), value])
            .collect()
    }

    fn child(&self, node: usize) -> Result<&Child> {
        let child = self.nodes[node].child.as_ref();
        child.context("the node does not run")
    }

    fn token_file(&self) -> PathBuf {
        self.setup.folder.join("token")
    }

    fn file(&self, node: usize, kind: &str) -> PathBuf {
        self.setup.folder.join(format!("node{node}.{kind}"))
    }
}

/// The node that a data directory belongs to, by the marker in it.
fn id_in(data_dir: &Path) -> Result<String> {
    let file = data_dir.join("cluster").join("NODE");
    let marker =
        std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
    let number = marker.lines().find_map(|line| line.strip_prefix("node = "));
    Ok(format!("n{}", number.context("a disk of no node")?))
}

/// A secret that is none: the cluster lives for minutes, in a network of its own.
fn write_secret(file: &Path) -> Result<()> {
    let mut options = File::options();
    let options = options.write(true).create(true).truncate(true).mode(0o600);
    Ok(options
        .open(file)?
        .write_all(b"chaos chaos chaos chaos chaos chaos chaos")?)
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            if let Some(mut child) = node.child.take() {
                let _ = child.kill();
                let _ = child.wait();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disk_of_a_real_node_names_it() {
        let home = tempfile::tempdir().unwrap();
        let mut node = aiex_tests::Node::start(home.path(), None).unwrap();
        node.kill().unwrap();
        assert_eq!(id_in(node.data_dir()).unwrap(), "n1");
    }
}
