//! The processor profile: a timer signal takes the stack of whichever thread runs.

use crate::Stacks;
use pprof::{ProfilerGuard, ProfilerGuardBuilder};

/// Samples in a second of processor time; beside 100, so that it does not keep step with other timers.
const FREQUENCY: i32 = 99;
/// A thread that the signal finds in these may hold a lock that unwinding needs, so its sample is left out.
const NOT_UNWOUND: [&str; 5] = ["libc", "libgcc", "ld-linux", "pthread", "vdso"];

/// Why there is no profile.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("another profile is already running")]
    Busy,
    #[error("the profiler, which needs a temporary directory, failed: {0}")]
    Failed(String),
}

impl From<pprof::Error> for Error {
    fn from(error: pprof::Error) -> Self {
        match error {
            pprof::Error::Running => Self::Busy,
            other => Self::Failed(other.to_string()),
        }
    }
}

/// Takes samples until it is dropped.
pub struct CpuProfiler(ProfilerGuard<'static>);

impl CpuProfiler {
    /// Begins. Blocks.
    ///
    /// # Errors
    /// [`Error::Busy`]: a process has one at a time.
    pub fn start() -> Result<Self, Error> {
        let builder = ProfilerGuardBuilder::default().frequency(FREQUENCY);
        Ok(Self(builder.blocklist(&NOT_UNWOUND).build()?))
    }

    /// Ends, and returns the samples by stack. Blocks.
    ///
    /// # Errors
    /// [`Error::Failed`] when the samples cannot be read back.
    pub fn finish(self) -> Result<Stacks, Error> {
        let mut stacks = Stacks::new();
        for (stack, samples) in self.0.report().build()?.data {
            let functions = stack.frames.iter().flatten().rev().map(pprof::Symbol::name);
            *stacks.entry(functions.collect()).or_default() += samples.unsigned_abs() as u64;
        }
        backtrace::clear_symbol_cache();
        Ok(stacks)
    }
}
