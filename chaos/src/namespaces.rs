//! Namespaces of its own for a process: network, mounts and process ids.
//!
//! The program runs itself again inside. Interfaces, rules, mounts and processes made there end with the inner
//! process, however it ends, so nothing has to be cleaned up and nothing outside is touched. An ordinary user gets a
//! user namespace as well.

use anyhow::{Context, Result};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Names the scratch folder to the process inside.
const SCRATCH: &str = "AIEX_CHAOS_SCRATCH";

/// The folder given to the process inside; `None` outside.
pub(crate) fn scratch() -> Option<PathBuf> {
    std::env::var_os(SCRATCH).map(PathBuf::from)
}

/// This program again, inside, with other arguments. It dies with this process, and everything in it with it.
///
/// # Errors
/// When the program cannot be found.
pub(crate) fn command(scratch: &Path, args: impl IntoIterator<Item = OsString>) -> Result<Command> {
    // `ip` and `nft` stand where an ordinary user's path does not lead
    let mut path = std::env::var_os("PATH").unwrap_or_default();
    path.push(":/usr/sbin:/sbin");
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare"]);
    if !rustix::process::geteuid().is_root() {
        command.args(["--user", "--map-root-user"]);
    }
    command
        .args(["--net", "--mount", "--pid", "--mount-proc"])
        .args(["--fork", "--kill-child", "--"])
        .arg(std::env::current_exe().context("find this program")?)
        .args(args)
        .env("PATH", path)
        .env(SCRATCH, scratch);
    Ok(command)
}
