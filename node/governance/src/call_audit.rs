//! The audit record of the request that is being served, however it ends.
//!
//! Inner code adds what it knows through the functions here. They do nothing for a relayed call, which the node that took
//! it has recorded.

use crate::{NodeParts, Refusal};
use aiex_audit::{AuditRecord, OK};
use aiex_audit_trail::{AuditTrail, Durability};
use aiex_coordinator::{ClusterClock, recording_changes};
use aiex_journal::{SessionStore, audit_entry};
use aiex_proto::code::ErrorCode;
use aiex_security::{Action, Principal};
use aiex_session::SessionId;
use http::Uri;
use serde_json::{Value, json};
use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};

/// The outcome of what the caller may not do.
pub const DENIED: &str = "denied";
const NAME_CHARS_MAX: usize = 256;
/// Records a second of callers who are nobody; more are counted, so that strangers cannot fill the log.
const STRANGERS_MAX: u64 = 10;

tokio::task_local! {
    static CALL: Arc<Mutex<AuditedCall>>;
}

/// The state of the layer.
pub struct CallAuditor {
    trail: Arc<AuditTrail>,
    clock: ClusterClock,
    /// This second, the strangers in it, and those that were left out since the last record of one.
    strangers: Mutex<(i64, u64, u64)>,
}

/// Writes its record when it is dropped, which is also when the caller has gone away.
struct AuditedCall {
    auditor: Arc<CallAuditor>,
    /// What inner code has added. Most calls need no record of their own, so the rest is filled in only for one that does.
    record: AuditRecord,
    uri: Uri,
    from: Option<IpAddr>,
    action: &'static str,
    outcome: Cow<'static, str>,
    shows_content: bool,
    /// True when another record says all there is to say about a success.
    is_covered: bool,
}

impl CallAuditor {
    pub fn new(services: &NodeParts) -> Arc<Self> {
        Arc::new(Self {
            trail: Arc::clone(&services.security.trail),
            clock: services.coordinator.clock().clone(),
            strangers: Mutex::default(),
        })
    }

    /// How many were left out before this one; `None` when it is left out too.
    fn admit_stranger(&self) -> Option<u64> {
        let (second, count, left_out) = &mut *self
            .strangers
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        let now = self.clock.now_unix_ms() / 1000;
        *count = if std::mem::replace(second, now) == now {
            *count + 1
        } else {
            1
        };
        *left_out += u64::from(*count > STRANGERS_MAX);
        (*count <= STRANGERS_MAX).then(|| std::mem::take(left_out))
    }
}

/// Records what goes wrong in a call after its answer has begun, when the call's own record is written already.
#[derive(Clone)]
pub struct StreamAuditor(Option<Arc<(Arc<CallAuditor>, AuditRecord)>>);

impl StreamAuditor {
    /// For the call that is being served.
    pub fn of_call() -> Self {
        Self(with_call(|call| {
            Arc::new((Arc::clone(&call.auditor), call.whole_record()))
        }))
    }

    /// Adds a record like the call's with another outcome, and with `session` if the call named none.
    pub fn refused(&self, session: Option<SessionId>, code: ErrorCode) {
        let Some((auditor, of_call)) = self.0.as_deref() else {
            return;
        };
        auditor.trail.note(AuditRecord {
            at_unix_ms: auditor.clock.now_unix_ms(),
            outcome: outcome_of_code(code.as_str()).to_owned(),
            session: session.map_or_else(|| of_call.session.clone(), |it| it.to_string()),
            ..of_call.clone()
        });
    }
}

impl AuditedCall {
    fn whole_record(&self) -> AuditRecord {
        let mut record = AuditRecord {
            outcome: self.outcome.to_string(),
            ..self.record.clone()
        };
        if record.action.is_empty() {
            self.action.clone_into(&mut record.action);
        }
        self.add_origin(&mut record);
        record
    }

    /// Adds where the call came from, and what it asked for.
    fn add_origin(&self, record: &mut AuditRecord) {
        record.address = self.from.map(|from| from.to_string()).unwrap_or_default();
        let path = format!("{:.NAME_CHARS_MAX$}", self.uri.path());
        record.details.entry("call").or_insert(path.into());
    }
}

impl Drop for AuditedCall {
    fn drop(&mut self) {
        if self.is_covered && self.outcome == OK {
            return;
        }
        if self.record.user.is_empty() {
            let Some(left_out) = self.auditor.admit_stranger() else {
                return;
            };
            self.record.add(json!({"left_out_before": left_out}));
        }
        self.auditor.trail.note(self.whole_record());
    }
}

/// Serves one request, and holds an answer with contents back until its record is on disk.
pub async fn serve<T>(
    auditor: Arc<CallAuditor>,
    (uri, from): (Uri, Option<IpAddr>),
    work: impl Future<Output = T>,
    outcome: fn(&T) -> Cow<'static, str>,
) -> Result<T, Refusal> {
    let call = AuditedCall {
        record: AuditRecord {
            at_unix_ms: auditor.clock.now_unix_ms(),
            ..AuditRecord::default()
        },
        auditor,
        uri,
        from,
        action: "anonymous.request",
        outcome: "cancelled".into(),
        shows_content: false,
        is_covered: false,
    };
    CALL.scope(Arc::new(Mutex::new(call)), async {
        let response = work.await;
        let written = with_call(|call| {
            call.outcome = outcome(&response);
            let must_wait = call.shows_content && call.outcome == OK;
            call.is_covered |= must_wait;
            must_wait.then(|| {
                call.auditor
                    .trail
                    .record(call.whole_record(), Durability::Synced)
            })
        });
        if let Some(written) = written.flatten() {
            written.await?;
        }
        Ok(response)
    })
    .await
}

/// Names the caller. A route that makes calls of its own keeps the first action.
pub fn identify(principal: &Principal, action: Action) {
    use Action::*;
    with_call(|call| {
        if call.record.user.is_empty() {
            call.record.user.clone_from(&principal.user);
            call.record.token_id.clone_from(&principal.token_id);
            call.action = action.name();
            call.record.action.clear();
        }
        call.shows_content |= matches!(
            action,
            SessionRead
                | SessionList
                | SessionFork
                | SessionExport
                | WorkspaceRead
                | WorkspaceWrite
                | ClusterBackup
                | AuditRead
                | AuditExport
        );
    });
}

/// Says that the answer has contents, though the action is no read.
pub fn shows_content() {
    with_call(|call| call.shows_content = true);
}

/// Says that a success has a record elsewhere.
pub fn covered() {
    with_call(|call| call.is_covered = true);
}

/// Says what the call is about. Never a secret or a session's content, and details of a bounded size.
pub fn about(resource: &str, details: Value) {
    describe(|record| {
        record.resource = format!("{resource:.NAME_CHARS_MAX$}");
        record.add(details);
    });
}

/// Enough of an id to tell workspaces apart; the whole of it opens one.
pub fn workspace_name(id: &str) -> String {
    format!("{id:.16}")
}

pub fn describe(change: impl FnOnce(&mut AuditRecord)) {
    with_call(|call| change(&mut call.record));
}

/// Lets another record take the place of the call's own.
pub fn stand_for_call(other: &mut AuditRecord) {
    with_call(|call| {
        call.is_covered = true;
        other.details.extend(call.record.details.clone());
        call.add_origin(other);
        if other.token_id.is_empty() {
            other.token_id.clone_from(&call.record.token_id);
        }
    });
}

/// The call's record as it will be if all goes well, for the Raft entry of its change.
pub fn of_success() -> Option<AuditRecord> {
    with_call(|call| {
        call.is_covered = true;
        AuditRecord {
            outcome: OK.to_owned(),
            ..call.whole_record()
        }
    })
}

/// Runs `work`; its first change of the cluster's metadata carries `record`.
pub async fn with_change<T>(
    journal: &SessionStore,
    record: impl Fn() -> Option<AuditRecord> + Send + Sync + 'static,
    work: impl Future<Output = T>,
) -> Result<T, Refusal> {
    if !journal.is_audited() {
        return Ok(work.await);
    }
    let (keys, batch) = (
        journal.cluster_keys().clone(),
        uuid::Uuid::now_v7().to_string(),
    );
    keys.data_keys().await?;
    // the key of the moment of the change: a call may outlast a rotation
    let entry = move || audit_entry(&*keys.ring().data_keys()?, &batch, &[record()?]).ok();
    Ok(recording_changes(entry, work).await)
}

fn with_call<T>(work: impl FnOnce(&mut AuditedCall) -> T) -> Option<T> {
    CALL.try_with(|call| work(&mut call.lock().unwrap_or_else(PoisonError::into_inner)))
        .ok()
}

/// The outcome that a record has for an error code.
pub fn outcome_of_code(code: &str) -> &str {
    match code {
        "permission_denied" => DENIED,
        other => other,
    }
}
