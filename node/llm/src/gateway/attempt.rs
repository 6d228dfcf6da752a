//! The loop of one call: pick, attempt, decide, until the commit point; then watch the stream.

use super::GatewayState;
use super::billing::Account;
use super::call_kind::{CallKind, Steps};
use super::call_meters::CallMeters;
use super::key_files;
use super::redaction::Redactable;
use super::target::{Rest, Target, Ticket, lock};
use crate::breaker::scatter;
use crate::config::RetryConfig;
use crate::error::{Error, ErrorKind, Stage};
use crate::metering_trait::Meter;
use crate::metrics;
use crate::retry::{RetryDecision, backoff_ms, verdict};
use aiex_dialect::Usage;
use futures_util::{StreamExt, stream};
use std::sync::Arc;
use tokio::time::{sleep_until, timeout_at};

/// Most times that one call is asked otherwise because a refusal said how.
const AMENDED_MAX: u32 = 8;

/// A target as this call sees it.
struct Candidate {
    target: Arc<Target>,
    /// Not to be asked again by this call.
    excluded: bool,
    /// Not to be asked again by this call before then.
    not_before_ms: u64,
    failures: u32,
}

impl Candidate {
    const fn new(target: Arc<Target>) -> Self {
        Self {
            target,
            excluded: false,
            not_before_ms: 0,
            failures: 0,
        }
    }

    fn failed(
        &mut self,
        verdict: RetryDecision,
        error: &Error,
        now_ms: u64,
        config: &RetryConfig,
        seed: u64,
    ) {
        match verdict {
            RetryDecision::Elsewhere | RetryDecision::Quarantine { .. } => self.excluded = true,
            RetryDecision::Failed => {
                self.failures += 1;
                let wait_ms = backoff_ms(config, self.failures, seed, error.retry_after_ms());
                self.not_before_ms = now_ms.saturating_add(wait_ms);
            }
            RetryDecision::Pause { .. } | RetryDecision::Wait { .. } | RetryDecision::GiveUp => {}
        }
    }
}

/// How long an attempt may wait for its first output.
#[derive(Clone, Copy)]
struct AttemptTime {
    /// Of the whole call.
    deadline_ms: u64,
    /// Whether another target is left to try.
    has_spare: bool,
}

/// What to do next.
enum NextAttempt {
    Attempt { index: usize, ticket: Ticket },
    Wait { until_ms: u64 },
    Fail(Error),
}

/// The attempt that answers.
pub(super) struct Committed<Q: CallKind> {
    pub(super) target: Arc<Target>,
    pub(super) steps: Steps<Q>,
    /// The output limit that a budget put into the request.
    pub(super) added_output_limit: Option<u64>,
}

/// Runs attempts until one commits, or until no target, no budget or no time is left.
pub(super) async fn run<Q: Redactable>(
    inner: &Arc<GatewayState>,
    meters: &CallMeters<'_>,
    targets: Vec<Arc<Target>>,
    question: &Q,
) -> Result<Committed<Q>, Error> {
    let answered = try_targets(inner, meters, targets, question).await;
    answered.inspect_err(|error| {
        let intent = question.intent("");
        meters.usual.failed(&intent.payer, &intent.model, error);
    })
}

async fn try_targets<Q: Redactable>(
    inner: &Arc<GatewayState>,
    meters: &CallMeters<'_>,
    targets: Vec<Arc<Target>>,
    question: &Q,
) -> Result<Committed<Q>, Error> {
    let seed = question
        .call_id()
        .bytes()
        .fold(0, |seed, byte| scatter(seed ^ u64::from(byte)));
    let deadline_ms = inner
        .clock
        .now_ms()
        .saturating_add(inner.config.timeouts.total_ms);
    let mut candidates: Vec<Candidate> = targets.into_iter().map(Candidate::new).collect();
    let (mut attempts, mut amended, mut last) = (0, 0, None);
    // unlike `attempts`, it also counts those that use up no retry
    let mut number = 0;
    lock(&inner.retries).deposit();
    key_files::reload_when_due(inner).await;
    loop {
        let now_ms = inner.clock.now_ms();
        let (index, ticket) = match next(inner, &candidates, last.as_ref(), now_ms, deadline_ms) {
            NextAttempt::Fail(error) => return Err(error),
            NextAttempt::Wait { until_ms } => {
                sleep_until(inner.clock.instant(until_ms)).await;
                continue;
            }
            NextAttempt::Attempt { index, ticket } => (index, ticket),
        };
        if attempts > 0 {
            if !lock(&inner.retries).withdraw() {
                return Err(last.unwrap_or_else(no_target));
            }
            ::metrics::counter!(metrics::RETRIES_TOTAL).increment(1);
        }
        (attempts, number) = (attempts + 1, number + 1);
        let may_retry = attempts < inner.config.retry.attempts_max;
        let time = AttemptTime {
            deadline_ms,
            has_spare: may_retry && has_spare(&candidates, index, now_ms),
        };
        let candidate = &mut candidates[index];
        let target = &candidate.target;
        let meter = meters.of(target);
        let chosen = (target, ticket, number);
        let error = match attempt(inner, meter, chosen, question, time).await {
            Ok(committed) => return Ok(committed),
            Err(error) => error,
        };
        tracing::debug!(target = %error.target, code = error.code(), attempts, "an attempt to call a model provider failed");
        if error.amended && amended < AMENDED_MAX {
            // another request, not the same once more
            (attempts, amended, last) = (attempts - 1, amended + 1, Some(error));
            continue;
        }
        let now_ms = inner.clock.now_ms();
        match verdict(&error) {
            RetryDecision::GiveUp => return Err(error),
            // neither an attempt nor a retry: others may answer meanwhile
            RetryDecision::Wait { for_ms } if now_ms < deadline_ms => {
                candidate.not_before_ms = now_ms.saturating_add(for_ms);
                (attempts, last) = (attempts - 1, Some(error));
                continue;
            }
            // Nor is this. No breaker spares such a target, so every call would need a retry to get past it.
            RetryDecision::Elsewhere if !error.possibly_billed && now_ms < deadline_ms => {
                candidate.excluded = true;
                (attempts, last) = (attempts - 1, Some(error));
                continue;
            }
            verdict => candidate.failed(verdict, &error, now_ms, &inner.config.retry, seed),
        }
        if attempts >= inner.config.retry.attempts_max || now_ms >= deadline_ms {
            return Err(error);
        }
        last = Some(error);
    }
}

/// True when a target beside the chosen one has not failed in this call, and would be usable when the chosen one is given up.
fn has_spare(candidates: &[Candidate], chosen: usize, now_ms: u64) -> bool {
    let patience_ms = candidates[chosen].target.timeouts.first_output_ms;
    let is_spare = |it: &Candidate| {
        let (wait_ms, _) = it.target.wait(now_ms);
        let backoff_ms = it.not_before_ms.saturating_sub(now_ms);
        !it.excluded && it.failures == 0 && wait_ms.max(backoff_ms) <= patience_ms
    };
    let mut all = candidates.iter().enumerate();
    all.any(|(index, it)| index != chosen && is_spare(it))
}

/// The first target that may be asked now, else the shortest wait worth waiting for.
fn next(
    inner: &GatewayState,
    candidates: &[Candidate],
    last: Option<&Error>,
    now_ms: u64,
    deadline_ms: u64,
) -> NextAttempt {
    let mut soonest: Option<(u64, Rest, &Target)> = None;
    for (index, candidate) in candidates.iter().enumerate().filter(|(_, it)| !it.excluded) {
        let (mut wait_ms, mut rest) = candidate.target.wait(now_ms);
        let backoff_ms = candidate.not_before_ms.saturating_sub(now_ms);
        if backoff_ms > wait_ms {
            (wait_ms, rest) = (backoff_ms, Rest::Failing);
        }
        if wait_ms == 0 {
            match candidate.target.begin(now_ms) {
                Some(ticket) => return NextAttempt::Attempt { index, ticket },
                None => wait_ms = 1, // somebody was quicker
            }
        }
        if soonest.is_none_or(|(least_ms, ..)| wait_ms < least_ms) {
            soonest = Some((wait_ms, rest, &*candidate.target));
        }
    }
    let Some((wait_ms, rest, target)) = soonest else {
        return NextAttempt::Fail(last.cloned().unwrap_or_else(no_target));
    };
    let until_ms = now_ms.saturating_add(wait_ms);
    if wait_ms <= inner.config.retry.wait_max_ms && until_ms < deadline_ms {
        return NextAttempt::Wait { until_ms };
    }
    let reason = target.reason();
    NextAttempt::Fail(match rest {
        // who waits for this waits in vain
        Rest::Limited if reason.as_ref().is_some_and(is_quarantined) => {
            reason.unwrap_or_else(no_target)
        }
        Rest::Limited => Error::new(
            ErrorKind::RateLimited {
                retry_after_ms: Some(wait_ms),
            },
            format!("every provider of this model is at its rate limit for another {wait_ms} ms"),
        ),
        Rest::Failing => Error::new(
            ErrorKind::Unavailable {
                retry_after_ms: wait_ms,
            },
            match last.or(reason.as_ref()) {
                Some(last) => {
                    format!("every provider of this model is in cooldown; last error: {last}")
                }
                None => "every provider of this model is in cooldown after failures".to_owned(),
            },
        ),
    })
}

fn is_quarantined(reason: &Error) -> bool {
    matches!(verdict(reason), RetryDecision::Quarantine { .. })
}

fn no_target() -> Error {
    Error::new(
        ErrorKind::Unavailable { retry_after_ms: 0 },
        "this model has no provider left to try",
    )
}

/// Takes the secrets out, sets aside what the attempt may use of each budget, and asks.
async fn attempt<Q: Redactable>(
    inner: &Arc<GatewayState>,
    meter: &dyn Meter,
    (target, ticket, number): (&Arc<Target>, Ticket, u32),
    question: &Q,
    time: AttemptTime,
) -> Result<Committed<Q>, Error> {
    let redacted = inner.redactor.for_target(target, question)?;
    let mut intent = redacted.intent(&target.name);
    intent.cost_factors = question.cost_factors(&*target.provider, &target.model);
    if let Some(route) = inner.routes.iter().find(|it| it.model == intent.model) {
        intent.route_window_tokens = route.window_tokens;
        intent.route_output_tokens = route.output_tokens;
    }
    let account = Account::open(meter, intent, number, &target.token_scale).await?;
    let added_output_limit = account.output_limit();
    let limited = added_output_limit.and_then(|tokens| redacted.call.with_output_limit(tokens));
    let limited = match limited.transpose() {
        Ok(limited) => limited,
        Err(error) => {
            account.refused(error.clone());
            return Err(error);
        }
    };
    let key_changes = inner.key_files.changes();
    let steps = commit(
        inner,
        target,
        (ticket, account),
        limited.as_ref().unwrap_or(&*redacted.call),
        time,
    )
    .await;
    match steps {
        Ok(steps) => Ok(Committed {
            target: Arc::clone(target),
            steps: redacted.restore(steps),
            added_output_limit,
        }),
        Err(mut error) => {
            if error.kind == ErrorKind::Auth {
                key_files::reload(inner).await;
                // also when another call has found the new key meanwhile
                if inner.key_files.changes() != key_changes {
                    target.resume();
                    error.amended = true;
                }
            }
            Err(error)
        }
    }
}

/// One attempt up to its first output.
async fn commit<Q: CallKind>(
    inner: &Arc<GatewayState>,
    target: &Arc<Target>,
    (ticket, mut account): (Ticket, Account),
    question: &Q,
    AttemptTime {
        deadline_ms,
        has_spare,
    }: AttemptTime,
) -> Result<Steps<Q>, Error> {
    let started_ms = inner.clock.now_ms();
    let patience_ms = if question.is_answered_whole() && !has_spare {
        // asking the same model again would only pay for its work twice
        target.timeouts.total_ms
    } else {
        target.timeouts.first_output_ms
    };
    let until_ms = started_ms.saturating_add(patience_ms).min(deadline_ms);
    let first = async {
        let mut steps = question.ask(&*target.provider, &target.model).await?;
        match steps.next().await {
            Some(Ok(step)) => Ok((step, steps)),
            Some(Err(error)) => Err(error),
            None => Err(Error::new(
                ErrorKind::Cut,
                "the provider's response ended before any output",
            )
            .billed()),
        }
    };
    let outcome = match timeout_at(inner.clock.instant(until_ms), first).await {
        Ok(outcome) => outcome,
        Err(_) if until_ms == deadline_ms => Err(out_of_time(inner).billed()),
        Err(_) => {
            let stage = Stage::FirstOutput;
            let message = format!("the model gave no output for {patience_ms} ms");
            Err(Error::new(ErrorKind::Timeout { stage }, message).billed())
        }
    };
    let now_ms = inner.clock.now_ms();
    match outcome {
        Err(error) => {
            let error = error.at(&target.name);
            account.refused(error.clone());
            target.remember(Some(&error));
            settle(ticket, Some(&error), now_ms);
            if let RetryDecision::Pause { for_ms } | RetryDecision::Quarantine { for_ms } =
                verdict(&error)
            {
                target.pause(now_ms.saturating_add(for_ms));
            }
            Err(error)
        }
        Ok((step, rest)) => {
            account.said(Q::said_bytes(&step));
            target.remember(None);
            let waited_ms = now_ms.saturating_sub(started_ms);
            ::metrics::histogram!(metrics::FIRST_OUTPUT_MS, "target" => target.name.clone())
                .record(waited_ms as f64);
            ::metrics::histogram!(metrics::FIRST_OUTPUT_SECONDS, "target" => target.name.clone())
                .record(waited_ms as f64 / 1000.0);
            let watch: Watch<Q> = Watch {
                inner: Arc::clone(inner),
                rest,
                open: Some((ticket, account)),
                held: Some(step),
            };
            Ok(watch.into_stream())
        }
    }
}

/// Ends a ticket as the breaker should see it, and counts the attempt.
fn settle(ticket: Ticket, error: Option<&Error>, now_ms: u64) {
    let outcome = error.map_or("ok", Error::code);
    let target = ticket.name().to_owned();
    ::metrics::counter!(metrics::ATTEMPTS_TOTAL, "target" => target, "outcome" => outcome)
        .increment(1);
    ticket.note_health(error, now_ms);
    match error.map(verdict) {
        None => ticket.succeeded(now_ms),
        Some(RetryDecision::Failed) => ticket.failed(now_ms),
        // neither health nor sickness: the ticket is dropped
        Some(_) => {}
    }
}

fn out_of_time(inner: &GatewayState) -> Error {
    let total_ms = inner.config.timeouts.total_ms;
    let message = format!("the call took more than {total_ms} ms");
    Error::new(
        ErrorKind::Timeout {
            stage: Stage::Total,
        },
        message,
    )
}

/// A committed answer on its way to the caller. Dropping it cancels the call.
struct Watch<Q: CallKind> {
    inner: Arc<GatewayState>,
    rest: Steps<Q>,
    /// Taken when the answer ended.
    open: Option<(Ticket, Account)>,
    held: Option<Q::Step>,
}

impl<Q: CallKind> Watch<Q> {
    fn into_stream(self) -> Steps<Q> {
        stream::unfold(self, |mut watch| async move {
            let step = watch.next().await?;
            Some((step, watch))
        })
        .boxed()
    }

    async fn next(&mut self) -> Option<Result<Q::Step, Error>> {
        self.open.as_ref()?; // ended
        // what flows has no limit of time: the provider watches over silence
        let step = match self.held.take() {
            Some(step) => Ok(step),
            None => match self.rest.next().await {
                Some(step) => step.inspect(|step| {
                    if let Some((_, account)) = &mut self.open {
                        account.said(Q::said_bytes(step));
                    }
                }),
                None => {
                    let message = "the answer ended before the model finished";
                    Err(Error::new(ErrorKind::Cut, message).billed())
                }
            },
        };
        let now_ms = self.inner.clock.now_ms();
        match step {
            Ok(mut step) => {
                if let Some(end) = Q::end(&step) {
                    let (ticket, account) = self.open.take()?;
                    if let Ok(usage) = &end {
                        count_tokens(ticket.name(), usage);
                    }
                    settle(ticket, end.as_ref().err(), now_ms);
                    Q::set_cost(&mut step, account.ended(end));
                }
                Some(Ok(step))
            }
            Err(error) => {
                let (ticket, account) = self.open.take()?;
                let error = error.at(ticket.name());
                settle(ticket, Some(&error), now_ms);
                account.ended(Err(error.clone()));
                Some(Err(error))
            }
        }
    }
}

fn count_tokens(target: &str, usage: &Usage) {
    let figures = [
        ("input", usage.input),
        ("output", usage.output),
        ("cache_read", usage.cache_read),
        ("cache_write", usage.cache_write),
    ];
    for (direction, tokens) in figures {
        ::metrics::counter!(metrics::TOKENS_TOTAL, "target" => target.to_owned(), "direction" => direction)
            .increment(tokens);
    }
}
