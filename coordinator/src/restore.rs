//! Restores a backup into a new cluster: fills the stores of its first node before any group starts.
//!
//! The whole file, and for an increment its whole chain, is checked before anything is written. An interrupted restore is
//! reported at the next start and never served.

mod chain;

use std::{
    collections::{BTreeMap, btree_map::Entry},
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
    backup::{BackupPart, FORMAT, INCREMENT_FORMAT},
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
const NO_BACKUP: &str = "it is not a cluster backup";

/// What to make the new cluster of.
#[derive(Clone, Debug)]
pub struct Restore {
    /// The backup; or an increment, beside the earlier files of its chain.
    pub file: PathBuf,
    /// The name of the keys that this node has; those of the backup must have the same.
    pub key: String,
    /// Where each key of the shards' machine goes when they are split.
    pub scope_of: ScopeOf,
}

/// The files of a [`Restore`], found sound.
#[derive(Clone)]
pub(crate) struct CheckedBackup {
    pub(crate) restore: Restore,
    pub(crate) shards: u16,
    /// The shards that had no quorum when it was taken.
    pub(crate) missing_shards: Vec<u16>,
    /// The whole backup, then its increments.
    files: Vec<PathBuf>,
    /// For each group the last of the files that has its whole state; those before it only add blobs.
    whole_in: BTreeMap<u16, usize>,
}

/// What a sound file says of itself.
struct FileSummary {
    shards: u16,
    key: String,
    previous: Option<[u8; 32]>,
    hash: [u8; 32],
    whole_groups: Vec<u16>,
    missing_shards: Vec<u16>,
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
    /// The highest in which it had a leader.
    term: u64,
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
        Ok(Self {
            group,
            parts,
            term: 0,
        })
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
            return Err(self.foreign("a part of the backup file is too long; copy it again"));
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
            None => Err(self.foreign("a part of the backup file is from an incompatible version")),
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
        io::ErrorKind::UnexpectedEof => "the file is truncated; copy it again".to_owned(),
        _ => error.to_string(),
    }
}

fn backup_error(file: &Path, reason: &dyn std::fmt::Display) -> Error {
    Error::Backup {
        reason: format!("{}: {reason}", file.display()),
    }
}

/// Reads all of `file`.
fn summarize(file: &Path) -> Result<FileSummary, Error> {
    let mut reader = BackupReader::open(file)?;
    let (first, _) = reader.next()?;
    let BackupPart::Cluster {
        format,
        shards,
        key,
        ..
    } = first
    else {
        return Err(backup_error(file, &NO_BACKUP));
    };
    if ![FORMAT, INCREMENT_FORMAT].contains(&format) {
        let reason = format!("it has format {format}, not {FORMAT} or {INCREMENT_FORMAT}");
        return Err(backup_error(file, &reason));
    }
    let (mut previous, mut whole_groups) = (None, Vec::new());
    let mut missing_shards = Vec::new();
    loop {
        match reader.next()?.0 {
            BackupPart::Previous { hash } => previous = Some(hash),
            BackupPart::Missing { group } => {
                missing_shards.push(group);
                tracing::warn!(
                    "the backup is incomplete: the sessions and audit records of shard {group} are not restored"
                );
            }
            BackupPart::Group { group } => whole_groups.push(group),
            BackupPart::End { hash } => {
                return Ok(FileSummary {
                    shards,
                    key,
                    previous,
                    hash,
                    whole_groups,
                    missing_shards,
                });
            }
            _ => {}
        }
    }
}

impl Restore {
    /// Checks the whole backup, with all files of its chain. Blocks.
    ///
    /// # Errors
    /// [`Error::Backup`] with the file that is missing or wrong.
    pub(crate) fn check(self) -> Result<CheckedBackup, Error> {
        let files = chain::files_upto(&self.file)?;
        let (mut whole_in, mut last) = (BTreeMap::new(), None::<FileSummary>);
        let mut missing_shards = Vec::new();
        for (nth, file) in files.iter().enumerate() {
            let sound = files[..nth].last().map(PathBuf::as_path);
            let summary = summarize(file).map_err(|error| chain::broken(error, sound))?;
            if summary.previous != last.map(|last| last.hash) {
                let reason = match sound {
                    Some(_) => {
                        "this incremental backup does not follow the previous backup file; copy both again"
                    }
                    None => {
                        "it is an incremental backup; restore its original file name and put it beside the earlier files of its chain"
                    }
                };
                return Err(chain::broken(backup_error(file, &reason), sound));
            }
            whole_in.extend(summary.whole_groups.iter().map(|group| (*group, nth)));
            missing_shards.extend_from_slice(&summary.missing_shards);
            last = Some(summary);
        }
        // What an earlier master key wrapped is replaced by then.
        let FileSummary { shards, key, .. } =
            last.ok_or_else(|| backup_error(&self.file, &NO_BACKUP))?;
        if key != self.key {
            let reason = format!(
                "its contents need the master key {key}, this node has {}",
                self.key
            );
            return Err(backup_error(&self.file, &reason));
        }
        Ok(CheckedBackup {
            restore: self,
            shards,
            missing_shards,
            files,
            whole_in,
        })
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
                "its shards cannot be split, as this release does not know records of the kind {kind}; start over in an empty data directory, with a newer release or the earlier node.planned_nodes"
            );
            backup_error(&self.file, &reason)
        })
    }
}

impl CheckedBackup {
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
        let mut imports = BTreeMap::new();
        for nth in 0..self.files.len() {
            self.import_file(nth, stores, split, &mut imports)?;
        }
        for import in imports.into_values() {
            // The parts inherit the term: their sessions know the epochs of the shard's owners.
            for (_, part) in import.parts {
                part.finish(node, address.to_owned(), import.term)?;
            }
        }
        Ok(())
    }

    fn import_file(
        &self,
        nth: usize,
        stores: &Stores,
        split: ShardSplit,
        imports: &mut BTreeMap<u16, GroupImport>,
    ) -> Result<(), Error> {
        let mut reader = BackupReader::open(&self.files[nth])?;
        let mut current = None;
        loop {
            let (part, value) = reader.next()?;
            let is_replaced = current.and_then(|group| self.whole_in.get(&group)) > Some(&nth);
            match (part, current.and_then(|group| imports.get(&group))) {
                (BackupPart::Group { group } | BackupPart::Changes { group }, _) => {
                    if let Entry::Vacant(place) = imports.entry(group) {
                        place.insert(GroupImport::begin(GroupId(group), split, stores)?);
                    }
                    current = Some(group);
                }
                (kind @ (BackupPart::Pairs | BackupPart::Removed), Some(import))
                    if !is_replaced =>
                {
                    let dealt = self
                        .restore
                        .deal(import.group, decode_chunk(&value)?, split)?;
                    for ((_, part), pairs) in import.parts.iter().zip(dealt) {
                        if kind == BackupPart::Pairs {
                            part.write(&pairs)?;
                        } else {
                            part.remove(pairs.into_iter().map(|(key, _)| key))?;
                        }
                    }
                }
                (BackupPart::Blob { hash }, Some(import)) => {
                    import.put_blob(&stores.blobs, BlobHash(hash), &value)?;
                }
                (BackupPart::Terms(terms), _) => {
                    for (group, import) in &mut *imports {
                        import.term = import.term.max(terms.get(group).copied().unwrap_or(0));
                    }
                }
                (BackupPart::End { .. }, _) => return Ok(()),
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peer_protocol::encode;

    fn framed(part: &BackupPart) -> Vec<u8> {
        let body = encode(part, &[]);
        [&(body.len() as u32).to_le_bytes()[..], &body[..]].concat()
    }

    #[test]
    fn a_checked_backup_names_the_shards_that_it_lacks() {
        let mut bytes = framed(&BackupPart::Cluster {
            format: FORMAT,
            cluster: [0; 16],
            shards: 2,
            key: String::new(),
        });
        bytes.extend(framed(&BackupPart::Group { group: 0 }));
        bytes.extend(framed(&BackupPart::Missing { group: 1 }));
        let hash = *blake3::hash(&bytes).as_bytes();
        bytes.extend(framed(&BackupPart::End { hash }));
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("part.backup");
        fs::write(&file, bytes).unwrap();
        let restore = Restore {
            file,
            key: String::new(),
            scope_of: |_| None,
        };
        assert_eq!(restore.check().unwrap().missing_shards, [1]);
    }
}
