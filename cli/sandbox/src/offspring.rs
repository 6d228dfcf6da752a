//! Ends what a command has started, also outside of its process group: the BEAM gives each program a session of its own.
//!
//! They are known by a variable that they inherit, as their parent may be gone. One that clears its environment escapes.

use std::process::Command;

use aiex_project::clock::unique_name;
use rustix::process::{Pid, Signal, kill_process};

use crate::process_table::with_variable;

const VARIABLE: &str = "AIEX_COMMAND";
/// One may start another while it is being ended.
const ROUNDS_MAX: usize = 8;

/// Ends them when it is dropped.
#[derive(Debug)]
pub(crate) struct Offspring {
    setting: String,
}

impl Offspring {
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
