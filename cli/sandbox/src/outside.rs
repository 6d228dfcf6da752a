//! Runs a job outside the sandbox. The job has a time limit, but no limit on its memory, processes or file sizes.
//!
//! The unsafe code in this file gives up the terminal between fork and exec.
#![allow(unsafe_code)]

use std::{os::unix::process::CommandExt, process::Stdio};

use crate::error::Result;
use crate::{
    CommandLimits, Finished, Job, Sandbox,
    process::{self, PreparedCommand},
    watchdog::Watchdog,
};

/// The time that an interrupted command gets to clean up before it is killed.
const GRACE: std::time::Duration = std::time::Duration::from_secs(5);

impl Sandbox {
    /// Runs a job without a sandbox and without a controlling terminal. A prompt on `/dev/tty` therefore fails at once,
    /// instead of drawing over the chat and waiting for ever.
    pub fn run_outside(&self, job: &Job, progress: &dyn Fn(&str)) -> Result<Finished> {
        let mut prepared = PreparedCommand::plain(job);

        // SAFETY: The closure only makes system calls, on a descriptor that it opens itself.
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
