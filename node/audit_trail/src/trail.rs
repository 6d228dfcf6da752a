//! Takes a node's records in, and forwards them to the replicated log exactly once.

use crate::spool::{Durability, Spool, SpoolWrite};
use crate::{Error, SinkConfig};
use aiex_audit::AuditRecord;
use aiex_coordinator::{MAX_ENTRY_BYTES, ShardId};
use aiex_journal::SessionStore;
use futures_util::future::OptionFuture;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError};
use std::time::Duration;
use tokio::sync::{Mutex, Notify};

/// How long records gather for one entry.
const GATHER: Duration = Duration::from_millis(500);
const UNWRITTEN_MAX: usize = 4_096;
const LINE_BYTES_USUAL: usize = 640;
/// Leaf, salt and seal of a record, at most.
const OVERHEAD_BYTES: usize = 256;
/// Must stay as it is: a file is cut into the same batches after a restart.
const BATCH_BYTES: usize = MAX_ENTRY_BYTES / 4;

/// `[audit]`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Older records lose their bodies; 0 keeps them for ever.
    pub retain_days: f64,
    /// What may wait on this node's disk for the cluster.
    pub spool_bytes_max: u64,
    /// Between two checkpoints of a growing log that go to the sinks.
    pub checkpoint_ms: u64,
    pub sink: Vec<SinkConfig>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            retain_days: 400.0,
            spool_bytes_max: 256 << 20,
            checkpoint_ms: 10_000,
            sink: Vec::new(),
        }
    }
}

/// A node's way into the audit log.
pub struct AuditTrail {
    journal: Arc<SessionStore>,
    node: String,
    spool: Spool,
    news: Notify,
    /// Those of [`AuditTrail::note_later`].
    unwritten: std::sync::Mutex<Vec<AuditRecord>>,
    forwarding: Mutex<()>,
}

impl AuditTrail {
    /// Opens the spool in `folder`. Blocks.
    pub fn open(
        config: &Config,
        folder: PathBuf,
        journal: Arc<SessionStore>,
        node: String,
    ) -> Result<Self, Error> {
        Ok(Self {
            spool: Spool::open(folder, config.spool_bytes_max)?,
            journal,
            node,
            news: Notify::new(),
            unwritten: std::sync::Mutex::default(),
            forwarding: Mutex::new(()),
        })
    }

    /// Records what must not happen without its record.
    pub fn record(
        &self,
        record: AuditRecord,
        durability: Durability,
    ) -> impl Future<Output = Result<(), Error>> + use<> {
        let written = self
            .is_on()
            .then(|| self.spool.write(self.announce([record], durability)));
        async { OptionFuture::from(written).await.unwrap_or(Ok(())) }
    }

    /// False while the cluster has no audit log: nothing is recorded then. Once true, it stays so.
    pub fn is_on(&self) -> bool {
        self.journal.is_audited()
    }

    /// Writes `record` as [`Durability::Written`], and does `work` before on the same thread: a caller that has to write
    /// another file too then waits for one thread. Only for a trail that [`is_on`](Self::is_on).
    pub fn record_after<W: FnOnce() + Send + 'static>(
        &self,
        work: W,
        record: AuditRecord,
    ) -> impl Future<Output = Result<(), Error>> + use<W> {
        self.spool.write(SpoolWrite {
            before: Some(Box::new(work)),
            ..self.announce([record], Durability::Written)
        })
    }

    /// Records what has happened already, or must work whatever the disk does. A failure is counted.
    pub fn note(&self, record: AuditRecord) {
        drop(self.record(record, Durability::Written));
    }

    /// As [`AuditTrail::note`], but with the next flush, which spares a busy path the writer's thread. A crash loses it.
    pub fn note_later(&self, record: AuditRecord) {
        let mut unwritten = self
            .unwritten
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if unwritten.len() < UNWRITTEN_MAX {
            unwritten.push(record);
            self.news.notify_one();
        } else {
            self.note(record);
        }
    }

    /// What waits for the cluster.
    pub fn spool_bytes(&self) -> u64 {
        self.spool.bytes()
    }

    /// Forwards as records come. Never ends by itself; cancel-safe.
    pub async fn forward(&self) {
        let mut was_failing = false;
        loop {
            let flushed = self.flush().await;
            match &flushed {
                Ok(()) => self.news.notified().await,
                Err(error) if !was_failing => {
                    tracing::info!(%error, "could not flush audit records to the cluster; they stay buffered on this node's disk");
                }
                Err(_) => {}
            }
            was_failing = flushed.is_err();
            tokio::time::sleep(GATHER).await;
        }
    }

    /// Commits everything that was recorded by now. Cancel-safe.
    pub async fn flush(&self) -> Result<(), Error> {
        let unwritten = std::mem::take(
            &mut *self
                .unwritten
                .lock()
                .unwrap_or_else(PoisonError::into_inner),
        );
        if !unwritten.is_empty() && self.is_on() {
            drop(
                self.spool
                    .write(self.announce(unwritten, Durability::Written)),
            );
        }
        let _turn = self.forwarding.lock().await;
        let (mut flushed, mut away) = (Ok(()), Vec::new());
        for file in self.spool.files(true).await? {
            let name = file.file_name().unwrap_or_default().display().to_string();
            let shard = self.journal.audit_shard(&name);
            // a shard without a quorum holds up only its own files
            if !away.contains(&shard)
                && let Err(error) = self.forward_file(&file, &name, shard).await
            {
                away.extend(matches!(error, Error::Log(_)).then_some(shard));
                flushed = Err(error);
            }
        }
        // counts what is left
        self.spool.files(false).await.and(flushed)
    }

    /// Encodes records as this node's, and tells the forwarder that there is news.
    fn announce(
        &self,
        records: impl IntoIterator<Item = AuditRecord>,
        durability: Durability,
    ) -> SpoolWrite {
        let (mut lines, mut count) = (Vec::with_capacity(LINE_BYTES_USUAL), 0);
        for mut record in records {
            record.node.clone_from(&self.node);
            // texts and numbers always encode
            let _ = serde_json::to_writer(&mut lines, &record);
            lines.push(b'\n');
            count += 1;
        }
        self.news.notify_one();
        SpoolWrite {
            lines,
            records: count,
            durability,
            before: None,
        }
    }

    async fn forward_file(&self, file: &Path, name: &str, shard: ShardId) -> Result<(), Error> {
        let text = tokio::fs::read(file).await?;
        let (mut batches, mut bytes): (Vec<Vec<&[u8]>>, _) = (Vec::new(), 0);
        for line in text
            .split(|byte| *byte == b'\n')
            .filter(|line| !line.is_empty())
        {
            batches.resize_with(bytes / BATCH_BYTES + 1, Vec::new);
            batches[bytes / BATCH_BYTES].push(line);
            bytes += line.len() + OVERHEAD_BYTES;
        }
        for (number, lines) in batches.into_iter().enumerate() {
            let torn = |error: &aiex_audit::Error| tracing::warn!(%error, "skipping a partly written line of this node's audit buffer file");
            let records: Vec<_> = lines
                .into_iter()
                .filter_map(|line| {
                    AuditRecord::encode_json(line, "-", rand::random())
                        .inspect_err(torn)
                        .ok()
                })
                .collect();
            self.journal
                .append_audit(shard, &format!("{name}.{number}"), &records)
                .await?;
        }
        Ok(tokio::fs::remove_file(file).await?)
    }
}
