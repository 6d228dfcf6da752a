//! What the person has granted to this project's code, and what they have declined. It is kept outside of the project.

use crate::error::Error;
use crate::project_state::ProjectState;
use aiex_tools::Grant;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

const FILE: &str = "grants.json";

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ProjectGrants {
    pub granted: BTreeSet<Grant>,
    pub declined: BTreeSet<Grant>,
}

impl ProjectGrants {
    pub fn read(state: &ProjectState) -> Self {
        let mut known: Self = state.read(FILE).unwrap_or_default();
        // a worktree has answers of its own only from before 0.5.0, and they come first
        let shared = state
            .main_checkout()
            .map(|(_, main)| Self::read(main))
            .unwrap_or_default();
        let has_prefix = known.granted.iter().any(is_prefix);
        known.granted.extend(
            (&shared.granted - &known.declined)
                .into_iter()
                .filter(|grant| !(has_prefix && is_prefix(grant))),
        );
        known.declined.extend(&shared.declined - &known.granted);
        known
    }

    /// Ends a yes or a no: the person is asked again when a check needs it.
    pub fn forget(state: &ProjectState, grants: &[Grant]) -> Result<(), Error> {
        if let Some((_, main)) = state.main_checkout() {
            Self::forget(main, grants)?;
        }
        state.update(FILE, |known: &mut Self| {
            known.granted.retain(|it| !grants.contains(it));
            known.declined.retain(|it| !grants.contains(it));
            Ok(())
        })
    }

    /// Keeps a yes or a no. A prefix replaces the one before.
    pub fn decide(state: &ProjectState, grants: &[Grant], is_granted: bool) -> Result<(), Error> {
        if let Some((_, main)) = state.main_checkout() {
            let replaced = Self::read(state)
                .granted
                .into_iter()
                .filter(|old| is_prefix(old) && grants.iter().any(is_prefix));
            Self::forget(
                state,
                &Vec::from_iter(replaced.chain(grants.iter().cloned())),
            )?;
            return Self::decide(main, grants, is_granted);
        }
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

const fn is_prefix(grant: &Grant) -> bool {
    matches!(grant, Grant::Prefix(_))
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
