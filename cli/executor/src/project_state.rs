//! What this program remembers of one working tree, outside the tree: the last session, file hashes, decisions.

use crate::Decision;
use crate::error::Error;
use crate::recent_sessions::{RecentSessions, SessionFile};
use crate::source_hashes::Hashes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::Write as _;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

/// The last session of each endpoint.
const SESSIONS: &str = "session.json";
/// The newest decisions, and those before them.
const DECISIONS: [&str; 2] = ["decisions.ndjson", "decisions.earlier.ndjson"];
/// Size from which the newest become the earlier ones: some thousand, so those that go belong to turns long finished.
const DECISIONS_BYTES_MAX: u64 = 1 << 20;

/// The state directory of one project. Each file is replaced as a whole, except the decisions, which are appended.
#[derive(Debug, Clone)]
pub struct ProjectState {
    dir: PathBuf,
    /// Of a worktree: the root and the state of the main checkout.
    main: Option<Box<(PathBuf, ProjectState)>>,
    /// Through which sessions are used, as configured; empty for the private node.
    endpoint: String,
    /// Logins go to files of their own, until they are known to work.
    has_new_logins: bool,
}

impl ProjectState {
    /// Opens the directory, which is made for its owner only.
    ///
    /// # Errors
    /// When it cannot be made.
    pub fn open(dir: &Path) -> Result<Self, Error> {
        create_private_dir(dir)?;
        Ok(Self {
            dir: dir.to_owned(),
            main: None,
            endpoint: String::new(),
            has_new_logins: false,
        })
    }

    /// The same for a run that talks to `endpoint`.
    #[must_use]
    pub fn with_endpoint(self, endpoint: String) -> Self {
        Self { endpoint, ..self }
    }

    /// The same for a worktree, which shares grants and test maps with the main checkout.
    #[must_use]
    pub fn sharing_with(self, root: PathBuf, state: Self) -> Self {
        Self {
            main: Some(Box::new((root, state))),
            ..self
        }
    }

    pub(crate) fn main_checkout(&self) -> Option<&(PathBuf, Self)> {
        self.main.as_deref()
    }

    /// Where the executor keeps its ledger.
    pub fn tools_dir(&self) -> PathBuf {
        self.dir.join("tools")
    }

    /// The OAuth tokens for an MCP server's address.
    pub fn login_file(&self, url: &str) -> PathBuf {
        self.login_file_of(url, self.has_new_logins)
    }

    /// The same state for trying a new login, while the stored ones stay as they are.
    #[must_use]
    pub fn with_new_logins(self) -> Self {
        Self {
            has_new_logins: true,
            ..self
        }
    }

    /// The new login replaces the stored one. Where the server needed none, the stored one is removed.
    pub(crate) fn keep_new_login(&self, url: &str) -> Result<(), Error> {
        let (new, stored) = (
            self.login_file_of(url, true),
            self.login_file_of(url, false),
        );
        let kept = match new.exists() {
            true => std::fs::rename(&new, &stored),
            false if stored.exists() => std::fs::remove_file(&stored),
            false => Ok(()),
        };
        kept.map_err(|error| Error::file("write", &stored, error))
    }

    fn login_file_of(&self, url: &str, is_new: bool) -> PathBuf {
        let hash = blake3::hash(url.as_bytes()).to_hex();
        let kind = if is_new { "new-login" } else { "login" };
        self.dir.join(format!("mcp-{kind}-{hash:.32}.json"))
    }

    pub(crate) fn turns_dir(&self) -> PathBuf {
        self.dir.join("turns")
    }

    /// Tells this directory, and so its ledger, from every other.
    pub(crate) fn name(&self) -> Result<String, Error> {
        const FILE: &str = "name.json";
        self.read(FILE).map_or_else(
            || {
                self.update(FILE, |name: &mut Option<String>| {
                    Ok(name.get_or_insert_with(crate::request_id).clone())
                })
            },
            Ok,
        )
    }

    /// The sessions that this project used last.
    pub fn recent_sessions(&self) -> RecentSessions {
        RecentSessions {
            file: self.read(SESSIONS),
            endpoint: self.endpoint.clone(),
        }
    }

    /// Remembers the session for `--continue`, `resume` and `undo`.
    pub fn remember_session(&self, session_id: &str) -> Result<(), Error> {
        self.update(SESSIONS, |file: &mut Option<SessionFile>| {
            *file = Some(SessionFile::after(
                file.as_ref(),
                session_id,
                &self.endpoint,
            ));
            Ok(())
        })
    }

    /// Forgets the sessions that were used since `before`.
    pub fn restore_sessions(&self, before: &RecentSessions) -> Result<(), Error> {
        match &before.file {
            Some(file) => self.write(SESSIONS, file),
            None => {
                let _may_be_gone = fs::remove_file(self.dir.join(SESSIONS));
                Ok(())
            }
        }
    }

    /// Hashes of the last walk; a damaged file only costs time.
    pub fn hashes(&self) -> Hashes {
        self.read("hashes.json").unwrap_or_default()
    }

    pub fn remember_hashes(&self, hashes: &Hashes) -> Result<(), Error> {
        self.write("hashes.json", hashes)
    }

    /// The file with the calls that only the compiler saw, as [`aiex_analysis::TracedCalls`]; there after a trace.
    pub fn traced_calls_file(&self) -> PathBuf {
        self.dir.join("traced-calls.json")
    }

    /// Replaces what an earlier trace found.
    pub fn remember_traced_calls(&self, json: &[u8]) -> Result<(), Error> {
        replace_file(&self.traced_calls_file(), json)
    }

    /// The answer a person gave about this call before, so that nobody is asked twice and an applied change is
    /// never reported as denied.
    pub fn decision(&self, call_id: &str) -> Option<Decision> {
        let quoted = serde_json::to_string(call_id).ok()?;
        DECISIONS.iter().find_map(|name| {
            let bytes = fs::read(self.dir.join(name)).ok()?;
            let text = String::from_utf8_lossy(&bytes);
            let newest_first = text.lines().rev().filter(|line| line.contains(&quoted));
            newest_first
                .filter_map(|line| serde_json::from_str::<Decision>(line).ok())
                .find(|decision| decision.call_id == call_id)
        })
    }

    /// Makes an answer durable before it has any effect.
    pub fn remember_decision(&self, decision: &Decision) -> Result<(), Error> {
        let [path, earlier] = DECISIONS.map(|name| self.dir.join(name));
        let mut line =
            serde_json::to_vec(decision).map_err(|error| Error::internal(error.to_string()))?;
        line.push(b'\n');
        let is_full = || fs::metadata(&path).is_ok_and(|it| it.len() >= DECISIONS_BYTES_MAX);
        let append = || {
            if is_full() {
                let dir = File::open(&self.dir)?;
                dir.lock()?;
                // another process may have been first
                if is_full() {
                    fs::rename(&path, &earlier)?;
                }
            }
            let mut file = OpenOptions::new()
                .create(true)
                .append(true)
                .mode(0o600)
                .open(&path)?;
            file.write_all(&line)?;
            file.sync_data()
        };
        append().map_err(|error| Error::file("write", &path, error))
    }

    /// Reads one of its JSON files; a damaged one counts as missing.
    pub fn read<T: for<'de> Deserialize<'de>>(&self, name: &str) -> Option<T> {
        let bytes = fs::read(self.dir.join(name)).ok()?;
        serde_json::from_slice(&bytes).ok()
    }

    /// Changes one of its JSON files, while no other process does.
    pub fn update<T: Default + Serialize + DeserializeOwned, R>(
        &self,
        name: &str,
        change: impl FnOnce(&mut T) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let locked = File::open(&self.dir).and_then(|dir| dir.lock().map(|()| dir));
        let _lock = locked.map_err(|error| Error::file("lock", &self.dir, error))?;
        let mut value = self.read(name).unwrap_or_default();
        let result = change(&mut value)?;
        self.write(name, &value).map(|()| result)
    }

    pub fn write<T: Serialize>(&self, name: &str, value: &T) -> Result<(), Error> {
        let bytes =
            serde_json::to_vec(value).map_err(|error| Error::internal(error.to_string()))?;
        replace_file(&self.dir.join(name), &bytes)
    }
}

/// Makes a directory and its parents, readable by the owner alone.
pub fn create_private_dir(dir: &Path) -> Result<(), Error> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(dir)
        .map_err(|error| Error::file("create", dir, error))
}

/// Replaces a file as a whole, mode 0600: a crash leaves the old one or the new one. Of several writers the last one counts.
pub fn replace_file(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    aiex_atomic_file::replace_private(path, bytes)
        .map_err(|error| Error::file("write", path, error))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt as _;

    #[test]
    fn memory_is_private_and_survives_damage() {
        let dir = tempfile::tempdir().expect("a directory");
        let place = dir.path().join("a/b");
        let state = ProjectState::open(&place).expect("a state");
        assert_eq!(state.recent_sessions().newest_here(), None);
        state.remember_session("s-1").expect("written");
        assert_eq!(
            state.recent_sessions().newest_here().as_deref(),
            Some("s-1")
        );
        let mode = fs::metadata(place.join("session.json"))
            .expect("a file")
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
        assert_eq!(
            fs::metadata(&place)
                .expect("a directory")
                .permissions()
                .mode()
                & 0o777,
            0o700
        );
        fs::write(place.join("session.json"), "{").expect("damaged");
        assert_eq!(state.recent_sessions().newest_here(), None);
    }

    #[test]
    fn requests_that_run_at_once_remember_their_sessions() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = ProjectState::open(dir.path()).expect("a state");
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| {
                    for _ in 0..50 {
                        state.remember_session("s-1").expect("written");
                    }
                });
            }
        });
        assert_eq!(
            state.recent_sessions().newest_here().as_deref(),
            Some("s-1")
        );
        assert_eq!(fs::read_dir(dir.path()).expect("a listing").count(), 1);
    }

    #[test]
    fn the_last_decision_counts_and_a_torn_line_does_not() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = ProjectState::open(dir.path()).expect("a state");
        let decide = |granted| Decision {
            gives_needs: false,
            is_unasked: false,
            counts_elsewhere: false,
            call_id: "c-1".into(),
            granted,
            reason: String::new(),
            plan: String::new(),
            partial: None,
        };
        assert_eq!(state.decision("c-1"), None);
        state.remember_decision(&decide(false)).expect("written");
        state.remember_decision(&decide(true)).expect("written");
        let mut file = OpenOptions::new()
            .append(true)
            .open(dir.path().join("decisions.ndjson"))
            .expect("open");
        file.write_all(b"{\"call_id\":\"c-1\",\"gran")
            .expect("torn");
        assert_eq!(state.decision("c-1"), Some(decide(true)));
    }

    #[test]
    fn old_decisions_go_and_recent_ones_stay() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = ProjectState::open(dir.path()).expect("a state");
        for number in 0..12 {
            let decision = Decision {
                gives_needs: false,
                is_unasked: false,
                counts_elsewhere: false,
                call_id: format!("c-{number}"),
                granted: true,
                reason: "x".repeat(DECISIONS_BYTES_MAX as usize / 4),
                plan: String::new(),
                partial: None,
            };
            state.remember_decision(&decision).expect("written");
        }
        let known = (0..12).filter(|number| state.decision(&format!("c-{number}")).is_some());
        assert_eq!(Vec::from_iter(known), Vec::from_iter(4..12));
    }
}
