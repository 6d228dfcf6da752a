//! What became of the test files of one `mix test`: the lines of `Aiex.SuiteFiles`.

use std::collections::BTreeMap;

/// A file that did not finish has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileOutcome {
    Passed {
        duration_ms: u64,
    },
    Failed {
        duration_ms: u64,
    },
    /// To its end, but it gets no record.
    Ran,
    /// By Mix: an alias, a partition or an argument.
    LeftOut,
}

#[derive(Debug, Default)]
pub struct SuiteReport {
    /// Relative to the Mix project.
    pub files: BTreeMap<String, FileOutcome>,
    /// The option of `mix test` with which nothing is recorded.
    pub unrecorded_by: Option<String>,
}

impl SuiteReport {
    pub fn read(lines: &str) -> Self {
        let mut report = Self::default();
        for line in lines.lines() {
            let [word, duration_ms, subject] = Vec::from_iter(line.splitn(3, '\t'))[..] else {
                continue;
            };
            let outcome = match (word, duration_ms.parse()) {
                ("passed", Ok(duration_ms)) => FileOutcome::Passed { duration_ms },
                ("failed", Ok(duration_ms)) => FileOutcome::Failed { duration_ms },
                ("ran", _) => FileOutcome::Ran,
                ("left_out", _) => FileOutcome::LeftOut,
                ("unrecorded", _) => {
                    report.unrecorded_by = Some(subject.to_owned());
                    continue;
                }
                _ => continue,
            };
            report.files.insert(subject.to_owned(), outcome);
        }
        report
    }

    pub fn left_out(&self) -> usize {
        self.files
            .values()
            .filter(|outcome| **outcome == FileOutcome::LeftOut)
            .count()
    }
}
