//! Changes several files: all of them or none.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, ByteRanges, Effect, FileRequest, NewText, PLAN_FILES_MAX, Result, Terms, Tool,
    definition::Definition,
    edit::{Change, FileEdit, FileEditKind, Replacement, parse_patch},
    file_request::{patch_accesses, write_access},
    schema::{edits, expected_hash, object, path, verify_flag},
};

/// Most files in one call that a model is told of.
const FILES_MAX: usize = 100;

/// Has either `files` or a `patch`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EditFiles {
    files: Option<Vec<FileArguments>>,
    patch: Option<String>,
    verify: Option<bool>,
    #[serde(default)]
    claim: Vec<String>,
    #[serde(default)]
    put_back: bool,
    /// In the place of both: the neighbouring edits of a reply, each made on the result of the one before.
    #[serde(default, deserialize_with = "plain_edits")]
    pub calls: Vec<Tool>,
}

impl EditFiles {
    /// The arguments of the one call that stands for these, which are names and arguments.
    pub fn joining<'c>(calls: impl Iterator<Item = (&'c str, &'c str)>) -> String {
        let call = |(name, arguments)| {
            json!([
                name,
                serde_json::from_str::<Value>(arguments).unwrap_or_default()
            ])
        };
        json!({"calls": Value::from_iter(calls.map(call))}).to_string()
    }
}

fn plain_edits<'de, D: serde::Deserializer<'de>>(
    given: D,
) -> std::result::Result<Vec<Tool>, D::Error> {
    let read = |(name, arguments): (String, Value)| {
        let tool = Tool::parse(&name, &arguments.to_string())
            .ok()
            .filter(Tool::is_plain_edit);
        tool.ok_or_else(|| serde::de::Error::custom("`calls` takes only plain edits"))
    };
    Vec::deserialize(given)?.into_iter().map(read).collect()
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct FileArguments {
    path: String,
    edits: Option<Vec<Replacement>>,
    content: Option<String>,
    #[serde(default)]
    delete: bool,
    expected_hash: Option<String>,
    /// Replacements in the text that `expected_hash` names. As the next two, for changes too large to be written out;
    /// no model is asked for these.
    places: Option<Vec<ByteRanges>>,
    /// The file whose text `places` are about, when it moves here.
    from: Option<String>,
    /// The whole new text, by the hash of one that was there before a change.
    content_hash: Option<String>,
}

impl Definition for EditFiles {
    const TOOL: &str = "edit_files";
    const EFFECT: Effect = Effect::Write;
    const DESCRIPTION: &str =
        "Changes several files: all of them or none. Give `files` or one `patch` for all.";
    const HINT: &str = r#"send one JSON object, like {"files": [{"path": "lib/app.ex", "edits": [{"old": "a + b", "new": "a - b"}]}]}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({
                "files": {
                    "type": "array", "minItems": 1, "maxItems": FILES_MAX,
                    "items": {
                        "type": "object", "additionalProperties": false, "required": ["path"],
                        "properties": {
                            "path": path(),
                            "edits": edits(),
                            "content": {"type": "string", "description": "Whole new text"},
                            "delete": {"type": "boolean"},
                            "expected_hash": expected_hash(),
                        },
                    },
                },
                "patch": {"type": "string", "description": "`*** Begin Patch` or unified diff"},
                "verify": verify_flag(),
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let files = self.files.iter().flatten();
        let named = files.map(|file| write_access(&file.path, file.delete));
        named
            .chain(patch_accesses(self.patch.as_deref()))
            .chain(self.calls.iter().flat_map(Tool::accesses))
            .collect()
    }

    fn subject(&self) -> String {
        let files = self.files.iter().flatten();
        let mut paths = Vec::from_iter(
            files
                .map(|file| file.path.clone())
                .chain(self.calls.iter().map(Tool::subject)),
        );
        paths.dedup();
        paths.join(" ")
    }

    fn check(&self) -> Result<()> {
        if !self.calls.is_empty() && (self.files.is_some() || self.patch.is_some()) {
            return Err(Self::refusal("give either `files` or `patch`"));
        }
        Ok(())
    }

    fn terms(&self) -> Terms {
        Terms {
            unverified: self.verify == Some(false)
                || !self.calls.is_empty() && self.calls.iter().all(|it| it.terms().unverified),
            claim: self.claim.clone(),
            put_back: self.put_back,
            ..Terms::default()
        }
    }

    fn into_file_requests(self) -> Result<Vec<FileRequest>> {
        let requests: Vec<FileRequest> = match (self.files, self.patch) {
            (Some(files), None) => files.into_iter().map(named).collect::<Result<_>>()?,
            (None, Some(patch)) => parse_patch(&patch)?.into_iter().map(patched).collect(),
            _ => return Err(Self::refusal("give either `files` or `patch`")),
        };
        if requests.is_empty() || requests.len() > PLAN_FILES_MAX {
            return Err(Self::refusal(format!(
                "{} files are named; a call needs 1 to {PLAN_FILES_MAX}",
                requests.len()
            )));
        }
        Ok(requests)
    }
}

fn patched(edit: FileEdit) -> FileRequest {
    let is_new = matches!(edit.kind, FileEditKind::Create(_));
    FileRequest {
        path: edit.path,
        change: edit.kind.into_change().map(NewText::Change),
        expected_hash: None,
        must_exist: !is_new,
        must_be_new: is_new,
    }
}

fn named(file: FileArguments) -> Result<FileRequest> {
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
            return Err(EditFiles::refusal(format!(
                "`{}` needs exactly one of `edits`, `content` and `delete`",
                file.path
            )));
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
