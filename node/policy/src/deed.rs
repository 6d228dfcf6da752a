//! What the policy is asked about a tool call, at whichever door it comes in.

use crate::rules::AccessKind;
use aiex_contract::{Need, PlannedEffect};
use aiex_tool_calls::{Access, Effect, Tool, also_counts_as};
use serde::{Deserialize, Serialize};

/// Mix tasks that change a database, or that are commonly aliases for such.
const DATABASE_TASKS: [&str; 8] = [
    "ecto.migrate",
    "ecto.rollback",
    "ecto.drop",
    "ecto.reset",
    "ecto.load",
    "ecto.setup",
    "ash.migrate",
    "ash.reset",
];

/// What somebody wants to do.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Deed {
    pub accesses: Vec<(AccessKind, String)>,
    /// Apart from the accesses, so that a node before 0.3.0 can read the record of a decision.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<Risk>,
}

/// What a call would do, as far as its arguments and its plan say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Risk {
    /// Writes a migration or runs one.
    Migration,
    Deletion,
    /// Calls an MCP server, fetches a web page, or needs a host or no sandbox.
    Network,
    /// Runs any command, or code that is in no file of the project.
    Command,
    /// Changes any file.
    Edit,
}

impl Deed {
    /// What a call's arguments say. One that cannot be read touches nothing: the executor refuses it.
    pub fn of_call(name: &str, arguments: &str) -> Self {
        let mut deed = Self::from(vec![(AccessKind::Tool, name.to_owned())]);
        let Ok(tool) = Tool::parse(name, arguments) else {
            return deed;
        };
        deed.accesses.extend(
            also_counts_as(name)
                .iter()
                .map(|it| (AccessKind::Tool, (*it).to_owned())),
        );
        deed.risks.extend(match tool.effect() {
            _ if matches!(tool, Tool::External(_)) => Some(Risk::Network),
            Effect::Execute => Some(Risk::Command),
            Effect::Write => Some(Risk::Edit),
            Effect::Read | Effect::Check => None,
        });
        deed.risks.extend(match &tool {
            Tool::FetchPage(_) => Some(Risk::Network),
            Tool::Evaluate(_) => Some(Risk::Command),
            // these run code that the call brings along, not only the project's own
            Tool::RunTests(call) if !call.content.is_empty() => Some(Risk::Command),
            Tool::Verify(call) if !call.must_pass.is_empty() => Some(Risk::Command),
            Tool::Refactor(call) if call.may_move_files() => Some(Risk::Deletion),
            _ => None,
        });
        deed.with_accesses(tool.accesses())
    }

    /// The same with the files that its plan changes: a refactoring's arguments name none, and an edit may abbreviate one.
    #[must_use]
    pub fn with_plan(mut self, plan: &PlannedEffect) -> Self {
        let PlannedEffect::Change { files } = plan else {
            let is_online = plan
                .needs()
                .iter()
                .any(|it| matches!(it, Need::Host(_) | Need::Outside));
            self.risks.extend(is_online.then_some(Risk::Network));
            return self.with_accesses([]);
        };
        self.with_accesses(files.iter().map(|file| match file.after {
            Some(_) => Access::Write(file.path.clone()),
            None => Access::Delete(file.path.clone()),
        }))
    }

    fn with_accesses(self, accesses: impl IntoIterator<Item = Access>) -> Self {
        let (known, mut deed) = (self.accesses.len(), self);
        for access in accesses {
            let migrates = match &access {
                Access::Write(path) | Access::Delete(path) => is_migration(path),
                Access::Command(line) => DATABASE_TASKS.iter().any(|task| line.contains(task)),
                Access::Read(_) => false,
            };
            let deletes = matches!(access, Access::Delete(_));
            deed.risks.extend(migrates.then_some(Risk::Migration));
            deed.risks.extend(deletes.then_some(Risk::Deletion));
            let access = match access {
                Access::Read(path) => (AccessKind::Read, path),
                Access::Write(path) | Access::Delete(path) => (AccessKind::Write, path),
                Access::Command(line) => (AccessKind::Command, line),
            };
            if !deed.accesses[..known].contains(&access) {
                deed.accesses.push(access);
            }
        }
        deed.risks.sort();
        deed.risks.dedup();
        deed
    }
}

impl From<Vec<(AccessKind, String)>> for Deed {
    fn from(accesses: Vec<(AccessKind, String)>) -> Self {
        let risks = Vec::new();
        Self { accesses, risks }
    }
}

impl Risk {
    pub(crate) const ALL: [Self; 5] = [
        Self::Migration,
        Self::Deletion,
        Self::Network,
        Self::Command,
        Self::Edit,
    ];

    /// As rules name it.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Migration => "migration",
            Self::Deletion => "deletion",
            Self::Network => "network",
            Self::Command => "command",
            Self::Edit => "edit",
        }
    }

    pub(crate) const fn plural(self) -> &'static str {
        match self {
            Self::Migration => "migrations",
            Self::Deletion => "deletions",
            Self::Network => "tools with network access",
            Self::Command => "commands",
            Self::Edit => "edits",
        }
    }
}

/// Also by Ecto's timestamp and module: the tools find a file by either name.
fn is_migration(path: &str) -> bool {
    let is_stamped = |name: &str| name.bytes().take_while(u8::is_ascii_digit).count() == 14;
    path.split('/').any(|name| {
        name.ends_with("migrations") || name.contains("Migrations.") || is_stamped(name)
    })
}

#[cfg(test)]
mod tests {
    use super::Risk::*;
    use super::*;
    use serde_json::json;

    #[test]
    fn risks_are_read_from_every_form_of_a_call() {
        let patch = "*** Begin Patch\n*** Delete File: lib/a.ex\n*** End Patch";
        for (tool, arguments, expected) in [
            (
                "read_file",
                json!({"path": "priv/repo/migrations/a.exs"}),
                &[][..],
            ),
            (
                "write_file",
                json!({"path": "priv/repo/migrations/a.exs", "content": ""}),
                &[Migration, Edit],
            ),
            (
                "edit_file",
                json!({"path": "20260101120000_add.exs", "edits": []}),
                &[Migration, Edit],
            ),
            (
                "edit_file",
                json!({"path": "lib/migrations.ex", "edits": []}),
                &[Edit],
            ),
            (
                "edit_files",
                json!({"files": [{"path": "a", "delete": true}]}),
                &[Deletion, Edit],
            ),
            ("edit_files", json!({"patch": patch}), &[Deletion, Edit]),
            (
                "run_command",
                json!({"argv": ["mix", "do", "ecto.drop,", "test"]}),
                &[Migration, Command],
            ),
            ("run_command", json!({"argv": ["mix", "test"]}), &[Command]),
            (
                "edit_file",
                json!({"path": "Shop.Repo.Migrations.Add", "edits": []}),
                &[Migration, Edit],
            ),
            (
                "edit_files",
                json!({"files": [["a", null, null, true, null, null, null, null]]}),
                &[Deletion, Edit],
            ),
            ("mcp__tidewave__project_eval", json!({}), &[Network]),
            ("run_tests", json!({"paths": ["test"]}), &[]),
            (
                "run_tests",
                json!({"path": "test/a_test.exs", "content": "1"}),
                &[Command],
            ),
            ("verify", json!({}), &[]),
            ("verify", json!({"must_pass": ["make"]}), &[Command]),
        ] {
            assert_eq!(
                Deed::of_call(tool, &arguments.to_string()).risks,
                expected,
                "{arguments}"
            );
        }
    }
}
