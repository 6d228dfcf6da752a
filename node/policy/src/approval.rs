//! Who must agree to a call: the terms of rules with `approve`, and `[[agent.approval]]` as a way to write such rules.

use crate::deed::Risk;
use crate::rules::{AccessKind, PolicyRule, RuleEffect};
use aiex_contract::ApprovalTerms;
use serde::{Deserialize, Deserializer, Serialize};
use std::num::NonZeroU32;

/// People who must agree unless a rule names their number.
const PEOPLE: u32 = 2;
/// The roles that work in sessions.
const APPROVING_ROLES: [&str; 2] = ["developer", "lead"];

/// One `[[agent.approval]]` of a node's settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApprovalSetting {
    pub when: Vec<Risk>,
    /// Different people who must agree.
    pub people: NonZeroU32,
    /// `user:NAME` or `role:NAME`; one of them must be among those people.
    #[serde(default, deserialize_with = "approvers")]
    pub from: Vec<String>,
    /// After this long, silence is a denial.
    #[serde(default = "half_an_hour")]
    pub within_ms: u64,
}

/// What satisfies every rule that wants approvals for a call.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Approvals {
    pub people: u32,
    /// One of these is among them; empty: anybody who may approve.
    pub from: Vec<String>,
    pub within_ms: u64,
    /// Names the rules.
    pub explanation: String,
}

impl ApprovalSetting {
    /// The rule that it stands for; `number` counts from 1.
    pub(crate) fn rule(&self, number: usize) -> PolicyRule {
        PolicyRule {
            name: format!("agent.approval.{number}"),
            reason: None,
            effect: RuleEffect::Approve,
            action: AccessKind::Risk,
            on: Vec::from_iter(self.when.iter().map(|risk| risk.name().to_owned())),
            except: Vec::new(),
            who: Vec::new(),
            except_who: Vec::new(),
            projects: Vec::new(),
            days: Vec::new(),
            hours: None,
            commands: Vec::new(),
            people: Some(self.people.get()),
            from: Some(self.from.clone()),
            within_ms: Some(self.within_ms),
        }
    }

    /// The rules that these settings stand for, as a policy would write them.
    pub fn as_policy(settings: &[Self]) -> String {
        let rules = settings.iter().zip(1..).map(|(setting, number)| {
            let (people, within_ms) = (setting.people, setting.within_ms);
            let PolicyRule { name, on, .. } = setting.rule(number);
            let (on, from) = (
                toml::Value::from(on),
                toml::Value::from(setting.from.clone()),
            );
            format!(
                "[[rule]]\nname = \"{name}\"\neffect = \"approve\"\naction = \"risk\"\non = {on}\n\
                 people = {people}\nfrom = {from}\nwithin_ms = {within_ms}\n"
            )
        });
        Vec::from_iter(rules).join("\n")
    }
}

impl Approvals {
    /// The most people, the shortest time, and an approver whom all rules name. Each rule comes with its explanation.
    ///
    /// # Errors
    /// Why no people can satisfy them all.
    pub(crate) fn of(rules: &[(&PolicyRule, String)]) -> Result<Self, String> {
        let explanations = Vec::from_iter(rules.iter().map(|(_, told)| told.as_str()));
        let mut all = Self {
            people: 1,
            from: Vec::new(),
            within_ms: u64::MAX,
            explanation: explanations.join(" and "),
        };
        for (rule, _) in rules {
            all.people = all.people.max(rule.people.unwrap_or(PEOPLE));
            all.within_ms = all.within_ms.min(rule.within_ms.unwrap_or(half_an_hour()));
            let from = rule.from.as_deref().unwrap_or_default();
            if all.from.is_empty() {
                all.from = from.to_vec();
            } else if !from.is_empty() {
                all.from.retain(|subject| from.contains(subject));
                if all.from.is_empty() {
                    let rules = all.explanation;
                    return Err(format!(
                        "{rules} have no approver in common; split the change so that each part falls under one rule"
                    ));
                }
            }
        }
        Ok(all)
    }

    /// The terms of a call that begins to wait.
    pub fn terms(&self, now_unix_ms: i64) -> ApprovalTerms {
        ApprovalTerms {
            reason: self.explanation.clone(),
            people: self.people,
            from: self.from.clone(),
            expires_unix_ms: now_unix_ms.saturating_add_unsigned(self.within_ms),
        }
    }

    /// True when whoever meets these terms meets the rules, too.
    pub fn are_met_by(&self, terms: &ApprovalTerms) -> bool {
        let names_them =
            !terms.from.is_empty() && terms.from.iter().all(|it| self.from.contains(it));
        terms.people >= self.people && (self.from.is_empty() || names_them)
    }
}

/// Message and hint of a door that can ask nobody but its caller; `None` when the caller's yes is enough.
pub fn refusal_of_terms(terms: &ApprovalTerms) -> Option<(String, &'static str)> {
    let who = match (terms.people, &terms.from[..]) {
        (1, []) => return None,
        (1, from) => from.join(" or "),
        (people, from) => format!("{people} people{}", among(from)),
    };
    Some((
        format!(
            "this needs approval by {who}, under {}; approval cannot be requested here",
            terms.reason
        ),
        "run it in a session, where colleagues can approve: aiex ask, then aiex share session",
    ))
}

/// `, with role:lead among them`.
pub(crate) fn among(from: &[String]) -> String {
    match from {
        [] => String::new(),
        from => format!(", with {} among them", from.join(" or ")),
    }
}

/// Checks that a text is `user:NAME` or a role that works in sessions.
///
/// # Errors
/// Why it is not.
pub fn check_approver(subject: &str) -> Result<(), String> {
    match subject.split_once(':') {
        Some(("role", role)) if APPROVING_ROLES.contains(&role) => Ok(()),
        Some(("role", _)) => Err(format!(
            "{subject:?} cannot approve tool calls; role:developer and role:lead can"
        )),
        Some(("user", name)) if !name.is_empty() => Ok(()),
        _ => Err(format!("{subject:?} is neither user:NAME nor role:NAME")),
    }
}

fn approvers<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    let subjects = Vec::<String>::deserialize(deserializer)?;
    let checked = subjects.iter().try_for_each(|it| check_approver(it));
    checked.map(|()| subjects).map_err(serde::de::Error::custom)
}

const fn half_an_hour() -> u64 {
    30 * 60 * 1000
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{AccessRequest, Deed, PolicyDecision, Ruling, TeamPolicy};
    use serde_json::{Value, json};

    fn settings(written: Value) -> Vec<ApprovalSetting> {
        Vec::deserialize(written).unwrap()
    }

    fn deleting_a_migration(source: &str, settings: &[ApprovalSetting]) -> Ruling {
        let call = json!({"files": [{"path": "migrations/a.exs", "delete": true}]});
        let request = AccessRequest {
            deed: Deed::of_call("edit_files", &call.to_string()),
            ..AccessRequest::default()
        };
        let policy = TeamPolicy::parse(source, &[]).unwrap();
        policy.with_settings(settings).decide(request)
    }

    #[test]
    fn a_rule_decides_the_same_written_either_way() {
        let settings = settings(json!([
            {"when": ["deletion", "network"], "people": 3, "within_ms": 7_200_000},
            {"when": ["migration"], "people": 1, "from": ["role:lead", "user:\"ö"]},
            {"when": ["command"], "people": 9},
        ]));
        let ruling = deleting_a_migration("", &settings);
        let source = ApprovalSetting::as_policy(&settings);
        assert_eq!(deleting_a_migration(&source, &[]), ruling);
        assert_eq!(
            ruling.summary(),
            "needs approval by 3, with role:lead or user:\"ö among them"
        );
        assert_eq!(
            ruling.explanation(),
            r#"the policy's rule "agent.approval.1" for deletions and the policy's rule "agent.approval.2" for migrations"#
        );
    }

    #[test]
    fn a_second_rule_never_weakens_the_terms() {
        let with = |terms: &str| {
            let rule = format!(
                r#"rule = [{{ name = "r", effect = "approve", action = "write", on = ["*"], {terms} }}]"#
            );
            let lead = json!([{"when": ["migration"], "people": 1, "from": ["role:lead"]}]);
            deleting_a_migration(&rule, &settings(lead)).decision
        };
        let PolicyDecision::Approve(both) = with("within_ms = 5") else {
            panic!("it needs no approval");
        };
        let terms = both.terms(10);
        assert_eq!((terms.people, terms.expires_unix_ms), (2, 15));
        assert_eq!(terms.from, ["role:lead"]);
        let from = Vec::new();
        assert!(both.are_met_by(&terms) && !both.are_met_by(&ApprovalTerms { from, ..terms }));
        let apart = with(r#"from = ["user:bob"]"#);
        assert!(matches!(apart, PolicyDecision::Deny { .. }));
    }

    #[test]
    fn a_rule_that_names_nobody_is_refused() {
        for from in ["lead", "role:boss", "role:auditor", "user:"] {
            let setting = json!({"when": ["edit"], "people": 2, "from": [from]});
            assert!(ApprovalSetting::deserialize(setting).is_err(), "{from}");
            let rule = format!(
                r#"rule = [{{ name = "r", effect = "approve", action = "risk", on = ["edit"], from = ["{from}"] }}]"#
            );
            assert!(TeamPolicy::parse(&rule, &[]).is_err(), "{from}");
        }
    }
}
