//! Fetches a web page from a host that the policy lists or the person allows.

use serde::Deserialize;
use serde_json::{Value, json};

use crate::{Access, Effect, Result, definition::Definition, schema::object};

const URL_BYTES_MAX: usize = 2_000;

/// It needs a yes: an address can carry the project's secrets.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FetchPage {
    pub url: String,
    pub start_line: Option<usize>,
}

impl FetchPage {
    /// `HOST:PORT` of the address; `None` unless it is plain HTTP or HTTPS.
    pub fn authority(&self) -> Option<String> {
        let (scheme, rest) = self.url.split_once("://")?;
        let port = match scheme {
            "https" => 443,
            "http" => 80,
            _ => return None,
        };
        let authority = rest.split(['/', '?', '#']).next()?.to_ascii_lowercase();
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "-.:".contains(it);
        if authority.is_empty() || !authority.chars().all(is_plain) {
            return None;
        }
        Some(if authority.contains(':') {
            authority
        } else {
            format!("{authority}:{port}")
        })
    }
}

impl Definition for FetchPage {
    const TOOL: &str = "fetch_page";
    const EFFECT: Effect = Effect::Execute;
    const DESCRIPTION: &str = "Gives a web page as text.";
    const HINT: &str = r#"send one JSON object, like {"url": "https://hexdocs.pm/ecto/Ecto.html"}"#;

    fn schema() -> Value {
        object(
            &["url"],
            json!({"url": {"type": "string"}, "start_line": {"type": "integer", "minimum": 1}}),
        )
    }

    fn accesses(&self) -> Vec<Access> {
        vec![Access::Command(format!("curl {}", self.url))]
    }

    fn subject(&self) -> String {
        self.url.clone()
    }

    fn check(&self) -> Result<()> {
        let is_odd = |it: char| it.is_whitespace() || it.is_control();
        if self.authority().is_none() || self.url.contains(is_odd) || self.url.len() > URL_BYTES_MAX
        {
            return Err(Self::refusal(
                "`url` must be one http or https address, without a user name",
            ));
        }
        Ok(())
    }
}
