//! One `mix test`, as `Aiex.Suite` is asked for it.

use std::time::Duration;

const FILE: &str = "file ";
const ARGUMENT: &str = "argument ";
/// A run that may be killed writes its records so long before, or a fifth of its limit if that is less.
const REPORT_TIME_MAX: Duration = Duration::from_secs(10);

/// Paths are relative to the Mix project.
#[derive(Debug, Default)]
pub struct SuiteRequest {
    /// Of the files that Mix would run, only these do; empty for all.
    pub files: Vec<String>,
    /// The names of tests that need not run. They are excluded in addition to what the project excludes.
    pub excluded_tests: Vec<String>,
    /// For `mix test`, as they are.
    pub arguments: Vec<String>,
    /// Unless the project or an argument sets another.
    pub seed: Option<u64>,
    /// The person's `MIX_TEST_PARTITION`.
    pub partition: Option<String>,
    /// Has the run recorded, and its compiled test files kept under this name.
    pub token: Option<String>,
    /// Files that need not be compiled, each with the token of the run that did.
    pub kept: Vec<(String, String)>,
    /// The files are loaded one by one, so that their modules start in that order.
    pub in_order: bool,
    /// The project's formatters are left out, so that their report stays that of the tests step.
    pub is_extra: bool,
    /// Prints [`crate::project_vm::PROGRESS`] lines.
    pub shows_progress: bool,
    pub limit: Duration,
}

impl SuiteRequest {
    /// Each is a word, and mostly a value behind it.
    pub fn fields(&self) -> Vec<String> {
        let report_after = self.limit - REPORT_TIME_MAX.min(self.limit / 5);
        let mut fields = vec![format!("report_after_ms {}", report_after.as_millis())];
        fields.extend(
            self.arguments
                .iter()
                .map(|word| format!("{ARGUMENT}{word}")),
        );
        fields.extend(self.files.iter().map(|path| format!("{FILE}{path}")));
        fields.extend(
            self.excluded_tests
                .iter()
                .map(|name| format!("exclude {name}")),
        );
        fields.extend(self.seed.map(|seed| format!("seed {seed}")));
        fields.extend(
            self.partition
                .iter()
                .map(|number| format!("partition {number}")),
        );
        fields.extend(self.token.iter().map(|token| format!("record {token}")));
        fields.extend(
            self.kept
                .iter()
                .map(|(path, token)| format!("kept {token} {path}")),
        );
        fields.extend(self.is_extra.then(|| "extra".to_owned()));
        fields.extend(self.in_order.then(|| "in_order".to_owned()));
        fields.extend(self.shows_progress.then(|| "progress".to_owned()));
        fields
    }

    /// The command that such fields stand for.
    pub fn command(fields: &[String]) -> String {
        let words = fields.iter().filter_map(|field| {
            field
                .strip_prefix(ARGUMENT)
                .or_else(|| field.strip_prefix(FILE))
        });
        Vec::from_iter(["mix test"].into_iter().chain(words)).join(" ")
    }
}
