//! Raises the soft limit of open files: a streamed call takes two, and the usual 1,024 end near 490 of them.
//!
//! The node starts no other process, so nothing inherits the higher limit.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// What is asked for where the hard limit is higher: the most that Linux gives a process by default.
const OPEN_FILES_MAX: u64 = 1 << 20;

/// Raises the soft limit to the hard one. A node whose limit cannot be raised goes on with it.
pub(crate) fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let wanted = maximum.unwrap_or(u64::MAX).min(OPEN_FILES_MAX);
    let Some(limit) = current.filter(|limit| *limit < wanted) else {
        return;
    };
    let raised = Rlimit {
        current: Some(wanted),
        maximum,
    };
    if let Err(error) = setrlimit(Resource::Nofile, raised) {
        tracing::warn!(%error, limit, "could not raise the limit of open files");
    }
}
