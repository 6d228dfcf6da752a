//! Starts a job with no boundary but its time limit.
//!
//! Its unsafe code: giving up the terminal between fork and exec.
#![allow(unsafe_code)]

use std::{os::unix::process::CommandExt, process::Stdio};

use crate::error::Result;
use crate::{
    CommandLimits, Finished, Job, Sandbox,
    process::{self, PreparedCommand},
    watchdog::Watchdog,
};

const GRACE: std::time::Duration = std::time::Duration::from_secs(5);

impl Sandbox {
    /// A prompt on `/dev/tty` fails at once, instead of drawing over the chat and waiting for ever.
    pub fn run_outside(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
        let mut prepared = PreparedCommand::plain(job);
        // SAFETY: the closure makes system calls only, on a descriptor of its own.
        unsafe {
            prepared.command.pre_exec(|| {
                let terminal = libc::open(c"/dev/tty".as_ptr(), libc::O_RDWR | libc::O_CLOEXEC);
                if terminal >= 0 {
                    libc::ioctl(terminal, libc::TIOCNOTTY as _);
                }
                Ok(())
            });
        }
        let [memory_bytes, processes, threads, file_bytes, growth_bytes] = [u64::MAX; 5];
        let limits = CommandLimits {
            memory_bytes,
            processes,
            threads,
            file_bytes,
            growth_bytes,
            ..self.limits
        };
        let mut watchdog = Watchdog::new(limits, Vec::new());
        watchdog.grace = GRACE;
        process::run(
            prepared,
            Stdio::null(),
            job,
            watchdog,
            &self.cancelled,
            progress,
        )
    }
}
