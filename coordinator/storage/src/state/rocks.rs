//! Replicas in RocksDB: one column family for each generation, its write-ahead file off.
//!
//! The default column family records which generation of a group counts; only these records are synced.

mod change_log;

use std::{
    path::Path,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use rocksdb::{
    BoundColumnFamily, ColumnFamilyDescriptor, DBIteratorWithThreadMode, DBWithThreadMode,
    Direction, IteratorMode, MultiThreaded, Options, ReadOptions, SnapshotWithThreadMode,
    WriteBatch, WriteOptions,
};

use super::{
    EntrySpan, KeyValue, KeyValueReader, Replica, StateChange, StateStore,
    generations::{Generations, decode_record, family_name, record_key, split_family_name},
    page_of,
};
use crate::{
    Error, FailureListener, GroupId,
    data_dir::{Damage, DirectoryLock},
    rocksdb_settings::RocksDbSettings,
};

type RocksDb = DBWithThreadMode<MultiThreaded>;

struct SharedDatabase {
    db: RocksDb,
    damage: Damage,
    // Declared, and so dropped, after the database.
    _directory_lock: Arc<DirectoryLock>,
}

/// The state database of a node.
pub struct RocksState {
    shared: Arc<SharedDatabase>,
    family_options: Options,
    // Held while column families are made and dropped, so that two callers cannot do it at once.
    generations: Mutex<Generations>,
}

/// Key of the applied position; every key of the machine begins with [`MACHINE`].
const APPLIED_STATE: [u8; 1] = [0];
const MACHINE: u8 = 1;

impl RocksState {
    /// Opens the database at `path` with the replicas it holds; makes it when it is not there.
    pub(crate) fn open(
        path: &Path,
        settings: &RocksDbSettings,
        damage: Damage,
        directory_lock: Arc<DirectoryLock>,
    ) -> Result<Self, Error> {
        let mut options = settings.database_options();
        options.create_if_missing(true);
        let exists = path.join("CURRENT").exists();
        let mut names = if exists {
            RocksDb::list_cf(&options, path)?
        } else {
            Vec::new()
        };
        if !names.iter().any(|n| n == "default") {
            names.push("default".to_owned());
        }
        let mut generations = Generations::default();
        for (group, generation) in names.iter().filter_map(|name| split_family_name(name)) {
            generations.made(group, generation);
        }
        let families = names
            .into_iter()
            .map(|name| ColumnFamilyDescriptor::new(name, settings.state_options()));
        let db = RocksDb::open_cf_descriptors(&options, path, families)?;
        for record in db.iterator(IteratorMode::Start) {
            let (key, value) = record?;
            let (group, generation) = decode_record(&key, &value)?;
            generations.adopted(group, generation);
        }
        let state = Self {
            shared: Arc::new(SharedDatabase {
                db,
                damage,
                _directory_lock: directory_lock,
            }),
            family_options: settings.state_options(),
            generations: Mutex::new(generations),
        };
        // What an interrupted transfer left, or an adoption did not get to drop.
        let mut generations = state.generations();
        for group in generations.groups() {
            state.drop_leftovers(group, u32::MAX, &mut generations)?;
        }
        drop(generations);
        Ok(state)
    }

    fn generations(&self) -> MutexGuard<'_, Generations> {
        self.generations
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// A replica that only answers errors when its generation is not there.
    fn handle(&self, group: GroupId, generation: u32) -> RocksReplica {
        RocksReplica {
            shared: Arc::clone(&self.shared),
            name: family_name(group, generation),
            change_log_end: Mutex::default(),
        }
    }

    /// Records durably that `generation` counts.
    fn record(&self, group: GroupId, generation: u32) -> Result<(), Error> {
        let mut options = WriteOptions::default();
        options.set_sync(true);
        let value = generation.to_be_bytes();
        self.shared
            .check(self.shared.db.put_opt(record_key(group), value, &options))
    }

    fn drop_leftovers(
        &self,
        group: GroupId,
        last: u32,
        generations: &mut Generations,
    ) -> Result<(), Error> {
        for generation in generations.leftovers(group, last) {
            self.shared
                .check(self.shared.db.drop_cf(&family_name(group, generation)))?;
            generations.removed(group, generation);
        }
        Ok(())
    }
}

impl StateStore for RocksState {
    fn current(&self, group: GroupId) -> u32 {
        self.generations().current(group)
    }

    fn contains(&self, group: GroupId) -> bool {
        let generations = self.generations();
        generations.contains(group, generations.current(group))
    }

    fn adopt(&self, group: GroupId, generation: u32) -> Result<(), Error> {
        self.handle(group, generation).flush()?;
        let mut generations = self.generations();
        self.record(group, generation)?;
        generations.adopted(group, generation);
        if let Err(error) = self.drop_leftovers(group, generation, &mut generations) {
            tracing::warn!(%group, %error, "could not drop a replaced replica's data; the next start drops it");
        }
        Ok(())
    }

    fn replica(&self, group: GroupId, generation: u32) -> Result<Arc<dyn Replica>, Error> {
        let replica = self.handle(group, generation);
        let mut generations = self.generations();
        if !generations.contains(group, generation) {
            let options = &self.family_options;
            self.shared
                .check(self.shared.db.create_cf(&replica.name, options))?;
            generations.made(group, generation);
        }
        Ok(Arc::new(replica))
    }

    fn remove(&self, group: GroupId, generation: u32) -> Result<(), Error> {
        let mut generations = self.generations();
        if generations.contains(group, generation) {
            self.shared
                .check(self.shared.db.drop_cf(&family_name(group, generation)))?;
            generations.removed(group, generation);
        }
        Ok(())
    }

    fn on_damage(&self, listener: FailureListener) {
        self.shared.damage.first_failure.on_failure(listener);
    }
}

struct RocksReplica {
    shared: Arc<SharedDatabase>,
    name: String,
    /// Where the next record of the change log goes; read from the disk before the first.
    change_log_end: Mutex<Option<u64>>,
}

impl RocksReplica {
    fn family(&self) -> Result<Arc<BoundColumnFamily<'_>>, Error> {
        self.shared
            .db
            .cf_handle(&self.name)
            .ok_or_else(|| Error::Io(format!("replica {} was removed", self.name)))
    }
}

fn machine_key(key: &[u8]) -> Vec<u8> {
    let mut full = Vec::with_capacity(key.len() + 1);
    full.push(MACHINE);
    full.extend_from_slice(key);
    full
}

/// The first key after all those that begin with `prefix`; none when there is no such key.
fn end_of(prefix: &[u8]) -> Option<Vec<u8>> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return Some(end);
        }
    }
    None
}

/// Bounds and start of a scan over the machine's keys.
fn scan_options(prefix: &[u8], from: &[u8]) -> (ReadOptions, Vec<u8>) {
    let prefix = machine_key(prefix);
    let mut options = ReadOptions::default();
    if let Some(end) = end_of(&prefix) {
        options.set_iterate_upper_bound(end);
    }
    (options, prefix.max(machine_key(from)))
}

impl SharedDatabase {
    /// See [`Damage::check`].
    fn check<T>(&self, result: Result<T, rocksdb::Error>) -> Result<T, Error> {
        self.damage.check(result)
    }

    fn write_unlogged(&self, batch: WriteBatch) -> Result<(), Error> {
        let mut options = WriteOptions::default();
        options.disable_wal(true);
        self.check(self.db.write_opt(batch, &options))
    }

    fn machine_pairs(
        &self,
        pairs: DBIteratorWithThreadMode<'_, RocksDb>,
    ) -> impl Iterator<Item = Result<KeyValue, Error>> {
        pairs.map(|pair| self.check(pair.map(|(k, v)| (k[1..].to_vec(), v.into_vec()))))
    }
}

impl KeyValueReader for RocksReplica {
    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error> {
        self.shared
            .check(self.shared.db.get_cf(&self.family()?, APPLIED_STATE))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let found = self.shared.db.get_cf(&self.family()?, machine_key(key));
        self.shared.check(found)
    }

    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error> {
        let (options, start) = scan_options(prefix, from);
        let mode = IteratorMode::From(&start, Direction::Forward);
        let family = self.family()?;
        let pairs = self.shared.db.iterator_cf_opt(&family, options, mode);
        self.shared.machine_pairs(pairs).take(limit).collect()
    }

    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error> {
        let (mut options, start) = scan_options(b"", from);
        // a scan of the whole state reads each block once
        options.fill_cache(false);
        let mode = IteratorMode::From(&start, Direction::Forward);
        let family = self.family()?;
        let pairs = self.shared.db.iterator_cf_opt(&family, options, mode);
        page_of(self.shared.machine_pairs(pairs), max_bytes)
    }
}

/// Returns a batch that makes `changes` and moves the applied position.
fn batch_of(
    family: &Arc<BoundColumnFamily<'_>>,
    changes: &[StateChange],
    applied_state: &[u8],
) -> WriteBatch {
    let mut batch = WriteBatch::default();
    for change in changes {
        match change {
            StateChange::Put(key, value) => batch.put_cf(family, machine_key(key), value),
            StateChange::Delete(key) => batch.delete_cf(family, machine_key(key)),
        }
    }
    batch.put_cf(family, APPLIED_STATE, applied_state);
    batch
}

impl Replica for RocksReplica {
    fn write(&self, changes: &[StateChange], applied_state: &[u8]) -> Result<(), Error> {
        let batch = batch_of(&self.family()?, changes, applied_state);
        self.shared.write_unlogged(batch)
    }

    fn apply(
        &self,
        entries: EntrySpan,
        changes: &[StateChange],
        applied_state: &[u8],
    ) -> Result<(), Error> {
        let family = self.family()?;
        let mut end = self
            .change_log_end
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let offset = match *end {
            Some(offset) => offset,
            None => {
                let (db, options) = (&self.shared.db, change_log::read_options());
                let last = db
                    .iterator_cf_opt(&family, options, IteratorMode::End)
                    .next();
                let last = self.shared.check(last.transpose())?;
                last.map_or(0, |(key, record)| change_log::end_of(&key, &record))
            }
        };
        let mut batch = batch_of(&family, changes, applied_state);
        let next = change_log::append(&mut batch, &family, offset, entries, changes);
        self.shared.write_unlogged(batch)?;
        *end = Some(next);
        Ok(())
    }

    // With the applied position in each, all files would overlap, and be compacted again and again instead of moved.
    fn fill(&self, pairs: &[KeyValue]) -> Result<(), Error> {
        let (family, mut batch) = (self.family()?, WriteBatch::default());
        for (key, value) in pairs {
            batch.put_cf(&family, machine_key(key), value);
        }
        self.shared.write_unlogged(batch)
    }

    fn flush(&self) -> Result<(), Error> {
        self.shared.check(self.shared.db.flush_cf(&self.family()?))
    }

    fn view(&self) -> Box<dyn KeyValueReader + '_> {
        Box::new(SnapshotReader {
            snapshot: self.shared.db.snapshot(),
            replica: self,
        })
    }
}

struct SnapshotReader<'a> {
    snapshot: SnapshotWithThreadMode<'a, RocksDb>,
    replica: &'a RocksReplica,
}

impl KeyValueReader for SnapshotReader<'_> {
    fn applied_state(&self) -> Result<Option<Vec<u8>>, Error> {
        let found = self.snapshot.get_cf(&self.replica.family()?, APPLIED_STATE);
        self.replica.shared.check(found)
    }

    fn changed_keys(&self, entries: EntrySpan) -> Result<Option<Vec<Vec<u8>>>, Error> {
        let (family, options) = (self.replica.family()?, change_log::read_options());
        let records = self
            .snapshot
            .iterator_cf_opt(&family, options, IteratorMode::End);
        let records = records.map(|record| self.replica.shared.check(record));
        change_log::keys_of(entries, records.map(|record| Ok(record?.1)))
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        let family = self.replica.family()?;
        let found = self.snapshot.get_cf(&family, machine_key(key));
        self.replica.shared.check(found)
    }

    fn scan(&self, prefix: &[u8], from: &[u8], limit: usize) -> Result<Vec<KeyValue>, Error> {
        let (options, start) = scan_options(prefix, from);
        let mode = IteratorMode::From(&start, Direction::Forward);
        let family = self.replica.family()?;
        let pairs = self.snapshot.iterator_cf_opt(&family, options, mode);
        self.replica
            .shared
            .machine_pairs(pairs)
            .take(limit)
            .collect()
    }

    fn page(&self, from: &[u8], max_bytes: usize) -> Result<Vec<KeyValue>, Error> {
        let (mut options, start) = scan_options(b"", from);
        // a scan of the whole state reads each block once
        options.fill_cache(false);
        let mode = IteratorMode::From(&start, Direction::Forward);
        let family = self.replica.family()?;
        let pairs = self.snapshot.iterator_cf_opt(&family, options, mode);
        page_of(self.replica.shared.machine_pairs(pairs), max_bytes)
    }
}

#[cfg(test)]
mod tests;
