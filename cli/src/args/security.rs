//! The verbs about the audit log and the policy.

use super::create::lifetime_ms;
use aiex_audit::RecordId;
use clap::{Args, Subcommand, ValueHint, value_parser};
use std::path::PathBuf;

/// List the newest records of the audit log
///
/// Auditors see all records, administrators all except activity inside sessions, and other users their own.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex list audit --failed --since 7d
  aiex list audit --action token
  aiex list audit --session 0199c1d2-… --json")]
pub(crate) struct ListAudit {
    /// Only records of this user
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    /// Only this action, or those that begin with this word
    #[arg(long, value_name = "NAME")]
    pub(crate) action: Option<String>,
    /// Only denied or failed actions
    #[arg(long)]
    pub(crate) failed: bool,
    /// How far back, such as 12h or 7d
    #[arg(long, value_name = "TIME", value_parser = lifetime_ms)]
    pub(crate) since: Option<u64>,
    /// Maximum number of records
    #[arg(long, value_name = "COUNT", default_value_t = 50, value_parser = value_parser!(u32).range(1..=1000))]
    pub(crate) limit: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum VerifyWhat {
    Changes(super::VerifyChanges),
    Audit(VerifyAudit),
}

/// Verify an exported audit log or a proof, without the cluster
///
/// Exit 6 when anything was changed, removed, reordered or added. To also check that the cluster itself has not rewritten or
/// truncated its history, pass checkpoints stored elsewhere with --against.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex show audit --keys > audit.keys     once, when the cluster is set up
  aiex verify audit export --keys audit.keys --against checkpoints.jsonl --skip-newer")]
pub(crate) struct VerifyAudit {
    /// The directory of an export, or the file of a proof
    #[arg(value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) path: PathBuf,
    /// The public keys that you trust
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath)]
    pub(crate) keys: PathBuf,
    /// How many nodes in the keys file must have cosigned each audit checkpoint
    #[arg(long, value_name = "COUNT", default_value_t = 0)]
    pub(crate) cosigners: usize,
    /// An earlier export, or a file or directory written by an audit sink; may be repeated
    #[arg(long, value_name = "PATH", value_hint = ValueHint::AnyPath)]
    pub(crate) against: Vec<PathBuf>,
    /// Ignore audit checkpoints in --against that were signed after the export
    #[arg(long, requires = "against")]
    pub(crate) skip_newer: bool,
    /// The current public keys, for --against checkpoints signed after a key rotation
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, requires = "against")]
    pub(crate) later_keys: Option<PathBuf>,
    /// Accept that the `restore quorum` with this audit record lost records of --against; may be repeated
    #[arg(long, value_name = "RECORD", requires = "against")]
    pub(crate) accept_loss: Vec<aiex_audit::RecordId>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ProveWhat {
    /// Print an inclusion proof for one record of an export, without revealing other records
    Audit {
        /// The directory of the export
        #[arg(value_name = "DIRECTORY", value_hint = ValueHint::DirPath)]
        directory: PathBuf,
        /// The record, as shown by 'aiex list audit'
        #[arg(value_name = "LOG/INDEX")]
        record: RecordId,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum EraseWhat {
    /// Erase a session by destroying its key; needs the role admin
    ///
    /// The audit log keeps the proof that its records existed. Forks, exports and earlier backups are not erased.
    Session {
        /// The session
        #[arg(value_name = "ID")]
        id: String,
        /// The reason; recorded in the audit log
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Erase without asking
        #[arg(long, short)]
        yes: bool,
    },
    Sessions(EraseSessions),
}

/// Set the policy that restricts roles by file, tool, command, model, host, project and time
///
/// Every node enforces it from the next call on. Needs the role lead or admin. See docs/policy.md.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  aiex set policy policy.toml --dry-run   which of last week's decisions would change
  aiex set policy policy.toml
  aiex set policy --back-to 3")]
pub(crate) struct SetPolicy {
    /// File to read
    #[arg(value_name = "FILE", value_hint = ValueHint::FilePath, required_unless_present = "back_to")]
    pub(crate) file: Option<PathBuf>,
    /// Roll back to an earlier version; version 0 is the empty policy
    #[arg(long, value_name = "VERSION", conflicts_with = "file")]
    pub(crate) back_to: Option<u32>,
    /// Show which recorded decisions would change, and change nothing
    #[arg(long, short = 'n')]
    pub(crate) dry_run: bool,
    /// How far back the dry run looks
    #[arg(long, value_name = "TIME", default_value = "7d", value_parser = lifetime_ms, requires = "dry_run")]
    pub(crate) since: u64,
}

/// Erase all sessions that one person owns; needs the role admin
///
/// Their messages in other people's sessions and forks, exports and earlier backups are not erased.
#[derive(Debug, Args)]
pub(crate) struct EraseSessions {
    /// The owner, as shown by 'aiex list tokens'
    #[arg(long, value_name = "NAME")]
    pub(crate) user: String,
    /// The reason; recorded in the audit log
    #[arg(long, value_name = "TEXT")]
    pub(crate) reason: String,
    /// Erase without asking
    #[arg(long, short)]
    pub(crate) yes: bool,
}
