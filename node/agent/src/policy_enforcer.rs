//! The port to the cluster's policy.

use crate::Error;
use aiex_policy::{Deed, Ruling};
use aiex_session::SessionId;
use futures_util::future::BoxFuture;

/// Knows the policy in force, and people's roles and teams.
pub trait PolicyEnforcer: Send + Sync + 'static {
    /// Decides as of now; cheap.
    fn decide(&self, user: &str, project: &str, deed: Deed) -> Ruling;

    /// Commits a decision about a tool call to the audit log.
    fn record<'a>(
        &'a self,
        session: SessionId,
        call_id: &'a str,
        ruling: &'a Ruling,
    ) -> BoxFuture<'a, Result<(), Error>>;

    /// Refuses a workspace of whose project or files the user may not see everything.
    fn open_workspace<'a>(
        &'a self,
        user: &'a str,
        workspace_id: &'a str,
    ) -> BoxFuture<'a, Result<(), Error>>;
}
