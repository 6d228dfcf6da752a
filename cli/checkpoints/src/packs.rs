//! Trees on their way through a session's log. A pack is a list of objects, compressed, in base64.

use crate::error::{AtPath as _, Error};
use crate::history::Checkpoints;
use crate::object_store::ObjectId;
use crate::tree::{self, TreeEntry};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_bytes::ByteBuf;
use std::collections::HashSet;
use std::io;
use std::path::Path;

/// A pack is closed at this size, so with the largest file it has 17 MiB.
const PACK_BYTES: usize = 1 << 20;
const UNPACKED_BYTES_MAX: usize = 24 << 20;
const OBJECTS_MAX: usize = 20_000;

impl Checkpoints<'_> {
    /// The objects of `tree` that somebody who has `known` may lack.
    pub fn objects_beyond(
        &self,
        known: Option<ObjectId>,
        tree: ObjectId,
    ) -> Result<Vec<ObjectId>, Error> {
        let (mut found, mut waiting) = (HashSet::new(), vec![(known, tree)]);
        while let Some((known, directory)) = waiting.pop() {
            if known != Some(directory) && directory != tree::empty() {
                found.insert(directory);
            }
            for change in tree::differences(&self.objects, known, Some(directory))? {
                found.extend(change.after.as_ref().and_then(TreeEntry::content));
                let [before, after] = [change.before, change.after].map(|side| side?.entries());
                waiting.extend(after.map(|after| (before, after)));
            }
        }
        Ok(found.into_iter().collect())
    }

    /// Takes objects off the list until a pack is full; `None` when it is empty.
    pub fn next_pack(&self, objects: &mut Vec<ObjectId>) -> Result<Option<String>, Error> {
        let (mut packed, mut bytes) = (Vec::new(), 0);
        while bytes < PACK_BYTES
            && packed.len() < OBJECTS_MAX
            && let Some(id) = objects.pop()
        {
            let object = self.objects.get(id)?;
            bytes += object.len();
            packed.push(ByteBuf::from(object));
        }
        if packed.is_empty() {
            return Ok(None);
        }
        let plain = postcard::to_stdvec(&packed).map_err(io::Error::other);
        let compressed = plain
            .and_then(|it| zstd::bulk::compress(&it, 0))
            .at(Path::new("a pack"))?;
        Ok(Some(BASE64_STANDARD.encode(compressed)))
    }

    /// Stores a pack's objects under their own hashes. [`Checkpoints::check_received`] makes them durable.
    pub fn unpack(&mut self, pack: &str) -> Result<(), Error> {
        let read = || {
            let plain =
                zstd::bulk::decompress(&BASE64_STANDARD.decode(pack).ok()?, UNPACKED_BYTES_MAX)
                    .ok()?;
            postcard::from_bytes::<usize>(&plain)
                .ok()
                .filter(|count| *count <= OBJECTS_MAX)?;
            postcard::from_bytes::<Vec<ByteBuf>>(&plain).ok()
        };
        let objects = read().ok_or_else(|| Error::Untrusted {
            path: "a pack".into(),
            reason: "is damaged",
        })?;
        objects
            .iter()
            .try_for_each(|object| self.objects.put(object).map(drop))
    }
}
