//! Our own program as the first process of a sandbox: it prepares the inside and becomes the command.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::{SandboxError, error::Result, forwarder, published_port};

#[cfg(target_os = "linux")]
use crate::landlock;

/// Exit when the fence could not be built; the message is on stderr.
const FENCE_FAILED: i32 = 125;

/// Set when `main` has shown that it can be started as a child.
static READY: AtomicBool = AtomicBool::new(false);

/// To be called first in `main`: becomes the command when this process was started to be one.
///
/// Returns at once otherwise. Does not return in a child: it becomes the command or exits with 125.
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
            let port = arguments.next().and_then(|it| it.to_str()?.parse().ok());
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
