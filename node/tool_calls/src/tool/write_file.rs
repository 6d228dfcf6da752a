//! Creates or replaces a whole text file.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect, FileRequest, NewText, Result, Terms,
    definition::{Definition, SimpleForm},
    edit::Change,
    file_request::write_access,
    schema::{expected_hash, object, path, verify_flag},
};

/// The file and its new text.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WriteFile {
    pub path: String,
    pub content: String,
    expected_hash: Option<String>,
    verify: Option<bool>,
    #[serde(default)]
    put_back: bool,
}

impl Definition for WriteFile {
    const TOOL: &str = "write_file";
    const EFFECT: Effect = Effect::Write;
    const DESCRIPTION: &str = "Creates or replaces a whole text file. Answers the new hash, the diff and how far the result was verified.";
    const HINT: &str = r#"send one JSON object, like {"path": "lib/app.ex", "content": "defmodule App do\nend\n"}"#;

    fn schema() -> Value {
        object(
            &["path", "content"],
            json!({
                "path": path(),
                "content": {"type": "string"},
                "expected_hash": expected_hash(),
                "verify": verify_flag(),
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        vec![write_access(&self.path, false)]
    }

    fn subject(&self) -> String {
        self.path.clone()
    }

    fn simple_form() -> Option<SimpleForm> {
        Some(SimpleForm {
            rank: 3,
            description: "Writes a whole file.",
            schema: object(
                &["path", "content"],
                json!({"path": {"type": "string"}, "content": {"type": "string"}}),
            ),
        })
    }

    fn terms(&self) -> Terms {
        Terms {
            unverified: self.verify == Some(false),
            put_back: self.put_back,
            ..Terms::default()
        }
    }

    fn into_file_requests(self) -> Result<Vec<FileRequest>> {
        Ok(vec![FileRequest {
            path: self.path,
            change: Some(NewText::Change(Change::Whole(self.content))),
            must_exist: self.expected_hash.is_some(),
            expected_hash: self.expected_hash,
            must_be_new: false,
        }])
    }
}
