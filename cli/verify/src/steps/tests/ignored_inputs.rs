//! Finds the failures that cannot be compared with the base, because they may depend on a file that Git ignores.
//!
//! A copy of the base gets the present version of such a file. If that was generated from the change, the base would
//! fail in the same way, and a new failure would be called old.

use std::collections::BTreeMap;

use crate::{
    VerdictPurpose,
    attempt::Attempt,
    blame::SuiteRun,
    suite::{FailedFiles, Suite},
    tally::files_of,
};

/// Returns those failed files of a run, relative to the project, each with an ignored file that it may depend on.
pub(super) fn of_failures(
    attempt: &Attempt<'_>,
    suite: &Suite<'_>,
    run: &SuiteRun,
    records: &FailedFiles,
) -> BTreeMap<String, String> {
    // A session's base has the earlier version of the ignored files that the session has written.
    let request = attempt.request;
    let is_exact = request.is_of_session() || request.purpose == VerdictPurpose::Refactoring;
    if is_exact || request.purpose.counts_every_failure() || !request.base.is_whole {
        return BTreeMap::new();
    }

    let is_ignored = |path: &&String| {
        !suite.now.files.contains_key(*path)
            && suite.now.ignored_hash(path).is_some_and(|hash| hash != 0)
    };

    // Any test may use a compiled source, also through a macro, so such a source concerns all failures.
    let source = suite.layout.compiled().find(is_ignored);
    let with_input = |file: String| {
        let mut read = records
            .get(&file)
            .into_iter()
            .flat_map(|record| record.ignored_files());
        let input = source.or_else(|| read.find(is_ignored))?.clone();
        Some((file, input))
    };

    let failed = files_of(&run.tally.failures());
    failed.into_iter().filter_map(with_input).collect()
}

/// Returns the line that says why these failures count.
pub(super) fn remark(inputs: &BTreeMap<String, String>) -> Option<String> {
    let input = inputs.values().next()?;

    Some(format!(
        "Git ignores {input}, so its version in the base is not known, and failures that may depend on it count"
    ))
}
