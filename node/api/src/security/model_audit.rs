//! Stands before the budgets: nothing goes to a provider against the policy or without its record.

use super::now_unix_ms;
use super::policy_in_force::PolicyInForce;
use crate::layers::audit;
use aiex_agent::PolicyEnforcer as _;
use aiex_audit::{AuditRecord, OK};
use aiex_audit_trail::{AuditTrail, Durability};
use aiex_budget::Budgets;
use aiex_llm::{Bill, Error, ErrorKind, Intent, Meter, Outcome, Payer, Reservation};
use aiex_policy::AccessKind;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;

/// The meter of a node's gateway.
pub struct AuditedMeter {
    pub budgets: Budgets,
    pub policy: Arc<PolicyInForce>,
    /// Providers that get secrets as they are.
    pub unredacted: Vec<String>,
}

impl Meter for AuditedMeter {
    fn permit(&self, payer: &Payer, target: &str) -> Result<(), Error> {
        let permitted = self.policy.require(
            &payer.user,
            &payer.project,
            vec![(AccessKind::Model, target.to_owned())],
        );
        permitted
            .map(drop)
            .map_err(|refusal| Error::new(ErrorKind::Forbidden, refusal.message))
    }

    fn announce(&self, intent: Intent) -> BoxFuture<'_, Result<(), Error>> {
        self.write(self.intent_record(&intent)).boxed()
    }

    fn reserve(&self, intent: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>> {
        async move {
            let record = self.intent_record(&intent);
            let mut outcome = AuditRecord {
                outcome: "not_sent".to_owned(),
                user: record.user.clone(),
                resource: record.resource.clone(),
                ..AuditRecord::new("model.outcome", 0)
            };
            outcome.add(json!({"attempt": record.details["attempt"]}));
            let mut attempt = AuditedAttempt {
                reservation: None,
                outcome,
                trail: Arc::clone(&self.policy.trail),
            };
            // side by side: each waits for a thread that writes
            let (written, reserved) =
                tokio::join!(self.write(record), self.budgets.reserve(intent));
            attempt.reservation = Some(written.and(reserved)?);
            Ok(Box::new(attempt) as Box<dyn Reservation>)
        }
        .boxed()
    }
}

impl AuditedMeter {
    fn intent_record(&self, intent: &Intent) -> AuditRecord {
        let Intent {
            payer,
            model,
            target,
            input_tokens,
            redacted,
            ..
        } = intent;
        let ruling = self.policy.decide(
            &payer.user,
            &payer.project,
            vec![(AccessKind::Model, target.clone())].into(),
        );
        let mut record = AuditRecord {
            outcome: "intended".to_owned(),
            ..self.policy.record_of("model.send", &ruling)
        };
        audit::stand_for_call(&mut record);
        let attempt = format!("{:016x}", rand::random::<u64>());
        record.add(json!({"attempt": attempt, "route": model, "estimated_tokens": input_tokens, "redacted": redacted}));
        let provider = target.split('/').next().unwrap_or_default();
        if self.unredacted.iter().any(|name| name == provider) {
            record.add(json!({"unredacted_providers": [provider]}));
        }
        for (kind, count) in redacted {
            metrics::counter!("aiex_redacted_secrets_total", "kind" => kind.clone())
                .increment((*count).into());
        }
        record
    }

    async fn write(&self, record: AuditRecord) -> Result<(), Error> {
        let written = self.policy.trail.record(record, Durability::Written).await;
        written.map_err(unrecorded)
    }
}

fn unrecorded(error: aiex_audit_trail::Error) -> Error {
    let kind = match error {
        aiex_audit_trail::Error::OpenFiles(_) => ErrorKind::OpenFiles,
        _ => ErrorKind::Unrecorded,
    };
    Error::new(kind, error.to_string())
}

/// Records its outcome when it is dropped.
struct AuditedAttempt {
    reservation: Option<Box<dyn Reservation>>,
    outcome: AuditRecord,
    trail: Arc<AuditTrail>,
}

impl Reservation for AuditedAttempt {
    fn settle(mut self: Box<Self>, bill: &Bill) {
        let is_whole = matches!(bill.outcome, Outcome::Answered | Outcome::Untold);
        self.outcome.outcome = if is_whole { OK } else { bill.outcome.code() }.to_owned();
        self.outcome
            .add(json!({"input_tokens": bill.usage.input, "output_tokens": bill.usage.output}));
        if let Some(reservation) = self.reservation.take() {
            reservation.settle(bill);
        }
    }
}

impl Drop for AuditedAttempt {
    fn drop(&mut self) {
        self.trail.note_later(AuditRecord {
            at_unix_ms: now_unix_ms(),
            ..std::mem::take(&mut self.outcome)
        });
    }
}
