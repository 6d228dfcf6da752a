//! What one call needs beyond the sandbox. Its plan names that, and only the owner of the machine can give it.

use serde::{Deserialize, Serialize};
use std::fmt;

/// The term of an executor that knows needs.
pub const NEEDS_TERM: &str = "needs";
const TEXT_BYTES_MAX: usize = 1_000;
/// Lower ports cannot be opened in a network namespace without privileges.
const PORT_MIN: u16 = 1024;

/// Written as grants are, so the policy's rules about those cover it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Need {
    /// Git itself writes its index, objects and references.
    Git,
    /// `HOST:PORT`, through the proxy.
    Host(String),
    /// The person's Hex repositories. The proxy adds their keys.
    Hex,
    /// A port of this machine's loopback.
    Service(u16),
    /// An absolute path outside of the project, read-only.
    Folder(String),
    /// No sandbox. It is never remembered.
    Outside,
}

/// The part of a plan that goes beyond the sandbox.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ExtraAccess {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<Need>,
    /// What else the person should know, such as the hooks that will run. One line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// What the session changed in Git's hooks and settings, as a unified diff.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub hooks_diff: String,
}

impl ExtraAccess {
    /// True when the call runs as the person.
    #[must_use]
    pub fn is_outside(&self) -> bool {
        self.needs.contains(&Need::Outside)
    }

    /// The lines next to a question; the needs come last.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let needs = self
            .needs
            .iter()
            .map(|it| format!("It is allowed to {}.", it.consequence()));
        self.notes.iter().cloned().chain(needs).collect()
    }
}

impl Need {
    /// What it lets a call do, for the person who is asked.
    #[must_use]
    pub fn consequence(&self) -> String {
        match self {
            Self::Git => "change Git's index, commits and branches, and the files".to_owned(),
            Self::Host(host) => format!("connect to {host}"),
            Self::Hex => "download from your Hex repositories, without seeing your keys".to_owned(),
            Self::Service(port) => {
                format!("connect to localhost:{port} and do anything that its credentials allow")
            }
            Self::Folder(path) => format!("read {path}"),
            Self::Outside => {
                "run OUTSIDE THE SANDBOX, as you: with your files, keys and network".to_owned()
            }
        }
    }

    /// Reads `HOST` or `HOST:PORT`.
    #[must_use]
    pub fn host(text: &str) -> Option<Self> {
        let (name, port) = text.rsplit_once(':').unwrap_or((text, "443"));
        let port = port.parse::<u16>().ok()?;
        let is_label = |it: &str| {
            !it.is_empty()
                && it
                    .bytes()
                    .all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
        };
        name.split('.')
            .all(is_label)
            .then(|| Self::Host(format!("{}:{port}", name.to_ascii_lowercase())))
    }

    /// The host of an `http` or `https` address.
    #[must_use]
    pub fn host_of_url(url: &str) -> Option<Self> {
        let (scheme, rest) = url.split_once("://")?;
        let authority = rest
            .split(['/', '?', '#', '\\'])
            .next()?
            .rsplit('@')
            .next()?;
        match scheme {
            "http" if !authority.contains(':') => Self::host(&format!("{authority}:80")),
            "http" | "https" => Self::host(authority),
            _ => None,
        }
    }
}

impl TryFrom<String> for Need {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let need = match text.split_once(' ').unwrap_or((&text, "")) {
            _ if text.len() > TEXT_BYTES_MAX || text.contains(char::is_control) => None,
            ("git", "") => Some(Self::Git),
            ("hex", "") => Some(Self::Hex),
            ("outside", "") => Some(Self::Outside),
            ("host", host) => Self::host(host),
            ("service", place) => place
                .trim_start_matches("localhost:")
                .parse()
                .ok()
                .filter(|it| *it >= PORT_MIN)
                .map(Self::Service),
            ("folder", path) if !path.is_empty() => Some(Self::Folder(path.to_owned())),
            _ => None,
        };
        need.ok_or_else(|| format!("`{text:.100}` is not `host NAME[:PORT]`, `service localhost:PORT` (from {PORT_MIN}), `folder PATH`, `git`, `hex` or `outside`"))
    }
}

impl From<Need> for String {
    fn from(need: Need) -> Self {
        need.to_string()
    }
}

impl fmt::Display for Need {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Git => formatter.write_str("git"),
            Self::Host(host) => write!(formatter, "host {host}"),
            Self::Hex => formatter.write_str("hex"),
            Self::Service(port) => write!(formatter, "service localhost:{port}"),
            Self::Folder(path) => write!(formatter, "folder {path}"),
            Self::Outside => formatter.write_str("outside"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_need_has_one_spelling_for_the_policy() {
        for (given, read) in [
            ("host Hex.PM", Some("host hex.pm:443")),
            ("host hex.pm:0443", Some("host hex.pm:443")),
            ("service 5432", Some("service localhost:5432")),
            ("host *.pm", None),
            ("host hex.pm.", None),
            ("service localhost:80", None),
            ("folder /a\nb", None),
        ] {
            assert_eq!(
                Need::try_from(given.to_owned())
                    .map(String::from)
                    .ok()
                    .as_deref(),
                read
            );
        }
        assert_eq!(
            Need::host_of_url("http://a:b@c.test/d@e"),
            Need::host("c.test:80")
        );
    }
}
