//! Stands before the budgets: nothing goes to a provider against the policy or without its record.

use super::policy_in_force::PolicyInForce;
use crate::call_audit as audit;
use aiex_audit::{AuditRecord, OK};
use aiex_audit_trail::{AuditTrail, Durability};
use aiex_budget::{Budgets, UnwrittenAttempt};
use aiex_coordinator::ClusterClock;
use aiex_llm::{Bill, Error, ErrorKind, Intent, Meter, Outcome, Payer, Reservation};
use aiex_policy::{AccessKind, Ruling};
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

/// The meter of one call at one target, with the decision that allowed it.
struct PermittedTarget {
    budgets: Budgets,
    policy: Arc<PolicyInForce>,
    ruling: Ruling,
    policy_version: u32,
    is_unredacted: bool,
}

impl Meter for AuditedMeter {
    fn failed(&self, payer: &Payer, route: &str, error: &Error) {
        let team = self.policy.team_of(&payer.user).unwrap_or_default();
        self.budgets.count_refusal(&payer.user, team, route, error);
    }

    fn permit(&self, payer: &Payer, target: &str) -> Result<Option<Box<dyn Meter>>, Error> {
        Ok(Some(Box::new(self.decide(payer, target)?)))
    }

    fn announce(&self, intent: Intent) -> BoxFuture<'_, Result<(), Error>> {
        async move {
            self.decide(&intent.payer, &intent.target)?
                .announce(intent)
                .await
        }
        .boxed()
    }

    fn reserve(&self, intent: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>> {
        async move {
            self.decide(&intent.payer, &intent.target)?
                .reserve(intent)
                .await
        }
        .boxed()
    }
}

impl AuditedMeter {
    fn decide(&self, payer: &Payer, target: &str) -> Result<PermittedTarget, Error> {
        let accesses = vec![(AccessKind::Model, target.to_owned())];
        let ruling = self.policy.require(&payer.user, &payer.project, accesses);
        Ok(PermittedTarget {
            ruling: ruling.map_err(|refusal| Error::new(ErrorKind::Forbidden, refusal.message))?,
            policy_version: self.policy.version(),
            budgets: self.budgets.clone(),
            policy: Arc::clone(&self.policy),
            is_unredacted: self
                .unredacted
                .iter()
                .any(|name| name == provider_of(target)),
        })
    }
}

impl Meter for PermittedTarget {
    fn announce(&self, intent: Intent) -> BoxFuture<'_, Result<(), Error>> {
        let written = self
            .policy
            .trail
            .record(self.intent_record(&intent), Durability::Written);
        written.map(|written| written.map_err(unrecorded)).boxed()
    }

    fn reserve(&self, intent: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>> {
        let trail = &self.policy.trail;
        let record = self.intent_record(&intent);
        if !trail.is_on() {
            return self.budgets.reserve(intent);
        }
        async move {
            let (reserved, line) = match self.budgets.set_aside(intent).await {
                Ok((reservation, line)) => (Ok(reservation), Some(line)),
                Err(error) => (Err(error), None),
            };
            let mut attempt = AuditedAttempt::of(&record, trail, self.policy.clock());
            // one thread writes both files
            let write_line = || line.into_iter().for_each(UnwrittenAttempt::write);
            trail
                .record_after(write_line, record)
                .await
                .map_err(unrecorded)?;
            attempt.reservation = Some(reserved?);
            Ok(Box::new(attempt) as Box<dyn Reservation>)
        }
        .boxed()
    }
}

impl PermittedTarget {
    fn intent_record(&self, intent: &Intent) -> AuditRecord {
        let Intent {
            model,
            target,
            input_tokens,
            redacted,
            ..
        } = intent;
        let mut record = AuditRecord {
            at_unix_ms: self.policy.clock().now_unix_ms(),
            outcome: "intended".to_owned(),
            ..self.policy.record_of("model.send", &self.ruling)
        };
        if let Some(version) = record.details.get_mut("policy") {
            *version = self.policy_version.into();
        }
        audit::stand_for_call(&mut record);
        let attempt = format!("{:016x}", rand::random::<u64>());
        record.add(json!({"attempt": attempt, "route": model, "estimated_tokens": input_tokens, "redacted": redacted}));
        if self.is_unredacted {
            record.add(json!({"unredacted_providers": [provider_of(target)]}));
        }
        for (kind, count) in redacted {
            metrics::counter!("aiex_redacted_secrets_total", "kind" => kind.clone())
                .increment((*count).into());
        }
        record
    }
}

fn provider_of(target: &str) -> &str {
    target.split('/').next().unwrap_or_default()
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
    clock: ClusterClock,
}

impl AuditedAttempt {
    fn of(intent: &AuditRecord, trail: &Arc<AuditTrail>, clock: &ClusterClock) -> Self {
        let mut outcome = AuditRecord {
            outcome: "not_sent".to_owned(),
            user: intent.user.clone(),
            resource: intent.resource.clone(),
            ..AuditRecord::new("model.outcome", 0)
        };
        outcome.add(json!({"attempt": intent.details["attempt"]}));
        Self {
            reservation: None,
            outcome,
            trail: Arc::clone(trail),
            clock: clock.clone(),
        }
    }
}

impl Reservation for AuditedAttempt {
    fn cost(&self, bill: &Bill) -> Option<u64> {
        self.reservation.as_ref()?.cost(bill)
    }

    fn output_limit(&self) -> Option<u64> {
        self.reservation.as_ref()?.output_limit()
    }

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
            at_unix_ms: self.clock.now_unix_ms(),
            ..std::mem::take(&mut self.outcome)
        });
    }
}
