//! `[[sign_on.workload]]`: which CI jobs may exchange their own ID token for a cluster token.

use crate::Error;
use crate::claims::{claim, list, names, values};
use crate::config::protected;
use aiex_security::{AccessRole, NewToken, mint};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

const TOKEN_MS_MAX: u64 = 12 * 3_600_000;

/// What a verified job receives.
pub struct WorkloadGrant {
    /// The job's `sub`, for the audit log.
    pub subject: String,
    pub token: NewToken,
    /// The digest of the rule that admits it.
    pub rule: String,
    /// The same for every presentation of one ID token, however its signature is written.
    pub claims: String,
    /// From then on the ID token itself is refused.
    pub expires_unix_ms: i64,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WorkloadRule {
    pub(crate) issuer: String,
    audience: String,
    user: String,
    roles: Vec<AccessRole>,
    #[serde(default)]
    scopes: Vec<String>,
    #[serde(default = "one_hour_ms")]
    token_ms: u64,
    /// All must match. A final `*` matches any rest.
    claims: BTreeMap<String, String>,
}

impl WorkloadRule {
    /// Says which setting is wrong.
    pub(crate) fn check(&self) -> Result<(), String> {
        protected(&self.issuer).map_err(|error| format!("issuer: {error}"))?;
        // A trial token finds a bad user, role or scope at startup instead of in the first job.
        mint(self.token(), 0).map_err(|error| error.to_string())?;
        let restricts =
            |(name, pattern): (&String, &String)| name != "iss" && name != "aud" && pattern != "*";
        let has_inner_star = |pattern: &String| pattern.chars().rev().skip(1).any(|it| it == '*');
        let flaws = [
            (self.audience.is_empty(), "audience is empty"),
            (
                !self.claims.iter().any(restricts),
                "`claims` would accept every job of this issuer; add a claim that names your repository or project",
            ),
            (
                self.claims.values().any(has_inner_star),
                "a value in claims may have * only at its end",
            ),
            (
                !(1_000..=TOKEN_MS_MAX).contains(&self.token_ms),
                "token_ms is not between 1000 and 43200000 (12 hours)",
            ),
            (
                self.roles.contains(&AccessRole::Admin),
                "the role admin is not allowed, because it can create tokens that never expire",
            ),
        ];
        let flaw = flaws.iter().find(|(applies, _)| *applies);
        flaw.map_or(Ok(()), |(_, flaw)| Err((*flaw).to_owned()))
    }

    fn admits(&self, claims: &Value) -> bool {
        names(&claims["aud"], &self.audience)
            && self.claims.iter().all(|(name, pattern)| {
                values(claim(claims, name))
                    .iter()
                    .any(|value| matches(pattern, value))
            })
    }

    /// Of whom it admits, and as what.
    pub(crate) fn digest(&self) -> String {
        let terms = serde_json::json!([
            self.issuer,
            self.audience,
            self.claims,
            self.user,
            self.roles,
            self.scopes
        ]);
        blake3::hash(terms.to_string().as_bytes()).to_string()
    }

    fn token(&self) -> NewToken {
        NewToken {
            user: self.user.clone(),
            roles: self.roles.clone(),
            scopes: self.scopes.clone(),
            label: "workload".to_owned(),
            lifetime_ms: self.token_ms,
        }
    }
}

/// Applies the first rule that matches verified claims.
///
/// Anybody can get a token from a public issuer, so a refusal shows the token's values and never those of the rules.
pub(crate) fn grant(rules: &[WorkloadRule], claims: &Value) -> Result<WorkloadGrant, Error> {
    let rules = rules.iter().filter(|rule| claims["iss"] == rule.issuer);
    if let Some(rule) = rules.clone().find(|rule| rule.admits(claims)) {
        return Ok(WorkloadGrant {
            subject: format!("{:.255}", claims["sub"].as_str().unwrap_or_default()),
            token: rule.token(),
            rule: rule.digest(),
            claims: claims.to_string(),
            expires_unix_ms: ((claims["exp"].as_f64().unwrap_or_default()
                + crate::id_token::LEEWAY_S)
                * 1_000.0) as i64,
        });
    }
    let compared = rules
        .flat_map(|rule| rule.claims.keys())
        .map(String::as_str);
    let shown: BTreeSet<_> = compared.chain(["aud", "sub"]).collect();
    Err(Error::Refused(format!(
        "no [[sign_on.workload]] matches this ID token, which has {}",
        list(
            shown
                .iter()
                .map(|name| format!("{name} = {}", claim(claims, name)))
        )
    )))
}

fn matches(pattern: &str, value: &Value) -> bool {
    let text = match value {
        Value::String(text) => text.clone(),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
        Value::Null | Value::Array(_) | Value::Object(_) => return false,
    };
    pattern
        .strip_suffix('*')
        .map_or(text == pattern, |prefix| text.starts_with(prefix))
}

const fn one_hour_ms() -> u64 {
    3_600_000
}
