//! Restores a backup into a new cluster: fills the stores of its first node before any group starts.
//!
//! The whole file is checked before anything is written. An interrupted restore is reported at the next start and never
//! served.

use std::{
    fs::{self, File},
    io::{self, BufReader, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

use aiex_consensus::ReplicaImport;
use aiex_placement::{NodeId, ShardId};
use aiex_storage::{
    BlobHash, BlobStore, DataDir, GroupId, KeyValue, LogStore, StateStore, state::decode_chunk,
};
use bytes::Bytes;

use crate::{
    Error,
    backup::{BackupPart, FORMAT},
    group_factory::METADATA,
    metadata::TABLE,
    peer_protocol::decode,
    shard_split::{ScopeOf, ShardSplit},
};

/// This file is in the data directory while a restore fills it.
const UNFINISHED: &str = "RESTORING";
/// Largest part: the largest blob, and its head.
const MAX_PART_BYTES: usize = 72 << 20;

/// Said of a file that is something else.
const NO_BACKUP: &str = "it is no backup of a cluster";

/// What to make the new cluster of.
#[derive(Clone, Debug)]
pub struct Restore {
    /// The backup.
    pub file: PathBuf,
    /// The name of the keys that this node has; those of the backup must have the same.
    pub key: String,
    /// Where each key of the shards' machine goes when they are split.
    pub scope_of: ScopeOf,
}

/// The empty stores of a new node.
pub(crate) struct Stores {
    pub(crate) log: Arc<dyn LogStore>,
    pub(crate) state: Arc<dyn StateStore>,
    pub(crate) blobs: Arc<BlobStore>,
}

/// What one group of the backup is imported into: itself, and the parts that are split off it.
struct GroupImport {
    group: GroupId,
    parts: Vec<(GroupId, ReplicaImport)>,
}

impl GroupImport {
    fn begin(group: GroupId, split: ShardSplit, stores: &Stores) -> Result<Self, Error> {
        let shards = match group {
            METADATA => vec![ShardId(group.0)],
            _ => split.parts_of(ShardId(group.0)),
        };
        let mut parts = Vec::new();
        for part in shards.into_iter().map(|shard| GroupId(shard.0)) {
            let import = ReplicaImport::begin(part, Arc::clone(&stores.log), &*stores.state)?;
            parts.push((part, import));
        }
        Ok(Self { group, parts })
    }

    /// Which session a blob belongs to is sealed, so every part gets it, and the first collection sorts them out.
    fn put_blob(&self, blobs: &BlobStore, hash: BlobHash, packed: &[u8]) -> Result<(), Error> {
        blobs.put_packed(self.group, hash, packed)?;
        for (part, _) in &self.parts[1..] {
            blobs.share_as_old(self.group, hash, *part)?;
        }
        Ok(())
    }
}

/// Marks `directory` as being filled, before anything is in it: what a crash leaves is never taken for a cluster.
pub(crate) fn begin(directory: &Path) -> Result<(), Error> {
    let noted =
        fs::create_dir_all(directory).and_then(|()| fs::write(directory.join(UNFINISHED), b""));
    noted.map_err(|e| unfinished(directory, &e))
}

/// Removes the mark, durably: a cluster that serves must not have it. Not before the first table is committed, which alone
/// says for how many shards the data was laid out.
pub(crate) fn end(directory: &Path) -> Result<(), Error> {
    let removed = fs::remove_file(directory.join(UNFINISHED))
        .and_then(|()| File::open(directory)?.sync_all());
    removed.map_err(|e| unfinished(directory, &e))
}

fn unfinished(directory: &Path, error: &io::Error) -> Error {
    Error::Storage {
        reason: format!("{}: {error}", directory.join(UNFINISHED).display()),
    }
}

/// Returns true if a restore into `directory` was interrupted.
pub(crate) fn is_unfinished(directory: &Path) -> bool {
    directory.join(UNFINISHED).exists()
}

/// Returns true if `directory` holds a cluster, which no backup replaces.
pub fn holds_cluster(directory: &Path) -> bool {
    DataDir::is_marked(directory) && !is_unfinished(directory)
}

/// Reads parts and hashes what it read.
struct BackupReader {
    file: BufReader<File>,
    path: PathBuf,
    hasher: blake3::Hasher,
    is_begun: bool,
}

impl BackupReader {
    fn open(path: &Path) -> Result<Self, Error> {
        let file = File::open(path).map_err(|e| backup_error(path, &e))?;
        Ok(Self {
            file: BufReader::new(file),
            path: path.to_owned(),
            hasher: blake3::Hasher::new(),
            is_begun: false,
        })
    }

    /// Returns the next part; the last one only if the hash in it is that of all before.
    fn next(&mut self) -> Result<(BackupPart, Bytes), Error> {
        let part = self
            .read()
            .map_err(|reason| backup_error(&self.path, &reason));
        self.is_begun = true;
        part
    }

    fn read(&mut self) -> Result<(BackupPart, Bytes), String> {
        let before = *self.hasher.finalize().as_bytes();
        let mut length = [0; 4];
        self.file
            .read_exact(&mut length)
            .map_err(|e| read_error(&e))?;
        let size = u32::from_le_bytes(length) as usize;
        if size > MAX_PART_BYTES {
            return Err(self.foreign("a part is too long; copy it again"));
        }
        let mut body = vec![0; size];
        self.file
            .read_exact(&mut body)
            .map_err(|e| read_error(&e))?;
        self.hasher.update(&length);
        self.hasher.update(&body);
        match decode::<BackupPart>(&body.into()) {
            Some((BackupPart::End { hash }, _)) if hash != before => {
                Err("its content does not match its hash; copy it again".to_owned())
            }
            Some(part) => Ok(part),
            None => Err(self.foreign("a part is of another version")),
        }
    }

    /// What does not even begin like a backup is none.
    fn foreign(&self, otherwise: &str) -> String {
        match self.is_begun {
            true => otherwise.to_owned(),
            false => NO_BACKUP.to_owned(),
        }
    }
}

fn read_error(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => "the file ends too early; copy it again".to_owned(),
        _ => error.to_string(),
    }
}

fn backup_error(file: &Path, reason: &dyn std::fmt::Display) -> Error {
    Error::Backup {
        reason: format!("{}: {reason}", file.display()),
    }
}

impl Restore {
    /// Checks the whole backup and returns how many shards it has. Blocks.
    ///
    /// # Errors
    /// [`Error::Backup`] with what is wrong with it.
    pub(crate) fn check(&self) -> Result<u16, Error> {
        let mut reader = BackupReader::open(&self.file)?;
        let (first, _) = reader.next()?;
        let BackupPart::Cluster {
            format,
            shards,
            key,
            ..
        } = first
        else {
            return Err(backup_error(&self.file, &NO_BACKUP));
        };
        if format != FORMAT {
            let reason = format!("it has format {format}, not {FORMAT}");
            return Err(backup_error(&self.file, &reason));
        }
        if key != self.key {
            let reason = format!(
                "its contents need the master key {key}, this node has {}",
                self.key
            );
            return Err(backup_error(&self.file, &reason));
        }
        while !matches!(reader.next()?, (BackupPart::End { .. }, _)) {}
        Ok(shards)
    }

    /// Fills `stores`, whose only node is `node` at `address`. Blocks.
    ///
    /// # Errors
    /// [`Error::Backup`], or [`Error::Storage`] when the disk fails or is full.
    pub(crate) fn import_into(
        &self,
        stores: &Stores,
        split: ShardSplit,
        node: NodeId,
        address: &str,
    ) -> Result<(), Error> {
        let mut reader = BackupReader::open(&self.file)?;
        let mut imports: Vec<GroupImport> = Vec::new();
        loop {
            let (part, value) = reader.next()?;
            match (part, imports.last()) {
                (BackupPart::Group { group }, _) => {
                    imports.push(GroupImport::begin(GroupId(group), split, stores)?);
                }
                (BackupPart::Pairs, Some(import)) => {
                    let dealt = self.deal(import.group, decode_chunk(&value)?, split)?;
                    for ((_, part), pairs) in import.parts.iter().zip(dealt) {
                        part.write(&pairs)?;
                    }
                }
                (BackupPart::Blob { hash }, Some(import)) => {
                    import.put_blob(&stores.blobs, BlobHash(hash), &value)?;
                }
                (BackupPart::Terms(terms), _) => {
                    for import in imports.drain(..) {
                        // The parts inherit it: their sessions know the epochs of the shard's owners.
                        let term = terms.get(&import.group.0).copied().unwrap_or_default();
                        for (_, part) in import.parts {
                            part.finish(node, address.to_owned(), term)?;
                        }
                    }
                }
                (BackupPart::End { .. }, _) => return Ok(()),
                _ => {}
            }
        }
    }

    /// Returns what each part of `group` gets of `pairs`.
    fn deal(
        &self,
        group: GroupId,
        mut pairs: Vec<KeyValue>,
        split: ShardSplit,
    ) -> Result<Vec<Vec<KeyValue>>, Error> {
        if group == METADATA {
            // The new cluster places its shards anew.
            pairs.retain(|(key, _)| key != TABLE);
            return Ok(vec![pairs]);
        }
        split.deal(pairs, self.scope_of).map_err(|key| {
            let kind = key[..key.len().min(2)].escape_ascii();
            let reason = format!(
                "its shards cannot be split, as this release does not know records of the kind {kind}; begin again in an empty data directory, with a newer release or the earlier node.planned_nodes"
            );
            backup_error(&self.file, &reason)
        })
    }
}
