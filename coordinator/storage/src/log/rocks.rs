//! The log's backend in RocksDB: a column family for entries, one for meta, and the only synced write-ahead file of a node.

use std::{path::Path, sync::Arc};

use rocksdb::{
    BoundColumnFamily, ColumnFamilyDescriptor, DBRecoveryMode, DBWithThreadMode, Direction,
    IteratorMode, MultiThreaded, WriteBatch, WriteOptions,
};

use super::{Keyspace, LogBackend, MultiGroupLog, WriteOp, backend::Visit};
use crate::{Error, data_dir::DirectoryLock, rocksdb_settings::RocksDbSettings};

/// The log store of a node.
pub type RocksLog = MultiGroupLog<RocksBackend>;

/// A RocksDB under the log.
pub struct RocksBackend {
    db: DBWithThreadMode<MultiThreaded>,
    // Declared, and so dropped, after the database.
    _directory_lock: Arc<DirectoryLock>,
}

const ENTRIES: &str = "raft";
const META: &str = "meta";

impl RocksBackend {
    /// Opens the database at `path`; makes it only if `create`.
    pub(crate) fn open(
        path: &Path,
        settings: &RocksDbSettings,
        create: bool,
        directory_lock: Arc<DirectoryLock>,
    ) -> Result<Self, Error> {
        let mut options = settings.database_options();
        options.create_if_missing(create);
        options.create_missing_column_families(create);
        // A torn tail is cut here; [`DurableRound`](super::DurableRound) tells whether acknowledged rounds were in it.
        options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
        options.set_manual_wal_flush(true);
        options.set_max_total_wal_size(settings.limits().max_wal_bytes);
        let families =
            [ENTRIES, META].map(|name| ColumnFamilyDescriptor::new(name, settings.log_options()));
        let db =
            DBWithThreadMode::open_cf_descriptors(&options, path, families).map_err(|error| {
                // A database that should be there and is not has lost everything it acknowledged.
                match Error::from(error) {
                    Error::Io(text) if !create && text.contains("does not exist") => {
                        Error::Quarantined {
                            reason: format!("the Raft log is missing ({text})"),
                        }
                    }
                    other => other,
                }
            })?;
        Ok(Self {
            db,
            _directory_lock: directory_lock,
        })
    }

    fn family(&self, space: Keyspace) -> Result<Arc<BoundColumnFamily<'_>>, Error> {
        let name = match space {
            Keyspace::Entries => ENTRIES,
            Keyspace::Meta => META,
        };
        self.db.cf_handle(name).ok_or_else(|| {
            Error::Io(format!(
                "the Raft log's RocksDB database has no column family {name}"
            ))
        })
    }
}

impl LogBackend for RocksBackend {
    fn write(&self, batch: &[WriteOp]) -> Result<(), Error> {
        let (entries, meta) = (
            self.family(Keyspace::Entries)?,
            self.family(Keyspace::Meta)?,
        );
        let family = |space: &Keyspace| {
            if *space == Keyspace::Entries {
                &entries
            } else {
                &meta
            }
        };
        let mut writes = WriteBatch::default();
        for change in batch {
            match change {
                WriteOp::Put(space, key, value) => writes.put_cf(family(space), key, value),
                WriteOp::DeleteRange(space, from, to) => {
                    writes.delete_range_cf(family(space), from, to);
                }
            }
        }
        Ok(self.db.write_opt(writes, &WriteOptions::default())?)
    }

    fn sync(&self) -> Result<(), Error> {
        Ok(self.db.flush_wal(true)?)
    }

    fn get(&self, space: Keyspace, key: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.db.get_cf(&self.family(space)?, key)?)
    }

    fn scan(
        &self,
        space: Keyspace,
        from: &[u8],
        to: &[u8],
        visit: &mut Visit<'_>,
    ) -> Result<(), Error> {
        let mut options = rocksdb::ReadOptions::default();
        options.set_iterate_upper_bound(to.to_vec());
        let family = self.family(space)?;
        for pair in self.db.iterator_cf_opt(
            &family,
            options,
            IteratorMode::From(from, Direction::Forward),
        ) {
            let (key, value) = pair?;
            if !visit(&key, &value)? {
                break;
            }
        }
        Ok(())
    }
}
