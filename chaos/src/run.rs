//! One run from its empty folder to its verdict: start, disturb, heal, read back, judge.

mod clock_jumps;
mod fault_driver;
mod restores;

use crate::cluster::{Cluster, Setup};
use crate::cluster_probe::{self, Grounds, Lookout};
use crate::history::{Claim, Ended, Record};
use crate::recorder::Recorder;
use crate::report::Report;
use crate::scenario::{FOLLOWERS, Scenario, Work};
use crate::tasks::{Crowd, Role};
use crate::virtual_network::Switch;
use crate::workloads::calls::{self, Caller};
use crate::workloads::publication::ForgeProject;
use crate::workloads::{Shift, Visitor, background_tasks, clocks, governance, turns};
use anyhow::{Context, Result, bail};
use fault_driver::Felt;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::Duration;
use tokio::runtime::Runtime;

/// Sessions that the clients share.
const SESSIONS: usize = 64;
/// Clients of each kind.
const CROWD: [(Role, u32); 3] = [
    (Role::Writer, 16),
    (Role::Reader, 3),
    (Role::Follower, FOLLOWERS),
];
/// Longest that a cluster may take to be whole: after its start, and after the last fault.
const WHOLE_LIMIT: Duration = Duration::from_secs(120);
/// Longest that a client may take to leave after its shift.
const LEAVE_LIMIT: Duration = Duration::from_secs(60);
/// What a node's log says when it takes a session over.
const CLAIMED: &str = "the session was claimed";
/// Lets nodes say it.
const TELEMETRY: &str = "[telemetry]\nlog_filter = \"info,aiex_agent=debug\"\n\n";
/// Replicas of a shard.
const REPLICAS: usize = 3;

/// What a run is told.
#[derive(Debug)]
pub(crate) struct Order {
    pub(crate) scenario: Scenario,
    pub(crate) seed: u64,
    /// How many times as long as the scenario says.
    pub(crate) factor: u64,
    /// Where the binaries stand.
    pub(crate) binaries: PathBuf,
    /// Where the nodes and the clients keep what goes away with the run.
    pub(crate) disks: PathBuf,
    /// Where the history, the report and the nodes' logs stay.
    pub(crate) folder: PathBuf,
}

/// A run that is under way.
struct Run<'a> {
    order: &'a Order,
    cluster: Cluster,
    recorder: Recorder,
    runtime: &'a Runtime,
    lookout: Lookout,
    grounds: Grounds,
    felt: Felt,
    /// A disk was damaged, and not everything on it has been read since.
    hidden_damage: bool,
}

/// Runs a scenario and judges it.
///
/// # Errors
/// When the run could not be made; a broken promise is no error but the report's verdict.
pub(crate) fn run(order: &Order, runtime: &Runtime) -> Result<Report> {
    // what a run with the same seed left would be taken for this one's: its token, its logs
    if order.folder.exists() {
        std::fs::remove_dir_all(&order.folder)?;
    }
    std::fs::create_dir_all(&order.folder)?;
    let recorder = Recorder::begin(&order.folder.join("history.jsonl"))?;
    let switch = Switch::build(order.scenario.nodes)?;
    let forge = (order.scenario.work == Work::Publication)
        .then(|| ForgeProject::start(&order.disks))
        .transpose()?;
    let mut cluster = Cluster::start(
        switch,
        Setup {
            nodes: order.scenario.nodes,
            disks: order.disks.clone(),
            folder: order.folder.clone(),
            binaries: order.binaries.clone(),
            config: node_config(order.scenario.work, forge.as_ref()),
        },
    )?;
    let token = wait_for_token(&cluster)?;
    let founder = Cluster::address(0);
    runtime.block_on(cluster_probe::reach(&founder, &token, WHOLE_LIMIT))?;
    cluster.join()?;
    let lookout = Lookout::reach(order.scenario.nodes, &token, WHOLE_LIMIT);
    let lookout = runtime.block_on(lookout)?;
    let mut run = Run {
        order,
        cluster,
        recorder,
        runtime,
        lookout,
        grounds: Grounds::default(),
        felt: Felt::new(),
        hidden_damage: false,
    };
    run.wait_until_whole().context("the cluster did not form")?;
    let count = match order.scenario.work {
        Work::Notes => SESSIONS,
        Work::Restores => 0,
        Work::Turns
        | Work::Calls
        | Work::Clocks
        | Work::Workers
        | Work::Governance
        | Work::Publication => 0,
    };
    let make = cluster_probe::create_sessions(run.lookout.client(0), count);
    run.grounds = runtime.block_on(make)?;
    match order.scenario.work {
        Work::Notes => run.disturb_notes(&token)?,
        Work::Turns => run.disturb_turns(&token, turns::script())?,
        Work::Governance => run.disturb_governance(&token)?,
        Work::Publication => run.disturb_publication(&token, &forge.context("no forge")?)?,
        Work::Restores => restores::disturb(&mut run, &token)?,
        Work::Calls => run.disturb_calls(&token)?,
        Work::Clocks => run.disturb_clocks(&token)?,
        Work::Workers => run.disturb_workers(&token)?,
    }
    run.bring_damage_to_light()?;
    runtime.block_on(run.lookout.read_back(&run.grounds, REPLICAS, &run.recorder));
    run.read_logs()?;
    Report::new(order, &run.recorder.history()?)
}

fn node_config(work: Work, forge: Option<&ForgeProject>) -> String {
    let config = TELEMETRY.to_owned()
        + &turns::node_config()
        + background_tasks::NODE_CONFIG
        + forge.map_or("", |forge| &forge.node_config);
    match work {
        Work::Governance => config + governance::NODE_CONFIG,
        Work::Restores => config + restores::NODE_CONFIG,
        Work::Clocks => clocks::with_short_retention(&config),
        _ => config,
    }
}

fn wait_for_token(cluster: &Cluster) -> Result<String> {
    for _ in 0..WHOLE_LIMIT.as_secs() * 10 {
        if let Ok(token) = cluster.token() {
            return Ok(token);
        }
        sleep(Duration::from_millis(100));
    }
    bail!("the first node wrote no token within {WHOLE_LIMIT:?}")
}

impl Run<'_> {
    fn wait_until_whole(&self) -> Result<()> {
        let whole = self.lookout.whole(REPLICAS, WHOLE_LIMIT);
        self.runtime.block_on(whole)
    }

    /// Gives the cluster its time; whether it healed is for the checkers to say.
    fn wait_until_healed(&self) {
        if let Err(error) = self.wait_until_whole() {
            crate::say(&format!("  {error:#}"));
        }
    }

    /// Lets a crowd of clients work on many sessions while faults happen by the schedule.
    fn disturb_notes(&mut self, token: &str) -> Result<()> {
        let crowd = || {
            let shift = Shift::begin(self.grounds.sessions.clone(), self.recorder.clone());
            (Crowd::default(), shift)
        };
        let mut crowds = [crowd(), crowd()];
        for (role, count) in CROWD {
            let (crowd, shift) = &mut crowds[usize::from(role == Role::Follower)];
            for number in 0..count {
                let first = number as usize % self.cluster.size();
                let addresses = self.cluster.addresses(first);
                let client = cluster_probe::reach(&addresses, token, WHOLE_LIMIT);
                let visitor = Visitor {
                    client: self.runtime.block_on(client)?,
                    number,
                    seed: self.order.seed,
                };
                crowd.enter(self.runtime, role, visitor, shift);
            }
        }
        let [_, (crowd, shift)] = &mut crowds;
        for node in 0..self.cluster.size() {
            let caller = Caller {
                address: Cluster::address(node),
                token: token.to_owned(),
            };
            crowd.list(self.runtime, node, caller, shift);
        }
        let disturbed = self.disturb_by_schedule();
        self.heal()?;
        disturbed?;
        self.wait_until_healed();
        // followers see the end of a session only when nobody writes any more
        for (crowd, shift) in crowds {
            shift.end();
            self.runtime.block_on(crowd.leave(LEAVE_LIMIT))?;
        }
        Ok(())
    }

    /// Lets a crowd ask a model through every node, faster than allowed, while faults happen by the schedule.
    fn disturb_calls(&mut self, token: &str) -> Result<()> {
        let provider = self.runtime.block_on(calls::provider())?;
        let limited = calls::limit(self.lookout.client(0));
        self.runtime.block_on(limited)?;
        let shift = Shift::begin(Vec::new(), self.recorder.clone());
        let mut crowd = Crowd::default();
        for node in (0..self.cluster.size())
            .cycle()
            .take(calls::CALLERS as usize)
        {
            let caller = Caller {
                address: Cluster::address(node),
                token: token.to_owned(),
            };
            crowd.call(self.runtime, caller, &shift);
        }
        let disturbed = self.disturb_by_schedule();
        self.heal()?;
        disturbed?;
        self.wait_until_healed();
        shift.end();
        self.runtime.block_on(crowd.leave(LEAVE_LIMIT))?;
        let charged = calls::charged(self.lookout.client(0), &provider);
        let charged = self.runtime.block_on(charged)?;
        self.recorder.record(Record::Charged(charged));
        self.runtime.block_on(provider.stop());
        Ok(())
    }

    fn disturb_governance(&mut self, token: &str) -> Result<()> {
        let (runtime, addresses, shift) = (
            self.runtime,
            self.cluster.addresses(0),
            Shift::begin(Vec::new(), self.recorder.clone()),
        );
        let client = runtime.block_on(cluster_probe::reach(&addresses, token, WHOLE_LIMIT))?;
        let script = governance::script(
            self.order.scenario.faults[0].1 * usize::try_from(self.order.factor)?,
        )?;
        let mut done = std::thread::scope(|scope| {
            let administrator =
                scope.spawn(|| runtime.block_on(governance::administer(&client, &shift)));
            let disturbed = self.disturb_turns(token, script);
            shift.end();
            disturbed.and(
                administrator
                    .join()
                    .ok()
                    .context("the administrator panicked"),
            )
        })?;
        governance::read_back(&mut done, runtime, &client, &self.grounds.sessions)?;
        let home = &self.order.disks;
        let auditor = aiex_tests::CommandLine::new(home, home, None)?
            .with_aiex(&self.order.binaries.join("aiex"))
            .with_endpoint(Some(&addresses))
            .with_token(Some(token));
        done.audit_failure = governance::audit_failure(auditor, home)?;
        self.recorder.record(Record::Governance(done));
        Ok(())
    }

    fn disturb_workers(&mut self, token: &str) -> Result<()> {
        let provider = self.runtime.block_on(background_tasks::provider())?;
        let (project, shift) = (
            self.order.disks.join("project"),
            Shift::begin(Vec::new(), self.recorder.clone()),
        );
        let person = aiex_tests::CommandLine::new(&self.order.disks, &project, None)?
            .with_aiex(&self.order.binaries.join("aiex"))
            .with_endpoint(Some(&self.cluster.addresses(0)))
            .with_token(Some(token));
        background_tasks::prepare(&person, &project)?;
        let task = background_tasks::task(&person, &project, || {
            let disturbed = std::thread::scope(|scope| {
                scope.spawn(|| background_tasks::pause_workers(&shift));
                let disturbed = self.disturb_by_schedule();
                shift.end();
                disturbed
            });
            self.heal()?;
            self.wait_until_healed();
            disturbed
        })?;
        self.recorder.record(Record::BackgroundTask(task));
        self.runtime.block_on(provider.stop());
        Ok(())
    }

    /// Reads in the nodes' logs who claimed which session, and who panicked.
    fn read_logs(&self) -> Result<()> {
        for node in 0..self.cluster.size() {
            for line in read_log(&self.cluster.log_file(node))?.lines() {
                if line.contains("panicked at") {
                    self.recorder.record(Record::Ended(Ended {
                        node,
                        how: line.to_owned(),
                        during: None,
                    }));
                } else if let Some(claim) = claim(node, line) {
                    self.recorder.record(Record::Claim(claim));
                }
            }
        }
        Ok(())
    }
}

fn claim(node: usize, line: &str) -> Option<Claim> {
    if !line.contains(CLAIMED) {
        return None;
    }
    let line: serde_json::Value = serde_json::from_str(line).ok()?;
    let epoch = &line["epoch"];
    let epoch = epoch.as_u64().or_else(|| epoch.as_str()?.parse().ok());
    Some(Claim {
        session: line["session"].as_str()?.to_owned(),
        epoch: epoch?,
        node,
    })
}

fn read_log(file: &Path) -> Result<String> {
    let bytes = std::fs::read(file).with_context(|| format!("read {}", file.display()))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
