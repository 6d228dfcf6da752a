//! Plans writes: from a call's arguments to the old and new text of every file, nothing written yet.

use std::collections::BTreeSet;

use super::{Executor, compact_edits::NewText};
use crate::{
    ToolCall,
    access_log::AccessLog,
    allowed_roots::ResolvedPath,
    arguments::{self, EditFile, EditFiles, FileChangeArguments, PLAN_FILES_MAX, WriteFile},
    confined_directory::TEXT_BYTES_MAX,
    digest::{content_hash, names, short},
    edit::{Applied, Change, FileEditKind, Grade, apply, parse_patch, three_way},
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
}

/// What a call wants of one file.
struct FileRequest {
    path: String,
    /// `None` deletes.
    change: Option<NewText>,
    expected_hash: Option<String>,
    must_exist: bool,
    must_be_new: bool,
}

impl Executor {
    pub(super) fn plan(&self, call: &ToolCall, trail: &mut AccessLog) -> Result<WritePlan> {
        let (wishes, verify) = match call.name.as_str() {
            "write_file" => write_wish(arguments::parse(call)?),
            "edit_file" => edit_wish(arguments::parse(call)?)?,
            _ => edit_wishes(arguments::parse(call)?)?,
        };
        let mut seen = BTreeSet::new();
        let mut files = Vec::new();
        for wish in wishes {
            let operation = if wish.change.is_none() {
                "delete"
            } else {
                "write"
            };
            let planned = self
                .plan_file(&wish)
                .inspect_err(|error| trail.refused(operation, &wish.path, error))?;
            if !seen.insert(planned.path.clone()) {
                return Err(unusable(call, format!("`{}` is named twice", planned.path)));
            }
            trail.allowed(
                "read",
                &planned.path,
                planned.before.as_ref().map_or(0, |text| text.len() as u64),
            );
            files.push(planned);
        }
        Ok(WritePlan { files, verify })
    }

    fn plan_file(&self, wish: &FileRequest) -> Result<PlannedFile> {
        let mut place = self.workspace.place(&wish.path)?;
        let present = |place: &ResolvedPath<'_>| {
            place.check_writable()?;
            let file = place.root.read_text_if_any(&place.path)?;
            Ok(file.map(|file| file.content))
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
            check_hash(
                &place,
                before.as_deref().unwrap_or_default(),
                wish.expected_hash.as_deref(),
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
            return Err(Error::TooLarge {
                path: place.shown,
                bytes,
                limit: TEXT_BYTES_MAX,
            });
        }
        if let Some(offset) = applied.content.bytes().position(|byte| byte == 0) {
            return Err(Error::Binary {
                path: place.shown,
                offset,
            });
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
        let stale = check_hash(place, present, expected).err();
        let direct = match (&stale, change) {
            // a whole text made from another version would undo what came since
            (Some(_), Change::Whole(_)) => None,
            // what a file held before comes back byte for byte, odd line ends included
            (None, Change::Whole(text)) if text != present && self.was_kept(text) => {
                Some(Ok(exact(text)))
            }
            _ => Some(apply(present, change)),
        };
        let error = match direct {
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
            (None, None) => apply(present, change),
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
    let actual = content_hash(present);
    match expected {
        Some(expected) if !names(expected, &actual) => Err(Error::Stale {
            path: place.shown.clone(),
            expected: short(expected).to_owned(),
            actual: short(&actual).to_owned(),
        }),
        _ => Ok(()),
    }
}

fn write_wish(wanted: WriteFile) -> (Vec<FileRequest>, bool) {
    let wish = FileRequest {
        path: wanted.path,
        change: Some(NewText::Change(Change::Whole(wanted.content))),
        must_exist: wanted.expected_hash.is_some(),
        expected_hash: wanted.expected_hash,
        must_be_new: false,
    };
    (vec![wish], wanted.verify.unwrap_or(true))
}

fn edit_wish(wanted: EditFile) -> Result<(Vec<FileRequest>, bool)> {
    let verify = wanted.verify.unwrap_or(true);
    wanted.check()?;
    let (change, is_new) = match wanted.patch {
        Some(patch) => one_file_change(&wanted.path, &patch)?,
        None => (Change::Replace(wanted.edits.unwrap_or_default()), false),
    };
    let wish = FileRequest {
        path: wanted.path,
        change: Some(NewText::Change(change)),
        expected_hash: wanted.expected_hash,
        must_exist: !is_new,
        must_be_new: is_new,
    };
    Ok((vec![wish], verify))
}

fn one_file_change(path: &str, patch: &str) -> Result<(Change, bool)> {
    let wrong = |reason: String| Error::Arguments {
        tool: "edit_file".into(),
        reason,
    };
    let mut edits = parse_patch(patch)?;
    let edit = edits.remove(0);
    if !edits.is_empty() {
        return Err(wrong(
            "the patch names several files; use edit_files".into(),
        ));
    }
    if !edit.path.is_empty() && edit.path.trim_start_matches("./") != path.trim_start_matches("./")
    {
        return Err(wrong(format!(
            "the patch is for `{}`, the call for `{path}`",
            edit.path
        )));
    }
    let is_new = matches!(edit.kind, FileEditKind::Create(_));
    let change = edit.kind.into_change();
    Ok((
        change.ok_or_else(|| wrong("deleting is done with edit_files".into()))?,
        is_new,
    ))
}

fn edit_wishes(wanted: EditFiles) -> Result<(Vec<FileRequest>, bool)> {
    let wrong = |reason: String| Error::Arguments {
        tool: "edit_files".into(),
        reason,
    };
    let wishes: Vec<FileRequest> = match (wanted.files, wanted.patch) {
        (Some(files), None) => files.into_iter().map(file_wish).collect::<Result<_>>()?,
        (None, Some(patch)) => parse_patch(&patch)?
            .into_iter()
            .map(|edit| {
                let is_new = matches!(edit.kind, FileEditKind::Create(_));
                FileRequest {
                    path: edit.path,
                    change: edit.kind.into_change().map(NewText::Change),
                    expected_hash: None,
                    must_exist: !is_new,
                    must_be_new: is_new,
                }
            })
            .collect(),
        _ => return Err(wrong("give either `files` or `patch`".into())),
    };
    if wishes.is_empty() || wishes.len() > PLAN_FILES_MAX {
        return Err(wrong(format!(
            "{} files are named; 1 to {PLAN_FILES_MAX} are possible",
            wishes.len()
        )));
    }
    Ok((wishes, wanted.verify.unwrap_or(true)))
}

fn file_wish(file: FileChangeArguments) -> Result<FileRequest> {
    let makes_files = file.content.is_some() || file.content_hash.is_some() || file.from.is_some();
    let edits = file
        .edits
        .map(|edits| NewText::Change(Change::Replace(edits)));
    let content = file
        .content
        .map(|text| NewText::Change(Change::Whole(text)));
    let from = file.from;
    let places = file.places.map(|places| NewText::Places { from, places });
    let kept = file.content_hash.map(NewText::Kept);
    let mut given = [edits, content, places, kept].into_iter().flatten();
    let change = match (given.next(), given.next(), file.delete) {
        (Some(change), None, false) => Some(change),
        (None, None, true) => None,
        _ => {
            return Err(Error::Arguments {
                tool: "edit_files".into(),
                reason: format!(
                    "`{}` needs exactly one of `edits`, `content` and `delete`",
                    file.path
                ),
            });
        }
    };
    Ok(FileRequest {
        path: file.path,
        change,
        expected_hash: file.expected_hash,
        must_exist: !makes_files,
        must_be_new: false,
    })
}

fn unusable(call: &ToolCall, reason: String) -> Error {
    Error::Arguments {
        tool: call.name.clone(),
        reason,
    }
}
