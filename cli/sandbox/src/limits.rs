//! How much one command may use, and the words for a limit that the kernel kept.

use serde::{Deserialize, Serialize};

use crate::job::Finished;

/// Limits for one command with all that it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CommandLimits {
    /// Memory in use, swapped or not; what is only reserved does not count.
    pub memory_bytes: u64,
    pub processes: u64,
    /// Counted apart from processes: one BEAM has two for each processor, and some more.
    pub threads: u64,
    /// Size of `/tmp`, and of `/dev/shm`.
    pub scratch_bytes: u64,
    /// Size of one file.
    pub file_bytes: u64,
    /// Size of all files that it made or changed.
    pub growth_bytes: u64,
    /// Attempts to connect through the proxy, allowed or not.
    pub connections: u64,
    /// Through the proxy, over all connections; small, since fetching sends little.
    pub sent_bytes: u64,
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
    /// Names the limit behind a failure. The kernel tells only the command, so its end and its words are the evidence.
    pub(crate) fn explain(&self, finished: &mut Finished, has_scratch: bool) {
        if finished.succeeded() {
            return;
        }
        let output = finished.combined().to_lowercase();
        let says = |words: &[&str]| words.iter().any(|word| output.contains(word));
        let signal = finished.signal.or(finished.exit.map(|code| code - 128));
        if signal == Some(libc::SIGXFSZ) || says(&["file size limit", "file too large", ":efbig"]) {
            finished.remark(&format!("the file size limit is {}", size(self.file_bytes)));
        }
        if has_scratch && says(&["no space left", ":enospc"]) {
            let most = size(self.scratch_bytes);
            finished.remark(&format!(
                "the sandbox limits /tmp and /dev/shm to {most} each"
            ));
        }
    }
}

/// In the largest unit that gives a whole number.
pub(crate) fn size(bytes: u64) -> String {
    match bytes.trailing_zeros() {
        30.. => format!("{} GiB", bytes >> 30),
        20.. => format!("{} MiB", bytes >> 20),
        _ => format!("{bytes} bytes"),
    }
}
