//! The needs that a policy forbids without naming them: those with which a call would get past one of its rules.

use crate::rules::{AccessKind, PolicyRule, RuleEffect};
use aiex_contract::{GrantRule, wildcard_matches};
use aiex_tool_calls::FetchPage;

const NETWORK: &[&str] = &["outside", "host *"];

/// Each rule comes with whether it binds the request.
pub(crate) fn forbidden<'r>(
    rules: impl Iterator<Item = (&'r PolicyRule, bool)> + Clone,
) -> Vec<GrantRule> {
    let allowing = rules
        .clone()
        .filter(|(rule, binds)| *binds && rule.allows_needs());
    let allowed = Vec::from_iter(allowing.flat_map(|(rule, _)| rule.on.clone()));
    let mut found: Vec<GrantRule> = Vec::new();
    // hosts that are listed for some are closed to all others
    for (rule, _) in rules.filter(|(rule, binds)| *binds || rule.action == AccessKind::Connect) {
        let grants = rule.ways_past();
        if !grants.is_empty() && !found.iter().any(|it| it.grants == grants) {
            found.push(GrantRule {
                grants: grants.iter().map(|it| (*it).to_owned()).collect(),
                except: allowed.clone(),
                explanation: format!("denied, as it would bypass {}", rule.explanation()),
            });
        }
    }
    found
}

impl PolicyRule {
    /// `allow` with `grant`: people may give these needs, whatever they would bypass.
    pub(crate) fn allows_needs(&self) -> bool {
        (self.effect, self.action) == (RuleEffect::Allow, AccessKind::Grant)
    }

    fn ways_past(&self) -> &'static [&'static str] {
        let names = |name: &str| {
            let any = |patterns: &[String]| patterns.iter().any(|it| wildcard_matches(it, name));
            any(&self.on) && !any(&self.except)
        };
        match self.action {
            AccessKind::Read | AccessKind::Write => &["outside", "git", "folder *"],
            // the checkout of a closed project may be on this machine
            AccessKind::Project => &["outside", "folder *"],
            AccessKind::Connect => NETWORK,
            AccessKind::Risk if names("network") => NETWORK,
            AccessKind::Tool if names(FetchPage::NAME) => NETWORK,
            AccessKind::Grant if !self.allows_needs() && self.on != ["outside"] => {
                &["outside", "host localhost:*", "host 127.*", "host 0.*"]
            }
            AccessKind::Grant
            | AccessKind::Risk
            | AccessKind::Tool
            | AccessKind::Command
            | AccessKind::Model
            | AccessKind::Radar => &[],
        }
    }
}
