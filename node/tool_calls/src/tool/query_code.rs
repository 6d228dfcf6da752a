//! Asks the code graph of the working tree.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{
    Access, Effect,
    definition::{Definition, normal},
    schema::object,
};

/// One question about a file, a module or a function.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct QueryCode {
    pub query: CodeQuery,
    pub target: String,
}

/// What is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CodeQuery {
    Outline,
    Callers,
    Explain,
    Findings,
    Tests,
}

impl CodeQuery {
    const fn name(self) -> &'static str {
        match self {
            Self::Outline => "outline",
            Self::Callers => "callers",
            Self::Explain => "explain",
            Self::Findings => "findings",
            Self::Tests => "tests",
        }
    }
}

impl Definition for QueryCode {
    const TOOL: &str = "query_code";
    const EFFECT: Effect = Effect::Read;
    const DESCRIPTION: &str = "Asks the project's code graph, with aliases and imports resolved: definitions with their lines, who calls them, an explanation, likely mistakes, or the tests that reach them.";
    const HINT: &str =
        r#"send one JSON object, like {"query": "callers", "target": "Shop.Cart.total/1"}"#;

    fn schema() -> Value {
        object(
            &["query", "target"],
            json!({
                "query": {"type": "string", "enum": ["outline", "callers", "explain", "findings", "tests"]},
                "target": {"type": "string", "description": "A path, Mod or Mod.fun/2"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::from_iter(path_of(&self.target).map(Access::Read))
    }

    fn subject(&self) -> String {
        format!("{} {}", self.query.name(), self.target)
    }
}

/// The file of a target like `lib/a.ex:12`; `None` for a module or a function.
pub(super) fn path_of(target: &str) -> Option<String> {
    let path = target.split(':').next()?;
    let is_file = [".ex", ".exs", ".heex", ".eex", ".leex"]
        .iter()
        .any(|it| path.ends_with(it));
    is_file.then(|| normal(path))
}
