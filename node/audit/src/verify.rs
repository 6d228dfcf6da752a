//! Verifies an export: every signature, hash and record, and that each missing record was destroyed by right.

use crate::error::{Error, require};
use crate::tiles::{DESTROYED, read_leaves, tile_name};
use crate::{
    ERASED, EXPIRED, Frontier, Leaf, RecordId, SignedHead, TILE_WIDTH, TileWriter, TreeHead,
    TrustedKeys, digest, leaf_hash,
};
use std::collections::BTreeMap;

/// What an export is held against.
pub struct Verifier<'a> {
    pub keys: &'a TrustedKeys,
    /// Nodes that must have cosigned each checkpoint.
    pub cosigners: usize,
    /// Checkpoints that were kept elsewhere; the export must continue each. Only they show a second history.
    pub earlier: &'a [TreeHead],
    /// Reads a file by its path within the export.
    pub read: &'a dyn Fn(&str) -> Result<Vec<u8>, String>,
}

/// A record as it is met. It counts only when the verification has ended well.
#[derive(Debug, Clone, Copy)]
pub struct VerifiedRecord<'a> {
    pub id: RecordId,
    pub leaf: &'a str,
    pub body: Option<&'a [u8]>,
}

/// A sound export.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Verified {
    pub checkpoints: Vec<SignedHead>,
    pub records: u64,
    /// Of those, erased with their session or expired.
    pub destroyed: u64,
}

impl Verifier<'_> {
    /// Walks every log, with one tile in memory.
    pub fn verify(&self, mut visit: impl FnMut(VerifiedRecord<'_>)) -> Result<Verified, Error> {
        let (mut verified, mut missing) = (Verified::default(), MissingBodies::default());
        let logs = self.checkpoint(0)?.head.logs;
        if let Some(kept) = self.earlier.iter().find(|it| it.log >= logs && it.size > 0) {
            return Err(Error(format!(
                "audit log {} of a saved checkpoint is missing: it was left out, or the export is older than the checkpoint",
                kept.log
            )));
        }
        for log in 0..logs.max(1) {
            let signed = self.checkpoint(log)?;
            // A split adds logs under the same key; a checkpoint from before it must not hide them.
            require(
                signed.head.logs == logs,
                "this checkpoint reports a different number of audit logs than the first one",
            )
            .map_err(|error| error.at(&format!("{log}/checkpoint")))?;
            self.walk(&signed.head, &mut missing, &mut |record| {
                verified.records += 1;
                verified.destroyed += u64::from(record.body.is_none());
                visit(record);
            })?;
            verified.checkpoints.push(signed);
        }
        missing.finish().map(|()| verified)
    }

    /// Checks the signatures of one log.
    pub fn checkpoint(&self, log: u32) -> Result<SignedHead, Error> {
        let note = self.file(log, "checkpoint")?;
        let opened = || {
            let signed =
                SignedHead::open(&String::from_utf8_lossy(&note), self.keys, self.cosigners)?;
            require(
                signed.head.log == log,
                "the checkpoint belongs to another audit log",
            )
            .map(|()| signed)
        };
        opened().map_err(|error| error.at(&format!("{log}/checkpoint")))
    }

    fn walk(
        &self,
        head: &TreeHead,
        missing: &mut MissingBodies,
        visit: &mut dyn FnMut(VerifiedRecord<'_>),
    ) -> Result<(), Error> {
        let log = head.log;
        let mut earlier: Vec<_> = self
            .earlier
            .iter()
            .filter(|it| it.log == log && it.size > 0)
            .collect();
        earlier.sort_by_key(|it| std::cmp::Reverse(it.size));
        let (mut tree, mut hashes) = (Frontier::default(), TileWriter::default());
        while tree.size() < head.size {
            let width = TILE_WIDTH.min(head.size - tree.size());
            let name = tile_name(tree.size() / TILE_WIDTH, width);
            let (leaves, bodies) = (
                self.file(log, &format!("tile/entries/{name}"))?,
                self.file(log, &format!("records/{name}"))?,
            );
            let leaves = read_leaves(&leaves).unwrap_or_default();
            let mut bodies: Vec<_> = bodies.split(|byte| *byte == b'\n').collect();
            if bodies.pop() != Some(b"") || [leaves.len(), bodies.len()] != [width as usize; 2] {
                return Err(Error(format!(
                    "audit log {log}: the export file {name} is damaged: it should contain {width} records"
                )));
            }
            for (leaf, body) in leaves.into_iter().zip(bodies) {
                let id = RecordId {
                    log,
                    index: tree.size(),
                };
                let record = VerifiedRecord {
                    id,
                    leaf,
                    body: (body != DESTROYED).then_some(body),
                };
                missing
                    .check(record)
                    .map_err(|error| error.at(&format!("record {id}")))?;
                let hash = leaf_hash(leaf);
                tree.push(hash);
                self.compare(log, hashes.push(hash))?;
                while let Some(kept) = earlier.pop_if(|kept| kept.size == tree.size()) {
                    if kept.root != tree.root() {
                        return Err(Error(format!(
                            "audit log {log} has two histories: its first {} records do not match a saved checkpoint",
                            kept.size
                        )));
                    }
                }
                visit(record);
            }
        }
        if tree.root() != head.root {
            return Err(Error(format!(
                "audit log {log}: its records do not match the signed checkpoint"
            )));
        }
        if let Some(longer) = earlier.first() {
            return Err(Error(format!(
                "audit log {log} has {} records, a saved checkpoint {}: it was truncated, or the export is older than the checkpoint",
                head.size, longer.size
            )));
        }
        self.compare(log, hashes.finish())
    }

    fn compare(&self, log: u32, tiles: Vec<(String, Vec<u8>)>) -> Result<(), Error> {
        for (path, expected) in tiles {
            if self.file(log, &path)? != expected {
                return Err(Error(format!(
                    "{log}/{path}: its hashes do not match the records"
                )));
            }
        }
        Ok(())
    }

    fn file(&self, log: u32, path: &str) -> Result<Vec<u8>, Error> {
        let path = format!("{log}/{path}");
        (self.read)(&path).map_err(|reason| Error(reason).at(&path))
    }
}

/// By subject and log, the newest record whose body is missing and that no tombstone has accounted for yet.
///
/// An expiry counts in its own log. An erasure counts in the logs before too: a split moves a session to a later one.
#[derive(Default)]
struct MissingBodies(BTreeMap<(String, u32), (i64, RecordId)>);

impl MissingBodies {
    fn check(&mut self, record: VerifiedRecord<'_>) -> Result<(), Error> {
        let leaf = Leaf::parse(record.leaf)
            .ok_or_else(|| Error::new("its leaf was changed in the audit log's Merkle tree"))?;
        let Some(body) = record.body else {
            let this = (leaf.at_unix_ms, record.id);
            let place = (leaf.subject.to_owned(), record.id.log);
            let newest = self.0.entry(place).or_insert(this);
            *newest = this.max(*newest);
            return require(!leaf.is_tombstone(), "it was removed");
        };
        match (leaf.action, leaf.subject.parse::<i64>()) {
            (ERASED, _) => self.0.retain(|(subject, _), _| subject != leaf.subject),
            (EXPIRED, Ok(before)) => self
                .0
                .retain(|(_, log), (at, _)| *log != record.id.log || *at >= before),
            _ => {}
        }
        require(digest(body) == leaf.digest, "it was changed")
    }

    fn finish(self) -> Result<(), Error> {
        match self.0.values().next() {
            Some((_, id)) => Err(Error(format!(
                "audit record {id}: it was removed, and no erasure or expiry accounts for that"
            ))),
            None => Ok(()),
        }
    }
}
