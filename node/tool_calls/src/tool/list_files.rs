//! Lists the project's files.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, definition::Definition, schema::object};

/// Without a path, from the root.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ListFiles {
    pub path: Option<String>,
    pub glob: Option<String>,
    pub limit: Option<usize>,
}

impl Definition for ListFiles {
    const TOOL: &str = "list_files";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Lists source files, one path a line. Ignored files, build output and dependencies are left out unless `path` lies inside them.";
    const HINT: &str = r#"send one JSON object, like {"glob": "lib/**/*.ex"}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({
                "path": {"type": "string", "description": "Directory to list; the project root unless given"},
                "glob": {"type": "string", "description": "Like lib/**/*.ex; without a slash it matches file names anywhere"},
                "limit": {"type": "integer", "minimum": 1},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        // what is closed is left out where the files are
        Vec::new()
    }

    fn subject(&self) -> String {
        self.path.clone().unwrap_or_default()
    }
}
