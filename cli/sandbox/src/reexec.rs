//! Lets our own program be the first process in a sandbox, where it prepares the inside and then becomes the command.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::{SandboxError, error::Result, forwarder, published_port};

#[cfg(target_os = "linux")]
use crate::landlock;

/// The exit code of a child that could not prepare the sandbox or start the command. The reason is on its standard
/// error.
const FENCE_FAILED: i32 = 125;

/// This is set once `main` has called [`reexec_main_if_child`], which shows that the program can act as such a child.
static READY: AtomicBool = AtomicBool::new(false);

/// Takes over this process if it was started as a part of a sandbox, and returns at once otherwise. A program has to
/// call this first in its `main`.
///
/// In a child this never returns. The process serves as the dialer of a published port, or it becomes the command, or
/// it exits with 125 if that fails.
pub fn reexec_main_if_child() {
    let mut arguments = std::env::args_os().skip(1);
    let problem = match arguments.next().unwrap_or_default().to_str() {
        #[cfg(target_os = "linux")]
        Some(landlock::CHILD_ARGUMENT) => {
            let pieces = arguments.flat_map(std::ffi::OsString::into_encoded_bytes);
            landlock::become_command(&Vec::from_iter(pieces))
        }
        Some(forwarder::ARGUMENT) => {
            let Err(error) = forwarder::become_command(arguments);
            error.to_string()
        }
        Some(published_port::ARGUMENT) => {
            let port = arguments
                .next()
                .and_then(|argument| argument.to_str()?.parse().ok());
            let served = port.map(published_port::serve_dials);
            std::process::exit(i32::from(!matches!(served, Some(Ok(())))));
        }
        _ => return READY.store(true, Ordering::Relaxed),
    };

    tracing::error!(problem, "could not start the sandboxed process");
    let message = format!("sandbox: {problem}\n");
    rustix::io::write(rustix::stdio::stderr(), message.as_bytes()).ok();
    std::process::exit(FENCE_FAILED);
}

/// Fails in a program whose `main` did not call [`reexec_main_if_child`].
pub(crate) fn require_reexec() -> Result<()> {
    if !READY.load(Ordering::Relaxed) {
        return Err(SandboxError::NoSandbox {
            remedy: "aiex doctor shows how to get a sandbox here",
            reason: "this executable cannot relaunch itself inside the sandbox".into(),
        });
    }
    Ok(())
}
