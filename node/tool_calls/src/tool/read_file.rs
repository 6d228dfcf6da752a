//! Reads a text file, or some of its lines.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect,
    definition::{Definition, SimpleForm, normal},
    schema::{object, path},
};

/// Lines count from 1.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadFile {
    pub path: String,
    pub start_line: Option<usize>,
    pub end_line: Option<usize>,
}

impl Definition for ReadFile {
    const TOOL: &str = "read_file";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Reads a text file. The first line of the answer names the lines shown and the file's hash; the text follows unchanged.";
    const HINT: &str = r#"send one JSON object, like {"path": "lib/app.ex"}"#;

    fn schema() -> Value {
        object(
            &["path"],
            json!({
                "path": path(),
                "start_line": {"type": "integer", "minimum": 1},
                "end_line": {"type": "integer", "minimum": 1},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        vec![Access::Read(normal(&self.path))]
    }

    fn subject(&self) -> String {
        self.path.clone()
    }

    fn simple_form() -> Option<SimpleForm> {
        Some(SimpleForm {
            rank: 0,
            description: "Reads a file.",
            schema: object(&["path"], json!({"path": {"type": "string"}})),
        })
    }
}
