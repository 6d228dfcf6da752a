//! Collects the access records of one call, allowed and denied alike.

use aiex_project::ProjectError;

use crate::{FileAccess, ToolStatus, error::Error};

/// Stands for an error that may quote a file or a program's output, which the audit log must not get.
const WITHHELD_REASON: &str = "it failed; see the call's output";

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
        let Error::Project(error) = error else {
            let may_quote = matches!(
                error,
                Error::Call(_)
                    | Error::Analysis { .. }
                    | Error::Uncommitted { .. }
                    | Error::Unfetched { .. }
            );
            let reason = if may_quote {
                WITHHELD_REASON.to_owned()
            } else {
                error.to_string()
            };
            let is_denied = error.status() == ToolStatus::Denied;

            return self.push(operation, path, decision(is_denied), reason, 0);
        };

        self.refused_file(operation, path, error);
    }

    /// Does the same as [`Self::refused`] for an error of the project's files or its repository.
    pub(crate) fn refused_file(&mut self, operation: &str, path: &str, error: &ProjectError) {
        let (path, reason) = match error {
            ProjectError::Restricted { path, .. } => (path.as_str(), error.to_string()),
            ProjectError::Git { .. } => (path, WITHHELD_REASON.to_owned()),
            _ => (path, error.to_string()),
        };

        self.push(operation, path, decision(error.is_refusal()), reason, 0);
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

const fn decision(is_denied: bool) -> &'static str {
    if is_denied { "denied" } else { "allowed" }
}
