//! What whoever sets a policy should be told about it.

use crate::policy_paths;
use crate::rules::{AccessKind, PolicyRule, TeamPolicy};
use serde::Serialize;
use std::collections::BTreeSet;

/// How two policies differ, by the names of their rules.
#[derive(Debug, Default, PartialEq, Eq, Serialize)]
pub struct RuleChanges {
    pub added: Vec<String>,
    pub changed: Vec<String>,
    pub removed: Vec<String>,
}

impl TeamPolicy {
    /// True when it has no rules.
    pub const fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// What setting this policy changes.
    pub fn changes_from(&self, before: &Self) -> RuleChanges {
        let mut changes = RuleChanges::default();
        for rule in &self.rules {
            let is_shifted = self.utc_offset != before.utc_offset
                && (rule.hours.is_some() || !rule.days.is_empty());
            match before.rule(&rule.name) {
                None => changes.added.push(rule.name.clone()),
                Some(old) if old != rule || is_shifted => changes.changed.push(rule.name.clone()),
                Some(_) => {}
            }
        }
        let removed = before
            .rules
            .iter()
            .filter(|old| self.rule(&old.name).is_none());
        changes.removed.extend(removed.map(|old| old.name.clone()));
        changes
    }

    /// The users, teams, models and projects in its rules, as `KIND:PATTERN`.
    pub fn names(&self) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        for rule in &self.rules {
            let subjects = rule
                .who
                .iter()
                .chain(&rule.except_who)
                .chain(rule.from.iter().flatten());
            names.extend(subjects.filter(|it| !it.starts_with("role:")).cloned());
            names.extend(rule.projects.iter().map(|it| format!("project:{it}")));
            let kind = match rule.action {
                AccessKind::Model => "model",
                AccessKind::Project | AccessKind::Radar => "project",
                _ => continue,
            };
            names.extend(
                rule.on
                    .iter()
                    .chain(&rule.except)
                    .map(|it| format!("{kind}:{it}")),
            );
        }
        names.retain(|it| !it.ends_with(":*"));
        names
    }

    /// Warnings about paths that are valid, but hardly meant.
    pub fn doubts(&self) -> Vec<String> {
        let doubt = |rule: &PolicyRule, path: &str| {
            let reason = policy_paths::doubt(path)?;
            Some(format!("rule {:?}: {path:?} {reason}", rule.name))
        };
        self.rules
            .iter()
            .flat_map(|rule| rule.paths().filter_map(move |path| doubt(rule, path)))
            .collect()
    }

    fn rule(&self, name: &str) -> Option<&PolicyRule> {
        self.rules.iter().find(|rule| rule.name == name)
    }
}
