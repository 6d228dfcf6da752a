//! Ed25519 signatures of C2SP signed notes: the log's own, and the cosignatures of nodes.

use crate::error::{Error, require};
use base64::prelude::{BASE64_STANDARD as BASE64, Engine as _};
use ring::signature::{ED25519, Ed25519KeyPair, KeyPair as _, UnparsedPublicKey};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;
use std::fmt;

/// The signature types of the specification.
const LOG: u8 = 1;
const COSIGNER: u8 = 4;
const SIGNATURES_MAX: usize = 100;
/// In a file of keys, what stands before an earlier key of the log.
pub const REPLACED_KEY: &str = "replaced ";

#[derive(Debug, Clone, PartialEq, Eq)]
struct VerifierKey {
    name: String,
    kind: u8,
    public: Vec<u8>,
}

/// A private key.
pub struct Signer {
    pair: Ed25519KeyPair,
    key: VerifierKey,
}

impl Signer {
    /// The key of a cluster's logs, named after itself: a restored cluster goes on with the same logs.
    pub fn of_log(seed: &[u8; 32]) -> Result<Self, Error> {
        let mut signer = Self::new("", LOG, seed)?;
        signer.key.name = format!("aiex/{:08x}", u32::from_be_bytes(signer.key.id()));
        Ok(signer)
    }

    /// Takes the name of the key `replaced`, a [`Signer::verifier_key`]: a log keeps its origin.
    #[must_use]
    pub fn succeeding(mut self, replaced: Option<&str>) -> Self {
        if let Some(replaced) = replaced.and_then(VerifierKey::parse) {
            self.key.name = replaced.name;
        }
        self
    }

    /// The key with which one node says that its replica has the same tree.
    pub fn of_node(name: &str, seed: &[u8; 32]) -> Result<Self, Error> {
        Self::new(name, COSIGNER, seed)
    }

    fn new(name: &str, kind: u8, seed: &[u8; 32]) -> Result<Self, Error> {
        let pair =
            Ed25519KeyPair::from_seed_unchecked(seed).map_err(|error| Error(error.to_string()))?;
        let key = VerifierKey {
            name: name.to_owned(),
            kind,
            public: pair.public_key().as_ref().to_vec(),
        };
        Ok(Self { pair, key })
    }

    /// The name in its signatures.
    pub fn name(&self) -> &str {
        &self.key.name
    }

    /// The public key, `NAME+ID+KEY`.
    pub fn verifier_key(&self) -> String {
        self.key.to_string()
    }

    /// Gives a signature line for `text`. Only a cosignature has a time.
    pub fn sign(&self, text: &str, now_unix_s: u64) -> String {
        let mut bytes = self.key.id().to_vec();
        if self.key.kind == COSIGNER {
            bytes.extend(now_unix_s.to_be_bytes());
        }
        bytes.extend(
            self.pair
                .sign(self.key.message(text, now_unix_s).as_bytes())
                .as_ref(),
        );
        format!("— {} {}\n", self.key.name, BASE64.encode(bytes))
    }
}

/// The public keys that an auditor holds: that of the logs, and those of nodes.
#[derive(Debug, Clone)]
pub struct TrustedKeys {
    valid: Vec<VerifierKey>,
    replaced: Vec<VerifierKey>,
}

impl TrustedKeys {
    /// Reads one key a line; `#` begins a comment.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let lines = text
            .lines()
            .map(str::trim)
            .zip(1..)
            .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'));
        let (mut valid, mut replaced) = (Vec::new(), Vec::new());
        for (line, number) in lines {
            let (list, key) = match line.strip_prefix(REPLACED_KEY) {
                Some(key) => (&mut replaced, key),
                None => (&mut valid, line),
            };
            list.push(
                VerifierKey::parse(key)
                    .ok_or_else(|| Error(format!("line {number} is not a public key")))?,
            );
        }
        let logs = valid.iter().filter(|key| key.kind == LOG).count();
        require(logs == 1, "exactly one line must be the key of the log")?;
        Ok(Self { valid, replaced })
    }

    /// The keys for checkpoints that were kept elsewhere. Those can only make a verification fail, so a stolen key
    /// that was replaced gains nothing there.
    #[must_use]
    pub fn of_all_times(&self, later: Option<&Self>) -> Self {
        let files = [self].into_iter().chain(later);
        Self {
            valid: files
                .flat_map(|keys| [&keys.valid[..], &keys.replaced].concat())
                .collect(),
            replaced: Vec::new(),
        }
    }

    /// Checks the signature lines of `text`; gives the time of each known node's. Unknown signers are skipped.
    pub(crate) fn check(&self, text: &str, lines: &str) -> Result<Vec<u64>, Error> {
        require(
            lines.ends_with('\n') && lines.lines().count() <= SIGNATURES_MAX,
            "its signature list is truncated or too long",
        )?;
        let (mut is_signed, mut is_outdated, mut cosigned) = (false, false, BTreeMap::new());
        for line in lines.split_terminator('\n') {
            let read = || {
                let (name, signature) = line.strip_prefix("— ")?.split_once(' ')?;
                Some((name, BASE64.decode(signature).ok()?))
            };
            let (name, bytes) = read().ok_or_else(|| Error::new("a signature cannot be read"))?;
            let made_it = |key: &&VerifierKey| key.name == name && bytes.starts_with(&key.id());
            let Some(key) = self.valid.iter().find(made_it) else {
                is_outdated |= self.replaced.iter().any(|key| made_it(&key));
                continue;
            };
            let time = key
                .verify(text, &bytes[4..])
                .ok_or_else(|| Error(format!("the signature of {name} is wrong")))?;
            is_signed |= key.kind == LOG;
            cosigned.extend((key.kind == COSIGNER).then_some((name, time)));
        }
        require(
            is_signed || !is_outdated,
            "it is signed with a key that has been replaced; use the keys that were valid then",
        )?;
        require(is_signed, "it is not signed with the given key")?;
        Ok(cosigned.into_values().collect())
    }
}

impl VerifierKey {
    fn parse(line: &str) -> Option<Self> {
        let mut parts = line.splitn(3, '+');
        let (name, bytes) = (parts.next()?, BASE64.decode(parts.nth(1)?).ok()?);
        let (&kind, public) = bytes.split_first()?;
        let key = Self {
            name: name.to_owned(),
            kind,
            public: public.to_vec(),
        };
        ([LOG, COSIGNER].contains(&kind) && key.to_string() == line).then_some(key)
    }

    fn id(&self) -> [u8; 4] {
        let hash = Sha256::new_with_prefix(&self.name)
            .chain_update([b'\n', self.kind])
            .chain_update(&self.public)
            .finalize();
        [hash[0], hash[1], hash[2], hash[3]]
    }

    fn message(&self, text: &str, unix_s: u64) -> String {
        match self.kind {
            COSIGNER => format!("cosignature/v1\ntime {unix_s}\n{text}"),
            _ => text.to_owned(),
        }
    }

    fn verify(&self, text: &str, bytes: &[u8]) -> Option<u64> {
        let (time, signature) = match self.kind {
            COSIGNER => bytes.split_first_chunk()?,
            _ => (&[0; 8], bytes),
        };
        let time = u64::from_be_bytes(*time);
        let key = UnparsedPublicKey::new(&ED25519, &self.public);
        key.verify(self.message(text, time).as_bytes(), signature)
            .ok()
            .map(|()| time)
    }
}

impl fmt::Display for VerifierKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = BASE64.encode([&[self.kind], &self.public[..]].concat());
        write!(
            f,
            "{}+{:08x}+{key}",
            self.name,
            u32::from_be_bytes(self.id())
        )
    }
}
