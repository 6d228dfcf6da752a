//! Admits attempts: sets aside what each may use of every budget that binds it, and settles with what it did use.

use std::{sync::Arc, time::Duration};

use aiex_coordinator::Reserved;
use aiex_llm::{Bill, ErrorKind, Intent, Meter, Outcome, Reservation};
use futures_util::{FutureExt, future::BoxFuture};
use tokio::time::Instant;

use crate::{
    Budgets, Error, Figures, Measure, Name, Row, Subject,
    attempt_journal::{OpenAttempt, UnwrittenAttempt},
    budgets::{Inner, standing},
    calendar::day_number,
    folded_user,
    quote::Quote,
    refusal::{Limited, to_llm},
    tasks, unpriced,
    usage_sync::Pause,
};

/// How long an attempt waits for the ledger, or for a little to come back.
const PATIENCE: Duration = Duration::from_secs(3);
/// How long an attempt goes on trying while others merely hold what it needs, and the pause between two tries.
const RESERVED_PATIENCE: Duration = Duration::from_secs(4);
const RESERVED_PAUSE: Duration = Duration::from_millis(250);
/// How long it waits while a lower output limit is still to be tried.
const SHORT_PATIENCE: Duration = Duration::from_secs(1);
/// The budgets of which a shorter answer needs less.
const OF_OUTPUT: [Measure; 2] = [Measure::Money, Measure::OutputTokens];

/// What is set aside for one attempt. Dropped before it is settled, the attempt was never sent.
struct Admission {
    budgets: Arc<Inner>,
    /// Taken when it ends.
    held: Option<(Reserved, OpenAttempt)>,
    /// The budgets that bind it.
    names: Vec<(Vec<u8>, Name)>,
    quote: Quote,
    has_price: bool,
    /// See [`Reservation::output_limit`].
    output_limit: Option<u64>,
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
    /// Counts a call of a route if a budget or the policy refused it.
    pub fn count_refusal(&self, user: &str, team: String, route: &str, error: &aiex_llm::Error) {
        let mut figures = Figures::default();
        match error.kind {
            ErrorKind::Budget { .. } | ErrorKind::Limit { .. } => figures.refused_by_budget = 1,
            ErrorKind::Forbidden => figures.refused_by_policy = 1,
            _ => return,
        }
        let row = Row {
            day: day_number(self.inner.clock.now_unix_ms()),
            user: user.to_owned(),
            team,
            model: route.to_owned(),
            target: String::new(),
        };
        self.inner.journal.add(row, figures);
        self.inner.ended.notify_one();
    }

    /// As [`Meter::reserve`], for a caller that has a thread for files and writes the attempt's line there.
    ///
    /// # Errors
    /// As [`Meter::reserve`].
    pub async fn set_aside(
        &self,
        intent: Intent,
    ) -> Result<(Box<dyn Reservation>, UnwrittenAttempt), aiex_llm::Error> {
        let (book, quota) = (self.book().await, self.inner.cluster.quota());
        let price = book.price(&intent.target);
        let teams = || book.teams.teams_of(&intent.payer.user);
        let team = teams().next();
        let names = binding(&intent, teams(), quota.limited(), |user| {
            quota.spellings(user)
        });
        if price.is_none() && unpriced::may_cost(&intent.target) {
            let refuses = |(_, name): &&(_, Name)| {
                name.measure() == Measure::Money && book.is_priced_only(&name.to_string())
            };
            if let Some((_, name)) = names.iter().find(refuses) {
                return Err(unpriced::refused(name, &intent.target));
            }
        }
        let has_price = price.is_some();
        let quote = Quote::new(price.unwrap_or_default(), &intent);
        let (reserved, output_limit) = self.reserve_most(&intent, &names, &quote).await?;
        let row = Row {
            day: day_number(self.inner.clock.now_unix_ms()),
            user: intent.payer.user,
            team: team.unwrap_or_default().to_owned(),
            model: intent.model,
            target: intent.target,
        };
        let expected = Figures {
            micro_usd: quote.most(output_limit),
            ..Figures::default()
        };
        let (entry, line) = self.inner.journal.begin(row, expected);
        let admission = Admission {
            budgets: Arc::clone(&self.inner),
            held: Some((reserved, entry)),
            names,
            quote,
            has_price,
            output_limit,
        };
        Ok((Box::new(admission), line))
    }

    /// Reserves the most that the attempt can use. Also returns the output limit that it needs to stay within that.
    async fn reserve_most(
        &self,
        intent: &Intent,
        names: &[(Vec<u8>, Name)],
        quote: &Quote,
    ) -> Result<(Reserved, Option<u64>), aiex_llm::Error> {
        let mut limits = self.output_limits(intent, names, quote).await?;
        let wanted = |limit| {
            let most = Figures {
                calls: 1,
                input_tokens: intent.input_tokens,
                output_tokens: quote.most_output_tokens(limit),
                micro_usd: quote.most(limit),
                ..Figures::default()
            };
            amounts(names, &most)
        };
        let quota = self.inner.cluster.quota();
        let lowest = limits.pop().flatten();
        for limit in limits {
            match quota.reserve(&wanted(limit), SHORT_PATIENCE).await {
                Ok(reserved) => return Ok((reserved, limit)),
                Err(aiex_coordinator::Error::LimitReached { key, .. })
                    if OF_OUTPUT
                        .iter()
                        .any(|measure| key.starts_with(measure.name().as_bytes())) => {}
                // a shorter answer would not help
                Err(_) => {
                    return self
                        .reserve_or_refuse(&wanted(limit), intent)
                        .await
                        .map(|it| (it, limit));
                }
            }
        }
        Ok((
            self.reserve_or_refuse(&wanted(lowest), intent).await?,
            lowest,
        ))
    }

    /// Returns the output limits to try; none when the request has its own, or no budget counts its output.
    /// Refuses a request whose cost a money budget cannot bound.
    async fn output_limits(
        &self,
        intent: &Intent,
        names: &[(Vec<u8>, Name)],
        quote: &Quote,
    ) -> Result<Vec<Option<u64>>, aiex_llm::Error> {
        let is_unlimited = intent.output_tokens_max.is_none();
        let (mut money, mut tokens) = (None, None);
        if (is_unlimited || quote.gap().is_some()) && !quote.is_free() {
            money = self.least_left(Measure::Money, names).await;
        }
        if let Some((_, name)) = money
            && let Some(gap) = quote.gap()
        {
            return Err(unpriced::refused_gap(name, &intent.target, &gap));
        }
        if is_unlimited {
            tokens = self.least_left(Measure::OutputTokens, names).await;
        }
        if money.is_none() && tokens.is_none() {
            return Ok(Vec::new());
        }
        let [money, tokens] = [money, tokens].map(|least| least.map_or(u64::MAX, |(left, _)| left));
        Ok(quote.output_limits(money, tokens))
    }

    async fn reserve_or_refuse(
        &self,
        wanted: &[(Vec<u8>, u64)],
        intent: &Intent,
    ) -> Result<Reserved, aiex_llm::Error> {
        let cluster = &self.inner.cluster;
        let give_up_at = Instant::now() + cluster.stretched(RESERVED_PATIENCE);
        loop {
            let error = match cluster.quota().reserve(wanted, PATIENCE).await {
                Ok(reserved) => return Ok(reserved),
                Err(error) => Error::from(error),
            };
            let Some(limited) = self.limited(&error, wanted, &intent.target).await else {
                return Err(to_llm(&error, None));
            };
            // A node gives back what it does not need, but that takes it a few writes to the ledger.
            if !limited.is_only_reserved() || Instant::now() >= give_up_at {
                return Err(to_llm(&error, Some(limited)));
            }
            tokio::time::sleep(RESERVED_PAUSE).await;
        }
    }

    /// Returns the budget of a measure that has least left as far as this node knows, with that amount.
    async fn least_left<'a>(
        &self,
        measure: Measure,
        names: &'a [(Vec<u8>, Name)],
    ) -> Option<(u64, &'a Name)> {
        let mut left = Vec::new();
        for (key, name) in names {
            if name.measure() != measure {
                continue;
            }
            match self.inner.cluster.quota().usage_local(key).await {
                Ok(Some(used)) => {
                    let status = standing(name.clone(), &used, 0);
                    left.push((status.amount.saturating_sub(status.used), name));
                }
                // a node that has just started takes every name for a budget
                Ok(None) if self.inner.cluster.quota().limited()(b"") => {}
                // the ledger decides
                Ok(None) | Err(_) => left.push((u64::MAX, name)),
            }
        }
        left.into_iter().min()
    }

    /// Says which budget had too little, and how it stands as far as this node knows. `None` for any other error.
    async fn limited(
        &self,
        error: &Error,
        wanted: &[(Vec<u8>, u64)],
        target: &str,
    ) -> Option<Limited> {
        let Error::UsedUp { name, retry_after } = error else {
            return None;
        };
        let name: Name = name.parse().ok()?;
        let key = name.key();
        let (_, needed) = wanted.iter().find(|(limit, _)| *limit == key)?;
        let used = self.inner.cluster.quota().usage_local(&key).await;
        Some(Limited {
            now_unix_ms: self.inner.clock.now_unix_ms(),
            is_targets_own: matches!(name.subject(), Subject::Model(model) | Subject::UserOnModel { model, .. } if model == target),
            name,
            used: used.ok().flatten(),
            needed: *needed,
            retry_after: *retry_after,
        })
    }
}

impl Reservation for Admission {
    fn cost(&self, bill: &Bill) -> Option<u64> {
        self.has_price
            .then(|| self.quote.figures(bill, 0).micro_usd)
    }

    fn output_limit(&self) -> Option<u64> {
        self.output_limit
    }

    fn settle(mut self: Box<Self>, bill: &Bill) {
        let budgets = Arc::clone(&self.budgets);
        let Some((reserved, entry)) = self.held.take() else {
            return;
        };
        // The client is told in a header, which few tools show.
        if let Some(limit) = self.output_limit
            && bill.usage.output >= limit
        {
            tracing::warn!(
                user = entry.row.user,
                model = entry.row.model,
                output_tokens_max = limit,
                "an answer reached the output limit that a budget added to its request; set a limit in the request, or raise the budget"
            );
        }
        let mut figures = Figures::default();
        if bill.outcome.is_charged() {
            figures = self.quote.figures(bill, entry.expected.micro_usd);
            reserved.settle(&amounts(&self.names, &figures));
        } else {
            reserved.give_back();
        }
        if let Outcome::Refused(error) = &bill.outcome
            && let ErrorKind::RateLimited { .. } = error.kind
        {
            let target = entry.row.target.clone();
            // One that does not fit is no loss: the next refusal says the same.
            let _ = budgets.pauses.try_send(Pause { target });
        }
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

/// Every budget that binds such an attempt, with its key.
fn binding<'a>(
    intent: &Intent,
    teams: impl IntoIterator<Item = &'a str>,
    is_limited: impl Fn(&[u8]) -> bool,
    spellings: impl Fn(&str) -> Vec<String>,
) -> Vec<(Vec<u8>, Name)> {
    let models = [&intent.model, &intent.target];
    let user = folded_user(&intent.payer.user);
    let mut subjects = vec![
        Subject::Everybody,
        Subject::User(user.to_string()),
        // earlier releases stored an address as it was typed
        Subject::User(intent.payer.user.clone()),
    ];
    if user.contains('@') {
        subjects.extend(spellings(&user).into_iter().map(Subject::User));
    }
    subjects.extend(models.map(|model| Subject::Model(model.clone())));
    subjects.extend(models.map(|model| Subject::UserOnModel {
        user: user.to_string(),
        model: model.clone(),
    }));
    subjects.extend(teams.into_iter().map(|team| Subject::Team(team.to_owned())));
    subjects.extend(intent.payer.token_id.clone().map(Subject::Token));
    // A route may have the name of its only target.
    subjects.sort_unstable();
    subjects.dedup();
    Name::of_all(&subjects, is_limited)
}

/// What a call takes of each budget.
fn amounts(names: &[(Vec<u8>, Name)], figures: &Figures) -> Vec<(Vec<u8>, u64)> {
    let amounts = names
        .iter()
        .map(|(key, name)| (key.clone(), figures.of(name.measure())));
    amounts.collect()
}

#[cfg(test)]
mod tests;
