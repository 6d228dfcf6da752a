//! The plan of an undo, a rewind or a restore: whose work goes, what stays and why, and whether `HEAD` has moved.

use super::checkpoint_diff::{Change, PathDiff, of_path};
use super::diff::painted;
use crate::error::Error;
use crate::output::printable;
use crate::theme::Theme;
use aiex_checkpoints::{Author, Checkpoints, HeadMoved, Left, Plan, Reason};
use serde::Serialize;
use serde_json::{Value, json};

/// Paths that stay and are named in the text; the JSON has all.
const LEFT_NAMED_MAX: usize = 200;

/// A plan with its diffs. Its fields are part of the JSON of the three commands.
#[derive(Debug, Default, Serialize)]
pub(crate) struct PlanView {
    changes: Vec<OwnedDiff>,
    left: Vec<LeftPath>,
    head_moved: Option<HeadMoved>,
    /// What changes in Git's branches, stashes and index, in one sentence for each change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    git: Vec<String>,
    /// How to take back also what has no known author.
    #[serde(skip)]
    pub(crate) offer: String,
}

#[derive(Debug, Serialize)]
struct OwnedDiff {
    #[serde(flatten)]
    diff: PathDiff,
    takes_from: Author,
}

#[derive(Debug, Serialize)]
struct LeftPath {
    path: String,
    reason: Reason,
}

/// How the changes are told.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Telling {
    Ahead,
    AheadWithPatches,
    Done,
}

impl PlanView {
    pub(crate) fn of(store: &Checkpoints<'_>, plan: &Plan) -> Result<Self, Error> {
        let mut view = Self {
            head_moved: plan.head_moved.clone(),
            ..Self::default()
        };
        view.leave(&plan.left);
        for planned in &plan.changes {
            view.changes.push(OwnedDiff {
                diff: of_path(store, &planned.change)?,
                takes_from: planned.takes_from,
            });
        }
        Ok(view)
    }

    /// Adds paths that stay, also when they were planned to change.
    pub(crate) fn leave(&mut self, left: &[Left]) {
        for Left { path, reason } in left {
            let path = path.display().to_string();
            self.changes.retain(|it| it.diff.path != path);
            self.left.push(LeftPath {
                path,
                reason: *reason,
            });
        }
    }

    /// Adds the changes to Git's state. `HEAD` then goes back with the files, so its move needs no warning.
    pub(crate) fn also_undo_git(&mut self, changes: Vec<String>) {
        self.git = changes;
        self.head_moved = None;
    }

    pub(crate) const fn changes_git(&self) -> bool {
        !self.git.is_empty()
    }

    pub(crate) const fn leaves_any(&self) -> bool {
        !self.left.is_empty()
    }

    /// An object with these fields and those of `more`.
    pub(crate) fn document(&self, more: Value) -> Value {
        let mut document = json!(self);
        if let (Value::Object(all), Value::Object(more)) = (&mut document, more) {
            all.extend(more);
        }
        document
    }

    pub(crate) fn text(&self, telling: Telling, theme: Theme) -> String {
        let parts = [self.changes_text(telling, theme), self.remarks(theme)];
        parts.join("\n").trim_end().to_owned()
    }

    pub(crate) fn changes_text(&self, telling: Telling, theme: Theme) -> String {
        let mut lines = Vec::new();
        for (author, heading) in [
            (Author::Aiex, theme.strong("Aiex's work:")),
            (
                Author::Unknown,
                theme.warning("Changes of unknown origin; they may be yours:"),
            ),
            (
                Author::Others,
                theme.warning("Changed by you or others, wholly or in part:"),
            ),
        ] {
            let mut group = self
                .changes
                .iter()
                .filter(|it| it.takes_from == author)
                .peekable();
            lines.extend(group.peek().map(|_| heading));
            lines.extend(group.map(|it| line(&it.diff, telling, theme)));
        }
        if self.changes_git() {
            lines.push(theme.strong("In Git:"));
            lines.extend(
                self.git
                    .iter()
                    .map(|change| format!("  {}", printable(change))),
            );
        }
        if lines.is_empty() {
            return "no file is changed".to_owned();
        }
        lines.join("\n")
    }

    /// What stays, and that `HEAD` has moved; empty when there is nothing to say.
    pub(crate) fn remarks(&self, theme: Theme) -> String {
        let mut lines = Vec::new();
        for LeftPath { path, reason } in self.left.iter().take(LEFT_NAMED_MAX) {
            let fate = if *reason == Reason::Lost {
                "cannot be restored"
            } else {
                "stays"
            };
            lines.push(theme.warning(&format!("{} {fate}: {}", path.escape_debug(), why(*reason))));
        }
        if self.left.len() > LEFT_NAMED_MAX {
            lines.push(format!(
                "{} more are not restored; --json lists them",
                self.left.len() - LEFT_NAMED_MAX
            ));
        }
        if self
            .left
            .iter()
            .any(|it| it.reason == Reason::AuthorUnknown)
        {
            lines.push(format!(
                "if those changes are not yours, revert them with: {}",
                self.offer
            ));
        }
        if self
            .changes
            .iter()
            .any(|change| change.diff.path.ends_with("mix.lock"))
        {
            lines.push(
                "mix.lock changes, and deps does not; afterwards run: mix deps.get".to_owned(),
            );
        }
        if let Some(HeadMoved { from, to }) = &self.head_moved {
            let takes_others = self
                .changes
                .iter()
                .any(|it| it.takes_from == Author::Others);
            let follows = if takes_others {
                "the commits are kept, but their changes are reverted in the files"
            } else {
                "the commits are kept"
            };
            lines.push(theme.warning(&format!(
                "Git's HEAD has moved since, from {from} to {to}; {follows}"
            )));
        }
        lines.join("\n")
    }
}

fn line(diff: &PathDiff, telling: Telling, theme: Theme) -> String {
    let (path, verb, detail) = (
        diff.path.escape_debug(),
        diff.change.verb(),
        printable(&diff.detail),
    );
    let line = match telling {
        Telling::Done => format!("  {verb} {path} {detail}"),
        Telling::Ahead | Telling::AheadWithPatches => format!("  {path} will be {verb} {detail}"),
    };
    let line = match diff.change {
        Change::Deleted => theme.bad(line.trim_end()),
        Change::Created | Change::Changed => line.trim_end().to_owned(),
    };
    if telling == Telling::AheadWithPatches && !diff.diff.is_empty() {
        return format!("{line}\n{}", painted(&diff.diff, theme));
    }
    line
}

const fn why(reason: Reason) -> &'static str {
    match reason {
        Reason::ChangedSince => "it was changed since, and the two changes cannot be merged",
        Reason::AuthorUnknown => "it changed during a tool call, and the edit may be yours",
        Reason::SavedMeanwhile => "someone else saved it while a command ran",
        Reason::MayBeRenamed => "it may be the new name of a file that cannot be restored",
        Reason::IgnoredChangedSince => {
            "it was changed again since; aiex list checkpoints has the step with its earlier content"
        }
        Reason::Lost => "a command overwrote or deleted it, and it was over the limits for a copy",
        Reason::NotKept => "checkpoints do not store this path, or a file inside it",
    }
}
