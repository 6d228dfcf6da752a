//! A checkpoint: size and root of one log, signed.

use crate::{Error, Hash, TrustedKeys};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine as _};
use std::fmt;

/// What a checkpoint says. Its origin tells how many logs there are, so that none can be left out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TreeHead {
    pub name: String,
    pub log: u32,
    pub logs: u32,
    pub size: u64,
    pub root: Hash,
}

impl TreeHead {
    /// Reads the first lines of a checkpoint, and believes nothing.
    pub fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        let (name, place) = lines.next()?.rsplit_once('/')?;
        let (log, logs) = place.split_once("-of-")?;
        Some(Self {
            name: name.to_owned(),
            log: log.parse().ok()?,
            logs: logs.parse().ok()?,
            size: lines.next()?.parse().ok()?,
            root: decode_hash(lines.next()?)?,
        })
    }
}

impl fmt::Display for TreeHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            name,
            log,
            logs,
            size,
            root,
        } = self;
        writeln!(f, "{name}/{log}-of-{logs}\n{size}\n{}", BASE64.encode(root))
    }
}

/// A checkpoint whose signatures were checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignedHead {
    pub head: TreeHead,
    /// When each known node cosigned it, in seconds since 1970.
    pub cosigned_unix_s: Vec<u64>,
}

impl SignedHead {
    /// Checks a signed note, which at least `cosigners` known nodes must have signed too.
    pub fn open(note: &str, keys: &TrustedKeys, cosigners: usize) -> Result<Self, Error> {
        let malformed = || Error::new("it is not a checkpoint of an audit log");
        let end = note.rfind("\n\n").ok_or_else(malformed)?;
        let text = &note[..=end];
        let cosigned_unix_s = keys.check(text, &note[end + 2..])?;
        let found = cosigned_unix_s.len();
        if found < cosigners {
            return Err(Error(format!(
                "it is cosigned by {found} of the known nodes; required: {cosigners}"
            )));
        }
        Ok(Self {
            head: TreeHead::parse(text).ok_or_else(malformed)?,
            cosigned_unix_s,
        })
    }
}

pub(crate) fn decode_hash(text: &str) -> Option<Hash> {
    BASE64.decode(text).ok()?.try_into().ok()
}
