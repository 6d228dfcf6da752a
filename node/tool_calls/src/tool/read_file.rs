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
    /// Set by the agent: an image may be answered as a data URL.
    #[serde(default)]
    pub images: bool,
    /// Set by the agent: each line begins with its number and a tab.
    #[serde(default)]
    pub numbered: bool,
}

impl ReadFile {
    /// The text with a number and a tab before each line.
    #[must_use]
    pub fn with_numbers(text: &str, first: usize) -> String {
        let lines = (first..).zip(text.split_inclusive('\n'));
        lines
            .flat_map(|(number, line)| [format!("{number}\t"), line.to_owned()])
            .collect()
    }

    /// The arguments with `numbered`.
    #[must_use]
    pub fn numbering(arguments: &str) -> Option<String> {
        let mut given: serde_json::Map<String, Value> = serde_json::from_str(arguments).ok()?;
        given.insert("numbered".to_owned(), true.into());
        Some(Value::Object(given).to_string())
    }

    /// The arguments with `images`, if they name one.
    #[must_use]
    pub fn taking_images(arguments: &str) -> Option<String> {
        let path = Self::read(arguments).ok()?.path;
        let is_image = [".png", ".jpg", ".jpeg", ".gif", ".webp"]
            .iter()
            .any(|it| path.to_lowercase().ends_with(it));
        is_image.then(|| json!({"path": path, "images": true}).to_string())
    }
}

impl Definition for ReadFile {
    const TOOL: &str = "read_file";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Reads a text file, or shows an image. The first line of the answer names the lines shown and the file's hash; each further line begins with its number and a tab, which are not in the file.";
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
