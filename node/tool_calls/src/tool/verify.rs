//! Verifies the working tree against its base.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, RunCommand, Terms, definition::Definition, schema::object};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Verify {
    /// Verified even if they are not changed.
    #[serde(default)]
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
        "Verifies all changes and `paths`: parse, format, compile, affected tests, migrations.";
    const HINT: &str = r#"send one JSON object, like {"paths": ["lib/app.ex"]}"#;

    fn schema() -> Value {
        object(
            &[],
            json!({"paths": {"type": "array", "items": {"type": "string"}}}),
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
