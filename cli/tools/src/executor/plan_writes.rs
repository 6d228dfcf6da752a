//! Plans writes: from a call's arguments to the old and new text of every file, nothing written yet.

use std::collections::BTreeSet;

use aiex_project::{
    ProjectError, ResolvedPath, TEXT_BYTES_MAX,
    digest::{content_hash, is_hash, names},
};
use aiex_tool_calls::{
    EditFiles, FileRequest, Tool,
    edit::{Applied, Change, Grade, apply, three_way},
};

use super::Executor;
use crate::{
    PlannedRefactoring,
    access_log::AccessLog,
    error::{Error, Result},
};

/// One file before and after; `None` where it does not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct PlannedFile {
    pub(super) path: String,
    pub(super) before: Option<String>,
    pub(super) after: Option<String>,
    /// How the edits matched, for people.
    pub(super) grades: Vec<Grade>,
}

/// All files of one call.
#[derive(Debug)]
pub(super) struct WritePlan {
    pub(super) files: Vec<PlannedFile>,
    pub(super) verify: bool,
    /// A line for each of its joined edits that failed.
    pub(super) not_applied: String,
    pub(super) refactoring: Option<RefactoringNotes>,
}

/// What the plan of a refactoring knows beside its files.
#[derive(Debug, Clone)]
pub(super) struct RefactoringNotes {
    pub(super) claim: Vec<String>,
    pub(super) summary: String,
}

impl Executor {
    pub(super) fn plan(&self, tool: Tool, trail: &mut AccessLog) -> Result<WritePlan> {
        let verify = !tool.terms().unverified;
        let (wishes, refactoring) = match tool {
            Tool::EditFiles(joined) if !joined.calls.is_empty() => {
                return self.plan_joined(joined.calls, verify, trail);
            }
            Tool::Refactor(wanted) => {
                let PlannedRefactoring {
                    files,
                    claim,
                    summary,
                } = self.plan_refactoring(&wanted, trail)?;
                (files, Some(RefactoringNotes { claim, summary }))
            }
            tool => (tool.into_file_requests()?, None),
        };
        Ok(WritePlan {
            files: self.plan_files(wishes, &[], trail)?,
            verify,
            not_applied: String::new(),
            refactoring,
        })
    }

    /// As if they were made one by one: each sees those before it, and one that fails leaves the others.
    fn plan_joined(
        &self,
        calls: Vec<Tool>,
        verify: bool,
        trail: &mut AccessLog,
    ) -> Result<WritePlan> {
        let (mut files, mut not_applied, all) =
            (Vec::<PlannedFile>::new(), String::new(), calls.len());
        for (number, call) in (1..).zip(calls) {
            let planned = call
                .into_file_requests()
                .map_err(Error::from)
                .and_then(|wishes| self.plan_files(wishes, &files, trail));
            let planned = planned.inspect_err(|error| {
                not_applied += &format!(
                    "{}edit call {number} of {all}: {error}\nhint: {}\n",
                    aiex_contract::NOT_APPLIED,
                    error.hint()
                );
            });
            for file in planned.unwrap_or_default() {
                match files.iter_mut().find(|it| it.path == file.path) {
                    Some(earlier) => {
                        earlier.after = file.after;
                        earlier.grades.extend(file.grades);
                    }
                    None => files.push(file),
                }
            }
        }
        if files.is_empty() {
            return Err(aiex_tool_calls::Error::Edit {
                message: not_applied.trim_end().to_owned(),
                hint: "no file was changed",
            }
            .into());
        }
        Ok(WritePlan {
            files,
            verify,
            not_applied,
            refactoring: None,
        })
    }

    /// `earlier` counts as written.
    fn plan_files(
        &self,
        wishes: Vec<FileRequest>,
        earlier: &[PlannedFile],
        trail: &mut AccessLog,
    ) -> Result<Vec<PlannedFile>> {
        let mut seen = BTreeSet::new();
        let mut files = Vec::new();
        for wish in wishes {
            let operation = if wish.change.is_none() {
                "delete"
            } else {
                "write"
            };
            let planned = self
                .plan_file(&wish, earlier)
                .inspect_err(|error| trail.refused(operation, &wish.path, error))?;
            if !seen.insert(planned.path.clone()) {
                return Err(
                    EditFiles::unusable(format!("`{}` is named twice", planned.path)).into(),
                );
            }
            trail.allowed(
                "read",
                &planned.path,
                planned.before.as_ref().map_or(0, |text| text.len() as u64),
            );
            files.push(planned);
        }
        Ok(files)
    }

    fn plan_file(&self, wish: &FileRequest, earlier: &[PlannedFile]) -> Result<PlannedFile> {
        let mut place = self.workspace.place(&wish.path)?;
        let present = |place: &ResolvedPath<'_>| {
            place.check_writable()?;
            if let Some(file) = earlier.iter().find(|it| it.path == place.shown) {
                return Ok(file.after.clone());
            }
            let file = place.root.read_text_if_any(&place.path)?;
            Ok::<_, Error>(file.map(|file| file.content))
        };
        let mut before = present(&place)?;
        if wish.must_exist && before.is_none() {
            place = self.workspace.place(&self.meant_file(place.shown)?)?;
            before = present(&place)?;
        }
        if wish.must_be_new && before.is_some() {
            return Err(Error::Exists { path: place.shown });
        }
        let Some(new) = &wish.change else {
            let (present, named) = (before.as_deref(), wish.expected_hash.as_deref());
            if present.is_some() {
                self.check_read_wholly(&place.shown, named)?;
            }
            let base = present.and_then(|it| self.base_of(&place, it, named));
            check_hash(
                &place,
                present.unwrap_or_default(),
                base.as_deref().or(named),
            )?;
            return Ok(PlannedFile {
                path: place.shown,
                before,
                after: None,
                grades: Vec::new(),
            });
        };
        let expected = wish.expected_hash.as_deref();
        let (change, expected) = self.written_out(new, &place, before.as_deref(), expected)?;
        let change = change.as_ref();
        let applied = match &before {
            None => apply("", change).or_else(|error| {
                if matches!(change, Change::Whole(text) if text.is_empty()) {
                    Ok(exact(""))
                } else {
                    Err(error)
                }
            })?,
            Some(text) => self.change_text(&place, text, change, expected)?,
        };
        let bytes = applied.content.len() as u64;
        if bytes > TEXT_BYTES_MAX {
            return Err(ProjectError::TooLarge {
                path: place.shown,
                bytes,
                limit: TEXT_BYTES_MAX,
            }
            .into());
        }
        if let Some(offset) = applied.content.bytes().position(|byte| byte == 0) {
            return Err(ProjectError::Binary {
                path: place.shown,
                offset,
            }
            .into());
        }
        Ok(PlannedFile {
            path: place.shown,
            before,
            after: Some(applied.content),
            grades: applied.grades,
        })
    }

    /// Applies a change to the present text, or to the version it was made for and merges.
    fn change_text(
        &self,
        place: &ResolvedPath<'_>,
        present: &str,
        change: &Change,
        expected: Option<&str>,
    ) -> Result<Applied> {
        if matches!(change, Change::Whole(_)) {
            self.check_read_wholly(&place.shown, expected)?;
        }
        // undo names a whole hash, and a replay follows no session
        let may_restore = expected.is_some_and(is_hash) || self.session.get().is_none();
        let is_restoring = |text: &str| may_restore && self.was_kept(text);
        let base = self.base_of(place, present, expected);
        let expected = base.as_deref();
        let stale = check_hash(place, present, expected).err();
        let direct = match (&stale, change) {
            // a whole text made from another version would undo what came since
            (Some(_), Change::Whole(_)) => None,
            // what a file held before comes back byte for byte, odd line ends included
            (None, Change::Whole(text)) if text != present && is_restoring(text) => {
                Some(Ok(exact(text)))
            }
            _ => Some(apply(present, change).map_err(Error::from)),
        };
        let error = match direct {
            // a loose match may be the very line that somebody has changed
            Some(Ok(applied))
                if stale.is_some() && applied.grades.iter().any(|it| *it > Grade::Exact) =>
            {
                None
            }
            Some(Ok(applied)) => return Ok(applied),
            Some(Err(error)) => Some(error),
            None => None,
        };
        let base = match expected {
            Some(hash) => self.contents.named(hash),
            None => self.contents.last_seen(&place.shown),
        };
        let merged = base
            .filter(|base| base != present)
            .and_then(|base| {
                apply(&base, change)
                    .ok()
                    .and_then(|applied| three_way(&base, present, &applied.content))
            })
            .filter(|merged| merged != present);
        match (merged, error.or(stale)) {
            (Some(content), _) => Ok(Applied {
                content,
                grades: vec![Grade::Merged],
            }),
            (None, Some(error)) => Err(error),
            (None, None) => Ok(apply(present, change)?),
        }
    }

    fn was_kept(&self, text: &str) -> bool {
        self.contents.get(&content_hash(text)).is_some()
    }
}

fn exact(text: &str) -> Applied {
    Applied {
        content: text.to_owned(),
        grades: vec![Grade::Exact],
    }
}

fn check_hash(place: &ResolvedPath<'_>, present: &str, expected: Option<&str>) -> Result<()> {
    super::seen_versions::check_seen(&place.shown, expected)?;
    let actual = content_hash(present);
    match expected {
        Some(expected) if !names(expected, &actual) => Err(Error::Stale {
            path: place.shown.clone(),
        }),
        _ => Ok(()),
    }
}
