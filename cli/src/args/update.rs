//! `aiex update …` and `aiex review …`

use super::{ChangeOptions, TurnOptions};
use clap::{Args, Subcommand, ValueHint};

#[derive(Debug, Subcommand)]
pub(crate) enum UpdateWhat {
    Tests(UpdateTests),
}

/// Update the expected values of recorded tests
///
/// Some tests from 'aiex create tests' record a function's return value. Their calls are run again in a copy of the project.
/// A changed value is updated if its function was changed. Otherwise it is only reported, because it may indicate a bug
/// elsewhere.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex update tests Shop.Cart --dry-run
  aiex update tests lib/shop/cart.ex --all --yes")]
pub(crate) struct UpdateTests {
    /// Module (Shop.Cart) or file (lib/shop/cart.ex)
    #[arg(value_name = "TARGET")]
    pub(crate) target: String,
    /// Update values of unchanged functions, too
    #[arg(long)]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) change: ChangeOptions,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReviewWhat {
    Changes(ReviewChanges),
    Tests(ReviewTests),
}

/// Show what each test in a file catches that no other test does
///
/// The tests run with five seeds in a sandboxed copy of the project. Then small changes (mutations) are made to the code that
/// they run, to see which test catches which. Needs no cluster and sends nothing anywhere.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex review tests test/shop/cart_test.exs
  aiex review tests Shop.Cart --seconds 120 --json")]
pub(crate) struct ReviewTests {
    /// Test file, or the module that is tested
    #[arg(value_name = "TARGET", value_hint = ValueHint::FilePath)]
    pub(crate) target: String,
    /// Time limit for mutation testing
    #[arg(long, value_name = "NUMBER", default_value_t = 60, value_parser = clap::value_parser!(u16).range(1..=480))]
    pub(crate) seconds: u16,
}

/// Review the working tree, a branch, a turn or a session
///
/// Shows each file's diff, the callers of what changed, new findings, the verdict of the affected tests, and the changed
/// lines that they do not run. Tests run in a copy of the project. A model adds remarks, if the cluster has one. Exit 6 when
/// the verdict fails or a new finding is an error, 8 when the tests could not run.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex review changes                          uncommitted changes
  aiex review changes --since main             this branch, with uncommitted changes
  aiex review changes --turn                   the last turn that changed files
  aiex review changes --since origin/main --no-model --json")]
pub(crate) struct ReviewChanges {
    /// All changes since HEAD diverged from this branch or commit
    #[arg(long, value_name = "REVISION", group = "scope")]
    pub(crate) since: Option<String>,
    /// One turn of the session; without a number the last that changed files
    #[arg(long = "turn", id = "turn_number", value_name = "NUMBER", num_args = 0..=1, default_missing_value = "0", group = "scope")]
    pub(crate) turn: Option<u32>,
    /// All turns of the session
    #[arg(long, group = "scope")]
    pub(crate) whole_session: bool,
    /// Do not compile or run the project's code
    #[arg(long)]
    pub(crate) no_tests: bool,
    /// Skip the review by a model
    #[arg(long, conflicts_with = "model")]
    pub(crate) no_model: bool,
    /// Print Markdown for a comment on a pull request
    #[arg(long)]
    pub(crate) markdown: bool,
    #[command(flatten)]
    pub(crate) asked: TurnOptions,
}

impl ReviewChanges {
    pub(crate) const fn is_of_session(&self) -> bool {
        self.whole_session || self.turn.is_some()
    }
}

/// Compile the changes and run the tests that they affect, without a model
///
/// It does what `aiex test` does, and also checks the format, new warnings, migrations and what happened to the tests. A
/// test that fails in the same way without the changes is named and not counted. If nothing has changed, every failure
/// counts. Exit 6 when the verdict fails, and 8 when it could not be checked.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex verify changes                         uncommitted changes, staged or not
  aiex verify changes --watch                 again whenever a file is saved
  aiex verify changes test/cart_test.exs:12   only this test
  aiex verify changes -- --include slow       with options for mix test
  aiex verify changes --since origin/main     this branch, in a pre-push hook or in CI")]
pub(crate) struct VerifyChanges {
    /// All changes since HEAD diverged from this branch or commit
    #[arg(long, value_name = "REVISION")]
    pub(crate) since: Option<String>,
    /// Verify again whenever a file changes, until Ctrl-C
    #[arg(long)]
    pub(crate) watch: bool,
    /// Run every test file, even those that have passed, and count every failure
    #[arg(long)]
    pub(crate) all: bool,
    /// Keep the test map in this directory, for example one that CI caches
    #[arg(long, value_name = "DIR")]
    pub(crate) map: Option<std::path::PathBuf>,
    /// Run only these tests, or those that these files affect, and count every failure
    #[arg(value_name = "PATH[:LINE]")]
    pub(crate) paths: Vec<String>,
    /// Passed on to mix test
    #[arg(last = true, value_name = "MIX_TEST_OPTIONS")]
    pub(crate) arguments: Vec<String>,
}
