//! Finds secrets: by their shape, by their surroundings, by the team's own patterns, and by knowing them.

use crate::placeholders::{PREFIX, Placeholders, SeenSecrets};
use crate::request_scan::digest;
use crate::shapes::{PASSWORD, PRIVATE_KEY, ShapeFilter, built_in};
use crate::values::{is_password, is_random};
use crate::{expressions, names, unnamed, urls};
use regex::Regex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// Shorter pieces would be found in every text.
const PIECE_BYTES_MIN: usize = 4;
const KNOWN_BYTES_MIN: usize = 12;
const KEY_LINE_BYTES_MIN: usize = 20;

/// `[llm.redaction]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Regular expressions by the name under which their finds are counted.
    pub patterns: BTreeMap<String, String>,
}

/// Why nothing may be sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Error(pub(crate) String);

type Patterns = Vec<(String, Regex)>;

static FILTER: LazyLock<Result<ShapeFilter, Error>> =
    LazyLock::new(|| ShapeFilter::new().map_err(|error| Error(error.to_string())));
static STEMS: LazyLock<Result<Regex, Error>> =
    LazyLock::new(|| Regex::new(&names::stems_pattern()).map_err(|error| Error(error.to_string())));
// Compiled only when a text passes the filter, which is rare.
static EACH: LazyLock<Result<Patterns, Error>> = LazyLock::new(|| compile(built_in()));

/// Finds the secrets of requests.
#[derive(Clone)]
pub struct SecretScanner {
    own: Patterns,
    known: Vec<String>,
    key: [u8; 32],
}

impl SecretScanner {
    /// Fails on a pattern that is no regular expression.
    pub fn new(config: &Config) -> Result<Self, Error> {
        Ok(Self {
            own: compile(config.patterns.clone())?,
            known: Vec::new(),
            key: [0; 32],
        })
    }

    /// With the same key a secret has the same placeholder, which keeps prompt caches warm; without it nobody can test guesses.
    pub const fn set_key(&mut self, key: [u8; 32]) {
        self.key = key;
    }

    /// Hides this value wherever it stands.
    pub fn know(&mut self, secret: &str) {
        if secret.len() >= KNOWN_BYTES_MIN && !self.known.iter().any(|known| known == secret) {
            self.known.push(secret.to_owned());
        }
    }

    /// Searches every text that `texts` shows to its argument; `None` when nothing is to be hidden or put back.
    pub fn scan(
        &self,
        seen: &SeenSecrets,
        texts: impl FnOnce(&mut dyn FnMut(&str)),
    ) -> Result<Option<Placeholders>, Error> {
        let (mut found, mut searched) = (BTreeMap::new(), Ok(()));
        texts(&mut |text| {
            if searched.is_ok() {
                searched = self.search(text, seen, &mut found).map(drop);
            }
        });
        searched?;
        self.placeholders(found, seen)
    }

    pub(crate) fn placeholders(
        &self,
        found: BTreeMap<String, String>,
        seen: &SeenSecrets,
    ) -> Result<Option<Placeholders>, Error> {
        (!found.is_empty() || !seen.0.is_empty())
            .then(|| Placeholders::new(&self.key, found, seen))
            .transpose()
    }

    /// Differs for two scanners of a process that may find different things.
    pub(crate) fn rules_digest(&self) -> [u8; 32] {
        let patterns = self
            .own
            .iter()
            .flat_map(|(kind, pattern)| [kind.as_bytes(), pattern.as_str().as_bytes()]);
        let patterns = digest(&self.key, patterns);
        digest(patterns.as_bytes(), self.known.iter().map(String::as_bytes)).into()
    }

    /// Adds the secrets of `text` to `found`, with their kinds; true when it has any.
    pub(crate) fn search(
        &self,
        text: &str,
        seen: &SeenSecrets,
        found: &mut BTreeMap<String, String>,
    ) -> Result<bool, Error> {
        let mut has_secret = false;
        let mut keep = |kind: &str, secret: &str| {
            for piece in pieces(kind, secret) {
                has_secret = true;
                found.entry(piece).or_insert_with(|| kind.to_owned());
            }
        };
        self.known
            .iter()
            .filter(|known| text.contains(*known))
            .for_each(|known| keep("provider_key", known));
        let shapes: &[_] = if FILTER.as_ref().map_err(Error::clone)?.may_match(text) {
            EACH.as_ref().map_err(Error::clone)?
        } else {
            &[]
        };
        for (at, (kind, pattern)) in shapes.iter().chain(&self.own).enumerate() {
            for groups in pattern.captures_iter(text) {
                let secret = groups
                    .iter()
                    .skip(1)
                    .flatten()
                    .next()
                    .map_or(&groups[0], |group| group.as_str());
                if at >= shapes.len() || kind != PASSWORD || is_password(secret) {
                    keep(kind, secret);
                }
            }
        }
        let stems = STEMS.as_ref().map_err(Error::clone)?;
        expressions::find(stems, text, &mut |secret| keep(PASSWORD, secret));
        urls::find(text, &mut |secret| keep(PASSWORD, secret));
        unnamed::find(text, &mut |secret| keep(unnamed::KIND, secret));
        for (secret, kind) in seen.0.iter().filter(|(secret, _)| text.contains(secret)) {
            has_secret = true;
            found.insert(secret.clone(), kind.clone());
        }
        Ok(has_secret)
    }
}

/// The parts of a secret that need no escapes.
fn pieces(kind: &str, secret: &str) -> Vec<String> {
    if kind == PRIVATE_KEY {
        let lines = secret.replace("\\n", "\n");
        let lines = lines.split(|it: char| !it.is_ascii_alphanumeric() && !"+/=".contains(it));
        return lines
            .filter(|line| {
                line.len() >= KEY_LINE_BYTES_MIN
                    && !line.bytes().all(|byte| byte.is_ascii_hexdigit())
// code that only mentions a header is followed by names and paths
&& (is_random(line) || line.ends_with('=') && line.len().is_multiple_of(4))
            })
            .map(str::to_owned)
            .collect();
    }
    let pieces = secret.split(|it: char| it.is_control() || matches!(it, '"' | '\\'));
    pieces
        .filter(|piece| piece.len() >= PIECE_BYTES_MIN && !piece.starts_with(PREFIX))
        .map(str::to_owned)
        .collect()
}

fn compile(patterns: impl IntoIterator<Item = (String, String)>) -> Result<Patterns, Error> {
    let compiled = patterns
        .into_iter()
        .map(|(kind, pattern)| match Regex::new(&pattern) {
            Ok(pattern) => Ok((kind, pattern)),
            Err(error) => Err(Error(format!("pattern {kind:?}: {error}"))),
        });
    compiled.collect()
}
