//! An audit record, and the leaf that stands for it in the tree.
//!
//! The leaf holds a digest of the salted record, so the record can be destroyed and the tree stays whole. It also holds
//! just enough to tell whether a missing record was destroyed by right.

use crate::Error;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};
use std::fmt;
use std::str::FromStr;

/// The outcome of what was done as asked.
pub const OK: &str = "ok";
/// The action that destroyed a session's key; its leaf names the session.
pub const ERASED: &str = "session.erased";
/// The action that dropped old records; its leaf names the time before which they were made.
pub const EXPIRED: &str = "audit.expired";

const DETAIL_BYTES_MAX: usize = 128 << 10;

/// Who did what. Empty fields are left out.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct AuditRecord {
    pub at_unix_ms: i64,
    pub action: String,
    /// [`OK`], `intended`, `denied` or the code of an error.
    pub outcome: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub user: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub token_id: String,
    /// Where the connection came from.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub address: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub node: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub session: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub resource: String,
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub details: Map<String, Value>,
}

impl AuditRecord {
    /// A record of something that succeeded.
    pub fn new(action: &str, at_unix_ms: i64) -> Self {
        Self {
            at_unix_ms,
            action: action.to_owned(),
            outcome: OK.to_owned(),
            ..Self::default()
        }
    }

    /// Adds the fields of a JSON object to the details.
    pub fn add(&mut self, details: Value) {
        if let Value::Object(details) = details {
            for (name, value) in details {
                // callers put in what they were sent, and a record must fit into a Raft entry
                let fits = weight(&value) <= DETAIL_BYTES_MAX;
                self.details
                    .insert(name, if fits { value } else { "(too large)".into() });
            }
        }
    }

    /// Gives the leaf and the body, one line of JSON. The salt keeps a destroyed body from being guessed.
    pub fn encode(&self, subject: &str, salt: [u8; 16]) -> (String, Vec<u8>) {
        // texts and numbers always encode
        let json = serde_json::to_vec(self).unwrap_or_default();
        salted(json, (self.at_unix_ms, &self.action), subject, salt)
    }

    /// As [`Self::encode`], for a record that is JSON already: its bytes stay, and no tree is built.
    ///
    /// # Errors
    /// When `json` is no whole record.
    pub fn encode_json(
        json: &[u8],
        subject: &str,
        salt: [u8; 16],
    ) -> Result<(String, Vec<u8>), Error> {
        #[derive(Deserialize)]
        struct LeafFields {
            at_unix_ms: i64,
            action: String,
        }
        let fields: LeafFields = serde_json::from_slice(json).map_err(unreadable)?;
        if !json.ends_with(b"}") {
            return Err(unreadable("the audit record is not a complete JSON object"));
        }
        Ok(salted(
            json.to_vec(),
            (fields.at_unix_ms, &fields.action),
            subject,
            salt,
        ))
    }

    /// Reads a body.
    pub fn decode(body: &[u8]) -> Result<Self, Error> {
        serde_json::from_slice(body).map_err(unreadable)
    }
}

/// Adds the salt as the last field of an object, and gives the leaf and that body.
fn salted(
    mut json: Vec<u8>,
    (at_unix_ms, action): (i64, &str),
    subject: &str,
    salt: [u8; 16],
) -> (String, Vec<u8>) {
    json.pop();
    json.extend_from_slice(format!(r#","salt":"{}"}}"#, BASE64_STANDARD.encode(salt)).as_bytes());
    (
        format!("{at_unix_ms} {action} {subject} {}", digest(&json)),
        json,
    )
}

fn unreadable(reason: impl fmt::Display) -> Error {
    Error(format!("a record cannot be read: {reason}"))
}

/// `TIME ACTION SUBJECT DIGEST`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leaf<'a> {
    pub at_unix_ms: i64,
    pub action: &'a str,
    /// The session with which the body is erased, or `-`; see also [`ERASED`] and [`EXPIRED`].
    pub subject: &'a str,
    pub digest: &'a str,
}

impl<'a> Leaf<'a> {
    /// Reads what [`AuditRecord::encode`] wrote.
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut words = text.splitn(4, ' ');
        Some(Self {
            at_unix_ms: words.next()?.parse().ok()?,
            action: words.next()?,
            subject: words.next()?,
            digest: words.next()?,
        })
    }

    /// True for the records that account for missing ones; they are never destroyed.
    pub fn is_tombstone(&self) -> bool {
        [ERASED, EXPIRED].contains(&self.action)
    }
}

/// At least the length of its JSON.
fn weight(value: &Value) -> usize {
    match value {
        Value::String(text) => {
            3 + text
                .bytes()
                .map(|byte| match byte {
                    b'"' | b'\\' | b'\n' => 2,
                    ..0x20 => 6,
                    _ => 1,
                })
                .sum::<usize>()
        }
        Value::Array(items) => 3 + items.iter().map(weight).sum::<usize>(),
        Value::Object(fields) => {
            3 + fields
                .iter()
                .map(|(name, value)| name.len() + 3 + weight(value))
                .sum::<usize>()
        }
        _ => 25,
    }
}

/// SHA-256 in base64.
pub fn digest(bytes: &[u8]) -> String {
    BASE64_STANDARD.encode(Sha256::digest(bytes))
}

/// `LOG/INDEX`. Log 0 is that of the metadata group, log N + 1 that of shard N.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct RecordId {
    pub log: u32,
    pub index: u64,
}

impl fmt::Display for RecordId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.log, self.index)
    }
}

impl FromStr for RecordId {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let read = |(log, index): (&str, &str)| {
            Some(Self {
                log: log.parse().ok()?,
                index: index.parse().ok()?,
            })
        };
        text.split_once('/')
            .and_then(read)
            .ok_or_else(|| Error::new("an audit record is named LOG/INDEX, such as 3/120"))
    }
}
