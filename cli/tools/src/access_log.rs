//! Collects the access records of one call, allowed and denied alike.

use crate::{FileAccess, ToolStatus, error::Error};

/// The records of one call, in the order things were tried.
#[derive(Debug, Clone, Default)]
pub(crate) struct AccessLog {
    records: Vec<FileAccess>,
}

impl AccessLog {
    pub(crate) fn allowed(&mut self, operation: &str, path: &str, size_bytes: u64) {
        self.push(operation, path, "allowed", String::new(), size_bytes);
    }

    /// Records an allowed operation with a remark, such as the sandbox tier of a command.
    pub(crate) fn allowed_with(
        &mut self,
        operation: &str,
        path: &str,
        reason: String,
        size_bytes: u64,
    ) {
        self.push(operation, path, "allowed", reason, size_bytes);
    }

    /// Records an operation that ended in an error: denied when the boundary refused it.
    pub(crate) fn refused(&mut self, operation: &str, path: &str, error: &Error) {
        let decision = if error.status() == ToolStatus::Denied {
            "denied"
        } else {
            "allowed"
        };
        let path = match error {
            Error::Restricted { path, .. } => path,
            _ => path,
        };
        let reason = match error {
            // These may quote a file or a program's output, which the audit log must not get.
            Error::Call(_)
            | Error::Git { .. }
            | Error::Analysis { .. }
            | Error::Uncommitted { .. }
            | Error::Unfetched { .. }
            | Error::Blocked { .. }
                if decision == "allowed" =>
            {
                "it failed; see the call's output".to_owned()
            }
            _ => error.to_string(),
        };
        self.push(operation, path, decision, reason, 0);
    }

    /// Takes over what was recorded while a command ran.
    pub(crate) fn extend(&mut self, records: &[FileAccess]) {
        self.records.extend_from_slice(records);
    }

    pub(crate) fn into_records(self) -> Vec<FileAccess> {
        self.records
    }

    fn push(
        &mut self,
        operation: &str,
        path: &str,
        decision: &str,
        reason: String,
        size_bytes: u64,
    ) {
        self.records.push(FileAccess {
            operation: operation.to_owned(),
            path: path.to_owned(),
            decision: decision.to_owned(),
            reason,
            size_bytes,
        });
    }
}
