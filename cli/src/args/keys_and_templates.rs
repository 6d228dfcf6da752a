//! The verbs about what the cluster keeps for all its nodes: keys and templates.

use clap::{Args, Subcommand, ValueHint};
use std::path::PathBuf;

/// Store a provider's API key in the cluster, read from stdin
///
/// Every node uses it from the next call on, for providers with key = "cluster:NAME". It is stored encrypted and never shown
/// again. An existing key of that name is replaced. Needs the role admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex create key openai < openai.key
  printenv OPENAI_API_KEY | aiex create key openai")]
pub(crate) struct CreateKey {
    /// Name of the key: lower-case letters, digits, '-' and '_'
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RotateWhat {
    Keys(RotateKeys),
}

/// Rotate the cluster's encryption key
///
/// New data is encrypted with the new version immediately. Sessions, provider keys, audit records and project files are
/// re-encrypted while the cluster stays online; then the old version is destroyed. Needs the role operator or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex rotate keys --wait                 returns when nothing uses the old key
  aiex show keys                          shows the progress")]
pub(crate) struct RotateKeys {
    /// Wait until no data is encrypted with an old version
    #[arg(long)]
    pub(crate) wait: bool,
    /// Also replace every node's master key with the one in this file; needs the role admin
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) master_key: Option<PathBuf>,
    /// Also rotate the keys that sign audit checkpoints, and wait; needs the role admin
    #[arg(long)]
    pub(crate) audit_keys: bool,
}

/// Override a built-in prompt template
///
/// The template is validated first: an unknown variable, an endless loop or a file over 64 KiB is rejected. Every node uses
/// it from the next prompt on. Needs the role lead or admin.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show template ask > ask.j2
  aiex set template ask ask.j2
  aiex set template ask --built-in        restore the built-in template")]
pub(crate) struct SetTemplate {
    /// Name of the template, as shown by 'aiex list templates'
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// File to read; '-' reads stdin
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, required_unless_present = "built_in")]
    pub(crate) file: Option<PathBuf>,
    /// Use the built-in template again
    #[arg(long, conflicts_with = "file")]
    pub(crate) built_in: bool,
}

/// Print a prompt template
#[derive(Debug, Args)]
pub(crate) struct ShowTemplate {
    /// Name of the template, as shown by 'aiex list templates'
    #[arg(value_name = "NAME")]
    pub(crate) name: String,
    /// An earlier version; the last five are kept
    #[arg(
        long,
        value_name = "VERSION",
        default_value_t = 0,
        hide_default_value = true
    )]
    pub(crate) at: u32,
}
