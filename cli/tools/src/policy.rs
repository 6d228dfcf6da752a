//! What this executor may do, decided by configuration and never by the project's own files.

use std::{path::PathBuf, time::Duration};

use aiex_project::OutsideDirectory;
use aiex_sandbox::{CommandLimits, SandboxPolicy, Tier};
use serde::{Deserialize, Serialize};

use crate::Grant;

/// The boundary around one project.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Policy {
    /// Directories outside the project that tools may read, or write where it says so.
    pub outside: Vec<OutsideDirectory>,
    /// Directories that no tool and no command sees, even where they lie in the project: the caller's own, with its keys.
    pub hidden: Vec<PathBuf>,
    /// Lets commands run with no sandbox at all when none works here. Named so that it is seen.
    pub allow_unsandboxed: bool,
    /// The one tier to use; the best that works here when absent.
    pub sandbox: Option<Tier>,
    /// Longest any one command may run; the built-in limit when absent.
    pub command_ms_max: Option<u64>,
    /// Longest that the tests of one verdict may run; as long as a command when absent.
    pub tests_ms_max: Option<u64>,
    /// What one command may use.
    pub limits: CommandLimits,
    /// What project code gets of this machine, unless the restrictions of a call forbid it.
    pub grants: Vec<Grant>,
    /// What the person was offered and did not want; it is not offered again.
    pub declined: Vec<Grant>,
    /// Scripts that the project wants run after a change; each is offered as a grant.
    pub proposed_checks: Vec<String>,
    /// A change that was to prove itself stays when it could not be checked.
    pub allow_unchecked: bool,
    /// It also stays when it fails.
    pub keep_failed: bool,
    /// A warning about a migration fails the verdict.
    pub strict_migrations: bool,
    /// Tests use the person's own test database, not one beside it.
    pub share_test_database: bool,
    /// Where all checkouts note the numbers of their test databases. Without it, they are noted in the state directory.
    #[serde(skip)]
    pub database_numbers: Option<PathBuf>,
    /// Names a background worker. Its test databases start empty, whatever another one has left.
    pub worker: Option<String>,
    /// Set in a Git worktree.
    #[serde(skip)]
    pub repository: Option<SharedRepository>,
    pub attendance: Attendance,
    pub deny_list: aiex_policy::DenyList,
    /// What it names takes a yes of its own.
    pub ask_list: aiex_policy::DenyList,
    /// Files of the project with deny lists or hooks, which a session could otherwise lift.
    pub guarded_settings: Vec<String>,
    /// Each runs only if it is granted.
    pub hooks: Vec<crate::Hook>,
}

/// Whether the owner of the machine can be asked for what a call needs beyond the sandbox.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Attendance {
    #[default]
    Nobody,
    /// They are there, but said `--yes`: they are asked only where nothing else will do.
    Watching,
    Asked,
}

/// The main checkout of a worktree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedRepository {
    pub project_root: PathBuf,
    /// Of its executors.
    pub state_dir: PathBuf,
}

impl Policy {
    /// Built-in ceiling for one command.
    pub const COMMAND_MAX: Duration = aiex_tool_calls::RunCommand::TIMEOUT_MAX;

    /// The last command prefix among the grants.
    pub(crate) fn prefix(&self) -> Option<&[String]> {
        self.grants.iter().rev().find_map(|grant| match grant {
            Grant::Prefix(words) => Some(words.as_slice()),
            _ => None,
        })
    }

    /// Returns the settings that choose and limit the sandbox.
    pub(crate) fn for_sandbox(&self) -> SandboxPolicy {
        SandboxPolicy {
            tier: self.sandbox,
            allow_unsandboxed: self.allow_unsandboxed,
            prefix: self.prefix().map(<[String]>::to_vec),
            limits: self.limits,
        }
    }

    pub(crate) fn tests_limit(&self) -> Duration {
        self.tests_ms_max.map_or_else(
            || self.command_limit(None, Self::COMMAND_MAX),
            Duration::from_millis,
        )
    }

    /// The limit for a command that asked for `requested_ms`, or for nothing.
    pub(crate) fn command_limit(&self, requested_ms: Option<u64>, default: Duration) -> Duration {
        let ceiling = self
            .command_ms_max
            .map_or(Self::COMMAND_MAX, Duration::from_millis);
        requested_ms
            .map_or(default, Duration::from_millis)
            .min(ceiling)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_keys_are_errors() {
        let error = serde_json::from_str::<Policy>(r#"{"allow_unsandbox": true}"#).unwrap_err();
        assert!(error.to_string().contains("allow_unsandbox"), "{error}");
    }

    #[test]
    fn a_call_cannot_raise_the_time_limit() {
        let policy = Policy {
            command_ms_max: Some(50),
            ..Policy::default()
        };
        assert_eq!(
            policy.command_limit(Some(1_000), Duration::from_secs(1)),
            Duration::from_millis(50)
        );
    }
}
