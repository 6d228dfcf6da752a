//! A policy that knows no roles and keeps no records.

use crate::{Error, PolicyEnforcer};
use aiex_policy::{AccessRequest, Deed, Ruling, TeamPolicy};
use aiex_session::{AuditRecord, SessionId};
use futures_util::future::{BoxFuture, FutureExt, ok};

pub(super) struct Enforcer(pub(super) TeamPolicy);

impl PolicyEnforcer for Enforcer {
    fn decide(&self, user: &str, project: &str, deed: Deed) -> Ruling {
        self.0.decide(AccessRequest {
            who: vec![format!("user:{user}")],
            project: project.to_owned(),
            at_unix_ms: 0,
            deed,
        })
    }

    fn audit_record(&self, _: SessionId, _: &str, _: &Ruling) -> AuditRecord {
        AuditRecord::default()
    }

    fn record(&self, _: SessionId, _: AuditRecord) -> BoxFuture<'_, Result<(), Error>> {
        ok(()).boxed()
    }

    fn open_workspace<'a>(&'a self, _: &'a str, _: &'a str) -> BoxFuture<'a, Result<(), Error>> {
        ok(()).boxed()
    }
}
