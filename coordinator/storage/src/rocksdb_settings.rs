//! RocksDB settings of the log and the state: little memory, few log lines, and no background work while idle.

use rocksdb::{BlockBasedOptions, Cache, DBCompressionType, LogLevel, Options, WriteBufferManager};

/// Memory bounds of one node's databases, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RocksDbLimits {
    /// Block cache shared by all column families.
    pub block_cache_bytes: usize,
    /// All write buffers of the state database together.
    pub write_buffers_bytes: usize,
    /// One write buffer.
    pub write_buffer_bytes: usize,
    /// Live write-ahead files of the log; reaching it flushes the oldest.
    pub max_wal_bytes: u64,
}

impl Default for RocksDbLimits {
    fn default() -> Self {
        Self {
            block_cache_bytes: 32 << 20,
            write_buffers_bytes: 32 << 20,
            write_buffer_bytes: 4 << 20,
            max_wal_bytes: 64 << 20,
        }
    }
}

/// The cache and buffer budget that the databases of one node share.
pub(crate) struct RocksDbSettings {
    limits: RocksDbLimits,
    cache: Cache,
    buffers: WriteBufferManager,
}

const MAX_OPEN_FILES: i32 = 256;
const BACKGROUND_JOBS: i32 = 2;
const ARENA_BLOCK_BYTES: usize = 64 << 10;
const BLOCK_BYTES: usize = 16 << 10;
const BLOOM_BITS_PER_KEY: f64 = 10.0;
/// Flushed files from which on they are compacted.
const LOG_LEVEL_ZERO_FILES: i32 = 16;
const STATE_LEVEL_ZERO_FILES: i32 = 8;
/// A file is handed to the disk in pieces of this size: a sync of the log waits for whatever is ahead of it there.
const WRITE_BACK_BYTES: u64 = 512 << 10;
const KEPT_INFO_FILES: usize = 2;
const INFO_FILE_BYTES: usize = 1 << 20;

impl RocksDbSettings {
    pub(crate) fn new(limits: RocksDbLimits) -> Self {
        Self {
            limits,
            cache: Cache::new_lru_cache(limits.block_cache_bytes),
            buffers: WriteBufferManager::new_write_buffer_manager(
                limits.write_buffers_bytes,
                false,
            ),
        }
    }

    pub(crate) fn limits(&self) -> RocksDbLimits {
        self.limits
    }

    pub(crate) fn database_options(&self) -> Options {
        let mut options = Options::default();
        options.set_max_open_files(MAX_OPEN_FILES);
        options.set_max_background_jobs(BACKGROUND_JOBS);
        options.set_write_buffer_manager(&self.buffers);
        options.set_bytes_per_sync(WRITE_BACK_BYTES);
        options.set_log_level(LogLevel::Warn);
        options.set_keep_log_file_num(KEPT_INFO_FILES);
        options.set_max_log_file_size(INFO_FILE_BYTES);
        // Periodic statistics would wake an idle node.
        options.set_stats_dump_period_sec(0);
        options.set_stats_persist_period_sec(0);
        options
    }

    /// For the log. Most entries are purged soon after they were written, so compacting them early is work in vain.
    pub(crate) fn log_options(&self) -> Options {
        let mut options = self.family_options(BlockBasedOptions::default());
        options.set_level_zero_file_num_compaction_trigger(LOG_LEVEL_ZERO_FILES);
        options.set_level_zero_slowdown_writes_trigger(4 * LOG_LEVEL_ZERO_FILES);
        options.set_level_zero_stop_writes_trigger(6 * LOG_LEVEL_ZERO_FILES);
        options
    }

    /// For a replica. An append first looks for its request id, which is hardly ever there.
    pub(crate) fn state_options(&self) -> Options {
        let mut table = BlockBasedOptions::default();
        table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
        let mut options = self.family_options(table);
        options.set_level_zero_file_num_compaction_trigger(STATE_LEVEL_ZERO_FILES);
        options
    }

    fn family_options(&self, mut table: BlockBasedOptions) -> Options {
        table.set_block_size(BLOCK_BYTES);
        table.set_block_cache(&self.cache);
        table.set_cache_index_and_filter_blocks(true);
        let mut options = Options::default();
        options.set_block_based_table_factory(&table);
        options.set_write_buffer_size(self.limits.write_buffer_bytes);
        options.set_arena_block_size(ARENA_BLOCK_BYTES);
        // Nearly everything is sealed, and does not get smaller. Alike on all levels, so that files can move down as they are.
        options.set_compression_type(DBCompressionType::None);
        options
    }
}
