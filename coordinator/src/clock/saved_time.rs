//! The file `CLOCK`, by which a node notices that its clock was set while it did not run.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use crate::local_node::LocalNode;

/// Must stay well below the gap that a start accepts without a doubt.
const SAVE_EVERY: Duration = Duration::from_secs(600);

/// What one run of a node tells the next about the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SavedTime {
    /// The last time that was beyond doubt.
    pub(super) settled_unix_ms: i64,
    /// What the clock showed right after a jump that was still in doubt.
    pub(super) jump_unix_ms: Option<i64>,
}

pub(super) fn file_in(data_dir: &Path) -> PathBuf {
    data_dir.join("CLOCK")
}

/// Reads the file; one that is missing or damaged leaves the node with its machine's clock, as at its first start. Blocks.
pub(super) fn load(file: &Path) -> Option<SavedTime> {
    let text = std::fs::read_to_string(file).ok()?;
    let number = |name: &str| {
        let value = text.lines().find_map(|line| line.strip_prefix(name))?;
        value.parse().ok()
    };
    Some(SavedTime {
        settled_unix_ms: number("settled_unix_ms = ")?,
        jump_unix_ms: number("jump_unix_ms = "),
    })
}

/// Saves the time regularly, and whenever it has moved. Runs until it is dropped.
pub(crate) async fn keep_saving(local: Arc<LocalNode>, data_dir: PathBuf) {
    let mut changes = local.clock.changes();
    loop {
        let saved = {
            let (keeper, reading) = local.clock.read();
            keeper.to_save(reading)
        };
        if let Some(saved) = saved {
            let file = file_in(&data_dir);
            let write = move || aiex_atomic_file::replace(&file, render(saved).as_bytes());
            if let Ok(Err(error)) = local.run_on_disk(write).await {
                tracing::warn!(%error, "could not save the time in the file CLOCK; will retry");
            }
        }
        let _changed_or_due = tokio::time::timeout(SAVE_EVERY, changes.changed()).await;
    }
}

fn render(saved: SavedTime) -> String {
    let settled = format!("settled_unix_ms = {}\n", saved.settled_unix_ms);
    match saved.jump_unix_ms {
        Some(jump) => format!("{settled}jump_unix_ms = {jump}\n"),
        None => settled,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_saved_is_loaded_and_anything_else_counts_as_absent() {
        let directory = tempfile::tempdir().unwrap();
        let file = file_in(directory.path());
        assert_eq!(load(&file), None);

        for jump_unix_ms in [None, Some(7)] {
            let saved = SavedTime {
                settled_unix_ms: 1_800_000_000_000,
                jump_unix_ms,
            };
            std::fs::write(&file, render(saved)).unwrap();
            assert_eq!(load(&file), Some(saved));
        }

        std::fs::write(&file, "settled_unix_ms = soon").unwrap();
        assert_eq!(load(&file), None);
    }
}
