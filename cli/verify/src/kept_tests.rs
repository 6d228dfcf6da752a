//! Which compiled test files are still what compiling would give. `Aiex.KeptTests` has their code.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::inputs::{FileHashes, Input, Inputs};

/// Only a cache: what cannot be read is compiled again.
const FORMAT: &[u8] = b"aiex kept tests 2\n";

type HashedInputs = Vec<(Input, u64)>;

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct KeptTests {
    /// What had run before any file was compiled, by the token of the run.
    starts: BTreeMap<String, HashedInputs>,
    files: BTreeMap<String, KeptFile>,
    /// Files that are always compiled, as long as they have this hash.
    refused: FileHashes,
}

#[derive(Debug, Serialize, Deserialize)]
struct KeptFile {
    token: String,
    inputs: HashedInputs,
    is_warm: bool,
}

impl KeptTests {
    pub fn from_bytes(bytes: &[u8]) -> Self {
        bytes
            .strip_prefix(FORMAT)
            .and_then(|body| postcard::from_bytes(body).ok())
            .unwrap_or_default()
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        [FORMAT, &postcard::to_stdvec(self).unwrap_or_default()].concat()
    }

    /// The token of the run that compiled the file, unless something has changed that it used then.
    /// What a warm VM compiled counts only if `trusts_warm`.
    pub fn token(&self, path: &str, now: &Inputs, trusts_warm: bool) -> Option<&str> {
        let file = self.files.get(path);
        let file = file.filter(|file| trusts_warm || !file.is_warm)?;
        let mut inputs = file.inputs.iter().chain(self.starts.get(&file.token)?);
        inputs
            .all(|(input, hash)| now.hash(input) == *hash)
            .then_some(&file.token)
    }

    /// What the file used when it was compiled.
    pub fn inputs(&self, path: &str) -> impl Iterator<Item = Input> {
        let inputs = self
            .files
            .get(path)
            .into_iter()
            .flat_map(|file| &file.inputs);
        inputs.map(|(input, _)| input.clone())
    }

    /// For a file that passes only when it has just been compiled: a macro may read the clock, or have a side effect.
    pub fn refuse(&mut self, path: &str, now: &Inputs) {
        self.files.remove(path);
        self.refused
            .extend(now.files.get(path).map(|hash| (path.to_owned(), *hash)));
    }

    /// Takes in a run; `start` is what all its files depend on.
    pub fn update(
        &mut self,
        token: &str,
        start: &BTreeSet<Input>,
        compiled: BTreeMap<String, BTreeSet<Input>>,
        now: &Inputs,
        is_warm: bool,
    ) {
        let hashed = |inputs: &BTreeSet<Input>| {
            Vec::from_iter(inputs.iter().map(|input| (input.clone(), now.hash(input))))
        };
        self.starts.insert(token.to_owned(), hashed(start));
        for (path, inputs) in compiled {
            self.files.insert(
                path,
                KeptFile {
                    token: token.to_owned(),
                    inputs: hashed(&inputs),
                    is_warm,
                },
            );
        }
        self.refused
            .retain(|path, hash| now.files.get(path) == Some(hash));
        self.files
            .retain(|path, _| now.files.contains_key(path) && !self.refused.contains_key(path));
        let in_use = BTreeSet::from_iter(self.files.values().map(|file| &file.token));
        self.starts.retain(|token, _| in_use.contains(token));
    }
}
