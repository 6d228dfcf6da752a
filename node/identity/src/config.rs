//! `[sign_on]`: the provider, the client registered there, and who gets which roles.

use crate::Error;
use crate::workload::WorkloadRule;
use aiex_security::AccessRole;
use serde::{Deserialize, Serialize};
use url::{Host, Url};

/// The same on every node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Empty when only workloads sign on.
    pub issuer: String,
    pub client_id: String,
    /// `env:NAME` or `file:PATH`; absent for a public client.
    pub client_secret: Option<String>,
    /// Absent: chosen from the provider's metadata, as are `scopes` and `prompt`.
    pub(crate) client_auth: Option<ClientAuth>,
    pub(crate) scopes: Option<Vec<String>>,
    /// An empty text sends no `prompt` parameter.
    pub(crate) prompt: Option<String>,
    /// The ports of the registered redirect URIs; empty when the provider accepts any.
    pub callback_ports: Vec<u16>,
    /// False for a provider where revoking one refresh token ends the user's other logins too.
    pub(crate) revoke_at_logout: bool,
    /// The claim that is the user's name here. People must not be able to choose it.
    pub user_claim: String,
    pub groups_claim: String,
    /// After this long a token needs the provider's word again.
    pub token_ms: u64,
    /// After this long the person signs on again.
    pub login_ms: u64,
    pub(crate) group: Vec<GroupMapping>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) workload: Vec<WorkloadRule>,
}

/// Where the client secret is sent: in the Authorization header or in the form.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) enum ClientAuth {
    #[serde(rename = "client_secret_basic")]
    Basic,
    #[serde(rename = "client_secret_post")]
    Post,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GroupMapping {
    pub(crate) name: String,
    #[serde(default)]
    pub(crate) roles: Vec<AccessRole>,
    pub(crate) team: Option<String>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            issuer: String::new(),
            client_id: String::new(),
            client_secret: None,
            client_auth: None,
            scopes: None,
            prompt: None,
            callback_ports: Vec::new(),
            revoke_at_logout: true,
            user_claim: "email".to_owned(),
            groups_claim: "groups".to_owned(),
            token_ms: 15 * 60_000,
            login_ms: 7 * 24 * 3_600_000,
            group: Vec::new(),
            workload: Vec::new(),
        }
    }
}

impl Config {
    /// Says which setting is wrong.
    pub fn check(&self) -> Result<(), String> {
        for (number, rule) in (1..).zip(&self.workload) {
            rule.check()
                .map_err(|flaw| format!("[[sign_on.workload]] number {number}: {flaw}"))?;
        }
        let is_for_people =
            self.has_provider() || !self.client_id.is_empty() || !self.group.is_empty();
        if !is_for_people && !self.workload.is_empty() {
            return Ok(());
        }
        protected(&self.issuer).map_err(|error| format!("sign_on.issuer: {error}"))?;
        let flaws = [
            (self.client_id.is_empty(), "sign_on.client_id is missing"),
            (
                self.client_auth.is_some() && self.client_secret.is_none(),
                "sign_on.client_auth needs sign_on.client_secret",
            ),
            (
                self.callback_ports.contains(&0),
                "sign_on.callback_ports has the port 0; remove the setting to use any free port",
            ),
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

    /// Returns the teams whose members come from the provider.
    pub fn managed_teams(&self) -> Vec<&str> {
        let teams = self.group.iter().filter_map(|group| group.team.as_deref());
        teams.collect()
    }

    /// True when people can sign on, and not only workloads.
    pub const fn has_provider(&self) -> bool {
        !self.issuer.is_empty()
    }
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
