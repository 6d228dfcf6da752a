//! `[sign_on]`: the provider, and what its claims make of a person.

use crate::Error;
use aiex_security::AccessRole;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use url::{Host, Url};

/// The same on every node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub issuer: String,
    pub client_id: String,
    /// `env:NAME` or `file:PATH`; absent for a public client.
    pub client_secret: Option<String>,
    pub scopes: Vec<String>,
    /// The claim that is the user's name here. People must not be able to choose it.
    pub user_claim: String,
    pub groups_claim: String,
    /// After this long a token needs the provider's word again.
    pub token_ms: u64,
    /// After this long the person signs on again.
    pub login_ms: u64,
    group: Vec<GroupMapping>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct GroupMapping {
    name: String,
    #[serde(default)]
    roles: Vec<AccessRole>,
    team: Option<String>,
}

/// A person as the provider vouches for them now.
pub struct Identity {
    /// The provider's own name for the account, which never changes.
    pub subject: String,
    pub user: String,
    pub roles: Vec<AccessRole>,
    pub team: Option<String>,
    pub refresh_token: Option<String>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            client_id: String::new(),
            client_secret: None,
            scopes: ["openid", "email", "groups", "offline_access"]
                .map(str::to_owned)
                .into(),
            user_claim: "email".to_owned(),
            groups_claim: "groups".to_owned(),
            token_ms: 15 * 60_000,
            login_ms: 7 * 24 * 3_600_000,
            group: Vec::new(),
        }
    }
}

impl Config {
    /// Says which setting is wrong.
    pub fn check(&self) -> Result<(), String> {
        protected(&self.issuer).map_err(|error| format!("sign_on.issuer: {error}"))?;
        let flaws = [
            (self.client_id.is_empty(), "sign_on.client_id is missing"),
            (
                !(1_000..=self.login_ms).contains(&self.token_ms),
                "sign_on.token_ms is not between 1000 and sign_on.login_ms",
            ),
            (
                self.group.iter().all(|group| group.roles.is_empty()),
                "no [[sign_on.group]] has roles, so nobody could sign on",
            ),
        ];
        flaws
            .iter()
            .find(|(applies, _)| *applies)
            .map_or(Ok(()), |(_, flaw)| Err((*flaw).to_owned()))
    }

    /// True when teams come from the provider.
    pub fn sets_teams(&self) -> bool {
        self.group.iter().any(|group| group.team.is_some())
    }

    pub(crate) fn identity(
        &self,
        claims: &Value,
        refresh_token: Option<String>,
    ) -> Result<Identity, Error> {
        let text = |name: &str| {
            let missing = || Error::Protocol(format!("the ID token has no claim {name:?}"));
            claims[name].as_str().map(str::to_owned).ok_or_else(missing)
        };
        let user = text(&self.user_claim)?;
        if self.user_claim == "email"
            && claims["email_verified"] != true
            && claims["email_verified"] != "true"
        {
            return Err(Error::Refused(format!(
                "the identity provider has not verified the address {user}; if it never verifies addresses, set sign_on.user_claim to another claim"
            )));
        }
        let groups = self
            .group
            .iter()
            .filter(|group| names(&claims[&self.groups_claim], &group.name));
        let roles: BTreeSet<_> = groups
            .clone()
            .flat_map(|group| group.roles.iter().copied())
            .collect();
        if roles.is_empty() {
            return Err(Error::Refused(format!(
                "{user} is in no group that has a role in this cluster"
            )));
        }
        let team = groups.filter_map(|group| group.team.clone()).next();
        Ok(Identity {
            subject: text("sub")?,
            user,
            roles: roles.into_iter().collect(),
            team,
            refresh_token,
        })
    }
}

/// True when a claim is this text, or a list that has it.
pub(crate) fn names(claim: &Value, wanted: &str) -> bool {
    claim == wanted
        || claim
            .as_array()
            .is_some_and(|all| all.iter().any(|one| one == wanted))
}

/// An address to which a secret may go.
pub(crate) fn protected(address: &str) -> Result<Url, Error> {
    let is_protected =
        |url: &Url| url.scheme() == "https" || url.scheme() == "http" && is_loopback(url);
    Url::parse(address)
        .ok()
        .filter(is_protected)
        .ok_or_else(|| Error::Protocol(format!("{address:?} is not an https URL")))
}

pub(crate) fn is_loopback(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        host => host == Some(Host::Domain("localhost")),
    }
}
