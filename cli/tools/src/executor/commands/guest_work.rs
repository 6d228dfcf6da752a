//! The work of another agent's session, of which only the start and the stops are seen.
//!
//! The time between two of them is one step, as a command is. So what Git brought meanwhile is nobody's work.

use std::{fs, path::PathBuf};

use aiex_checkpoints::{
    BaseTree, Checkpoints, Evidence, Overlay, Retention, TakeBackScope, WorkStep,
};
use aiex_project::git::GitState;
use aiex_project::{
    Lock,
    clock::{today_ms, unique_name},
    digest::parts_hash,
    is_outside_name,
};
use aiex_verify::inputs::tree_hash;
use serde::{Deserialize, Serialize};

use super::{super::Executor, sibling_work::SiblingsAtStart};
use crate::{Error, Result};

/// Apart from the person's checkpoints, where `undo` would meet these steps.
const STORE: &str = "guest-checkpoints";

/// Its work in this working tree.
pub struct GuestWork<'g> {
    tools: &'g Executor,
    store: aiex_checkpoints::Config,
    file: PathBuf,
    record: GuestRecord,
    _lock: Lock,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct GuestRecord {
    steps: Vec<WorkStep>,
    open: Option<WorkStep>,
    /// When that step began.
    git: Option<GitState>,
    /// A part of the work is in no step.
    has_gap: bool,
    /// This is `None` for a project at the top of its repository.
    siblings: Option<SiblingsAtStart>,
}

/// What another agent's session has changed so far.
#[derive(Debug)]
pub struct GuestChanges {
    /// A hash of everything that the verdict on these changes depends on.
    pub key: String,
    /// The tree without the changes.
    pub base: BaseTree,
}

impl Executor {
    /// # Errors
    /// When the state directory cannot be written.
    pub fn guest_work(&self, session: &str) -> Result<GuestWork<'_>> {
        let directory = self.session_directory("guests", session)?;
        let file = directory.join("work");
        Ok(GuestWork {
            _lock: Lock::wait(&directory.join("lock"))?,
            record: serde_json::from_slice(&fs::read(&file).unwrap_or_default())
                .unwrap_or_default(),
            store: aiex_checkpoints::Config {
                root: self.config.project_root.clone(),
                store: self.config.state_dir.join(STORE),
                hidden: self
                    .config
                    .policy
                    .hidden
                    .iter()
                    .flat_map(fs::canonicalize)
                    .collect(),
            },
            tools: self,
            file,
        })
    }
}

impl GuestWork<'_> {
    /// The working tree becomes the base.
    ///
    /// # Errors
    /// When the tree cannot be stored.
    pub fn begin(mut self) -> Result<()> {
        self.record.git = self.git_state(None);
        self.record.siblings = self.tools.surroundings().map(|surroundings| {
            let head = self.record.git.as_ref().map_or("HEAD", GitState::head);
            SiblingsAtStart::now(&surroundings, &self.tools.git(), head)
        });
        self.open_step(&Overlay::new())?;
        self.save()?;
        self.checkpoints()?
            .prune(Retention::default())
            .map_err(unstored)
    }

    /// Returns what the session has changed, or `None` if it has changed nothing. This starts no VM.
    ///
    /// # Errors
    /// When the tree cannot be stored.
    pub fn changes(mut self, began_unix_s: Option<i64>) -> Result<Option<GuestChanges>> {
        if self.record.open.is_none() {
            self.begin_late(began_unix_s)?;
        }
        self.close_step()?;
        self.open_step(&Overlay::new())?;
        self.save()?;

        let mut base = self
            .checkpoints()?
            .base_of_steps(&self.record.steps)
            .map_err(unstored)?;
        base.is_whole &= !self.record.has_gap;

        if let Some(surroundings) = self.tools.surroundings() {
            let siblings = self
                .record
                .siblings
                .get_or_insert_with(|| SiblingsAtStart::at_commit("HEAD"));
            siblings.add_to(&mut base, &surroundings, &self.tools.git());
            self.save()?;
        }
        if base.is_working_tree() {
            return Ok(None);
        }
        let files = self.tools.file_hashes_with(&base);
        // a tree that is too large to know is never the same
        let tree = if files.is_empty() {
            unique_name()
        } else {
            tree_hash(&files).to_string()
        };
        let granted = format!("{:?}", self.tools.grants().granted);
        let key = parts_hash(&[&tree, &granted, &format!("{base:?}")]);
        Ok(Some(GuestChanges { key, base }))
    }

    /// In a worktree that the session has entered since, the base is the commit that was checked out then.
    fn begin_late(&mut self, began_unix_s: Option<i64>) -> Result<()> {
        self.record.git = self.git_state(began_unix_s);
        let commit = self
            .record
            .git
            .as_mut()
            .zip(began_unix_s)
            .and_then(|(git, time)| git.rewind_to(time));
        let base = self.tools.git().base_since(commit.unwrap_or("HEAD"));
        self.record.has_gap = commit.is_none() || !base.as_ref().is_ok_and(|base| base.is_whole);
        self.record.siblings = commit.map(SiblingsAtStart::at_commit);

        let files = base.unwrap_or_default().without_work.into_iter().flatten();
        self.open_step(&files.filter(|(path, _)| !is_outside_name(path)).collect())
    }

    fn open_step(&mut self, earlier: &Overlay) -> Result<()> {
        let begun = self
            .checkpoints()?
            .begin_at(&unique_name(), earlier)
            .map_err(unstored)?;
        self.record.open = Some(WorkStep {
            number: begun.number,
            call_id: begun.call_id,
            scope: TakeBackScope::AlsoUnknown,
        });
        Ok(())
    }

    fn git_state(&self, began_unix_s: Option<i64>) -> Option<GitState> {
        let watch = self.tools.git().watch(began_unix_s).ok()??;
        Some(watch.before)
    }

    fn close_step(&mut self) -> Result<()> {
        let mut report = None;
        let earlier = self.record.git.take();
        if let Ok(Some(mut watch)) = self.tools.git().watch(None) {
            let mut present = std::mem::take(&mut watch.before);
            if let Some(earlier) = earlier {
                // without a report, what Git brought counts as the work
                report = watch.report(&earlier, &present, false).unwrap_or_default();
                present.continue_from(&earlier);
                if let (Some(siblings), Some(report)) = (&mut self.record.siblings, &report) {
                    siblings.follow(report, present.head());
                }
            }
            self.record.git = Some(present);
        }
        let mut store = Checkpoints::open(&self.store, today_ms()).map_err(unstored)?;
        let step = self.record.open.take();
        let begun = step.as_ref().and_then(|step| {
            store
                .read(step.number)
                .ok()
                .filter(|begun| begun.call_id == step.call_id)
        });
        let Some(begun) = begun else {
            self.record.has_gap = true;
            return Ok(());
        };
        let kept = store
            .finish(
                &begun,
                Evidence {
                    git: report.as_ref(),
                    ..Evidence::default()
                },
            )
            .map_err(unstored)?;
        self.record.steps.extend(kept.and(step));
        Ok(())
    }

    fn checkpoints(&self) -> Result<Checkpoints<'_>> {
        Checkpoints::open(&self.store, today_ms()).map_err(unstored)
    }

    fn save(&self) -> Result<()> {
        aiex_atomic_file::replace_private(
            &self.file,
            &serde_json::to_vec(&self.record).unwrap_or_default(),
        )
        .map_err(|error| Error::io("recording the agent's work", error))
    }
}

fn unstored(error: aiex_checkpoints::Error) -> Error {
    Error::Blocked {
        said: format!("the files could not be recorded: {error}; {}", error.hint()),
    }
}
