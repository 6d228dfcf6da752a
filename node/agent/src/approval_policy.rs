//! Which calls the team holds to be dangerous, and who must agree to them.

use aiex_security::AccessRole;
use aiex_session::{ApprovalTerms, EXTERNAL_TOOL_PREFIX};
use aiex_tools::edit::{FileEditKind, parse_patch};
use aiex_tools::{Effect, effect_of};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use std::num::NonZeroU32;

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

/// One `[[agent.approval]]`. The first that fits a call counts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApprovalPolicy {
    pub when: Vec<Risk>,
    /// Different people who must agree.
    pub people: NonZeroU32,
    /// `user:NAME` or `role:NAME`; one of them must be among those people.
    #[serde(default, deserialize_with = "subjects")]
    pub from: Vec<String>,
    /// After this long, silence is a denial.
    #[serde(default = "half_an_hour")]
    pub within_ms: u64,
}

/// What a call would do, as far as its arguments say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Risk {
    /// Writes a migration or runs one.
    Migration,
    Deletion,
    /// Calls an MCP server: the only tools that may reach beyond the sandbox.
    Network,
    /// Runs any command.
    Command,
    /// Changes any file.
    Edit,
}

/// The terms of a call; `None` when the first yes is enough.
pub(crate) fn terms(
    policies: &[ApprovalPolicy],
    tool: &str,
    arguments: &str,
    since_unix_ms: i64,
) -> Option<ApprovalTerms> {
    if policies.is_empty() {
        return None;
    }
    let risks = risks(tool, &serde_json::from_str(arguments).unwrap_or_default());
    policies.iter().find_map(|policy| {
        let what = match policy.when.iter().find(|risk| risks.contains(risk))? {
            Risk::Migration => "migrations",
            Risk::Deletion => "deletions",
            Risk::Network => "tools with a network",
            Risk::Command => "commands",
            Risk::Edit => "edits",
        };
        Some(ApprovalTerms {
            reason: format!("the team's policy for {what}"),
            people: policy.people.get(),
            from: policy.from.clone(),
            expires_unix_ms: since_unix_ms.saturating_add_unsigned(policy.within_ms),
        })
    })
}

/// Says why a text is neither `user:NAME` nor one of the cluster's roles.
pub(crate) fn check_subject(subject: &str) -> Result<(), String> {
    match subject.split_once(':') {
        Some(("role", role)) => role
            .parse::<AccessRole>()
            .map(drop)
            .map_err(|error| error.to_string()),
        Some(("user", name)) if !name.is_empty() => Ok(()),
        _ => Err(format!("{subject:?} is neither user:NAME nor role:NAME")),
    }
}

fn risks(tool: &str, arguments: &Value) -> Vec<Risk> {
    let items = |key: &str| arguments[key].as_array().into_iter().flatten();
    let mut risks = Vec::new();
    if tool.starts_with(EXTERNAL_TOOL_PREFIX) {
        risks.push(Risk::Network);
    } else if tool == "run_command" {
        let migrates = |word: &str| DATABASE_TASKS.iter().any(|task| word.contains(task));
        risks.push(Risk::Command);
        risks.extend(
            items("argv")
                .filter_map(Value::as_str)
                .any(migrates)
                .then_some(Risk::Migration),
        );
    } else if effect_of(tool) == Some(Effect::Write) {
        let patch = arguments["patch"]
            .as_str()
            .and_then(|patch| parse_patch(patch).ok())
            .unwrap_or_default();
        let patched = patch.iter().map(|edit| {
            (
                edit.path.as_str(),
                matches!(edit.kind, FileEditKind::Delete),
            )
        });
        let named = items("files")
            .chain([arguments])
            .filter_map(|file| Some((file["path"].as_str()?, file["delete"] == true)));
        risks.push(Risk::Edit);
        for (path, is_deleted) in named.chain(patched) {
            risks.extend(is_migration(path).then_some(Risk::Migration));
            risks.extend(is_deleted.then_some(Risk::Deletion));
        }
    }
    risks
}

/// Also by Ecto's timestamp: the tools find a file by its name alone.
fn is_migration(path: &str) -> bool {
    let is_stamped = |name: &str| name.bytes().take_while(u8::is_ascii_digit).count() == 14;
    path.split('/')
        .any(|name| name.ends_with("migrations") || is_stamped(name))
}

fn subjects<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let subjects = Vec::<String>::deserialize(deserializer)?;
    let checked = subjects
        .iter()
        .try_for_each(|subject| check_subject(subject));
    checked.map(|()| subjects).map_err(serde::de::Error::custom)
}

const fn half_an_hour() -> u64 {
    30 * 60 * 1000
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
                json!({"path": "priv/repo/migrations/a.exs"}),
                &[Edit, Migration],
            ),
            (
                "edit_file",
                json!({"path": "20260101120000_add.exs"}),
                &[Edit, Migration],
            ),
            ("edit_file", json!({"path": "lib/migrations.ex"}), &[Edit]),
            (
                "edit_files",
                json!({"files": [{"path": "a", "delete": true}]}),
                &[Edit, Deletion],
            ),
            ("edit_files", json!({"patch": patch}), &[Edit, Deletion]),
            (
                "run_command",
                json!({"argv": ["mix", "do", "ecto.drop,", "test"]}),
                &[Command, Migration],
            ),
            ("run_command", json!({"argv": ["mix", "test"]}), &[Command]),
            ("mcp__tidewave__project_eval", json!({}), &[Network]),
        ] {
            assert_eq!(risks(tool, &arguments), expected, "{arguments}");
        }
    }

    #[test]
    fn a_policy_that_names_nobody_is_refused() {
        for from in ["lead", "role:boss", "user:"] {
            let policy = json!({"when": ["edit"], "people": 2, "from": [from]});
            assert!(ApprovalPolicy::deserialize(policy).is_err(), "{from}");
        }
    }
}
