//! Searches the project's files line by line.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect,
    definition::{Definition, SimpleForm},
    schema::object,
};

/// A regular expression, or with `fixed` a text.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SearchText {
    pub pattern: String,
    pub path: Option<String>,
    pub glob: Option<String>,
    pub limit: Option<usize>,
    #[serde(default)]
    pub fixed: bool,
    #[serde(default)]
    pub context: usize,
}

impl Definition for SearchText {
    const TOOL: &str = "search_text";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Searches source files line by line. Answers lines of `path:line:text`; with `context`, the path stands above its lines.";
    const HINT: &str = r#"send one JSON object, like {"pattern": "def total"}"#;

    fn schema() -> Value {
        object(
            &["pattern"],
            json!({
                "pattern": {"type": "string", "description": "Regular expression, or literal text with `fixed`"},
                "path": {"type": "string", "description": "Directory or file to search; the project root unless given"},
                "glob": {"type": "string", "description": "Like lib/**/*.ex; without a slash it matches file names anywhere"},
                "limit": {"type": "integer", "minimum": 1},
                "fixed": {"type": "boolean"},
                "context": {"type": "integer", "description": "Lines before and after each match, up to 50"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        // what is closed is left out where the files are
        Vec::new()
    }

    fn subject(&self) -> String {
        self.path.as_ref().map_or_else(
            || self.pattern.clone(),
            |path| format!("{} in {path}", self.pattern),
        )
    }

    fn simple_form() -> Option<SimpleForm> {
        Some(SimpleForm {
            rank: 1,
            description: "Finds lines by a regular expression.",
            schema: object(&["pattern"], json!({"pattern": {"type": "string"}})),
        })
    }
}
