//! Explains a conflict with saved checkpoints by the quorum restores that the export records.

use crate::environment::time_zone;
use crate::error::Error;
use crate::output::printable;
use crate::present::table::time;
use aiex_audit::{QuorumRestore, RecordId, SignedHead, Verifier};
use aiex_proto::code::ErrorCode;
use serde::Serialize;
use std::collections::BTreeSet;
use std::fmt;

/// Records of one log that saved checkpoints cover, and that one quorum restore took back.
#[derive(Serialize)]
pub(super) struct LostRecords {
    log: u32,
    /// The log may have had more, after its last saved checkpoint.
    records: u64,
    /// The id of the restore's audit record.
    restore_record: String,
    restored_unix_ms: i64,
    restored_by: String,
}

impl fmt::Display for LostRecords {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "audit log {} has lost at least {} of its records, because {} ran `aiex restore quorum` at {} (record {})",
            self.log,
            self.records,
            printable(&self.restored_by),
            time(self.restored_unix_ms, &time_zone()),
            self.restore_record
        )
    }
}

/// Removes the checkpoints from `earlier` that cover lost records, and returns the losses.
pub(super) fn take_out(
    export: &Verifier<'_>,
    earlier: &mut Vec<SignedHead>,
) -> Result<Vec<LostRecords>, Error> {
    let mut restores = Vec::new();
    export.verify(|record| restores.extend(QuorumRestore::read(record)))?;

    let mut losses = Vec::new();
    for restore in &restores {
        for shortened in &restore.logs {
            let of_this_log = earlier
                .iter()
                .filter(|saved| saved.head.log == shortened.log);
            let most = of_this_log
                .filter_map(|saved| restore.records_lost_of(saved))
                .max();
            losses.extend(most.map(|records| LostRecords {
                log: shortened.log,
                records,
                restore_record: restore.id.to_string(),
                restored_unix_ms: restore.at_unix_ms,
                restored_by: restore.user.clone(),
            }));
        }
        earlier.retain(|saved| restore.records_lost_of(saved).is_none());
    }
    Ok(losses)
}

/// Fails unless the auditor has named each restore: whoever controls the cluster could use one to hide records.
pub(super) fn require_acceptance(
    losses: &[LostRecords],
    accepted: &[RecordId],
) -> Result<(), Error> {
    let is_accepted = |loss: &LostRecords| {
        accepted
            .iter()
            .any(|id| id.to_string() == loss.restore_record)
    };
    let open = Vec::from_iter(losses.iter().filter(|loss| !is_accepted(loss)));
    if open.is_empty() {
        return Ok(());
    }

    let flags = BTreeSet::from_iter(
        open.iter()
            .map(|loss| format!("--accept-loss {}", loss.restore_record)),
    );
    Err(Error::refused(
        ErrorCode::VerificationFailed,
        Vec::from_iter(open.iter().map(ToString::to_string)).join("; "),
        format!(
            "everything else is verified; once the operators have confirmed the loss, add: {}",
            Vec::from_iter(flags).join(" ")
        ),
    ))
}
