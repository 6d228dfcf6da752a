//! A command to run, and what came of it.

use std::{os::fd::OwnedFd, path::PathBuf, sync::Arc, time::Duration};

use aiex_contract::FileAccess;

use crate::output_sanitizing::without_controls;

/// What a command may do with what it is lent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    Read,
    Write,
    /// Write, but for entries that tools never write. A tier that cannot take parts out of a whole lends
    /// the other entries one by one; new ones beside them cannot be made there.
    WriteUnprotected,
    /// Not even look: takes a part out of what an earlier mount lends.
    Hidden,
    /// The same, and nothing can be put or mounted there.
    Empty,
}

/// A directory or file lent to a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mount {
    pub from: PathBuf,
    pub to: PathBuf,
    pub access: Access,
}

impl Mount {
    /// Lends a path under its own name.
    pub fn same(path: impl Into<PathBuf>, access: Access) -> Self {
        let path = path.into();
        Self {
            from: path.clone(),
            to: path,
            access,
        }
    }
}

/// One command. The environment is exactly `env`.
#[derive(Debug, Clone, Default)]
pub struct Job {
    pub program: PathBuf,
    pub arguments: Vec<String>,
    pub directory: PathBuf,
    pub env: Vec<(String, String)>,
    /// The unix socket to the egress broker; without it there is no network.
    pub broker: Option<Arc<OwnedFd>>,
    /// The socket of a [`super::WriteWatch`], to which it announces its writes where the tier can do that.
    pub write_watch: Option<Arc<OwnedFd>>,
    /// Ports of this machine's loopback that are forwarded.
    pub services: Vec<u16>,
    /// Decides which of its programs may reach the services. Without a gate, all of them may.
    pub service_gate: Option<Arc<super::ServiceGate>>,
    /// The socket of a published port, and that port.
    pub published: Option<(std::os::fd::RawFd, u16)>,
    /// Sees the whole machine read-only and can open no socket: for asking a version manager.
    pub sees_machine: bool,
    /// It is our own use of Git, or one that shows no file's content: it sees `.git` also where that holds private files.
    pub sees_history: bool,
    /// Somebody reads what it prints: both outputs are `stdout`, in their order, and a cancel keeps them.
    pub is_command: bool,
    /// In order: a later mount covers an earlier one.
    pub mounts: Vec<Mount>,
    /// Real paths that bubblewrap leaves out of every read-only mount; they need not exist.
    pub withheld: Vec<PathBuf>,
    pub time_limit: Duration,
}

/// The end of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finished {
    /// `None` when a signal ended it.
    pub exit: Option<i32>,
    pub signal: Option<i32>,
    pub timed_out: bool,
    pub was_cancelled: bool,
    /// Both already without control sequences, and bounded.
    pub stdout: String,
    pub stderr: String,
    pub duration_ms: u64,
    /// What the sandbox saw it try.
    pub accesses: Vec<FileAccess>,
    /// A file that the policy forbids came or went meanwhile.
    pub broke_rules: bool,
}

impl Finished {
    pub fn succeeded(&self) -> bool {
        self.exit == Some(0) && !self.timed_out && !self.broke_rules
    }

    /// Adds a line of the sandbox's own to the output.
    pub fn remark(&mut self, text: &str) {
        if !self.stderr.is_empty() && !self.stderr.ends_with('\n') {
            self.stderr.push('\n');
        }
        self.stderr
            .push_str(&format!("[{}]\n", without_controls(text)));
    }

    /// Both outputs, the errors last.
    pub fn combined(&self) -> String {
        let gap = if self.stdout.is_empty() || self.stdout.ends_with('\n') {
            ""
        } else {
            "\n"
        };
        format!("{}{gap}{}", self.stdout, self.stderr)
    }

    /// How it ended, in words.
    pub fn end(&self) -> String {
        match (self.timed_out, self.exit) {
            _ if self.was_cancelled => format!("cancelled after {} ms", self.duration_ms),
            (true, _) => format!("stopped at the time limit after {} ms", self.duration_ms),
            (false, Some(code)) => format!("exit {code} after {} ms", self.duration_ms),
            (false, None) => format!("ended by a signal after {} ms", self.duration_ms),
        }
    }
}
