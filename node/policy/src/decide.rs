//! What a policy says to one request.

use crate::approval::{Approvals, among, refusal_of_terms};
use crate::command_pattern::command_matches;
use crate::deed::{Deed, Risk};
use crate::path_entry::{PathEntry, PathList, path_rules};
use crate::rules::{AccessKind, PolicyRule, RuleEffect, TeamPolicy};
use crate::schedule::{is_morning_after, is_within};
use aiex_contract::{GrantRule, PathRule, Restrictions, wildcard_matches};
use aiex_tool_calls::{FetchPage, RunCommand};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;

/// Characters of a path or command that a denial repeats.
const SHOWN_CHARS_MAX: usize = 200;

/// Who wants to do what, where and when.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccessRequest {
    /// `user:NAME`, and the person's `role:NAME` and `team:NAME`.
    pub who: Vec<String>,
    /// Empty for calls through the gateway.
    pub project: String,
    pub at_unix_ms: i64,
    #[serde(flatten)]
    pub deed: Deed,
}

/// Whether it may be done.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PolicyDecision {
    Allow,
    Approve(Approvals),
    Deny { explanation: String },
}

/// A decision, with the request and with what the executor has to see to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ruling {
    pub request: AccessRequest,
    pub decision: PolicyDecision,
    pub restrictions: Restrictions,
}

impl Ruling {
    /// The decision in a few words; equal for two policies that come to the same.
    pub fn summary(&self) -> String {
        let decision = match &self.decision {
            PolicyDecision::Deny { .. } => return "denied".to_owned(),
            PolicyDecision::Allow => "allowed".to_owned(),
            PolicyDecision::Approve(wanted) => {
                format!("needs approval by {}{}", wanted.people, among(&wanted.from))
            }
        };
        match &self.restrictions.hosts[..] {
            [] => decision,
            hosts => format!("{decision}, may reach {}", hosts.join(" ")),
        }
    }

    /// Why it is not simply allowed.
    pub fn explanation(&self) -> &str {
        match &self.decision {
            PolicyDecision::Allow => "",
            PolicyDecision::Approve(Approvals { explanation, .. })
            | PolicyDecision::Deny { explanation } => explanation,
        }
    }

    /// The same decision with the paths and commands that `redact` gives, in the request and in the explanation.
    ///
    /// `redact` returns `None` to leave a name as it is.
    #[must_use]
    pub fn redacted(&self, redact: impl Fn(&str) -> Option<String>) -> Self {
        let mut ruling = self.clone();
        let mut quotes = Vec::new();
        for (_, name) in &mut ruling.request.deed.accesses {
            if let Some(hidden) = redact(name) {
                quotes.push((quoted(name), quoted(&hidden)));
                *name = hidden;
            }
        }
        // Only a denial quotes a name. It may cut a secret short, where `redact` would no longer recognise it.
        if let PolicyDecision::Deny { explanation } = &mut ruling.decision {
            // a script's quote can contain that of one of its commands
            quotes.sort_by_key(|(quote, _)| Reverse(quote.len()));
            for (quote, hidden) in quotes {
                *explanation = explanation.replace(&quote, &hidden);
            }
        }
        ruling
    }

    /// Message and hint for a call outside of a session; `None` when it may run.
    pub fn refusal_outside_of_sessions(&self) -> Option<(String, &'static str)> {
        match &self.decision {
            PolicyDecision::Allow => None,
            PolicyDecision::Deny { explanation } => {
                Some((explanation.clone(), "see: aiex show policy"))
            }
            PolicyDecision::Approve(wanted) => refusal_of_terms(&wanted.terms(0)),
        }
    }
}

impl TeamPolicy {
    /// Decides; the order of the rules chooses only which of several explains a denial.
    pub fn decide(&self, request: AccessRequest) -> Ruling {
        let (mut denial, mut approving, mut restrictions) =
            (None, Vec::new(), Restrictions::default());
        for rule in self
            .rules
            .iter()
            .filter(|rule| !rule.allows_needs() && self.binds(rule, &request))
        {
            let hit = rule.first_hit(&request);
            match (rule.effect, &hit) {
                (RuleEffect::Deny, Some(what)) => {
                    _ = denial.get_or_insert(format!("{what} is denied by {}", rule.explanation()));
                }
                (RuleEffect::Approve, Some(_)) => {
                    let what = rule
                        .first_risk(&request)
                        .map(|it| format!(" for {}", it.plural()));
                    approving.push((rule, rule.explanation() + &what.unwrap_or_default()));
                }
                (RuleEffect::Allow, _) if rule.opens_for(&request) => {
                    restrictions.hosts.extend(rule.on.iter().cloned());
                }
                _ => {}
            }
            // a call may reach a file that its arguments do not name
            match (rule.action, hit) {
                (AccessKind::Read, None) => restrictions.unreadable.extend(rule.for_executor()),
                (AccessKind::Write, None) => restrictions.unwritable.extend(rule.for_executor()),
                (AccessKind::Grant, _) => restrictions.ungranted.push(GrantRule {
                    grants: rule.on.clone(),
                    except: rule.except.clone(),
                    explanation: format!("denied by {}", rule.explanation()),
                }),
                _ => {}
            }
        }
        restrictions.ungranted.extend(crate::needs::forbidden(
            self.rules
                .iter()
                .map(|rule| (rule, self.binds(rule, &request))),
        ));
        restrictions.hosts.sort();
        restrictions.hosts.dedup();
        let decision = match denial.map_or_else(|| Approvals::of(&approving), Err) {
            Err(explanation) => PolicyDecision::Deny { explanation },
            Ok(_) if approving.is_empty() => PolicyDecision::Allow,
            Ok(wanted) => PolicyDecision::Approve(wanted),
        };
        Ruling {
            request,
            decision,
            restrictions,
        }
    }

    fn binds(&self, rule: &PolicyRule, request: &AccessRequest) -> bool {
        let is_among = |subjects: &[String]| {
            request
                .who
                .iter()
                .any(|subject| any_matches(subjects, subject))
        };
        // A rule that allows is read literally, so that a stored policy opens no more than it did.
        let restricts = rule.effect != RuleEffect::Allow;
        let is_address_among = |subject: &String| {
            subject.contains('@')
                && rule
                    .who
                    .iter()
                    .any(|it| wildcard_matches(&it.to_lowercase(), &subject.to_lowercase()))
        };
        let is_project = if restricts {
            project_matches_in_any_case
        } else {
            project_matches
        };
        let now = request.at_unix_ms;
        (rule.who.is_empty()
            || is_among(&rule.who)
            || restricts && request.who.iter().any(is_address_among))
            && !is_among(&rule.except_who)
            && (rule.projects.is_empty()
                || rule
                    .projects
                    .iter()
                    .any(|it| is_project(it, &request.project)))
            && (is_within(&rule.days, rule.hours, self.utc_offset, now)
                || restricts && is_morning_after(&rule.days, rule.hours, self.utc_offset, now))
    }
}

impl PolicyRule {
    fn first_risk(&self, request: &AccessRequest) -> Option<Risk> {
        let names = |risk: &Risk| {
            any_matches(&self.on, risk.name()) && !any_matches(&self.except, risk.name())
        };
        let risk = request.deed.risks.iter().copied().find(names);
        risk.filter(|_| self.action == AccessKind::Risk)
    }

    /// The first access of the request that the rule names, in words.
    fn first_hit(&self, request: &AccessRequest) -> Option<String> {
        use AccessKind::{Command, Connect, Grant, Model, Project, Read, Tool, Write};
        if let Some(risk) = self.first_risk(request) {
            return Some(format!(
                "a tool call in the risk category \"{}\"",
                risk.plural()
            ));
        }
        let files = std::cell::LazyCell::new(|| self.for_executor());
        let names = |name: &str| match self.action {
            Read | Write => files.iter().any(|rule| rule.covers(name)),
            Project | AccessKind::Radar => {
                self.on
                    .iter()
                    .any(|it| project_matches_in_any_case(it, name))
                    && !self.except.iter().any(|it| project_matches(it, name))
            }
            Command => {
                self.on.iter().any(|it| command_matches(it, name))
                    && !any_matches(&self.except, name)
            }
            _ => any_matches(&self.on, name) && !any_matches(&self.except, name),
        };
        let project = (!request.project.is_empty()).then_some((Project, &*request.project));
        let mut accesses = request
            .deed
            .accesses
            .iter()
            .map(|(kind, name)| (*kind, &**name))
            .chain(project);
        let (kind, name) = accesses.find(|(kind, name)| {
            // a change shows the file
            let is_meant = *kind == self.action || (*kind, self.action) == (Write, Read);
            is_meant && names(name)
        })?;
        let verb = match kind {
            Read => "reading",
            Write => "changing",
            Tool => "the tool",
            Command => "running",
            Model => "the model",
            Connect => "connecting to",
            Project => "the project",
            Grant => "the grant",
            AccessKind::Risk => "the risk",
            AccessKind::Radar => "the conflict radar for",
        };
        let why = if kind == Command && name.starts_with("eval ") {
            " (a script counts as `eval` unless it has only literal words, quotes, `|`, `&&`, `||`, `;`, `2>&1` and `>/dev/null`)"
        } else {
            ""
        };
        Some(format!("{verb} {}{why}", quoted(name)))
    }

    fn opens_for(&self, request: &AccessRequest) -> bool {
        // tests and verification count as `mix test` too, and never get a network
        let is_other_tool = |(kind, name): &(AccessKind, String)| {
            *kind == AccessKind::Tool && name != RunCommand::NAME && name != FetchPage::NAME
        };
        if request.deed.accesses.iter().any(is_other_tool) {
            return false;
        }
        let mut commands = request
            .deed
            .accesses
            .iter()
            .filter(|(kind, _)| *kind == AccessKind::Command)
            .peekable();
        // all parts of a script share its network
        commands.peek().is_some()
            && commands
                .all(|(_, line)| self.commands.is_empty() || any_matches(&self.commands, line))
    }

    fn for_executor(&self) -> Vec<PathRule> {
        let explanation = match self.effect {
            RuleEffect::Approve => format!(
                "{} requires approval; edit the file by its full path",
                self.explanation()
            ),
            _ => format!("denied by {}", self.explanation()),
        };
        let read = |path: &String| PathEntry::read(path, PathList::Rule, None);
        let entries = Vec::from_iter(self.on.iter().map(read));
        path_rules(&entries, &self.except, explanation)
    }
}

/// A path or command as a denial repeats it.
fn quoted(name: &str) -> String {
    format!("`{name:.SHOWN_CHARS_MAX$}`")
}

fn any_matches(patterns: &[String], text: &str) -> bool {
    patterns
        .iter()
        .any(|pattern| wildcard_matches(pattern, text))
}

/// A repository's name also stands for the projects in its folders (`#`), and for its checkouts without an origin (`@`).
pub fn project_matches(pattern: &str, name: &str) -> bool {
    name.match_indices(['#', '@'])
        .map(|(at, _)| &name[..at])
        .chain([name])
        .any(|name| wildcard_matches(pattern, name))
}

fn project_matches_in_any_case(pattern: &str, name: &str) -> bool {
    project_matches(&pattern.to_lowercase(), &name.to_lowercase())
}
