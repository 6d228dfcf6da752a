//! The cluster side on real disks: everything here is RocksDB, consensus and fsync.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    reason = "a test may stop at the first surprise"
)]

mod backup;
mod cluster;
mod counter;
mod disk_full;
mod incremental_backup;
mod kill;
mod lost_files;
mod node_process;
mod one_node;
mod quota;
mod refusals;
mod shutdown;
