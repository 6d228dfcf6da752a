//! What a person has allowed once and for all in one project. Kept outside of it, where no tool can add to them.

use crate::error::Error;
use crate::project_state::ProjectState;
use aiex_proto::code::ErrorCode;
use aiex_tool_calls::git_words::{self, GitUse};
use aiex_tool_calls::{Tool, is_filter, plain_commands};
use serde::{Deserialize, Serialize};
use serde_json::Value;

const FILE: &str = "rules.json";
const LINE_BREAK: &str = " ⏎ ";
const RULES_MAX: usize = 200;
/// Mix tasks whose arguments only choose files and options.
const ANY_ARGUMENTS: [&str; 3] = ["test", "compile", "format"];

/// A command, the pages of a host, or a tool of an MCP server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AllowRule {
    /// Made of what it allows.
    pub id: String,
    pub allows: String,
    pub expires_unix_ms: Option<i64>,
}

impl AllowRule {
    /// A script of one plain command counts as that command.
    pub fn of_command(argv: Vec<String>) -> Self {
        let single = plain_commands(&argv).filter(|it| it.len() == 1);
        let mut argv = single.and_then(|mut it| it.pop()).unwrap_or(argv);
        if matches!(&argv[..], [mix, task, ..] if mix == "mix" && ANY_ARGUMENTS.contains(&task.as_str()))
        {
            argv.truncate(2);
        }
        Self::new(
            &Value::from(argv.clone()).to_string(),
            argv.join(" ").replace('\n', LINE_BREAK),
        )
    }

    /// Allows one tool of an MCP server.
    pub fn of_tool(name: &str) -> Self {
        Self::new(name, name.to_owned())
    }

    /// Allows every command that begins with these words.
    pub fn of_prefix(words: &[String]) -> Self {
        Self::new(
            &format!("prefix {}", Value::from(words)),
            format!("{} …", words.join(" ").replace('\n', LINE_BREAK)),
        )
    }

    /// The rule that would allow a call. Edits and commits have none, nor has a command in the background or with an
    /// environment or needs of its own.
    pub fn of_call(tool: &str, arguments: &str) -> Option<Self> {
        let tool = Tool::parse(tool, arguments).ok()?;
        if let Tool::External(call) = &tool {
            return Some(Self::of_tool(&call.name));
        }
        if let Tool::FetchPage(page) = &tool {
            let allows = format!("fetch pages of {}", page.authority()?);
            return Some(Self::new(&allows, allows.clone()));
        }
        let Tool::RunCommand(command) = tool else {
            return None;
        };
        (command.env.is_empty() && command.needs.is_empty() && !command.background)
            .then(|| Self::of_words(command.argv))
    }

    /// What "always" comes to: in a plain script, a rule for each command that needs one.
    pub fn to_allow(tool: &str, arguments: &str) -> Vec<Self> {
        let Some(own) = Self::of_call(tool, arguments) else {
            return Vec::new();
        };
        let Ok(Tool::RunCommand(command)) = Tool::parse(tool, arguments) else {
            return vec![own];
        };
        let mut rules = Vec::new();
        for rule in command
            .commands()
            .into_iter()
            .filter(|words| !needs_no_rule(words))
            .map(Self::of_words)
        {
            if !rules.contains(&rule) {
                rules.push(rule);
            }
        }
        if rules.is_empty() { vec![own] } else { rules }
    }

    fn of_words(argv: Vec<String>) -> Self {
        match &argv[..] {
            // a generator never comes twice with the same arguments
            [mix, task, ..] if mix == "mix" && task.contains(".gen.") => {
                Self::of_prefix(&argv[..2])
            }
            _ => Self::of_command(argv),
        }
    }

    /// The rules in force that allow a call: its own, or one for each command of a plain script.
    pub fn allowing(
        tool: &str,
        arguments: &str,
        state: &ProjectState,
        now_unix_ms: i64,
    ) -> Option<Vec<Self>> {
        let own = Self::of_call(tool, arguments)?;
        let rules = list(state, now_unix_ms);
        if own.is_among(&rules) {
            return Some(vec![own]);
        }
        let Ok(Tool::RunCommand(command)) = Tool::parse(tool, arguments) else {
            return None;
        };
        let allowing = |argv: &Vec<String>| {
            let prefixes = (1..=argv.len()).map(|words| Self::of_prefix(&argv[..words]));
            prefixes
                .chain([Self::of_command(argv.clone())])
                .find(|it| it.is_among(&rules))
        };
        allowing(&command.argv).map(|it| vec![it]).or_else(|| {
            let commands = plain_commands(&command.argv)?;
            let rules: Option<Vec<_>> = commands
                .iter()
                .filter(|words| !needs_no_rule(words))
                .map(allowing)
                .collect();
            rules.filter(|rules| !rules.is_empty())
        })
    }

    fn is_among(&self, rules: &[Self]) -> bool {
        rules
            .iter()
            .any(|rule| rule.id == self.id && rule.allows.replace('\n', LINE_BREAK) == self.allows)
    }

    pub fn store(&self, state: &ProjectState, now_unix_ms: i64) -> Result<(), Error> {
        state.update(FILE, |rules: &mut Vec<Self>| {
            rules.retain(|rule| rule.id != self.id && rule.holds_at(now_unix_ms));
            if rules.len() >= RULES_MAX {
                let message = format!("the project has {RULES_MAX} approval rules already");
                return Err(Error::refused(
                    ErrorCode::LimitReached,
                    message,
                    "revoke an approval rule; see: aiex list rules",
                ));
            }
            rules.push(self.clone());
            Ok(())
        })
    }

    fn new(identity: &str, allows: String) -> Self {
        let id = blake3::hash(identity.as_bytes()).to_hex()[..8].to_owned();
        Self {
            id,
            allows,
            expires_unix_ms: None,
        }
    }

    fn holds_at(&self, unix_ms: i64) -> bool {
        self.expires_unix_ms.is_none_or(|end| unix_ms < end)
    }
}

/// It would run unasked by itself, and it shows no file.
fn needs_no_rule(words: &[String]) -> bool {
    is_filter(words)
        || matches!(words, [git, rest @ ..] if git == "git" && git_words::use_of(rest) == GitUse::Reads && git_words::shows_no_content(rest))
}

/// The rules in force.
pub fn list(state: &ProjectState, now_unix_ms: i64) -> Vec<AllowRule> {
    let mut rules: Vec<AllowRule> = state.read(FILE).unwrap_or_default();
    rules.retain(|rule| rule.holds_at(now_unix_ms));
    rules
}

pub fn revoke(state: &ProjectState, id: &str) -> Result<AllowRule, Error> {
    state.update(FILE, |rules: &mut Vec<AllowRule>| {
        let revoked = rules.extract_if(.., |rule| rule.id == id).next();
        revoked.ok_or_else(|| {
            Error::refused(
                ErrorCode::NotFound,
                format!("there is no rule {id}"),
                "see: aiex list rules",
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_rule_allows_its_own_command_until_it_ends() {
        let dir = tempfile::tempdir().unwrap();
        let state = ProjectState::open(dir.path()).unwrap();
        for line in ["mix test a.exs", "mix run a.exs"] {
            let rule = AllowRule::of_command(line.split(' ').map(str::to_owned).collect());
            AllowRule {
                expires_unix_ms: Some(10),
                ..rule
            }
            .store(&state, 0)
            .unwrap();
        }
        let script = |text: &str| json!({"argv": ["sh", "-c", text]});
        for (arguments, now, allowed) in [
            (json!({"argv": ["mix", "test", "b.exs"]}), 9, true),
            (json!({"argv": ["mix", "test"]}), 10, false),
            (
                json!({"argv": ["mix", "test"], "env": {"MIX_ENV": "prod"}}),
                0,
                false,
            ),
            (json!({"argv": ["mix", "run", "a.exs"]}), 0, true),
            (
                json!({"argv": ["mix", "run", "a.exs", "-e", "1"]}),
                0,
                false,
            ),
            (json!({"argv": ["mix", "run a.exs"]}), 0, false),
            (script("mix test b.exs 2>&1 && mix run a.exs"), 0, true),
            (script("mix test; mix run b.exs"), 0, false),
            (script("mix test | tail -5; git status"), 0, true),
            (script("mix test; tail .env"), 0, false),
            (script("mix test $(mix run a.exs)"), 0, false),
            (script("mix test > a.exs"), 0, false),
            (script("ERL_FLAGS=x mix test"), 0, false),
            (script("# nothing"), 0, false),
        ] {
            let rules = AllowRule::allowing("run_command", &arguments.to_string(), &state, now);
            assert_eq!(rules.is_some(), allowed, "{arguments}");
        }
    }
}
