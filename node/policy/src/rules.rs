//! A policy as people write it, and what is refused in it: a rule that cannot work must not look as if it did.

use crate::approval::{ApprovalSetting, check_approver};
use crate::deed::Risk;
use crate::policy_paths::{self, is_new_syntax};
use crate::schedule::{Hours, UtcOffset, Weekday};
use serde::{Deserialize, Serialize};

/// The largest policy.
pub const POLICY_BYTES_MAX: usize = 32 << 10;

/// Why a text is no policy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(String);

/// What a rule is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AccessKind {
    Read,
    /// Makes, changes or deletes a file.
    Write,
    Tool,
    /// The words of a command, joined by spaces.
    Command,
    /// `provider/model`.
    Model,
    Connect,
    Project,
    /// What a person gives project code: `service localhost:5432`, `variable NAME`, `prefix WORDS`.
    Grant,
    /// A kind of call: see [`Risk`].
    Risk,
    /// The conflict radar, by the name of the project.
    Radar,
}

/// A checked policy; the default has no rules.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TeamPolicy {
    pub(crate) utc_offset: UtcOffset,
    #[serde(rename = "rule")]
    pub(crate) rules: Vec<PolicyRule>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RuleEffect {
    Deny,
    Approve,
    Allow,
}

/// An empty list of conditions holds always.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PolicyRule {
    pub(crate) name: String,
    pub(crate) reason: Option<String>,
    pub(crate) effect: RuleEffect,
    pub(crate) action: AccessKind,
    pub(crate) on: Vec<String>,
    #[serde(default)]
    pub(crate) except: Vec<String>,
    #[serde(default)]
    pub(crate) who: Vec<String>,
    #[serde(default)]
    pub(crate) except_who: Vec<String>,
    #[serde(default)]
    pub(crate) projects: Vec<String>,
    #[serde(default)]
    pub(crate) days: Vec<Weekday>,
    pub(crate) hours: Option<Hours>,
    #[serde(default)]
    pub(crate) commands: Vec<String>,
    pub(crate) people: Option<u32>,
    pub(crate) from: Option<Vec<String>>,
    pub(crate) within_ms: Option<u64>,
}

impl TeamPolicy {
    /// Reads TOML that a cluster has accepted.
    pub fn read(source: &str) -> Result<Self, Error> {
        if source.len() > POLICY_BYTES_MAX {
            return Err(Error(format!("it is larger than {POLICY_BYTES_MAX} bytes")));
        }
        toml::from_str(source).map_err(|error| {
            let before = error
                .span()
                .and_then(|span| source.get(..span.start))
                .unwrap_or_default();
            Error(format!(
                "line {}: {}",
                before.split('\n').count(),
                error.message()
            ))
        })
    }

    /// Reads TOML, and checks the rules. `roles` are those that exist.
    pub fn parse(source: &str, roles: &[&str]) -> Result<Self, Error> {
        let policy = Self::read(source)?;
        for (at, rule) in policy.rules.iter().enumerate() {
            let is_repeated = policy.rules[..at]
                .iter()
                .any(|other| other.name == rule.name);
            if let Some(flaw) = rule
                .unknown_subject(roles)
                .or_else(|| rule.flaw())
                .or_else(|| is_repeated.then(|| "two rules have this name".to_owned()))
            {
                return Err(Error(format!("rule {:?}: {flaw}", rule.name)));
            }
        }
        Ok(policy)
    }

    /// Adds the rules that a node's `[[agent.approval]]` stand for.
    #[must_use]
    pub fn with_settings(mut self, settings: &[ApprovalSetting]) -> Self {
        let rules = settings.iter().zip(1..).map(|(it, number)| it.rule(number));
        self.rules.extend(rules);
        self
    }

    /// True when a rule has `risk`, `radar`, `from`, `within_ms` or a form of path that nodes before 0.3.0 cannot read.
    pub fn names_terms(&self) -> bool {
        self.rules.iter().any(|rule| {
            matches!(rule.action, AccessKind::Risk | AccessKind::Radar)
                || rule.has_terms()
                || rule.paths().any(is_new_syntax)
        })
    }

    /// Names of tools in its rules that fit none of `known`. Patterns are not judged.
    pub fn unknown_tools(&self, is_known: impl Fn(&str) -> bool) -> Vec<&str> {
        let rules = self
            .rules
            .iter()
            .filter(|rule| rule.action == AccessKind::Tool);
        let names = rules
            .flat_map(|rule| rule.on.iter().chain(&rule.except))
            .map(String::as_str);
        names
            .filter(|name| !name.contains('*') && !is_known(name))
            .collect()
    }

    /// True when a rule is about grants, which nodes before 0.3.0 cannot read.
    pub fn names_grants(&self) -> bool {
        self.rules
            .iter()
            .any(|rule| rule.action == AccessKind::Grant)
    }

    /// True when not everybody may see every project whole.
    pub fn guards_projects(&self) -> bool {
        self.rules
            .iter()
            .any(|rule| matches!(rule.action, AccessKind::Read | AccessKind::Project))
    }
}

impl PolicyRule {
    pub(crate) const fn is_about_files(&self) -> bool {
        matches!(self.action, AccessKind::Read | AccessKind::Write)
    }

    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.on
            .iter()
            .chain(&self.except)
            .filter(|_| self.is_about_files())
            .map(String::as_str)
    }

    fn unknown_subject(&self, roles: &[&str]) -> Option<String> {
        let is_subject = |subject: &&String| match subject.split_once(':') {
            Some(("role", role)) => roles.contains(&role),
            Some(("user" | "team", name)) => !name.is_empty(),
            _ => false,
        };
        if let Some(flaw) = self
            .from
            .iter()
            .flatten()
            .find_map(|it| check_approver(it).err())
        {
            return Some(flaw);
        }
        let mut subjects = self.who.iter().chain(&self.except_who);
        let wrong = subjects.find(|it| !is_subject(it))?;
        Some(format!(
            "{wrong:?} is not user:NAME, team:NAME or role:{}",
            roles.join("|")
        ))
    }

    const fn has_terms(&self) -> bool {
        self.from.is_some() || self.within_ms.is_some()
    }

    fn flaw(&self) -> Option<String> {
        use AccessKind::{Command, Connect, Write};
        let (connects, approves) = (self.action == Connect, self.effect == RuleEffect::Approve);
        let flaws = [
            (
                self.on.is_empty(),
                "`on` is empty; [\"*\"] matches everything",
            ),
            (
                connects != (self.effect == RuleEffect::Allow)
                    && !(self.allows_needs() && self.except.is_empty()),
                "`allow` and `connect` must be used together; the only other use of `allow` is with `grant`, without `except`",
            ),
            (
                approves && !matches!(self.action, Write | Command | AccessKind::Risk),
                "only `write`, `command` and `risk` can require approval",
            ),
            (
                self.people.is_some_and(|people| !approves || people == 0),
                "`people` requires `approve` and must be at least 1",
            ),
            (
                self.has_terms() && (!approves || self.within_ms == Some(0)),
                "`from` and `within_ms` require `approve`, and `within_ms` must be at least 1",
            ),
            (
                !connects && !self.commands.is_empty(),
                "`commands` is valid only in a `connect` rule",
            ),
            (
                connects && !self.except.is_empty(),
                "`connect` takes no `except`",
            ),
        ];
        flaws
            .into_iter()
            .find(|(applies, _)| *applies)
            .map(|(_, flaw)| flaw.to_owned())
            .or_else(|| self.invalid_pattern())
    }

    fn invalid_pattern(&self) -> Option<String> {
        use AccessKind::{Command, Connect, Grant, Model, Project, Radar, Read, Tool, Write};
        let (is_valid, form): (fn(&str) -> bool, _) = match self.action {
            AccessKind::Risk => (
                is_risk,
                "a risk is `migration`, `deletion`, `network`, `command` or `edit`",
            ),
            Connect => (is_host, "`connect` takes HOST, HOST:PORT or *.DOMAIN"),
            Read | Write => return self.paths().find_map(policy_paths::refusal),
            Grant => (
                is_grant,
                "a grant is `service localhost:PORT`, `variable NAME`, `prefix WORDS`, `check COMMAND`, `hook COMMAND`, `host NAME:PORT`, `folder PATH`, `file PATH`, `git`, `hex` or `outside`, with `*` for any text",
            ),
            Model => (
                |it| it.contains(['/', '*']),
                "a model is named PROVIDER/MODEL, as the targets of `aiex list models`",
            ),
            Command | Project | Radar | Tool => return None,
        };
        let invalid = self
            .on
            .iter()
            .chain(&self.except)
            .find(|it| !is_valid(it))?;
        Some(format!("{invalid:?} is invalid: {form}"))
    }

    pub(crate) fn explanation(&self) -> String {
        let reason = self
            .reason
            .as_ref()
            .map(|reason| format!(" ({reason})"))
            .unwrap_or_default();
        format!("the policy's rule {:?}{reason}", self.name)
    }
}

fn is_risk(pattern: &str) -> bool {
    pattern == "*" || Risk::ALL.iter().any(|risk| risk.name() == pattern)
}

fn is_grant(pattern: &str) -> bool {
    let begins = [
        "service localhost:",
        "service *",
        "variable ",
        "prefix ",
        "check ",
        "hook ",
        "folder ",
        "file ",
    ];
    pattern.starts_with("host ") && (pattern.contains(':') || pattern.ends_with('*'))
        || ["*", "git", "hex", "outside"].contains(&pattern)
        || begins.iter().any(|begin| pattern.starts_with(begin))
}

fn is_host(pattern: &str) -> bool {
    let (host, port) = pattern.rsplit_once(':').unwrap_or((pattern, "443"));
    let is_label = |label: &str| {
        !label.is_empty()
            && label
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    port.parse::<u16>().is_ok()
        && host
            .strip_prefix("*.")
            .unwrap_or(host)
            .split('.')
            .all(is_label)
}
