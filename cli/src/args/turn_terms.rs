//! What bounds one request, and what must pass at its end.

use clap::{Args, value_parser};

/// The node's own limits hold as well.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct TurnTerms {
    /// A shell command that must succeed at the end, such as 'mix test'; can be repeated
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["plan", "dry_run"])]
    pub(crate) must_pass: Vec<String>,
    /// End the turn after this many model calls
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(crate) max_steps: Option<u32>,
    /// End the turn after this much working time
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..))]
    pub(crate) max_minutes: Option<u32>,
    /// End the turn when it has cost this much
    #[arg(long, value_name = "DOLLARS", value_parser = super::budget::micro_dollars)]
    pub(crate) max_cost: Option<u64>,
}
