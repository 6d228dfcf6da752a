//! A command to run, and what came of it.

use std::{os::fd::OwnedFd, path::PathBuf, sync::Arc, time::Duration};

use crate::FileAccess;
use aiex_verification::output_sanitizing::without_controls;

/// What a command may do with what it is lent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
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
pub(crate) struct Mount {
    pub(crate) from: PathBuf,
    pub(crate) to: PathBuf,
    pub(crate) access: Access,
}

impl Mount {
    /// Lends a path under its own name.
    pub(crate) fn same(path: impl Into<PathBuf>, access: Access) -> Self {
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
pub(crate) struct Job {
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<String>,
    pub(crate) directory: PathBuf,
    pub(crate) env: Vec<(String, String)>,
    /// The unix socket to the egress broker; without it there is no network.
    pub(crate) broker: Option<Arc<OwnedFd>>,
    /// The socket of a [`super::WriteWatch`], to which it announces its writes where the tier can do that.
    pub(crate) write_watch: Option<Arc<OwnedFd>>,
    /// Ports of this machine's loopback that are forwarded.
    pub(crate) services: Vec<u16>,
    /// Decides which of its programs may reach the services. Without a gate, all of them may.
    pub(crate) service_gate: Option<Arc<super::ServiceGate>>,
    /// The socket of a published port, and that port.
    pub(crate) published: Option<(std::os::fd::RawFd, u16)>,
    /// Sees the whole machine read-only and can open no socket: for asking a version manager.
    pub(crate) sees_machine: bool,
    /// It is our own use of Git, or one that shows no file's content: it sees `.git` also where that holds private files.
    pub(crate) sees_history: bool,
    /// Somebody reads what it prints: both outputs are `stdout`, in their order, and a cancel keeps them.
    pub(crate) is_command: bool,
    /// In order: a later mount covers an earlier one.
    pub(crate) mounts: Vec<Mount>,
    /// Real paths that bubblewrap leaves out of every read-only mount; they need not exist.
    pub(crate) withheld: Vec<PathBuf>,
    pub(crate) time_limit: Duration,
}

/// The end of a command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Finished {
    /// `None` when a signal ended it.
    pub(crate) exit: Option<i32>,
    pub(crate) signal: Option<i32>,
    pub(crate) timed_out: bool,
    pub(crate) was_cancelled: bool,
    /// Both already without control sequences, and bounded.
    pub(crate) stdout: String,
    pub(crate) stderr: String,
    pub(crate) duration_ms: u64,
    /// What the sandbox saw it try.
    pub(crate) accesses: Vec<FileAccess>,
    /// A file that the policy forbids came or went meanwhile.
    pub(crate) broke_rules: bool,
}

impl Finished {
    pub(crate) fn succeeded(&self) -> bool {
        self.exit == Some(0) && !self.timed_out && !self.broke_rules
    }

    /// Adds a line of the sandbox's own to the output.
    pub(crate) fn remark(&mut self, text: &str) {
        if !self.stderr.is_empty() && !self.stderr.ends_with('\n') {
            self.stderr.push('\n');
        }
        self.stderr
            .push_str(&format!("[{}]\n", without_controls(text)));
    }

    /// Both outputs, the errors last.
    pub(crate) fn combined(&self) -> String {
        let gap = if self.stdout.is_empty() || self.stdout.ends_with('\n') {
            ""
        } else {
            "\n"
        };
        format!("{}{gap}{}", self.stdout, self.stderr)
    }

    /// How it ended, in words.
    pub(crate) fn end(&self) -> String {
        match (self.timed_out, self.exit) {
            _ if self.was_cancelled => format!("cancelled after {} ms", self.duration_ms),
            (true, _) => format!("stopped at the time limit after {} ms", self.duration_ms),
            (false, Some(code)) => format!("exit {code} after {} ms", self.duration_ms),
            (false, None) => format!("ended by a signal after {} ms", self.duration_ms),
        }
    }
}
