//! The port to the cluster's policy.

use crate::Error;
use aiex_llm::Gateway;
use aiex_policy::{Deed, Ruling};
use aiex_session::{AuditRecord, SessionId};
use futures_util::future::BoxFuture;

/// Knows the policy in force, and people's roles and teams.
pub trait PolicyEnforcer: Send + Sync + 'static {
    /// Decides as of now; cheap.
    fn decide(&self, user: &str, project: &str, deed: Deed) -> Ruling;

    /// Returns `ruling` as it may be recorded: a command line can hold secrets, and auditors read the records.
    fn without_secrets(&self, gateway: &Gateway, user: &str, ruling: &Ruling) -> Ruling {
        ruling.redacted(|name| gateway.without_secrets(user, name))
    }

    /// What the audit log says of a decision about a tool call.
    fn audit_record(&self, session: SessionId, call_id: &str, ruling: &Ruling) -> AuditRecord;

    /// Commits such a record by itself, when there is no event that it goes with.
    fn record(&self, session: SessionId, record: AuditRecord) -> BoxFuture<'_, Result<(), Error>>;

    /// Refuses a workspace of whose project or files the user may not see everything.
    fn open_workspace<'a>(
        &'a self,
        user: &'a str,
        workspace_id: &'a str,
    ) -> BoxFuture<'a, Result<(), Error>>;
}
