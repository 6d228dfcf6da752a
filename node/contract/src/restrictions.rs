//! What the cluster's policy comes to for one tool call. The executor enforces it: only it knows which files are meant.

use crate::path_pattern::path_matches;
use serde::{Deserialize, Serialize};

/// What an executor that enforces [`Restrictions`] lists among its terms.
pub const RESTRICTIONS_TERM: &str = "restrictions";

/// What an executor that knows grants lists among its terms. Others have none, and are not told of rules about them.
pub const GRANTS_TERM: &str = "grants";

/// What an executor whose commands may connect to a service lists among its terms. What they do there outlasts its disk.
pub const SERVICES_TERM: &str = "services";

/// Travels beside a call, never in its arguments: those are the model's.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Restrictions {
    /// Files whose content stays hidden; they cannot be changed either.
    pub unreadable: Vec<PathRule>,
    /// Files that may not be made, changed or deleted.
    pub unwritable: Vec<PathRule>,
    /// What a command may connect to: `HOST` (port 443), `HOST:PORT` or `*.DOMAIN`.
    pub hosts: Vec<String>,
    /// Grants that do not count: `service localhost:5432`, `variable NAME`, `prefix WORDS`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ungranted: Vec<GrantRule>,
    /// `ungranted` also has the [needs](crate::Need) that the policy forbids. A node before 0.4.0 cannot tell.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub covers_needs: bool,
}

/// The grants that one rule of the policy forbids.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantRule {
    pub grants: Vec<String>,
    pub except: Vec<String>,
    pub explanation: String,
}

impl GrantRule {
    /// Takes a grant as people write it.
    pub fn covers(&self, grant: &str) -> bool {
        let any = |patterns: &[String]| patterns.iter().any(|it| wildcard_matches(it, grant));
        any(&self.grants) && !any(&self.except)
    }
}

/// The files that one rule of the policy names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PathRule {
    pub paths: Vec<String>,
    pub except: Vec<String>,
    /// Told with each denial.
    pub explanation: String,
}

impl PathRule {
    /// Takes a normalised path relative to the project.
    pub fn covers(&self, path: &str) -> bool {
        let any = |patterns: &[String]| patterns.iter().any(|pattern| path_matches(pattern, path));
        any(&self.paths) && !any(&self.except)
    }
}

/// `*` stands for any text, also for none and for `/`; all else stands for itself.
pub fn wildcard_matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(rest) = parts.next().and_then(|first| text.strip_prefix(first)) else {
        return false;
    };
    let Some(last) = parts.next_back() else {
        return rest.is_empty();
    };
    let rest = parts.try_fold(rest, |rest, part| Some(rest.split_once(part)?.1));
    rest.is_some_and(|rest| rest.ends_with(last))
}
