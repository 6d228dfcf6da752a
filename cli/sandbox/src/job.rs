//! Describes a command that is to be run, and the result of running it.

use std::{os::fd::OwnedFd, path::PathBuf, sync::Arc, time::Duration};

use aiex_contract::FileAccess;

use crate::output_sanitizing::without_controls;

/// Says what a command may do with a mounted file or directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Read,
    Write,
    /// The command may write everything but the entries that tools never write, such as `.git`. Landlock cannot exclude
    /// a part of a directory, so it allows the other entries one by one, and no new entry can be created beside them.
    WriteUnprotected,
    /// The command cannot see what is there. This takes a part out of an earlier mount.
    Hidden,
    /// The command cannot see what is there, and nothing can be created or mounted there either.
    Empty,
}

/// A directory or a file that a command can reach. It is at `from` on this machine, and at `to` for the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mount {
    pub from: PathBuf,
    pub to: PathBuf,
    pub access: Access,
}

impl Mount {
    /// Returns a mount that shows a path at the same place inside the sandbox.
    pub fn same(path: impl Into<PathBuf>, access: Access) -> Self {
        let path = path.into();
        Self {
            from: path.clone(),
            to: path,
            access,
        }
    }
}

/// One command to run. It inherits none of our environment: it gets `env`, and the few variables that its tier adds.
#[derive(Debug, Clone, Default)]
pub struct Job {
    pub program: PathBuf,
    pub arguments: Vec<String>,
    pub directory: PathBuf,
    pub env: Vec<(String, String)>,
    /// The unix socket to the egress broker, which serves the proxy. Without it, a sandboxed job reaches no other host.
    pub broker: Option<Arc<OwnedFd>>,
    /// The socket of a [`super::WriteWatch`]. The job announces its writes there, if the tier supports that.
    pub write_watch: Option<Arc<OwnedFd>>,
    /// The ports of this machine's loopback that the job may connect to.
    pub services: Vec<u16>,
    /// The gate that decides which of the job's programs may reach the services. Without a gate, all of them may.
    pub service_gate: Option<Arc<super::ServiceGate>>,
    /// The dialer's socket and the port that it publishes. [`super::Sandbox::start_in_background`] sets this.
    pub published: Option<(std::os::fd::RawFd, u16)>,
    /// If this is true, the job can read the whole machine but cannot open a socket. We ask version managers in this
    /// way.
    pub sees_machine: bool,
    /// If this is true, the job sees `.git` even when the history holds private files. It is set for our own use of
    /// Git, and for commands that show no file's content.
    pub sees_history: bool,
    /// This is true if a person or a model reads what the job prints. Both outputs then go to `stdout` in the order in
    /// which they were written, and a cancelled job still returns its output.
    pub is_command: bool,
    /// The mounts in their order. A later mount covers an earlier one.
    pub mounts: Vec<Mount>,
    /// The real paths of the files that bubblewrap leaves out of every read-only mount. The files need not exist.
    pub withheld: Vec<PathBuf>,
    pub time_limit: Duration,
}

/// The result of a command that has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finished {
    /// The exit code. It is `None` if a signal ended the command, or if the command was stopped for using too much.
    pub exit: Option<i32>,
    pub signal: Option<i32>,
    pub timed_out: bool,
    pub was_cancelled: bool,
    /// The standard output. Like `stderr`, it is limited in size and has no control sequences.
    pub stdout: String,
    pub stderr: String,
    pub duration_ms: u64,
    /// The accesses that the command was seen to attempt, such as connections to services.
    pub accesses: Vec<FileAccess>,
    /// This is true if the command did something forbidden, such as creating a file that the policy protects. The
    /// caller sets it, and the command then counts as failed.
    pub broke_rules: bool,
}

impl Finished {
    pub fn succeeded(&self) -> bool {
        self.exit == Some(0) && !self.timed_out && !self.broke_rules
    }

    /// Appends a remark of our own to `stderr`, in brackets and on a line of its own.
    pub fn remark(&mut self, text: &str) {
        if !self.stderr.is_empty() && !self.stderr.ends_with('\n') {
            self.stderr.push('\n');
        }
        self.stderr
            .push_str(&format!("[{}]\n", without_controls(text)));
    }

    /// Returns the standard output followed by the standard error.
    pub fn combined(&self) -> String {
        let gap = if self.stdout.is_empty() || self.stdout.ends_with('\n') {
            ""
        } else {
            "\n"
        };
        format!("{}{gap}{}", self.stdout, self.stderr)
    }

    /// Describes how the command ended, and after how long.
    pub fn end(&self) -> String {
        match (self.timed_out, self.exit) {
            _ if self.was_cancelled => format!("cancelled after {} ms", self.duration_ms),
            (true, _) => format!("stopped at the time limit after {} ms", self.duration_ms),
            (false, Some(code)) => format!("exit {code} after {} ms", self.duration_ms),
            (false, None) => format!("ended by a signal after {} ms", self.duration_ms),
        }
    }
}
