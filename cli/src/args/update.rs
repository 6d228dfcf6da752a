//! `aiex update …` and `aiex review …`

use super::ChangeOptions;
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
    Changes(crate::commands::review_changes::ReviewChanges),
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
