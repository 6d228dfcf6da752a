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
}
