//! One event as its shard stores it: compressed, sealed to its place, small.
//!
//! Everything is inside the seal, the event's type and time included. What is large stands in the blob
//! store under the hash of its sealed bytes; the map from plain to sealed hash is inside the seal too.

use crate::error::Error;
use crate::session_keys::SessionKeys;
use crate::text_patch::unpacked;
use aiex_session::{Event, Recorded, Seq, decode};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;

/// Payloads below this gain less from compression than a compressor costs.
const COMPRESS_BYTES_MIN: usize = 512;
const ZSTD_LEVEL: i32 = 3;
/// Largest plain payload that is read back; a bound against damaged lengths.
const PAYLOAD_BYTES_MAX: usize = 16 << 20;

/// Address of a blob: BLAKE3 of its sealed bytes.
pub(crate) type Address = [u8; 32];

/// How a record stands in the shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Record {
    Here(#[serde(with = "serde_bytes")] Vec<u8>),
    /// The sealed bytes are a blob.
    There(Address),
}

/// What is inside the seal. From feature level 4 a list of [`Patch`] may follow it.
#[derive(Debug, Serialize, Deserialize)]
struct Sealed<'a> {
    at_unix_ms: i64,
    actor: &'a str,
    event_type: &'a str,
    schema_version: u32,
    compressed: bool,
    #[serde(with = "serde_bytes")]
    payload: &'a [u8],
    /// Plain hash and address of each content that was moved out.
    blobs: Vec<Moved>,
}

/// A content in the blob store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Moved {
    pub(crate) plain: [u8; 32],
    pub(crate) address: Address,
}

/// A content that is kept as its difference from one in the blob store.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Patch {
    pub(crate) plain: [u8; 32],
    /// Among the event's blobs, so that it is not collected.
    pub(crate) base: Moved,
    #[serde(with = "serde_bytes")]
    pub(crate) bytes: Vec<u8>,
}

/// Where the large contents of an event are.
#[derive(Debug, Default)]
pub(crate) struct Outside {
    pub(crate) blobs: Vec<Moved>,
    pub(crate) patches: Vec<Patch>,
}

/// An event whose contents may still be in the blob store.
#[derive(Debug)]
pub(crate) struct Opened {
    pub(crate) recorded: Recorded,
    pub(crate) outside: Outside,
}

/// An event that is ready to be sealed.
pub(crate) struct PlainEvent<'a> {
    pub(crate) event: &'a Event,
    /// Its JSON, large contents moved out.
    pub(crate) payload: Cow<'a, [u8]>,
    pub(crate) outside: Outside,
    pub(crate) at_unix_ms: i64,
    pub(crate) actor: &'a str,
}

/// Seals an event to its number.
pub(crate) fn seal(keys: &SessionKeys, seq: Seq, out: &PlainEvent<'_>) -> Result<Vec<u8>, Error> {
    let failed = |error: &dyn std::fmt::Display| Error::Seal(error.to_string());
    let plain = out.payload.as_ref();
    let packed = match plain.len() >= COMPRESS_BYTES_MIN {
        true => Some(zstd::bulk::compress(plain, ZSTD_LEVEL).map_err(|e| failed(&e))?),
        false => None,
    };
    let smaller = packed.filter(|packed| packed.len() < plain.len());
    let sealed = Sealed {
        at_unix_ms: out.at_unix_ms,
        actor: out.actor,
        event_type: out.event.event_type(),
        schema_version: out.event.schema_version(),
        compressed: smaller.is_some(),
        payload: smaller.as_deref().unwrap_or(plain),
        blobs: out.outside.blobs.clone(),
    };
    let mut bytes = postcard::to_allocvec(&sealed).map_err(|e| failed(&e))?;
    if !out.outside.patches.is_empty() {
        bytes = postcard::to_extend(&out.outside.patches, bytes).map_err(|e| failed(&e))?;
    }
    keys.seal(&place(seq), &bytes)
}

/// Opens what [`seal`] sealed to the same number.
pub(crate) fn open(keys: &SessionKeys, seq: Seq, sealed: &[u8]) -> Result<Opened, Error> {
    let session = keys.session();
    let damaged = |reason: String| Error::damaged(session, format!("event {seq}"), reason);
    let bytes = keys
        .open(&place(seq), sealed)
        .map_err(|e| damaged(e.to_string()))?;
    let (sealed, rest): (Sealed<'_>, _) =
        postcard::take_from_bytes(&bytes).map_err(|error| damaged(error.to_string()))?;
    let patches = match rest {
        [] => Vec::new(),
        rest => postcard::from_bytes(rest).map_err(|error| damaged(error.to_string()))?,
    };
    let expanded = match sealed.compressed {
        true => {
            let plain = unpacked(sealed.payload, PAYLOAD_BYTES_MAX);
            Some(plain.map_err(|error| damaged(error.to_string()))?)
        }
        false => None,
    };
    let payload = expanded.as_deref().unwrap_or(sealed.payload);
    let event = decode(sealed.event_type, sealed.schema_version, payload)
        .map_err(|error| damaged(error.to_string()))?;
    let recorded = Recorded {
        seq,
        at_unix_ms: sealed.at_unix_ms,
        actor: sealed.actor.to_owned(),
        event,
    };
    let blobs = sealed.blobs;
    let outside = Outside { blobs, patches };
    Ok(Opened { recorded, outside })
}

impl Outside {
    /// The blob of the content with this hash, and the patch that makes the content of it, if it needs one.
    pub(crate) fn find(&self, hash: &str) -> Option<(Moved, Option<&Patch>)> {
        let whole = self
            .blobs
            .iter()
            .find(|moved| hex::encode(moved.plain) == hash);
        let patched = || {
            self.patches
                .iter()
                .find(|patch| hex::encode(patch.plain) == hash)
        };
        whole
            .map(|moved| (*moved, None))
            .or_else(|| patched().map(|patch| (patch.base, Some(patch))))
    }
}

fn place(seq: Seq) -> Vec<u8> {
    [b"event".as_slice(), &seq.to_be_bytes()].concat()
}
