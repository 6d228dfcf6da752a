//! Keeps the ignored files that change during edits and beside background commands, and names each once.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use aiex_checkpoints::{Checkpoints, Error, IgnoredCopies, Overwritten};

/// Lasts as long as a chat, so that a log is not named at every step.
#[derive(Default)]
pub(crate) struct IgnoredFiles {
    copies: IgnoredCopies,
    /// Those that have changed during a step.
    changed: BTreeSet<PathBuf>,
    /// Of those, the ones without a copy. Naming them again tells nothing.
    lost: BTreeSet<PathBuf>,
    unnamed: Overwritten,
}

impl IgnoredFiles {
    /// Before a step.
    pub(super) fn copy(&mut self, store: &mut Checkpoints<'_>) -> Result<(), Error> {
        self.copies = store.copy_ignored(&self.copies, &self.lost)?;
        Ok(())
    }

    /// For a server, which rewrites its log and its assets all the time: only the first write to each file is kept.
    pub(super) fn copy_unchanged(&mut self, store: &mut Checkpoints<'_>) -> Result<(), Error> {
        self.copies = store.copy_ignored(&self.copies, &self.changed)?;
        Ok(())
    }

    /// What changes from now on is kept and named again.
    pub(super) fn forget_changes(&mut self) {
        self.changed.clear();
    }

    /// After a step.
    pub(super) fn keep(
        &mut self,
        store: &mut Checkpoints<'_>,
        call_id: &str,
        may_have_written: impl Fn(&Path) -> bool,
    ) -> Result<(), Error> {
        let found = store.keep_overwritten(call_id, &self.copies, may_have_written)?;
        for path in found.kept {
            if self.changed.insert(path.clone()) {
                self.unnamed.kept.push(path);
            }
        }
        for path in found.lost {
            self.changed.insert(path.clone());
            self.lost.insert(path.clone());
            self.unnamed.lost.push(path);
        }
        Ok(())
    }

    /// `during` says what ran, as in "a background command".
    pub(super) fn take_notices(&mut self, during: &str) -> Vec<String> {
        let Overwritten { kept, lost, .. } = std::mem::take(&mut self.unnamed);
        let fates = [
            (kept, "which `aiex undo --also-unknown` can restore"),
            (lost, "of which no copy was kept"),
        ];
        let changed = fates.into_iter().filter(|(paths, _)| !paths.is_empty());
        Vec::from_iter(changed.map(|(paths, fate)| {
            let names = aiex_checkpoints::named(&paths);
            format!("ignored files that changed while {during} ran, {fate}: {names}")
        }))
    }
}
