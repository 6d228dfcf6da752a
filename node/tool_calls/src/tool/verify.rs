//! Verifies files as they are.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, RunCommand, Terms, definition::Definition, schema::object};

/// The files whose tests are wanted.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Verify {
    pub paths: Vec<String>,
    /// See [`Terms::confirm`].
    #[serde(default)]
    pub confirm: bool,
    /// Shell commands that are further steps.
    #[serde(default)]
    pub must_pass: Vec<String>,
}

impl Verify {
    fn commands(&self) -> impl Iterator<Item = RunCommand> {
        self.must_pass
            .iter()
            .map(|it| RunCommand::of_words(["sh", "-c", it].map(str::to_owned).into()))
    }
}

impl Definition for Verify {
    const TOOL: &str = "verify";
    const EFFECT: Effect = Effect::Check;
    const DESCRIPTION: &str =
        "Verifies files as they are: parse, format, compile, affected tests, migrations.";
    const HINT: &str = r#"send one JSON object, like {"paths": ["lib/app.ex"]}"#;

    fn schema() -> Value {
        object(
            &["paths"],
            json!({"paths": {"type": "array", "items": {"type": "string"}, "minItems": 1}}),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        let own = Access::Command("mix test".to_owned());
        std::iter::once(own)
            .chain(self.commands().flat_map(|it| it.accesses()))
            .collect()
    }

    fn check(&self) -> crate::Result<()> {
        self.commands().try_for_each(|it| it.check())
    }

    fn subject(&self) -> String {
        self.paths.join(" ")
    }

    fn terms(&self) -> Terms {
        Terms {
            confirm: self.confirm,
            ..Terms::default()
        }
    }
}
