//! The projects that an agent was set up for, and its sessions. Its personal settings call Aiex in every directory.

use super::reply::LastStop;
use crate::args::GuestAgent;
use crate::environment::{Environment, now_unix_ms};
use crate::error::Error;
use aiex_executor::{project_state::ProjectState, repository_top};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

const PROJECTS: &str = "projects.json";
const SESSION: &str = "session-";
const SESSION_KEPT_S: i64 = 30 * 24 * 60 * 60;

pub(crate) struct AgentRegistry {
    directory: PathBuf,
    state: ProjectState,
    home: Option<PathBuf>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct GuestSession {
    pub(crate) id: String,
    /// `None` when its start was not seen.
    pub(crate) began_unix_s: Option<i64>,
    /// The roots of the projects that it has been in.
    pub(crate) trees: BTreeMap<PathBuf, LastStop>,
    /// Those of other worktrees that were there before it, or have been named.
    pub(crate) known_worktrees: BTreeSet<PathBuf>,
}

impl AgentRegistry {
    pub(crate) fn open(environment: &Environment, agent: GuestAgent) -> Result<Self, Error> {
        let directory = environment
            .state_dir
            .join("integrations")
            .join(agent.name());
        Ok(Self {
            state: ProjectState::open(&directory)?,
            home: environment.home.clone(),
            directory,
        })
    }

    /// Their roots, in their main checkouts.
    pub(crate) fn projects(&self) -> BTreeSet<PathBuf> {
        self.state.read(PROJECTS).unwrap_or_default()
    }

    pub(crate) fn change_projects(
        &self,
        change: impl FnOnce(&mut BTreeSet<PathBuf>),
    ) -> Result<(), Error> {
        Ok(self.state.update(PROJECTS, |projects| {
            change(projects);
            Ok(())
        })?)
    }

    /// The projects in the checkout that has this directory; without Git, those around it.
    pub(crate) fn projects_at(&self, directory: &Path) -> Vec<PathBuf> {
        let Ok(directory) = directory.canonicalize() else {
            return Vec::new();
        };
        let top = repository_top(&directory, self.home.as_deref());
        let main = in_main_checkout(top);
        let here = |root: PathBuf| match root.strip_prefix(&main) {
            Ok(inner) if top.join(".git").exists() => top.join(inner).canonicalize().ok(),
            _ => (main == top && directory.starts_with(&root)).then_some(root),
        };
        self.projects().into_iter().filter_map(here).collect()
    }

    pub(crate) fn session(&self, id: &str) -> Option<GuestSession> {
        self.state.read(&session_file(id))
    }

    pub(crate) fn keep(&self, session: &GuestSession) -> Result<(), Error> {
        Ok(self.state.write(&session_file(&session.id), session)?)
    }

    /// Those with an event since then, the latest first.
    pub(crate) fn sessions_since(&self, unix_s: i64) -> impl Iterator<Item = GuestSession> {
        let recent = self
            .session_files()
            .into_iter()
            .rev()
            .take_while(move |(time, ..)| *time >= unix_s);
        recent.filter_map(|(.., name)| self.state.read(&name))
    }

    pub(crate) fn forget_old_sessions(&self) {
        for (.., name) in self
            .session_files()
            .iter()
            .take_while(|(time, ..)| time + SESSION_KEPT_S < now_unix_ms() / 1_000)
        {
            fs::remove_file(self.directory.join(name)).ok();
        }
    }

    /// By the seconds and nanoseconds of their last change.
    fn session_files(&self) -> BTreeSet<(i64, i64, String)> {
        let entries = fs::read_dir(&self.directory)
            .into_iter()
            .flatten()
            .flatten();
        let files = entries.filter_map(|entry| {
            let file = entry.metadata().ok()?;
            Some((
                file.mtime(),
                file.mtime_nsec(),
                entry.file_name().into_string().ok()?,
            ))
        });
        files
            .filter(|(.., name)| name.starts_with(SESSION))
            .collect()
    }
}

pub(crate) fn in_main_checkout(directory: &Path) -> PathBuf {
    aiex_tools::main_checkout(directory).unwrap_or_else(|| directory.to_owned())
}

fn session_file(id: &str) -> String {
    format!(
        "{SESSION}{:.32}.json",
        blake3::hash(id.as_bytes()).to_hex().as_str()
    )
}
