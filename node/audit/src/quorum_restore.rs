//! The record of a quorum restore, which shortens the logs of some shards, and the checkpoints that it accounts for.
//!
//! The record is in log 0, which never goes back. It explains a conflict with an earlier checkpoint, but it does not prove
//! that nothing was hidden, so an auditor has to accept each one.

use crate::{AuditRecord, Leaf, RecordId, SignedHead, VerifiedRecord};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The action of the record.
pub const QUORUM_RESTORE: &str = "cluster.quorum_restore";

/// What a quorum restore keeps of one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShortenedLog {
    pub log: u32,
    /// How many records the surviving replica has; 0 if it did not say.
    pub records_kept: u64,
}

/// A quorum restore, as the audit log tells it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QuorumRestore {
    pub id: RecordId,
    pub at_unix_ms: i64,
    pub user: String,
    pub logs: Vec<ShortenedLog>,
}

impl QuorumRestore {
    /// Makes the record. `by` says who restores the quorum and when.
    pub fn record(by: AuditRecord, logs: &[ShortenedLog]) -> AuditRecord {
        let mut record = AuditRecord {
            action: QUORUM_RESTORE.to_owned(),
            // It is written first, so that no log is shortened without it.
            outcome: "intended".to_owned(),
            ..by
        };
        record.add(json!({"logs": logs}));
        record
    }

    /// Returns `None` for any other record.
    pub fn read(found: VerifiedRecord<'_>) -> Option<Self> {
        if found.id.log != 0 || Leaf::parse(found.leaf)?.action != QUORUM_RESTORE {
            return None;
        }
        let mut record = AuditRecord::decode(found.body?).ok()?;
        Some(Self {
            id: found.id,
            at_unix_ms: record.at_unix_ms,
            user: record.user,
            logs: serde_json::from_value(record.details.remove("logs")?).ok()?,
        })
    }

    /// Returns how many of the records under `checkpoint` this restore took back; `None` if it took back none.
    ///
    /// A checkpoint that a known node cosigned after the restore is of the new history, which must not change again.
    pub fn records_lost_of(&self, checkpoint: &SignedHead) -> Option<u64> {
        let restored_unix_s = self.at_unix_ms.unsigned_abs() / 1000;
        let mut cosigned = checkpoint.cosigned_unix_s.iter();
        if cosigned.any(|unix_s| *unix_s >= restored_unix_s) {
            return None;
        }

        let head = &checkpoint.head;
        let shortened = self.logs.iter().find(|kept| kept.log == head.log)?;
        let lost = head.size.saturating_sub(shortened.records_kept);
        (lost > 0).then_some(lost)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::TreeHead;

    #[test]
    fn a_restore_accounts_only_for_earlier_checkpoints_of_what_it_took_back() {
        let kept = ShortenedLog {
            log: 4,
            records_kept: 20,
        };
        let record = QuorumRestore::record(AuditRecord::new("", 100_000), &[kept]);
        let (leaf, body) = record.encode("-", [0; 16]);
        let in_log = |log| {
            QuorumRestore::read(VerifiedRecord {
                id: RecordId { log, index: 9 },
                leaf: &leaf,
                body: Some(&body),
            })
        };
        assert_eq!(in_log(4), None);

        let restore = in_log(0).unwrap();
        let lost = |log, size, cosigned: &[u64]| {
            restore.records_lost_of(&SignedHead {
                head: TreeHead {
                    name: "aiex".to_owned(),
                    log,
                    logs: 7,
                    size,
                    root: [0; 32],
                },
                cosigned_unix_s: cosigned.to_vec(),
            })
        };
        assert_eq!(lost(4, 35, &[90]), Some(15));
        assert_eq!(lost(4, 35, &[]), Some(15), "only lost nodes cosigned it");
        assert_eq!(lost(4, 20, &[90]), None, "the survivor has all of it");
        assert_eq!(lost(3, 35, &[90]), None, "another log");
        assert_eq!(lost(4, 35, &[90, 101]), None, "the new history");
    }
}
