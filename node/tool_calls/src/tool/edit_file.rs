//! Changes parts of one text file.

use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::{
    Access, Effect, FileRequest, NewText, Result, Terms,
    definition::{Definition, SimpleForm},
    edit::{Change, FileEditKind, Replacement, parse_patch},
    file_request::{patch_accesses, write_access},
    lenient::rename,
    schema::{edits, expected_hash, object, path, verify_flag},
};

/// Has either `edits` or a `patch`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EditFile {
    path: String,
    edits: Option<Vec<Replacement>>,
    patch: Option<String>,
    expected_hash: Option<String>,
    verify: Option<bool>,
}

impl Definition for EditFile {
    const TOOL: &str = "edit_file";
    const EFFECT: Effect = Effect::Write;
    const DESCRIPTION: &str = "Changes parts of a text file, by search/replace `edits` or by a `patch` (apply-patch or unified diff). Answers the new hash, the diff and how far the result was verified.";
    const HINT: &str = r#"send one JSON object, like {"path": "lib/app.ex", "edits": [{"old": "a + b", "new": "a - b"}]}"#;

    fn schema() -> Value {
        object(
            &["path"],
            json!({
                "path": path(),
                "edits": edits(),
                "patch": {"type": "string", "description": "`*** Begin Patch` or unified diff of this one file"},
                "expected_hash": expected_hash(),
                "verify": verify_flag(),
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let own = std::iter::once(write_access(&self.path, false));
        own.chain(patch_accesses(self.patch.as_deref())).collect()
    }

    fn subject(&self) -> String {
        self.path.clone()
    }

    fn simple_form() -> Option<SimpleForm> {
        let edits = json!({
            "type": "array",
            "items": {
                "type": "object", "required": ["old", "new"],
                "properties": {"old": {"type": "string"}, "new": {"type": "string"}},
            },
        });
        Some(SimpleForm {
            rank: 2,
            description: "Replaces `old`, which must stand in the file once, by `new`.",
            schema: object(
                &["path", "edits"],
                json!({"path": {"type": "string"}, "edits": edits}),
            ),
        })
    }

    fn check(&self) -> Result<()> {
        if self.edits.is_some() == self.patch.is_some() {
            return Err(Self::refusal("give either `edits` or `patch`"));
        }
        Ok(())
    }

    /// `old` and `new` beside `path` are the one edit.
    fn repair(given: &mut Map<String, Value>) {
        if given.contains_key("edits") || given.contains_key("patch") {
            return;
        }
        rename(given, "old");
        rename(given, "new");
        if let (Some(old), Some(new)) = (given.get("old").cloned(), given.get("new").cloned()) {
            given.retain(|name, _| name != "old" && name != "new");
            given.insert("edits".to_owned(), json!([{ "old": old, "new": new }]));
        }
    }

    fn terms(&self) -> Terms {
        Terms {
            unverified: self.verify == Some(false),
            ..Terms::default()
        }
    }

    fn into_file_requests(self) -> Result<Vec<FileRequest>> {
        let (change, is_new) = match self.patch {
            Some(patch) => patched(&self.path, &patch)?,
            None => (Change::Replace(self.edits.unwrap_or_default()), false),
        };
        Ok(vec![FileRequest {
            path: self.path,
            change: Some(NewText::Change(change)),
            expected_hash: self.expected_hash,
            must_exist: !is_new,
            must_be_new: is_new,
        }])
    }
}

/// The change of a patch for this one file, and whether it creates the file.
fn patched(path: &str, patch: &str) -> Result<(Change, bool)> {
    let several = super::EditFiles::NAME;
    let mut edits = parse_patch(patch)?;
    let edit = edits.remove(0);
    if !edits.is_empty() {
        return Err(EditFile::refusal(format!(
            "the patch names several files; use {several}"
        )));
    }
    if !edit.path.is_empty() && edit.path.trim_start_matches("./") != path.trim_start_matches("./")
    {
        return Err(EditFile::refusal(format!(
            "the patch is for `{}`, but the `path` argument is `{path}`",
            edit.path
        )));
    }
    let is_new = matches!(edit.kind, FileEditKind::Create(_));
    let deletes = || EditFile::refusal(format!("to delete a file, use {several}"));
    Ok((edit.kind.into_change().ok_or_else(deletes)?, is_new))
}
