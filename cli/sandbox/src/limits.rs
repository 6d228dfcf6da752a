//! Defines how much one command may use, and explains a failure that one of the kernel's limits caused.

use serde::{Deserialize, Serialize};

use crate::job::Finished;

/// The limits for one command, together with all the processes that it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CommandLimits {
    /// The memory that may be in use, including swap. Address space that is only reserved does not count.
    pub memory_bytes: u64,
    pub processes: u64,
    /// The number of threads. It has its own limit, because one BEAM starts more than two threads for each processor.
    pub threads: u64,
    /// The size of `/tmp`, and also the size of `/dev/shm`. Only bubblewrap enforces it.
    pub scratch_bytes: u64,
    /// The size of the largest file that the command may write.
    pub file_bytes: u64,
    /// The total size of the files that the command may create or change.
    pub growth_bytes: u64,
    /// The number of attempts to connect through the proxy, including those that are refused.
    pub connections: u64,
    /// The bytes that may be sent through the proxy over all connections. The default is small, because a download
    /// sends little.
    pub sent_bytes: u64,
    /// The bytes that may be received through the proxy over all connections.
    pub received_bytes: u64,
}

impl Default for CommandLimits {
    fn default() -> Self {
        Self {
            memory_bytes: 4 << 30,
            processes: 512,
            threads: 4096,
            scratch_bytes: 1 << 30,
            file_bytes: 2 << 30,
            growth_bytes: 4 << 30,
            connections: 1024,
            sent_bytes: 8 << 20,
            received_bytes: 2 << 30,
        }
    }
}

impl CommandLimits {
    /// Adds a remark to a failed command that appears to have hit a limit. The kernel reports such a limit only to the
    /// command, so we have to infer it from the command's exit and output.
    pub(crate) fn explain(&self, finished: &mut Finished, has_scratch: bool) {
        if finished.succeeded() {
            return;
        }

        let output = finished.combined().to_lowercase();
        let mentions = |words: &[&str]| words.iter().any(|word| output.contains(word));

        // A shell reports that a signal killed its child by exiting with 128 plus the signal's number.
        let signal = finished.signal.or(finished.exit.map(|code| code - 128));

        if signal == Some(libc::SIGXFSZ)
            || mentions(&["file size limit", "file too large", ":efbig"])
        {
            finished.remark(&format!("the file size limit is {}", size(self.file_bytes)));
        }
        if has_scratch && mentions(&["no space left", ":enospc"]) {
            let most = size(self.scratch_bytes);
            finished.remark(&format!(
                "the sandbox limits /tmp and /dev/shm to {most} each"
            ));
        }
    }
}

/// Formats a size in GiB, MiB or bytes, using the largest of these units that gives a whole number.
pub(crate) fn size(bytes: u64) -> String {
    match bytes.trailing_zeros() {
        30.. => format!("{} GiB", bytes >> 30),
        20.. => format!("{} MiB", bytes >> 20),
        _ => format!("{bytes} bytes"),
    }
}
