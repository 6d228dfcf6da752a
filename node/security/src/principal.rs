//! Who is calling, after authentication.

use crate::Error;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;

/// What a person or service is trusted with. A principal may hold several; rights add up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessRole {
    /// Reads its own sessions; changes nothing.
    Viewer,
    /// Works in its own sessions.
    Developer,
    /// A developer who may also read everybody's sessions.
    Lead,
    /// Runs the cluster; sees no session content.
    Operator,
    /// Reads what happened, and keeps it from being destroyed.
    Auditor,
    /// Manages users and tokens; sees no session content.
    Admin,
}

impl AccessRole {
    /// Every role, in the order of the permission table.
    pub const ALL: [Self; 6] = [
        Self::Viewer,
        Self::Developer,
        Self::Lead,
        Self::Operator,
        Self::Auditor,
        Self::Admin,
    ];

    /// Gives the name used on the wire and in commands.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Developer => "developer",
            Self::Lead => "lead",
            Self::Operator => "operator",
            Self::Auditor => "auditor",
            Self::Admin => "admin",
        }
    }
}

impl fmt::Display for AccessRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for AccessRole {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        Self::ALL
            .into_iter()
            .find(|role| role.name() == text)
            .ok_or_else(|| Error::UnknownRole {
                name: text.chars().take(64).collect(),
            })
    }
}

/// An authenticated caller. Only [`crate::verify`] makes one from a token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Principal {
    pub user: String,
    pub roles: Vec<AccessRole>,
    /// What the token is for: actions, or their first words. Empty: all that the roles allow.
    #[serde(default)]
    pub scopes: Vec<String>,
    pub token_id: String,
    /// Filled in for calls of the client contract.
    #[serde(skip)]
    pub teams: Vec<String>,
}

/// A worker's only scope begins so, and ends with its session's id. It names no action.
pub const WORKER_SCOPE: &str = "worker:";

/// All that a worker may call.
const WORKER_CALLS: [&str; 10] = [
    "Sessions/Attach",
    "Workers/UpdateWorker",
    "Workers/GetPack",
    "Workers/PutSeed",
    "Workers/GetSeed",
    "Workers/OpenTunnel",
    "Workspaces/Sync",
    "Workspaces/SyncChanges",
    "Workspaces/Upload",
    "Conflicts/ReportFootprint",
];

impl Principal {
    /// The one session that a worker's token is for.
    pub fn worker_of(&self) -> Option<&str> {
        self.scopes.first()?.strip_prefix(WORKER_SCOPE)
    }

    /// Gives a worker the scopes for this one gRPC call, if it may make it.
    pub fn admit_worker_to(&mut self, path: &str) {
        if self.worker_of().is_some()
            && path
                .strip_prefix("/aiex.v1.")
                .is_some_and(|call| WORKER_CALLS.contains(&call))
        {
            self.scopes
                .extend(["session.read", "session.write", "workspace.write"].map(str::to_owned));
        }
    }
}
