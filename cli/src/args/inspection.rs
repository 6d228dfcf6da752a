//! Verbs that look inside nodes.

use clap::{Args, Subcommand, ValueHint, value_parser};
use std::path::PathBuf;

/// Show one node, by default the one that answers
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show node n2
  aiex show node n2 --profile             memory by part, slow calls, and flame graphs in a page")]
pub(crate) struct ShowNode {
    /// Id of the node, as shown by 'aiex list nodes', or the name of its pod
    #[arg(value_name = "ID")]
    pub(crate) id: Option<String>,
    /// Profile its CPU and heap while it runs; for operators
    #[arg(long)]
    pub(crate) profile: bool,
    /// How long to sample the CPU
    #[arg(long, requires = "profile", default_value_t = 10, value_parser = value_parser!(u32).range(0..=20))]
    pub(crate) seconds: u32,
    /// The HTML file to write; the default name has the node and a timestamp
    #[arg(long, requires = "profile", value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) output: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ReportWhat {
    /// Write the state of the cluster and of each node into one file
    ///
    /// Versions, addresses, shards, metrics, memory and slow calls. No code, no conversation, no user and no secret.
    Diagnostics {
        /// The file to write; the default name has a timestamp
        #[arg(value_name = "FILE", value_hint = ValueHint::FilePath)]
        file: Option<PathBuf>,
    },
    /// Write reports for an audit, as CSV and JSON; needs the role auditor
    ///
    /// Access and its changes, files, providers, keys, policy, denials, opt-outs, operations and erasures, with the export that proves them.
    Compliance {
        /// The directory to create
        #[arg(value_name = "DIRECTORY", value_hint = ValueHint::DirPath)]
        directory: PathBuf,
        /// How far back, such as 365d; by default all
        #[arg(long, value_name = "TIME", value_parser = super::create::lifetime_ms)]
        since: Option<u64>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum OpenWhat {
    /// Open the web console in your browser, signed in as you
    ///
    /// The link works once, for 60 seconds. The browser stays signed in for 12 hours, or until your token is revoked.
    Console {
        /// Only print the link
        #[arg(long)]
        print: bool,
    },
}

/// Show recent latency, load, provider health and cluster changes; needs no Prometheus
#[derive(Debug, Args)]
pub(crate) struct ShowMetrics {
    /// How far to look back, at most 14 days
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=336))]
    pub(crate) hours: u32,
}
