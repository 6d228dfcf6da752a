//! Whether new failures come again, or were due to chance or the order of the files.

use std::collections::BTreeSet;

use super::{Decided, Inquiry, Rerun, Reruns};
use crate::tally::{TalliedTest, counted, files_of};

/// So few red files take less time than the start of another VM.
const RERUN_TOGETHER_MAX: usize = 2;

/// Why failures do not count, although the base passes when their files run alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Excuse {
    /// The tests have passed in another run with the same order.
    Chance,
    /// The tests fail after other files, and do so in the base, too. The suite is red, but not because of the change.
    OldOrder,
}

impl Excuse {
    /// Returns the remark about these failures, of which there is at least one.
    pub(super) fn remark(self, failures: &[TalliedTest]) -> String {
        let how = match self {
            Self::Chance => "failed once and passed when run again",
            Self::OldOrder => {
                "passed alone and failed after other test files, also without the change"
            }
        };

        let count = counted(failures.len(), "test");
        format!("{count} {how} ({})", failures[0].unique_name())
    }
}

impl Inquiry<'_> {
    /// Returns the reason why these new failures do not count, if there is one.
    pub(super) fn excuse(&self, new: &[TalliedTest], done: &Reruns) -> Decided<Option<Excuse>> {
        let order = self.leading_to(new);
        let has_failed_twice = order.len() <= 1
            && new
                .iter()
                .any(|test| self.failed_warm.contains(&test.label()));
        if self.is_warm
            || has_failed_twice
            || self.fails_again_in_one_file(new, done)?
            || !self.pass_again(new, files_of(new), false, done)?
        {
            return Ok(None);
        }

        if order.len() <= 1 || self.pass_again(new, order.clone(), true, done)? {
            return Ok(Some(Excuse::Chance));
        }

        let is_old = self.not_in_base(new, &order, true, done)?.is_empty();
        Ok(is_old.then_some(Excuse::OldOrder))
    }

    /// One failure that comes again is enough, so of many red files the quickest is tried first.
    fn fails_again_in_one_file(&self, new: &[TalliedTest], done: &Reruns) -> Decided<bool> {
        let mut files = files_of(new);
        if files.len() <= RERUN_TOGETHER_MAX {
            return Ok(false);
        }
        files.sort_by_cached_key(|file| {
            let tests = self
                .run
                .tally
                .0
                .iter()
                .filter(|test| test.id.file.as_ref() == Some(file));
            tests.map(|test| test.time_us).sum::<u64>()
        });
        files.truncate(1);
        let rerun = Rerun {
            tree: None,
            files,
            in_order: false,
        };
        let again = self.result(rerun, done)?.map(|run| run.tally.failures());
        Ok(again
            .iter()
            .flatten()
            .any(|failed| new.iter().any(|test| test.fails_like(failed))))
    }

    pub(super) fn pass_again(
        &self,
        tests: &[TalliedTest],
        files: Vec<String>,
        in_order: bool,
        done: &Reruns,
    ) -> Decided<bool> {
        let again = self.result(
            Rerun {
                tree: None,
                files,
                in_order,
            },
            done,
        )?;
        Ok(again.is_some_and(|run| {
            run.status.goes_on()
                && tests
                    .iter()
                    .all(|test| run.tally.has_passed(&test.id) && !run.tally.has_failed(&test.id))
        }))
    }

    /// The files in the order in which they ran, up to the last of these failures, and all that ran beside them.
    pub(super) fn leading_to(&self, failures: &[TalliedTest]) -> Vec<String> {
        let ran = &self.run.tally.0;
        let end = ran
            .iter()
            .rposition(|test| test.is_async || failures.contains(test))
            .map_or(0, |at| at + 1);
        let mut unseen = BTreeSet::from_iter(self.files);
        let files = ran[..end].iter().filter_map(|test| test.id.file.clone());
        files.filter(|file| unseen.remove(file)).collect()
    }
}
