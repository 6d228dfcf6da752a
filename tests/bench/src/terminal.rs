//! The terminal program as somebody uses it who has just installed it: a home of its own, and its own local node.

use crate::Bench;
use anyhow::Context as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

pub(crate) struct Terminal {
    program: PathBuf,
    node: PathBuf,
    home: PathBuf,
}

impl Terminal {
    /// Makes a home below `folder`. The node that the first call starts runs until `stop local`.
    pub(crate) fn open(bench: &Bench, folder: &Path) -> anyhow::Result<Self> {
        let home = folder.join("home");
        std::fs::create_dir_all(&home)?;
        Ok(Self {
            program: bench.binaries.join("aiex"),
            node: bench.binaries.join("aiex-node"),
            home,
        })
    }

    /// Runs the program to its end; a refusal is an answer, too.
    pub(crate) fn run(&self, directory: &Path, arguments: &[&str]) -> anyhow::Result<Output> {
        let ran = self
            .command(&self.program, directory)
            .args(arguments)
            .output();
        ran.with_context(|| format!("start {}", self.program.display()))
    }

    /// The same where a refusal is a failure; gives what it printed.
    pub(crate) fn expect(&self, directory: &Path, arguments: &[&str]) -> anyhow::Result<String> {
        let ran = self.run(directory, arguments)?;
        anyhow::ensure!(
            ran.status.success(),
            "{arguments:?}: {}",
            String::from_utf8_lossy(&ran.stderr)
        );
        Ok(String::from_utf8(ran.stdout)?)
    }

    /// Any program of this user; it finds ours as `$AIEX_BINARY`.
    pub(crate) fn command(&self, program: &Path, directory: &Path) -> Command {
        let mut command = Command::new(program);
        command
            .env("AIEX_BINARY", &self.program)
            .current_dir(directory)
            .env("HOME", &self.home)
            .env("AIEX_NODE_BINARY", &self.node)
            .env_remove("AIEX_ENDPOINT")
            .env_remove("XDG_DATA_HOME")
            .env_remove("XDG_STATE_HOME")
            .env_remove("XDG_CONFIG_HOME")
            .stdin(Stdio::null());
        command
    }
}
