//! What a node keeps on disk: one fsynced log for all groups, the state of each replica, blobs, and the disk's marker.
//!
//! Everything here blocks on the disk: call it from a blocking thread, except [`LogStore`]'s writes, which only queue.
//! Each store is a trait with a RocksDB and a simulated twin, and both pass one contract suite.

pub mod blobs;
mod clock;
pub mod data_dir;
mod error;
mod first_failure;
pub mod log;
pub mod metrics;
mod rocksdb_settings;
pub mod state;

pub use blobs::{BlobHash, BlobStore, DiskSpace, MAX_BLOB_BYTES, pack_blob, unpack_blob};
pub use data_dir::{DataDir, Marker};
pub use error::Error;
pub use first_failure::FailureListener;
pub use log::{EntryKind, GroupId, LogBounds, LogEntry, LogId, LogStore, Vote, WriteCallback};
pub use rocksdb_settings::RocksDbLimits;
pub use state::{EntrySpan, KeyValue, KeyValueReader, Replica, StateChange, StateStore};
