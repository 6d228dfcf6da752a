//! What the person has granted to this project's code, and what they have declined. It is kept outside of the project.

use crate::error::Error;
use crate::output::printable;
use crate::project_state::ProjectState;
use aiex_tools::Grant;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The name of the question, where that of a tool would stand.
pub(crate) const QUESTION: &str = "grant";
const FILE: &str = "grants.json";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ProjectGrants {
    pub(crate) granted: BTreeSet<Grant>,
    pub(crate) declined: BTreeSet<Grant>,
}

impl ProjectGrants {
    pub(crate) fn read(state: &ProjectState) -> Self {
        state.read(FILE).unwrap_or_default()
    }

    /// Ends a yes or a no: the person is asked again when a check needs it.
    pub(crate) fn forget(state: &ProjectState, grants: &[Grant]) -> Result<(), Error> {
        state.update(FILE, |known: &mut Self| {
            known.granted.retain(|it| !grants.contains(it));
            known.declined.retain(|it| !grants.contains(it));
            Ok(())
        })
    }

    /// Keeps a yes or a no. A prefix replaces the one before.
    pub(crate) fn decide(
        state: &ProjectState,
        grants: &[Grant],
        is_granted: bool,
    ) -> Result<(), Error> {
        let is_prefix = |grant: &Grant| matches!(grant, Grant::Prefix(_));
        state.update(FILE, |known: &mut Self| {
            for grant in grants {
                known
                    .granted
                    .retain(|it| it != grant && !(is_prefix(it) && is_prefix(grant)));
                known.declined.remove(grant);
                let list = if is_granted {
                    &mut known.granted
                } else {
                    &mut known.declined
                };
                list.insert(grant.clone());
            }
            Ok(())
        })
    }
}

/// What stands above the question.
pub(crate) fn preview(grants: &[Grant]) -> String {
    let lines = grants
        .iter()
        .map(|it| format!("\n    - {}", printable(&it.consequence())));
    format!(
        "  The project cannot be checked in the sandbox as it is. Its code would be allowed to:{}\n  \
         The answer is kept for this project; see: aiex list grants",
        lines.collect::<String>()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_word_counts_and_there_is_one_prefix() {
        let dir = tempfile::tempdir().unwrap();
        let state = ProjectState::open(dir.path()).unwrap();
        let prefix = |word: &str| Grant::Prefix(vec![word.to_owned()]);
        let [postgres, redis] = [5432, 6379].map(Grant::Service);
        ProjectGrants::decide(&state, &[postgres.clone(), redis.clone()], false).unwrap();
        ProjectGrants::decide(&state, &[postgres.clone(), prefix("old")], true).unwrap();
        ProjectGrants::decide(&state, &[prefix("new")], true).unwrap();
        let known = ProjectGrants::read(&state);
        assert_eq!(known.granted, [postgres, prefix("new")].into());
        assert_eq!(known.declined, [redis].into());
    }
}
