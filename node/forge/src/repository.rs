//! A repository at a forge, and its token.

use crate::Error;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use secrecy::{ExposeSecret as _, SecretString};
use serde::{Deserialize, Serialize};

const QUOTE_CHARS_MAX: usize = 600;

/// Which API a forge has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    Github,
    Gitlab,
    #[serde(alias = "forgejo")]
    Gitea,
}

/// A repository at a forge.
///
/// Methods that take a `git_dir` block. They create that scratch directory, which serves one call at a time.
#[derive(Debug, Clone)]
pub struct ForgeRepository {
    pub kind: ForgeKind,
    /// `https://host/owner/name`, without `.git`.
    pub url: String,
    /// The root of the API, such as `https://host/api/v4`. The default follows from `kind` and `url`.
    pub api_url: Option<String>,
    pub token: SecretString,
}

impl ForgeRepository {
    /// A token from a file often ends with a newline.
    pub(crate) fn trimmed_token(&self) -> &str {
        self.token.expose_secret().trim()
    }

    pub(crate) fn basic_credentials(&self) -> Result<String, Error> {
        if self.trimmed_token().is_empty() {
            return Err(Error::refused("the Git host's token is empty"));
        }
        let user = match self.kind {
            ForgeKind::Github => "x-access-token",
            ForgeKind::Gitlab | ForgeKind::Gitea => "oauth2",
        };
        Ok(BASE64_STANDARD.encode(format!("{user}:{}", self.trimmed_token())))
    }

    /// Makes the forge's text one bounded line without the token.
    pub(crate) fn quote(&self, text: &str) -> String {
        let text = self.without_token(text);
        let words: Vec<_> = text.split_whitespace().collect();
        words
            .join(" ")
            .chars()
            .filter(|c| !c.is_control())
            .take(QUOTE_CHARS_MAX)
            .collect()
    }

    pub(crate) fn without_token(&self, text: &str) -> String {
        match self.basic_credentials() {
            Ok(encoded) => text
                .replace(&encoded, "[token]")
                .replace(self.trimmed_token(), "[token]"),
            Err(_) => text.to_owned(),
        }
    }
}
