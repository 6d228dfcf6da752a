//! What another agent's session, or one of our own commands, has changed in the repository around the project.
//!
//! Checkpoints hold only the project, because the rest of a large repository would be costly to store. So the base of the
//! other files is the commit at which the session began, together with the files that were uncommitted then.

use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt as _, path::Path};

use aiex_checkpoints::{BaseTree, Blob, GitAction, GitReport, Overlay};
use aiex_project::listing::ChangeStamp;
use serde::{Deserialize, Serialize};

use super::{super::Executor, lent_surroundings::LentSurroundings, read_git::ProjectGit};

/// At most this many bytes of uncommitted files are kept.
const KEPT_BYTES_MAX: u64 = 1 << 20;

/// The surroundings as they were when the session began.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(in crate::executor) struct SiblingsAtStart {
    /// While the surroundings have this stamp, Git need not be asked.
    stamp: Option<u64>,
    commit: String,
    uncommitted: BTreeMap<String, UncommittedFile>,
    /// The commit and these files may not tell what the surroundings would be without the session's work.
    is_doubtful: bool,
    /// The session had changed a sibling when it last stopped.
    has_work: bool,
}

#[derive(Debug, Serialize, Deserialize)]
struct UncommittedFile {
    stamp: u64,
    content: KeptContent,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
enum KeptContent {
    Missing,
    Text {
        text: String,
        is_executable: bool,
    },
    /// It is a link, or it is binary, closed or too large.
    NotKept,
}

impl SiblingsAtStart {
    /// Notes the present state, in which `head` is checked out.
    pub(in crate::executor) fn now(
        surroundings: &LentSurroundings,
        git: &ProjectGit<'_>,
        head: &str,
    ) -> Self {
        let stamp = surroundings.survey().stamp;
        let base = git.siblings_at(head).unwrap_or_default();

        let (mut uncommitted, mut room) = (BTreeMap::new(), KEPT_BYTES_MAX);
        for name in base.paths() {
            let Some(place) = surroundings.tree.place_of(name) else {
                continue;
            };

            let content = match surroundings.is_closed(&place) {
                true => KeptContent::NotKept,
                false => KeptContent::read(&place, &mut room),
            };
            let stamp = ChangeStamp::of(&place);
            uncommitted.insert(name.clone(), UncommittedFile { stamp, content });
        }

        Self {
            stamp: Some(stamp),
            commit: head.to_owned(),
            uncommitted,
            is_doubtful: !base.is_whole,
            has_work: false,
        }
    }

    /// Returns the state for a session whose start was not seen, so that all that differs from `commit` is its work.
    pub(super) fn at_commit(commit: &str) -> Self {
        Self {
            commit: commit.to_owned(),
            ..Self::default()
        }
    }

    /// Takes in what Git has brought into the tree on its way to `head`, which is nobody's work.
    pub(super) fn follow(&mut self, report: &GitReport, head: &str) {
        let mut actions = report.events.iter().map(|event| event.action);
        let has_only_checked_out = actions.all(|action| action == GitAction::CheckedOut);

        if has_only_checked_out && !report.is_doubtful && !self.has_work {
            head.clone_into(&mut self.commit);
        } else {
            // The old siblings beside a project that Git has moved on would be a tree that never existed.
            self.is_doubtful = true;
        }
    }

    /// Adds the siblings that the session has changed to each tree of its base.
    pub(super) fn add_to(
        &mut self,
        base: &mut BaseTree,
        surroundings: &LentSurroundings,
        git: &ProjectGit<'_>,
    ) {
        if self.stamp == Some(surroundings.survey().stamp) {
            return;
        }

        let of_commit = git.siblings_at(&self.commit).unwrap_or_default();
        let mut earlier = Overlay::from_iter(of_commit.without_work.into_iter().flatten());
        let are_all_kept = self.put_back_uncommitted(&mut earlier, surroundings);

        self.has_work = !earlier.is_empty();
        base.is_whole &= of_commit.is_whole && are_all_kept;
        if !self.has_work {
            return;
        }

        base.is_whole &= !self.is_doubtful && git.can_rebuild_siblings(&earlier);
        if base.without_work.is_empty() {
            base.without_work.push(Overlay::new());
        }
        for tree in base.without_work.iter_mut().chain(&mut base.sides) {
            tree.extend(earlier.clone());
        }
    }

    /// Returns true if a sibling has changed in a way that Git's `report` does not account for.
    pub(in crate::executor) fn were_edited(
        mut self,
        tools: &Executor,
        report: Option<&GitReport>,
    ) -> bool {
        if let Some(report) = report {
            self.follow(report, "HEAD");
        }

        let mut base = BaseTree::whole(Overlay::new());
        if let Some(surroundings) = tools.surroundings() {
            self.add_to(&mut base, &surroundings, &tools.git());
        }
        !base.is_working_tree()
    }

    /// Returns false if the session has changed an uncommitted file whose content was not kept.
    fn put_back_uncommitted(&self, earlier: &mut Overlay, surroundings: &LentSurroundings) -> bool {
        let mut are_all_kept = true;

        for (name, file) in &self.uncommitted {
            let Some(place) = surroundings.tree.place_of(name) else {
                continue;
            };

            let is_unchanged = file.stamp == ChangeStamp::of(&place)
                || file.content != KeptContent::NotKept
                    && file.content == KeptContent::read(&place, &mut { KEPT_BYTES_MAX });
            match &file.content {
                _ if is_unchanged => drop(earlier.remove(name)),
                KeptContent::Missing => drop(earlier.insert(name.clone(), None)),
                KeptContent::Text {
                    text,
                    is_executable,
                } => {
                    let blob = Blob::File {
                        bytes: text.clone().into_bytes(),
                        is_executable: *is_executable,
                    };
                    earlier.insert(name.clone(), Some(blob));
                }
                KeptContent::NotKept => {
                    earlier.entry(name.clone()).or_default();
                    are_all_kept = false;
                }
            }
        }
        are_all_kept
    }
}

impl KeptContent {
    /// Reads a text file if it fits into the `room` that is left.
    fn read(place: &Path, room: &mut u64) -> Self {
        let Ok(found) = place.symlink_metadata() else {
            return Self::Missing;
        };
        if !found.is_file() || found.len() > *room {
            return Self::NotKept;
        }

        *room -= found.len();
        fs::read_to_string(place).map_or(Self::NotKept, |text| Self::Text {
            text,
            is_executable: found.permissions().mode() & 0o100 != 0,
        })
    }
}
