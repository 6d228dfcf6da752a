//! Admits attempts: sets aside what each may use of every budget that binds it, and settles with what it did use.

use std::{sync::Arc, time::Duration};

use aiex_coordinator::Reserved;
use aiex_dialect::Usage;
use aiex_llm::{Bill, ErrorKind, Intent, Meter, Outcome, Reservation};
use futures_util::{FutureExt, future::BoxFuture};

use crate::{
    Budgets, Error, Figures, Measure, Name, Price, Row, Subject,
    attempt_journal::{OpenAttempt, UnwrittenAttempt},
    budgets::Inner,
    calendar::day_number,
    refusal::{Limited, to_llm},
    tasks, unpriced,
    usage_sync::Pause,
};

/// How long an attempt waits for the ledger, or for a little to come back.
const PATIENCE: Duration = Duration::from_secs(3);
/// Output of a call that names no limit for it, for the time until it has ended.
const USUAL_OUTPUT_TOKENS: u64 = 4_096;

/// What is set aside for one attempt. Dropped before it is settled, the attempt was never sent.
struct Admission {
    budgets: Arc<Inner>,
    /// Taken when it ends.
    held: Option<(Reserved, OpenAttempt)>,
    /// The budgets that bind it.
    names: Vec<(Vec<u8>, Name)>,
    price: Price,
}

impl Meter for Budgets {
    fn reserve(
        &self,
        intent: Intent,
    ) -> BoxFuture<'_, Result<Box<dyn Reservation>, aiex_llm::Error>> {
        async {
            let (reservation, line) = self.set_aside(intent).await?;
            let write = || {
                line.write();
                Ok(())
            };
            // No answer: the node is stopping, and the attempt will be cut off as well.
            let _ = tasks::on_disk(write).await;
            Ok(reservation)
        }
        .boxed()
    }
}

impl Budgets {
    /// As [`Meter::reserve`], for a caller that has a thread for files and writes the attempt's line there.
    ///
    /// # Errors
    /// As [`Meter::reserve`].
    pub async fn set_aside(
        &self,
        intent: Intent,
    ) -> Result<(Box<dyn Reservation>, UnwrittenAttempt), aiex_llm::Error> {
        let (book, quota) = (self.book().await, self.inner.cluster.quota());
        let (team, price) = (book.team(&intent.payer.user), book.price(&intent.target));
        let names = binding(&intent, team, quota.limited());
        if price.is_none() && unpriced::may_cost(&intent.target) {
            let refuses = |(_, name): &&(_, Name)| {
                name.measure() == Measure::Money && book.is_priced_only(&name.to_string())
            };
            if let Some((_, name)) = names.iter().find(refuses) {
                return Err(unpriced::refused(name, &intent.target));
            }
        }
        let price = price.unwrap_or_default();
        let expected = Usage {
            input: intent.input_tokens,
            output: intent.output_tokens_max.unwrap_or(USUAL_OUTPUT_TOKENS),
            ..Usage::default()
        };
        let wanted = amounts(&names, &expected, price);
        let reserved = match quota.reserve(&wanted, PATIENCE).await {
            Ok(reserved) => reserved,
            Err(error) => return Err(self.refused(error.into(), &intent.target).await),
        };
        let row = Row {
            day: day_number((self.inner.now_unix_ms)()),
            user: intent.payer.user,
            team: team.unwrap_or_default().to_owned(),
            model: intent.model,
            target: intent.target,
        };
        let expected = Figures {
            micro_usd: price.of(&expected),
            ..Figures::default()
        };
        let (entry, line) = self.inner.journal.begin(row, expected);
        let admission = Admission {
            budgets: Arc::clone(&self.inner),
            held: Some((reserved, entry)),
            names,
            price,
        };
        Ok((Box::new(admission), line))
    }

    /// Says which budget it was, and how it stands as far as this node knows.
    async fn refused(&self, error: Error, target: &str) -> aiex_llm::Error {
        let Error::UsedUp { name, retry_after } = &error else {
            return to_llm(&error, None);
        };
        let Ok(name) = name.parse::<Name>() else {
            return to_llm(&error, None);
        };
        let quota = self.inner.cluster.quota();
        let used = quota.usage_local(&name.key()).await.ok().flatten();
        let limited = Limited {
            now_unix_ms: (self.inner.now_unix_ms)(),
            is_targets_own: *name.subject() == Subject::Model(target.to_owned()),
            name,
            used,
            retry_after: *retry_after,
        };
        to_llm(&error, Some(limited))
    }
}

impl Reservation for Admission {
    fn settle(mut self: Box<Self>, bill: &Bill) {
        let (budgets, price) = (Arc::clone(&self.budgets), self.price);
        let Some((reserved, entry)) = self.held.take() else {
            return;
        };
        let is_charged = bill.outcome.is_charged();
        match is_charged {
            true => reserved.settle(&amounts(&self.names, &bill.usage, price)),
            false => reserved.give_back(),
        }
        if let Outcome::Refused(error) = &bill.outcome
            && let ErrorKind::RateLimited { .. } = error.kind
        {
            let target = entry.row.target.clone();
            // One that does not fit is no loss: the next refusal says the same.
            let _ = budgets.pauses.try_send(Pause { target });
        }
        let figures = match is_charged {
            true => figures(bill, price, entry.expected.micro_usd),
            false => Figures::default(),
        };
        budgets.journal.end(entry, figures);
        budgets.ended.notify_one();
    }
}

impl Drop for Admission {
    fn drop(&mut self) {
        if let Some((reserved, entry)) = self.held.take() {
            reserved.give_back();
            self.budgets.journal.end(entry, Figures::default());
            self.budgets.ended.notify_one();
        }
    }
}

/// What a bill adds to the sums; `expected` is the most that the attempt should have cost.
fn figures(bill: &Bill, price: Price, expected_micro_usd: u64) -> Figures {
    let (usage, micro_usd) = (bill.usage, price.of(&bill.usage));
    let known = Figures {
        calls: 1,
        input_tokens: usage.input,
        cached_tokens: usage.cache_read,
        output_tokens: usage.output,
        micro_usd,
        ..Figures::default()
    };
    match bill.outcome.is_certain() {
        true => known,
        false => Figures {
            uncertain_calls: 1,
            uncertain_micro_usd: micro_usd,
            margin_micro_usd: expected_micro_usd.saturating_sub(micro_usd),
            ..known
        },
    }
}

/// Every budget that binds such an attempt, with its key.
fn binding(
    intent: &Intent,
    team: Option<&str>,
    is_limited: impl Fn(&[u8]) -> bool,
) -> Vec<(Vec<u8>, Name)> {
    let mut subjects = vec![
        Subject::Everybody,
        Subject::User(intent.payer.user.clone()),
        Subject::Model(intent.model.clone()),
        Subject::Model(intent.target.clone()),
    ];
    subjects.extend(team.map(|team| Subject::Team(team.to_owned())));
    subjects.extend(intent.payer.token_id.clone().map(Subject::Token));
    // A route may have the name of its only target.
    subjects.sort_unstable();
    subjects.dedup();
    Name::of_all(&subjects, is_limited)
}

/// What a call takes of each budget.
fn amounts(names: &[(Vec<u8>, Name)], usage: &Usage, price: Price) -> Vec<(Vec<u8>, u64)> {
    let amount = |name: &Name| match name.measure() {
        Measure::Requests | Measure::InFlight => 1,
        Measure::InputTokens => usage.input,
        Measure::OutputTokens => usage.output,
        Measure::Money => price.of(usage),
    };
    let amounts = names.iter().map(|(key, name)| (key.clone(), amount(name)));
    amounts.collect()
}

#[cfg(test)]
mod tests;
