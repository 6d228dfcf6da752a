//! When `--watch` verifies again: after a save, but not for a file that the tests write in every run.

use crate::error::Error;
use aiex_tools::{Executor, SURROUNDINGS, TreeWatch};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(super) struct Saves {
    /// The hash of each file when the present verdict began.
    pub(super) files: BTreeMap<String, u64>,
    /// What changed while the last verdict ran.
    during_last: BTreeSet<String>,
}

impl Saves {
    pub(super) const fn new(files: BTreeMap<String, u64>) -> Self {
        Self {
            files,
            during_last: BTreeSet::new(),
        }
    }

    /// Call it when a verdict has ended. Its thread ends with a save, or when nobody waits any more.
    pub(super) async fn next(
        &mut self,
        executor: &Arc<Executor>,
        root: &Path,
        output: &crate::output::Output,
    ) -> Result<(), Error> {
        let watch = TreeWatch::new(root, self.files.keys());
        if self.is_outdated_by(executor.file_hashes()) {
            return Ok(());
        }
        if !self.during_last.is_empty() {
            let names = aiex_checkpoints::named(&Vec::from_iter(&self.during_last));
            output.warn(&format!("{names} changed again while the tests ran, and was not verified; if they write it, add it to .gitignore"));
        }
        let executor = Arc::clone(executor);
        let known = self.files.clone();
        let (tell, saved) = tokio::sync::oneshot::channel();
        std::thread::spawn(move || {
            let mut look = Duration::ZERO;
            while !tell.is_closed() {
                watch.wait(look, &executor.cancellation());
                let began = Instant::now();
                let now = executor.file_hashes();
                if now != known {
                    return drop(tell.send(now));
                }
                look = began.elapsed();
            }
        });
        self.files = saved
            .await
            .map_err(|_| Error::internal("the watch of the files ended"))?;
        Ok(())
    }

    fn is_outdated_by(&mut self, now: BTreeMap<String, u64>) -> bool {
        let paths = self.files.keys().chain(now.keys());
        let changed = BTreeSet::from_iter(
            paths
                .filter(|path| self.files.get(*path) != now.get(*path))
                .cloned(),
        );
        let is_code = |path: &str| [".ex", ".exs", "eex"].iter().any(|end| path.ends_with(end));

        // Tests cannot write to the rest of the repository, so a change there is always somebody's save.
        let is_outdated = changed
            .iter()
            .any(|path| is_code(path) || path == SURROUNDINGS || !self.during_last.contains(path));
        self.during_last = changed;
        self.files = now;
        is_outdated
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_every_run_writes_starts_one_more_run_only() {
        for (path, expected) in [
            ("priv/out.json", [true, false, false]),
            ("lib/a.ex", [true; 3]),
        ] {
            let tree = |hash| BTreeMap::from([(path.to_owned(), hash)]);
            let mut saves = Saves::new(tree(0));
            assert_eq!(
                [1, 2, 3].map(|hash| saves.is_outdated_by(tree(hash))),
                expected
            );
        }
    }
}
