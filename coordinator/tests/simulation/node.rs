//! One simulated machine: disks that outlive its process, and the process, which is a runtime that can be dropped.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::Duration,
};

use aiex_coordinator::{
    ClusterKeys, Config, Coordinator, Error, Handle, NodeId, PeerSecurity, PeerSettings, Simulated,
};
use aiex_membership::SystemClock;
use aiex_storage::{
    BlobStore, GroupId, LogStore, StateStore,
    log::{DiskFault, LogConfig, SimDisk, SimLog},
    state::{KeyValue, SimState},
};
use rand::{Rng, SeedableRng, rngs::StdRng};
use tempfile::TempDir;
use tokio::{
    runtime::{Builder, Runtime},
    task::JoinHandle,
    time::sleep,
};

use crate::{network::Network, notes::Notes, seeded_clock_and_random};

/// Hosts of a run at most.
pub(crate) const HOSTS: u8 = 7;
/// More pairs than a state has.
const ALL: usize = 1 << 20;

/// The keys of the cluster, which mean nothing here.
#[derive(Debug)]
struct NoKeys;

impl ClusterKeys for NoKeys {
    fn hand_out(&self) -> Result<Vec<u8>, String> {
        Ok(Vec::new())
    }
    fn take_in(&self, _: &[u8]) -> Result<(), String> {
        Ok(())
    }
}

type Started = Result<(Handle, Coordinator), Error>;

/// A machine.
pub(crate) struct Node {
    pub(crate) host: u8,
    /// Given when it is admitted.
    pub(crate) id: Option<NodeId>,
    files: TempDir,
    disk: SimDisk,
    state: SimState,
    /// Longest that a sync takes, in milliseconds.
    pub(crate) sync_ms: Arc<Mutex<u64>>,
    process: Option<Process>,
    /// Nothing of the process runs.
    pub(crate) frozen: bool,
    /// It has left for ever.
    pub(crate) gone: bool,
}

/// A running process.
struct Process {
    life: Life,
    log: Arc<SimLog>,
    starting: Option<JoinHandle<Started>>,
    running: Option<(Handle, Coordinator)>,
    stopping: Option<JoinHandle<()>>,
}

fn address(host: u8, port: u16) -> SocketAddr {
    SocketAddr::from(([10, 0, 0, host], port))
}

/// A runtime, and the clock that it lives by.
pub(crate) struct Life {
    pub(crate) runtime: Runtime,
    clock: u64,
}

impl Life {
    pub(crate) fn new() -> Self {
        let mut builder = Builder::new_current_thread();
        builder
            .enable_time()
            .on_thread_park(seeded_clock_and_random::idle);
        // What comes from other threads has to wait for what is under way here.
        builder.global_queue_interval(u32::MAX);
        Self {
            runtime: builder.build().unwrap(),
            clock: 0,
        }
    }

    /// Lives through a moment.
    pub(crate) fn go_on(&mut self) {
        seeded_clock_and_random::live(&mut self.clock, |moment| {
            // Timers end at full milliseconds, never early.
            let moment = moment.saturating_sub(Duration::from_micros(500));
            self.runtime.block_on(async { sleep(moment).await });
        });
    }
}

/// Does the work of the disk under the log: each sync takes a while.
async fn write_and_sync(log: Arc<SimLog>, longest_ms: Arc<Mutex<u64>>, mut chance: StdRng) {
    loop {
        let takes = chance.random_range(1..=*longest_ms.lock().unwrap());
        sleep(Duration::from_millis(takes)).await;
        log.write_queued();
    }
}

impl Node {
    pub(crate) fn new(host: u8) -> Self {
        Self {
            host,
            id: None,
            files: tempfile::tempdir().unwrap(),
            disk: SimDisk::default(),
            state: SimState::non_blocking(),
            sync_ms: Arc::new(Mutex::new(3)),
            process: None,
            frozen: false,
            gone: false,
        }
    }

    /// Starts the process; a new machine joins the cluster that host 1 founds.
    pub(crate) fn start(&mut self, network: &Network, seed: u64) {
        let life = Life::new();
        let seen = network.seen_by(self.host);
        let log = Arc::new(
            self.disk
                .open_log_without_thread(LogConfig::default())
                .unwrap(),
        );
        let mut config = Config::new(self.files.path());
        config.client_address = address(self.host, 7400).to_string();
        config.peers = Some(PeerSettings {
            gossip_keys: None,
            founder: None,
            listen: address(self.host, 7401),
            advertise: None,
            gossip_listen: address(self.host, 7402),
            gossip_advertise: None,
            security: PeerSecurity::Simulated(Arc::new(seen.clone())),
            join: match self.host {
                1 => Vec::new(),
                own => (1..=HOSTS)
                    .filter(|host| *host != own)
                    .map(|host| address(host, 7401).to_string())
                    .collect(),
            },
            keys: Arc::new(NoKeys),
        });
        config.simulated = Some(Simulated {
            log: Arc::clone(&log) as _,
            state: Arc::new(self.state.clone()),
            gossip: Arc::new(seen),
            clock: Arc::new(SystemClock),
        });
        let disk = write_and_sync(
            Arc::clone(&log),
            Arc::clone(&self.sync_ms),
            StdRng::seed_from_u64(seed),
        );
        drop(life.runtime.spawn(disk));
        let starting = life
            .runtime
            .spawn(Coordinator::start(config, Arc::new(Notes)));
        self.process = Some(Process {
            life,
            log,
            starting: Some(starting),
            running: None,
            stopping: None,
        });
    }

    /// Lets the process run until now. Returns why it has ended, if the cluster did not let it in.
    pub(crate) fn live(&mut self) -> Option<Error> {
        let process = self.process.as_mut().filter(|_| !self.frozen)?;
        // Only a start and a stop have work for other threads.
        seeded_clock_and_random::expect_blocking(process.running.is_none());
        process.life.go_on();
        seeded_clock_and_random::expect_blocking(false);
        if let Some(starting) = process.starting.take_if(|task| task.is_finished()) {
            match process.life.runtime.block_on(starting).unwrap() {
                Ok((handle, coordinator)) => {
                    self.id = Some(handle.node_id());
                    crate::notes::serve_reads(&handle);
                    process.running = Some((handle, coordinator));
                }
                Err(error @ (Error::NotAdmitted { .. } | Error::Unavailable { .. })) => {
                    self.kill(0);
                    return Some(error);
                }
                Err(Error::Removed { .. }) => {
                    self.gone = true;
                    self.kill(0);
                }
                Err(error) => panic!("node {} did not start: {error}", self.host),
            }
        } else if process
            .stopping
            .as_ref()
            .is_some_and(JoinHandle::is_finished)
        {
            self.kill(0);
        }
        None
    }

    /// Ends the process at once. Of what its log had not synced, `written` batches had reached the disk.
    pub(crate) fn kill(&mut self, written: usize) {
        self.frozen = false;
        let Some(Process {
            life, log, running, ..
        }) = self.process.take()
        else {
            return;
        };
        drop(life);
        drop(running);
        self.disk.set_fault(Some(DiskFault::SyncFails));
        log.write_queued();
        drop(log);
        self.disk.crash(written);
        self.disk.set_fault(None);
        self.state.crash();
    }

    /// Ends the process in good order, which takes its time.
    pub(crate) fn stop(&mut self) {
        let Some(process) = &mut self.process else {
            return;
        };
        if let Some((_, coordinator)) = process.running.take() {
            let stopped = async { coordinator.shutdown().await.unwrap() };
            process.stopping = Some(process.life.runtime.spawn(stopped));
        }
    }

    pub(crate) fn is_down(&self) -> bool {
        self.process.is_none()
    }

    /// Returns the handle of a process that has started.
    pub(crate) fn handle(&self) -> Option<&Handle> {
        let (handle, _) = self.process.as_ref()?.running.as_ref()?;
        Some(handle)
    }

    /// Runs `work` in the process, which may end before it.
    pub(crate) fn run(&self, work: impl Future<Output = ()> + Send + 'static) {
        if let Some(process) = &self.process {
            drop(process.life.runtime.spawn(work));
        }
    }

    /// Returns true if the running process has log entries of `group`.
    pub(crate) fn has_log(&self, group: GroupId) -> bool {
        let process = self.process.as_ref().expect("a running node");
        process.log.bounds(group).last.is_some()
    }

    /// Returns true if the disk has state or blobs of `group`.
    pub(crate) fn has_data(&self, group: GroupId) -> bool {
        let blobs = self.files.path().join("blobs").join(group.to_string());
        self.state.contains(group) || blobs.exists()
    }

    /// Leaves the state of `group` on the disk of a stopped node, as an erasure does that ends after the log.
    pub(crate) fn leave_state(&self, group: GroupId) {
        let replica = self
            .state
            .replica(group, self.state.current(group))
            .unwrap();
        replica.write(&[], b"left").unwrap();
        replica.flush().unwrap();
    }

    /// Leaves a blob of `group` on the disk of a stopped node, as an erasure does that ends after the state.
    pub(crate) fn leave_blob(&self, group: GroupId) {
        let blobs = BlobStore::open(&self.files.path().join("blobs")).unwrap();
        blobs.put(group, b"a value").unwrap();
    }

    /// Returns everything that the machine of `group` has written here.
    pub(crate) fn content(&self, group: GroupId) -> Vec<KeyValue> {
        let replica = self
            .state
            .replica(group, self.state.current(group))
            .unwrap();
        replica.view().scan(b"", b"", ALL).unwrap()
    }
}
