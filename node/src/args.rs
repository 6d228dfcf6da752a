//! The command line of the node.

use clap::Parser;
use std::path::PathBuf;

/// Runs one node of an Aiex cluster.
///
/// Settings come from defaults, then --config, then AIEX__SECTION__KEY variables, then flags.
/// Exit codes: 0 clean shutdown, 1 failure, 2 usage error, 78 configuration error.
#[derive(Debug, Clone, Parser)]
#[command(name = "aiex-node", version, about, long_about)]
pub(crate) struct Args {
    /// Configuration file (TOML)
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Directory for all of the node's data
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
    /// Secret shared by all nodes: env:NAME or file:PATH; without it the node runs standalone
    #[arg(long, value_name = "REFERENCE")]
    pub(crate) cluster_secret: Option<String>,
    /// Peer address of a member, host:port; an empty data directory joins its cluster. May be repeated
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) join: Vec<String>,
    /// Print one JSON line with the bound addresses on stdout
    #[arg(long)]
    pub(crate) print_addresses: bool,
    /// Write the first administrator token here (mode 0600) when the cluster has no token yet; never overwrites a token
    #[arg(long, value_name = "FILE")]
    pub(crate) bootstrap_token_file: Option<PathBuf>,
    /// Create another administrator token in this new file, when all others are lost; recorded in the audit log
    #[arg(long, value_name = "FILE")]
    pub(crate) new_admin_token: Option<PathBuf>,
    /// Name of the user that the first or the new administrator token belongs to
    #[arg(long, value_name = "NAME", default_value = "admin")]
    pub(crate) bootstrap_user: String,
    /// Restore this full or incremental backup (or the newest in a folder) as a new cluster, if the data directory is empty
    #[arg(long, value_name = "FILE")]
    pub(crate) restore: Option<PathBuf>,
    /// The master key of the cluster that the backup is from: keys/master.key of any of its nodes
    #[arg(long, value_name = "FILE", requires = "restore")]
    pub(crate) restore_key: Option<PathBuf>,
    /// Exit after restoring the backup; fail if the data directory already contains a cluster
    #[arg(long, requires = "restore")]
    pub(crate) restore_only: bool,
    /// Check the configuration and exit
    #[arg(long)]
    pub(crate) check_config: bool,
    /// Print the OpenAPI description of the HTTP API and exit
    #[arg(long)]
    pub(crate) print_openapi: bool,
    /// Print the effective configuration, secrets redacted, and exit
    #[arg(long)]
    pub(crate) dump_config: bool,
    /// Render one prompt template for the node that started this process, and exit
    #[arg(long, hide = true)]
    pub(crate) render_template: bool,
}
