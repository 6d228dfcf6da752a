//! The settings of the console, and what its node gives it.

use crate::Revisions;
use axum::Router;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// `[console]`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    pub enabled: bool,
    /// Where browsers reach it. Other host names are refused then, except those of loopback.
    pub url: Option<ConsoleUrl>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            enabled: true,
            url: None,
        }
    }
}

/// `https://HOST[:PORT]`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct ConsoleUrl(pub(crate) String);

impl TryFrom<String> for ConsoleUrl {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let url = url::Url::parse(&text).ok().filter(|it| {
            it.scheme() == "https" && ["/", "/console", "/console/"].contains(&it.path())
        });
        url.map(|it| Self(it.origin().ascii_serialization()))
            .ok_or("expected https://HOST or https://HOST:PORT")
    }
}

impl From<ConsoleUrl> for String {
    fn from(url: ConsoleUrl) -> Self {
        url.0
    }
}

/// All that the console knows of its node.
pub struct NodeAccess {
    pub config: Config,
    pub has_tls: bool,
    pub has_sign_on: bool,
    pub node_id: String,
    /// The client contract, where each call leaves an audit record.
    pub audited: Router,
    /// The same without a record, for a call that the same request has made before.
    pub contract: Router,
    pub revisions: watch::Sender<Revisions>,
    pub stopping: CancellationToken,
}
