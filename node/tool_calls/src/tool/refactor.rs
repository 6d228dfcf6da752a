//! One of the proved refactorings, over the whole project.

use aiex_contract::Refactoring;
use serde::Deserialize;
use serde_json::{Value, json};

use super::query_code::path_of;
use crate::{Access, Effect, Terms, definition::Definition, schema::object};

/// Which files it changes shows only when it is planned at the working tree.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Refactor {
    pub operation: Refactoring,
    pub target: String,
    #[serde(default)]
    pub name: String,
}

impl Refactor {
    /// The refactoring of a call; `None` for any other tool.
    pub fn of_call(name: &str, arguments: &str) -> Option<Refactoring> {
        let read = (name == Self::TOOL).then(|| Self::read(arguments).ok());
        Some(read??.operation)
    }

    /// True when it may delete a file by moving it.
    pub fn may_move_files(&self) -> bool {
        self.operation == Refactoring::RenameModule
    }
}

impl Definition for Refactor {
    const TOOL: &str = "refactor";
    const EFFECT: Effect = Effect::Write;
    const DESCRIPTION: &str = "Refactors with all callers in one call; the change stays only if it compiles and passes the tests.";
    const HINT: &str = r#"send one JSON object, like {"operation": "rename_function", "target": "Shop.Cart.sum/1", "name": "total"}"#;

    fn schema() -> Value {
        object(
            &["operation", "target"],
            json!({
                "operation": {"type": "string", "enum": Refactoring::ALL},
                "target": {"type": "string", "description": "Mod, Mod.fun/2, Mod.{a/1, b/2} to split, path:LINE[:COL], or a range path:10-18"},
                "name": {"type": "string", "description": "The new name, or the module to move to"},
            }),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        Vec::from_iter(path_of(&self.target).map(Access::Write))
    }

    fn subject(&self) -> String {
        let operation = self.operation.description().name;
        format!("{operation} {} {}", self.target, self.name)
    }

    fn terms(&self) -> Terms {
        Terms {
            put_back: true,
            without_diffs: true,
            ..Terms::default()
        }
    }
}
