//! The secrets of one request and what stands for them. Written nowhere.

use crate::Error;
use aho_corasick::{AhoCorasick, AhoCorasickKind, MatchKind};
use std::collections::BTreeMap;

pub(crate) const PREFIX: &str = "AIEX_SECRET_";
const SEEN_MAX: usize = 64;
const SEEN_BYTES_MAX: usize = 256;
/// Building a DFA takes quadratic time for a secret that repeats itself.
const DFA_BYTES_MAX: usize = 256;
const DIGITS: usize = 12;
const SECRETS_MAX: usize = 10_000;

/// The secrets of one person's last requests, with their kinds. An answer puts them into the conversation without what
/// gave them away, and a provider that keeps the conversation names placeholders of earlier requests.
#[derive(Clone, Default)]
pub struct SeenSecrets(pub(crate) Vec<(String, String)>);

/// Replaces in both directions.
pub struct Placeholders {
    secrets: Vec<String>,
    names: Vec<String>,
    find_secrets: AhoCorasick,
    find_names: AhoCorasick,
    counts: BTreeMap<String, u32>,
    seen: SeenSecrets,
}

impl Placeholders {
    pub(crate) fn new(
        key: &[u8; 32],
        kind_of: BTreeMap<String, String>,
        before: &SeenSecrets,
    ) -> Result<Self, Error> {
        if kind_of.len() > SECRETS_MAX {
            return Err(Error(format!(
                "the request holds more than {SECRETS_MAX} secrets"
            )));
        }
        let (mut secrets, mut names, mut counts) = (Vec::new(), Vec::new(), BTreeMap::new());
        let mut all: Vec<_> = kind_of.clone().into_iter().collect();
        all.extend(
            before
                .0
                .iter()
                .filter(|(secret, _)| !kind_of.contains_key(secret))
                .cloned(),
        );
        // these are found again by themselves, so they are forgotten first
        all.sort_by_key(|(_, kind)| kind == crate::unnamed::KIND);
        let seen = SeenSecrets(
            all.iter()
                .filter(|(secret, _)| secret.len() <= SEEN_BYTES_MAX)
                .take(SEEN_MAX)
                .cloned()
                .collect(),
        );
        for kind in kind_of.into_values() {
            *counts.entry(kind).or_default() += 1;
        }
        for (secret, _) in all {
            names.push(format!(
                "{PREFIX}{:.DIGITS$}",
                blake3::keyed_hash(key, secret.as_bytes()).to_hex()
            ));
            secrets.push(secret);
        }
        let finder = |texts: &[String]| {
            let is_long = texts.iter().any(|text| text.len() > DFA_BYTES_MAX);
            AhoCorasick::builder()
                .kind(is_long.then_some(AhoCorasickKind::ContiguousNFA))
                .match_kind(MatchKind::LeftmostLongest)
                .build(texts)
                .map_err(|error| Error(error.to_string()))
        };
        Ok(Self {
            find_secrets: finder(&secrets)?,
            find_names: finder(&names)?,
            secrets,
            names,
            counts,
            seen,
        })
    }

    /// How many different values of each kind were found.
    pub const fn counts(&self) -> &BTreeMap<String, u32> {
        &self.counts
    }

    /// What to remember for this person's next request.
    pub fn seen(&self) -> SeenSecrets {
        self.seen.clone()
    }

    /// The text with placeholders; `None` when it needs none.
    pub fn hide(&self, text: &str) -> Option<String> {
        self.find_secrets
            .is_match(text)
            .then(|| self.find_secrets.replace_all(text, &self.names))
    }

    /// The text with the secrets; `None` when it has no placeholder of this request.
    pub fn restore(&self, text: &str) -> Option<String> {
        self.find_names
            .is_match(text)
            .then(|| self.find_names.replace_all(text, &self.secrets))
    }

    /// True when more text could make a placeholder of this text's end.
    pub fn may_begin_at_end(text: &str) -> bool {
        !unfinished_placeholder(text).is_empty()
    }

    /// Restores the next piece of a stream. What may be the beginning of a placeholder waits in `held`.
    pub fn restore_piece(&self, held: &mut String, piece: &str) -> String {
        let mut ready = std::mem::take(held) + piece;
        *held = ready.split_off(ready.len() - unfinished_placeholder(&ready).len());
        self.restore(&ready).unwrap_or(ready)
    }
}

/// The end of `text` that more text could make a placeholder.
fn unfinished_placeholder(text: &str) -> &str {
    let earliest = text.len().saturating_sub(PREFIX.len() + DIGITS - 1);
    let mut ends = (earliest..text.len()).filter_map(|at| text.get(at..));
    let begins_one = |end: &&str| match end.strip_prefix(PREFIX) {
        Some(digits) => digits
            .bytes()
            .all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f')),
        None => PREFIX.starts_with(end),
    };
    ends.find(begins_one).unwrap_or_default()
}
