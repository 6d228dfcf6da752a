//! Kills the processes that a command has started, including those outside its process group. Killing the group is not
//! enough, because the BEAM gives each program a session of its own.
//!
//! The parent of such a process may be gone, so we recognise it by an environment variable that it inherits. A process
//! that clears its environment escapes.

use std::process::Command;

use aiex_project::clock::unique_name;
use rustix::process::{Pid, Signal, kill_process};

use crate::process_table::with_variable;

const VARIABLE: &str = "AIEX_COMMAND";
/// The largest number of times that we search and kill. A process may start another one while it is being killed.
const ROUNDS_MAX: usize = 8;

/// A guard that kills the processes of one command when it is dropped.
#[derive(Debug)]
pub(crate) struct Offspring {
    /// The `NAME=VALUE` that marks the command's processes.
    setting: String,
}

impl Offspring {
    /// Marks a command that has not started yet, and returns the guard for its processes.
    pub(crate) fn of(command: &mut Command) -> Self {
        let name = unique_name();
        command.env(VARIABLE, &name);
        Self {
            setting: format!("{VARIABLE}={name}"),
        }
    }
}

impl Drop for Offspring {
    fn drop(&mut self) {
        for _ in 0..ROUNDS_MAX {
            let living = with_variable(&self.setting);
            if living.is_empty() {
                return;
            }
            for pid in living.into_iter().filter_map(Pid::from_raw) {
                kill_process(pid, Signal::KILL).ok();
            }
        }
    }
}
