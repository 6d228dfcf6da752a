//! Hashes the ignored files that tests have read, for the test map.

use std::{fmt, fs::File, os::unix::fs::MetadataExt as _};

use aiex_project::{WorkspacePath, clock::today_ms};
use aiex_project_files::is_fetched_or_built;
use aiex_verify::inputs::IgnoredFiles;

use crate::Executor;

/// As they were when this was made.
pub(super) struct IgnoredOnDisk {
    tools: Executor,
    made_unix_ms: i64,
}

impl IgnoredOnDisk {
    pub(super) fn new(tools: &Executor) -> Self {
        Self {
            tools: tools.clone(),
            made_unix_ms: today_ms(),
        }
    }
}

impl IgnoredFiles for IgnoredOnDisk {
    fn hash(&self, path: &str) -> Option<u64> {
        let root = self.tools.workspace.project();
        let path = WorkspacePath::parse(path)
            .ok()
            .filter(|path| !path.is_protected())?;
        let place = root.location().join(path.as_str());
        let mut above = place
            .ancestors()
            .take_while(|above| *above != root.location());
        if above.any(|directory| is_fetched_or_built(directory, false)) {
            return None;
        }
        let Ok(file) = root.open_file(&path) else {
            return Some(0);
        };
        let status = File::from(file).metadata().ok()?;
        if status.ctime() * 1_000 + status.ctime_nsec() / 1_000_000 > self.made_unix_ms {
            return None;
        }
        self.tools.read_files().hash(root, &path)
    }
}

impl fmt::Debug for IgnoredOnDisk {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "the ignored files at {} ms", self.made_unix_ms)
    }
}
