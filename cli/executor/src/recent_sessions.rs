//! The session that a working tree used last through each endpoint.
//!
//! An endpoint does not identify a cluster, which has many addresses. Only the cluster can say whether it has a session that
//! was used through another endpoint.

use serde::{Deserialize, Serialize};

/// Endpoints that are remembered; the one that was used longest ago is forgotten.
const ENDPOINTS_MAX: usize = 8;

/// As stored. Releases before 0.5.0 read and write only the `session_id` of the newest.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SessionFile {
    #[serde(flatten)]
    newest: UsedSession,
    #[serde(default)]
    earlier: Vec<UsedSession>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct UsedSession {
    session_id: String,
    /// Empty for the private node; `None` from a release before 0.5.0.
    endpoint: Option<String>,
}

impl SessionFile {
    /// Puts a session before those of the other endpoints.
    pub(crate) fn after(before: Option<&Self>, session_id: &str, endpoint: &str) -> Self {
        let others = before
            .into_iter()
            .flat_map(Self::sessions)
            .filter(|used| !used.is_of(endpoint));
        Self {
            newest: UsedSession {
                session_id: session_id.to_owned(),
                endpoint: Some(endpoint.to_owned()),
            },
            earlier: others.take(ENDPOINTS_MAX - 1).cloned().collect(),
        }
    }

    fn sessions(&self) -> impl Iterator<Item = &UsedSession> {
        std::iter::once(&self.newest).chain(&self.earlier)
    }
}

impl UsedSession {
    fn is_of(&self, endpoint: &str) -> bool {
        self.endpoint.as_deref() == Some(endpoint)
    }
}

/// What was remembered at one moment, as seen from the current endpoint.
#[derive(Debug)]
pub struct RecentSessions {
    pub(crate) file: Option<SessionFile>,
    pub(crate) endpoint: String,
}

impl RecentSessions {
    /// Returns the newest session, if it was used through the current endpoint.
    pub fn newest_here(&self) -> Option<String> {
        let newest = &self.file.as_ref()?.newest;
        newest
            .is_of(&self.endpoint)
            .then(|| newest.session_id.clone())
    }

    /// Returns the sessions of all endpoints, the newest first.
    pub fn ids(&self) -> Vec<String> {
        let sessions = self.file.iter().flat_map(SessionFile::sessions);
        sessions.map(|used| used.session_id.clone()).collect()
    }

    /// Says whether this is the last session of another endpoint.
    pub fn is_elsewhere(&self, session_id: &str) -> bool {
        let mut sessions = self.file.iter().flat_map(SessionFile::sessions);
        sessions.any(|used| used.session_id == session_id && !used.is_of(&self.endpoint))
    }
}

#[cfg(test)]
mod tests {
    use crate::project_state::ProjectState;
    use serde_json::{Value, json};

    #[test]
    fn each_endpoint_keeps_its_last_session() {
        let dir = tempfile::tempdir().unwrap();
        let through = |endpoint: &str| {
            let state = ProjectState::open(dir.path()).unwrap();
            state.with_endpoint(endpoint.to_owned())
        };
        let (team, private) = (through("team:7400"), through(""));
        let of_0_4 = json!({"session_id": "old"});
        team.write("session.json", &of_0_4).unwrap();
        assert_eq!(team.recent_sessions().newest_here(), None);
        team.remember_session("t-1").unwrap();
        private.remember_session("p-1").unwrap();
        let before = team.recent_sessions();
        assert_eq!(before.newest_here(), None);
        assert!(before.is_elsewhere("p-1") && !before.is_elsewhere("t-1"));

        team.remember_session("t-2").unwrap();
        assert_eq!(team.recent_sessions().newest_here().unwrap(), "t-2");
        assert_eq!(team.recent_sessions().ids(), ["t-2", "p-1", "old"]);
        let stored: Value = team.read("session.json").unwrap();
        assert_eq!(stored["session_id"], "t-2", "for older releases");

        team.restore_sessions(&before).unwrap();
        assert_eq!(team.recent_sessions().ids(), ["p-1", "t-1", "old"]);
    }
}
