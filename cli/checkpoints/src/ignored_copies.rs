//! Ignored files around what has no command's checkpoint: a verdict's tests, hooks and background commands.
//!
//! What is overwritten gets a checkpoint of its own, so that it is no part of the work that a verdict checks. It may be a
//! database in use, and somebody else may have written it, so it is restored only on request.

use crate::authors::Authors;
use crate::draft::Draft;
use crate::error::Error;
use crate::history::{Checkpoint, Checkpoints};
use crate::ignored_files::{Overwritten, fitting, is_unwritten, list};
use crate::object_store;
use crate::tree::TreeEntry;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::path::{Path, PathBuf};

/// Names the contents of the latest copies, so that pruning leaves them.
pub(crate) const COPIED: &str = "ignored-copies";
/// Of their checkpoints.
pub(crate) const LABEL: &str = "ignored files";
/// Of all copies of one file. A log or a database in use would fill the store between two prunings.
const COPIED_BYTES_MAX: u64 = 32 << 20;

/// The ignored files at one moment.
#[derive(Debug, Default)]
pub struct IgnoredCopies(Vec<IgnoredCopy>);

#[derive(Debug)]
struct IgnoredCopy {
    path: PathBuf,
    metadata: Metadata,
    /// `None` beyond the limits.
    entry: Option<TreeEntry>,
    /// With those of its earlier copies.
    copied_bytes: u64,
}

impl Checkpoints<'_> {
    /// Stores the ignored files within the limits of [`Self::begin_command`], without those in `except`.
    pub fn copy_ignored(
        &mut self,
        earlier: &IgnoredCopies,
        except: &BTreeSet<PathBuf>,
    ) -> Result<IgnoredCopies, Error> {
        let earlier = BTreeMap::from_iter(earlier.0.iter().map(|copy| (&*copy.path, copy)));
        let copied_bytes = |path: &Path, now: &Metadata| match earlier.get(path) {
            Some(copy) if is_unwritten(&copy.metadata, now) => copy.copied_bytes,
            Some(copy) => copy.copied_bytes + now.len(),
            None => now.len(),
        };
        let mut watched = list(self.config).0;
        watched.retain(|(path, _)| !except.contains(path) && !is_test_output(path));
        let mut kept = fitting(&mut watched);
        for (path, metadata) in &watched {
            if copied_bytes(path, metadata) > COPIED_BYTES_MAX {
                kept.remove(path);
            }
        }
        let mut tree = Draft::default();
        if !kept.is_empty() {
            match self.present_with(None, &kept) {
                Ok(stored) => tree = Draft::of(&self.objects, stored)?,
                Err(Error::TooLarge { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let mut copies = Vec::new();
        for (path, metadata) in watched {
            let entry = tree.get(&self.objects, &path)?;
            copies.push(IgnoredCopy {
                entry: entry.filter(|entry| kept.contains(&path) && *entry != TreeEntry::LeftOut),
                copied_bytes: copied_bytes(&path, &metadata),
                path,
                metadata,
            });
        }
        self.spare_copies(&copies)?;
        Ok(IgnoredCopies(copies))
    }

    /// Makes a step of the call from the copies whose files have changed since, as far as it `may_have_written` them.
    pub fn keep_overwritten(
        &mut self,
        call_id: &str,
        copies: &IgnoredCopies,
        may_have_written: impl Fn(&Path) -> bool,
    ) -> Result<Overwritten, Error> {
        let changed = Vec::from_iter(copies.0.iter().filter(|copy| {
            let now = self.config.root.join(&copy.path).symlink_metadata();
            may_have_written(&copy.path) && !now.is_ok_and(|now| is_unwritten(&copy.metadata, &now))
        }));
        let mut overwritten = Overwritten::default();
        if changed.is_empty() {
            return Ok(overwritten);
        }
        let with_copy = changed.iter().filter(|copy| copy.entry.is_some());
        let after = self.present_with(None, &with_copy.map(|copy| copy.path.clone()).collect())?;
        let mut before = Draft::of(&self.objects, after)?;
        for copy in changed {
            let now = before.get(&self.objects, &copy.path)?;
            if copy.entry.is_some() && now == copy.entry {
                continue;
            }
            let is_stored = copy.entry.as_ref().is_some_and(|entry| {
                entry
                    .content()
                    .is_none_or(|content| self.objects.get(content).is_ok())
            });
            if is_stored
                && now != Some(TreeEntry::LeftOut)
                && before.set(&self.objects, &copy.path, copy.entry.clone())?
            {
                overwritten.kept.push(copy.path.clone());
            } else {
                overwritten.lost.push(copy.path.clone());
            }
        }
        if overwritten == Overwritten::default() {
            return Ok(overwritten);
        }
        overwritten.kept.sort();
        overwritten.lost.sort();
        let before = before.store(&mut self.objects)?;
        self.objects.commit()?;
        self.write(Checkpoint {
            after: Some(after),
            authors: Some(Authors::default().with(&overwritten)),
            ..self.next(LABEL, call_id, before)?
        })?;
        Ok(overwritten)
    }

    fn spare_copies(&self, copies: &[IgnoredCopy]) -> Result<(), Error> {
        let contents = copies
            .iter()
            .filter_map(|copy| copy.entry.as_ref()?.content());
        let named = serde_json::json!(Vec::from_iter(contents)).to_string();
        let path = self.config.store.join(COPIED);
        if std::fs::read_to_string(&path).is_ok_and(|known| known == named) {
            return Ok(());
        }
        object_store::replace(&path, named.as_bytes())
    }
}

/// ExUnit empties a `tmp_dir` before each test that has one.
pub(crate) fn is_test_output(path: &Path) -> bool {
    path.ancestors().any(|folder| {
        let is_in_tmp = folder.parent().is_some_and(|above| above.ends_with("tmp"));
        is_in_tmp && folder != path && folder.to_string_lossy().ends_with("Test")
    })
}
