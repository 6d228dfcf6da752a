//! One process, identified well enough to signal it: its id alone may belong to somebody else by now.

use super::{Record, wait_until};
use crate::error::Error;
use aiex_proto::code::ErrorCode;
use rustix::process::{Pid, Signal, kill_process};
use std::fs::{self, File, OpenOptions, TryLockError};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// Position of the start time in `/proc/PID/stat`, counted after the command's closing parenthesis.
const START_TIME_FIELD: usize = 19;

/// The file that a running node keeps locked.
const RUNNING: &str = "running";
/// How long others may look at that lock.
const PROBES_WAIT_MS: u64 = 2_000;

/// State of an open connection in `/proc/net/tcp`.
const ESTABLISHED: &str = "01";

/// A process as its note describes it.
#[derive(Debug, Clone)]
pub(super) struct Process {
    pid: i32,
    started_ticks: u64,
    holds_lock: bool,
    data_dir: PathBuf,
}

impl Process {
    pub(super) fn of(record: &Record, data_dir: &Path) -> Self {
        Self {
            pid: record.pid,
            started_ticks: record.process_started_ticks,
            holds_lock: record.holds_lock,
            data_dir: data_dir.to_owned(),
        }
    }

    /// True when it runs and is the node of this data directory.
    pub(super) fn is_alive(&self) -> bool {
        if self.holds_lock {
            let probed = File::open(self.data_dir.join(RUNNING)).map(|it| it.try_lock_shared());
            return matches!(probed, Ok(Err(TryLockError::WouldBlock)));
        }
        started_ticks(self.pid) == Some(self.started_ticks) && self.serves_our_directory()
    }

    /// Asks it to stop.
    pub(super) fn terminate(&self) -> Result<(), Error> {
        self.signal(Signal::TERM)
    }

    /// Ends it at once.
    pub(super) fn kill(&self) -> Result<(), Error> {
        self.signal(Signal::KILL)
    }

    fn serves_our_directory(&self) -> bool {
        let Ok(arguments) = fs::read(format!("/proc/{}/cmdline", self.pid)) else {
            return false;
        };
        let ours = self.data_dir.as_os_str().as_encoded_bytes();
        arguments
            .split(|&byte| byte == 0)
            .any(|argument| argument == ours)
    }

    fn signal(&self, signal: Signal) -> Result<(), Error> {
        if !self.is_alive() {
            return Ok(());
        }
        let Some(pid) = Pid::from_raw(self.pid) else {
            return Ok(());
        };
        kill_process(pid, signal).map_err(|error| {
            Error::refused(
                ErrorCode::PermissionDenied,
                format!("cannot stop process {}: {error}", self.pid),
                "stop it as the user who started it",
            )
        })
    }
}

/// A locked file to be the standard input of a new node: the system releases the lock when that has ended.
pub(super) fn running_lock(data_dir: &Path) -> Result<File, Error> {
    let path = data_dir.join(RUNNING);
    let mut options = OpenOptions::new();
    let file = options
        .read(true)
        .append(true)
        .create(true)
        .mode(0o600)
        .open(&path);
    let file = file.map_err(|error| Error::file("open", &path, &error))?;
    if wait_until(PROBES_WAIT_MS, || file.try_lock().is_ok()) {
        return Ok(file);
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        format!(
            "an unknown node is already running in {}",
            data_dir.display()
        ),
        "find it with: pgrep -fl aiex-node; then stop it with kill",
    ))
}

/// True when a program holds a connection to this address of the machine's loopback.
pub(super) fn is_connected(address: &str) -> bool {
    let Some(port) = address
        .rsplit_once(':')
        .and_then(|(_, port)| port.parse::<u16>().ok())
    else {
        return false;
    };
    let Ok(connections) = fs::read_to_string("/proc/net/tcp") else {
        let mut netstat = std::process::Command::new("/usr/sbin/netstat");
        let listed = netstat.args(["-n", "-p", "tcp"]).output();
        return listed.is_ok_and(|it| netstat_has(&String::from_utf8_lossy(&it.stdout), port));
    };
    connections.lines().skip(1).any(|line| {
        let mut fields = line.split_whitespace().skip(1);
        let (local, _, state) = (fields.next(), fields.next(), fields.next());
        state == Some(ESTABLISHED)
            && local.is_some_and(|local| local.ends_with(&format!(":{port:04X}")))
    })
}

/// Reads the table of the BSD `netstat`, whose addresses end in `.PORT`.
pub(super) fn netstat_has(table: &str, port: u16) -> bool {
    table.lines().any(|line| {
        let fields = Vec::from_iter(line.split_whitespace());
        matches!(fields[..], [_, _, _, local, _, "ESTABLISHED", ..] if local.ends_with(&format!(".{port}")))
    })
}

/// The start time of a live process; `None` when there is none or it only waits to be reaped.
pub(super) fn started_ticks(pid: i32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, rest) = stat.rsplit_once(')')?;
    let mut fields = rest.split_whitespace();
    let state = fields.clone().next()?;
    if matches!(state, "Z" | "X") {
        return None;
    }
    fields.nth(START_TIME_FIELD)?.parse().ok()
}
