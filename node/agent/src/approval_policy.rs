//! Which calls the team holds to be dangerous, and who must agree to them.

use aiex_policy::{PolicyDecision, Ruling};
use aiex_security::AccessRole;
use aiex_session::ApprovalTerms;
use aiex_tool_calls::{Access, Effect, Tool};
use serde::{Deserialize, Deserializer, Serialize};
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

/// One `[[agent.approval]]`. All that fit a call count.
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

impl Risk {
    const fn plural(self) -> &'static str {
        match self {
            Self::Migration => "migrations",
            Self::Deletion => "deletions",
            Self::Network => "tools with a network",
            Self::Command => "commands",
            Self::Edit => "edits",
        }
    }
}

/// The terms that satisfy every policy for a call; `None` when the first yes is enough.
///
/// # Errors
/// Why no terms can.
pub(crate) fn terms(
    policies: &[ApprovalPolicy],
    tool: &str,
    arguments: &str,
    since_unix_ms: i64,
) -> Result<Option<ApprovalTerms>, String> {
    if policies.is_empty() {
        return Ok(None);
    }
    let risks = risks(tool, arguments);
    let (mut names, mut people, mut from, mut within_ms) = (Vec::new(), 1, Vec::new(), u64::MAX);
    for policy in policies {
        let Some(risk) = policy.when.iter().find(|risk| risks.contains(risk)) else {
            continue;
        };
        names.push(risk.plural());
        (people, within_ms) = (
            people.max(policy.people.get()),
            within_ms.min(policy.within_ms),
        );
        if from.is_empty() {
            from.clone_from(&policy.from);
        } else if !policy.from.is_empty() {
            from.retain(|subject| policy.from.contains(subject));
            if from.is_empty() {
                let names = names.join(" and ");
                return Err(format!(
                    "the policies for {names} name no approver in common; do one thing at a time"
                ));
            }
        }
    }
    Ok((!names.is_empty()).then(|| ApprovalTerms {
        reason: format!("the team's policy for {}", names.join(" and ")),
        people,
        from,
        expires_unix_ms: since_unix_ms.saturating_add_unsigned(within_ms),
    }))
}

/// The same with the approvals that a rule of the cluster's policy wants.
pub(crate) fn with_ruling(
    terms: Option<ApprovalTerms>,
    ruling: Option<&Ruling>,
    since_unix_ms: i64,
) -> Option<ApprovalTerms> {
    let Some(PolicyDecision::Approve {
        people,
        explanation,
    }) = ruling.map(|it| &it.decision)
    else {
        return terms;
    };
    Some(match terms {
        Some(terms) => ApprovalTerms {
            reason: format!("{} and {explanation}", terms.reason),
            people: terms.people.max(*people),
            ..terms
        },
        None => ApprovalTerms {
            reason: explanation.clone(),
            people: *people,
            from: Vec::new(),
            expires_unix_ms: since_unix_ms.saturating_add_unsigned(half_an_hour()),
        },
    })
}

/// Says why a text is neither `user:NAME` nor a role that works in sessions.
pub(crate) fn check_subject(subject: &str) -> Result<(), String> {
    match subject.split_once(':') {
        Some(("role", role)) => match role.parse::<AccessRole>() {
            Ok(AccessRole::Developer | AccessRole::Lead) => Ok(()),
            _ => Err(format!(
                "{subject:?} cannot work in sessions; role:developer and role:lead can"
            )),
        },
        Some(("user", name)) if !name.is_empty() => Ok(()),
        _ => Err(format!("{subject:?} is neither user:NAME nor role:NAME")),
    }
}

/// None of a call that cannot be read: the executor refuses it.
fn risks(tool: &str, arguments: &str) -> Vec<Risk> {
    let Ok(tool) = Tool::parse(tool, arguments) else {
        return Vec::new();
    };
    let mut risks = match tool.effect() {
        _ if matches!(tool, Tool::External(_)) => vec![Risk::Network],
        Effect::Execute => vec![Risk::Command],
        Effect::Write => vec![Risk::Edit],
        Effect::Read | Effect::Check => return Vec::new(),
    };
    for access in tool.accesses() {
        let migrates = match &access {
            Access::Write(path) | Access::Delete(path) => is_migration(path),
            Access::Command(line) => DATABASE_TASKS.iter().any(|task| line.contains(task)),
            Access::Read(_) => false,
        };
        risks.extend(migrates.then_some(Risk::Migration));
        risks.extend(matches!(access, Access::Delete(_)).then_some(Risk::Deletion));
    }
    risks
}

/// Also by Ecto's timestamp and module: the tools find a file by either name.
fn is_migration(path: &str) -> bool {
    let is_stamped = |name: &str| name.bytes().take_while(u8::is_ascii_digit).count() == 14;
    path.split('/').any(|name| {
        name.ends_with("migrations") || name.contains("Migrations.") || is_stamped(name)
    })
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
                json!({"path": "priv/repo/migrations/a.exs", "content": ""}),
                &[Edit, Migration],
            ),
            (
                "edit_file",
                json!({"path": "20260101120000_add.exs", "edits": []}),
                &[Edit, Migration],
            ),
            (
                "edit_file",
                json!({"path": "lib/migrations.ex", "edits": []}),
                &[Edit],
            ),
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
            (
                "edit_file",
                json!({"path": "Shop.Repo.Migrations.Add", "edits": []}),
                &[Edit, Migration],
            ),
            (
                "edit_files",
                json!({"files": [["a", null, null, true, null, null, null, null]]}),
                &[Edit, Deletion],
            ),
            ("mcp__tidewave__project_eval", json!({}), &[Network]),
        ] {
            assert_eq!(risks(tool, &arguments.to_string()), expected, "{arguments}");
        }
    }

    #[test]
    fn a_second_risk_never_weakens_the_terms() {
        let call = json!({"files": [{"path": "migrations/a.exs", "delete": true}]}).to_string();
        let with = |from: &[&str]| {
            let deletion = json!({"when": ["deletion"], "people": 2, "from": from});
            let migration = json!({"when": ["migration"], "people": 1, "from": ["role:lead"]});
            terms(
                &Vec::deserialize(json!([deletion, migration])).unwrap(),
                "edit_files",
                &call,
                0,
            )
        };
        let both = with(&[]).unwrap().unwrap();
        assert_eq!((both.people, both.from), (2, vec!["role:lead".to_owned()]));
        assert!(with(&["user:bob"]).is_err());
    }

    #[test]
    fn a_policy_that_names_nobody_is_refused() {
        for from in ["lead", "role:boss", "role:auditor", "user:"] {
            let policy = json!({"when": ["edit"], "people": 2, "from": [from]});
            assert!(ApprovalPolicy::deserialize(policy).is_err(), "{from}");
        }
    }
}
