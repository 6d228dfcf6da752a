//! The command line of the node.

use clap::Parser;
use std::path::PathBuf;

/// Runs one node of an Aiex cluster.
///
/// Settings come from defaults, then --config, then AIEX__SECTION__KEY variables, then flags.
/// Exit codes: 0 stopped as asked, 1 failed, 2 wrong usage, 78 wrong configuration.
#[derive(Debug, Clone, Parser)]
#[command(name = "aiex-node", version, about, long_about)]
pub(crate) struct Args {
    /// Configuration file (TOML)
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Directory that holds everything the node keeps
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,
    /// Address for clients, host:port; port 0 means any free port
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) client_address: Option<String>,
    /// Address for probes and metrics, host:port
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) operations_address: Option<String>,
    /// Address for other nodes, address:port
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) peer_address: Option<String>,
    /// Address for gossip, address:port (UDP)
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) gossip_address: Option<String>,
    /// What all nodes of the cluster share: env:NAME or file:PATH; without it the node is alone
    #[arg(long, value_name = "REFERENCE")]
    pub(crate) cluster_secret: Option<String>,
    /// Peer address of a member, host:port; an empty data directory joins its cluster. May be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) join: Vec<String>,
    /// Print one JSON line with the bound addresses on stdout
    #[arg(long)]
    pub(crate) print_addresses: bool,
    /// Write the first administrator token here (mode 0600) when the cluster has no token yet
    #[arg(long, value_name = "FILE")]
    pub(crate) bootstrap_token_file: Option<PathBuf>,
    /// Name of the user the first token belongs to
    #[arg(long, value_name = "NAME", default_value = "admin")]
    pub(crate) bootstrap_user: String,
    /// Make the new cluster of this backup or increment when the data directory is empty; of a folder, its newest
    #[arg(long, value_name = "FILE")]
    pub(crate) restore: Option<PathBuf>,
    /// The master key of the cluster that the backup is from: keys/master.key of any of its nodes
    #[arg(long, value_name = "FILE", requires = "restore")]
    pub(crate) restore_key: Option<PathBuf>,
    /// Leave when the backup is restored; fail when the data directory holds a cluster already
    #[arg(long, requires = "restore")]
    pub(crate) restore_only: bool,
    /// Check the configuration and leave
    #[arg(long)]
    pub(crate) check_config: bool,
    /// Print the description of the HTTP interface, as OpenAPI, and leave
    #[arg(long)]
    pub(crate) print_openapi: bool,
    /// Print the configuration in force, secrets redacted, and leave
    #[arg(long)]
    pub(crate) dump_config: bool,
}
