//! The network of a run: every node in a network namespace of its own, one switch between them, rules on the switch.
//!
//! All of it lives inside namespaces that belong to this process (see `enclosure`) and is gone with it. The process
//! itself stands on the switch's own address and is never cut off, so clients reach every node at all times.

use crate::faults::partition::Way;
use anyhow::{Context, Result, ensure};
use std::ffi::OsStr;
use std::fmt::Write as _;
use std::io::Write as _;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

/// Nodes that one switch takes.
const NODES_MAX: usize = 9;
/// Address of this process on the switch.
pub(crate) const CLIENT: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);

/// Longest that a packet waits for a slow link, in milliseconds; then it is dropped.
const WAIT_MS_MAX: u32 = 200;

/// What a rule drops.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Traffic {
    All,
    /// UDP: what gossip speaks.
    Gossip,
    /// TCP: what everything else speaks.
    Streams,
}

/// Packets dropped on one way.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Drop {
    pub(crate) way: Way,
    pub(crate) traffic: Traffic,
    /// Of a hundred packets; 100 drops all.
    pub(crate) percent: u8,
}

/// A switch with a port for each node.
#[derive(Debug)]
pub(crate) struct Switch {
    nodes: usize,
}

impl Switch {
    /// Builds the switch and the nodes' namespaces.
    ///
    /// # Errors
    /// When this process has no namespaces of its own, or `ip` or `nft` is missing.
    pub(crate) fn build(nodes: usize) -> Result<Self> {
        ensure!(
            nodes <= NODES_MAX,
            "{nodes} nodes; a switch takes {NODES_MAX}"
        );
        run("nft", ["--version"]).context("nftables is missing; tests/setup installs it")?;
        run("mount", ["-t", "tmpfs", "tmpfs", "/run"])?;
        ip("link set lo up")?;
        ip("link add switch type bridge")?;
        ip(&format!("address add {CLIENT}/24 dev switch"))?;
        ip("link set switch up")?;
        let switch = Self { nodes };
        for node in 0..nodes {
            switch.plug_in(node)?;
        }
        switch.heal()?;
        Ok(switch)
    }

    /// Address of a node.
    pub(crate) const fn address(node: usize) -> Ipv4Addr {
        Ipv4Addr::new(10, 77, 0, 11 + node as u8)
    }

    /// A program that will run in the namespace of `node`.
    pub(crate) fn command(node: usize, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/run/netns/node{node}"));
        command.arg("--").arg(program);
        command
    }

    /// Replaces all rules at once.
    ///
    /// # Errors
    /// When `nft` refuses them.
    pub(crate) fn apply(&self, drops: &[Drop]) -> Result<()> {
        let known = |drop: &Drop| drop.way.0 < self.nodes && drop.way.1 < self.nodes;
        ensure!(drops.iter().all(known), "no such node in {drops:?}");
        let mut nft = Command::new("nft")
            .args(["-f", "-"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        let mut rules = nft.stdin.take().context("nft has no stdin")?;
        rules.write_all(ruleset(drops).as_bytes())?;
        drop(rules);
        let output = nft.wait_with_output()?;
        let error = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "nft refused the rules: {error}");
        Ok(())
    }

    /// Lets everything pass.
    ///
    /// # Errors
    /// As [`Switch::apply`].
    pub(crate) fn heal(&self) -> Result<()> {
        self.apply(&[])
    }

    /// Lets the link of `node` carry only `kbit` a second, both ways: packets wait for their turn, too many are dropped.
    ///
    /// # Errors
    /// When `tc` refuses it.
    pub(crate) fn slow(&self, node: usize, kbit: u64) -> Result<()> {
        for link in links(node) {
            let shape =
                format!("{link} root tbf rate {kbit}kbit burst 4kb latency {WAIT_MS_MAX}ms");
            tc(&format!("qdisc replace dev {shape}"), node)?;
        }
        Ok(())
    }

    /// Lets the link of `node` carry everything again; gives the packets that had to wait.
    ///
    /// # Errors
    /// When `tc` does not answer in the form it has, or the link was not slow.
    pub(crate) fn speed_up(&self, node: usize) -> Result<u64> {
        let mut waited = 0;
        for link in links(node) {
            let text = tc(&format!("-s -j qdisc show dev {link}"), node)?;
            let answer: serde_json::Value = serde_json::from_str(&text)?;
            let overlimits = answer[0]["overlimits"].as_u64();
            waited += overlimits.context("no count in tc's answer")?;
            tc(&format!("qdisc del dev {link} root"), node)?;
        }
        Ok(waited)
    }

    /// Packets dropped since the rules were last replaced.
    ///
    /// # Errors
    /// When `nft` does not answer in the form it has.
    pub(crate) fn dropped(&self) -> Result<u64> {
        let text = run(
            "nft",
            ["-j", "list", "counters", "table", "bridge", "chaos"],
        )?;
        let answer: serde_json::Value = serde_json::from_str(&text)?;
        let items = answer["nftables"]
            .as_array()
            .context("no list in nft's answer")?;
        let counter = items
            .iter()
            .find_map(|item| item["counter"]["packets"].as_u64());
        counter.context("no counter in nft's answer")
    }

    fn plug_in(&self, node: usize) -> Result<()> {
        let address = Self::address(node);
        ip(&format!("netns add node{node}"))?;
        ip(&format!(
            "link add port{node} type veth peer name eth0 netns node{node}"
        ))?;
        ip(&format!("link set port{node} master switch up"))?;
        ip(&format!("-n node{node} link set lo up"))?;
        ip(&format!("-n node{node} address add {address}/24 dev eth0"))?;
        ip(&format!("-n node{node} link set eth0 up"))
    }
}

/// One transaction that replaces the table. Only IP is dropped, so that neighbours stay known.
fn ruleset(drops: &[Drop]) -> String {
    let mut text = "table bridge chaos\ndelete table bridge chaos\ntable bridge chaos {\n\
                    counter dropped { }\nchain forward {\ntype filter hook forward priority 0; policy accept;\n"
        .to_owned();
    for Drop {
        way: (from, to),
        traffic,
        percent,
    } in drops
    {
        let which = match traffic {
            Traffic::All => "ether type ip",
            Traffic::Gossip => "ip protocol udp",
            Traffic::Streams => "ip protocol tcp",
        };
        let share = match percent {
            100.. => String::new(),
            percent => format!(" numgen random mod 100 < {percent}"),
        };
        let _ = writeln!(
            text,
            "iifname port{from} oifname port{to} {which}{share} counter name dropped drop"
        );
    }
    text.push_str("}\n}\n");
    text
}

/// The two ends of a node's link: what is sent at one end waits there.
fn links(node: usize) -> [String; 2] {
    [format!("port{node}"), "eth0".to_owned()]
}

/// Runs `tc` where the link named in `words` is: on the switch, or in the namespace of `node`.
fn tc(words: &str, node: usize) -> Result<String> {
    let place = format!("-n node{node}");
    let place = words.contains("eth0").then_some(place.as_str());
    let place = place.into_iter().flat_map(|place| place.split(' '));
    run("tc", place.chain(words.split(' ')))
}

fn ip(words: &str) -> Result<()> {
    run("ip", words.split(' ')).map(|_| ())
}

fn run<'a>(program: &str, args: impl IntoIterator<Item = &'a str>) -> Result<String> {
    let mut command = Command::new(program);
    command.args(args);
    let output = command.output().with_context(|| format!("run {program}"))?;
    let error = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {error}");
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests;
