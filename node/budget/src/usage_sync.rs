//! What this node does for the budgets in the background: tells the cluster what was used, passes on what providers say of
//! their own limits, and begins new periods.

use std::{collections::BTreeMap, sync::PoisonError, time::Duration};

use aiex_coordinator::Addition;
use tokio::time::{Instant, MissedTickBehavior};

use crate::{Budgets, Error, Measure, Name, Subject, Window, calendar::day_number, usage::day_key};

/// How often the cluster hears what was used, while something is.
const REPORT_EVERY: Duration = Duration::from_secs(1);
/// How long the days are remembered.
const DAYS_KEPT: u32 = 400;
/// One refusal of a provider is passed on; those of the next moment say the same.
const PAUSE_EVERY: Duration = Duration::from_secs(1);
/// Providers that are remembered to have refused of late.
const PAUSED_MAX: usize = 256;

/// A provider refused because it was asked too much.
#[derive(Debug)]
pub(crate) struct Pause {
    /// The `provider/model`.
    pub(crate) target: String,
}

impl Budgets {
    /// Keeps the books of this node. One task does it for the whole process, until it is dropped.
    pub async fn keep_books(self) {
        tokio::join!(self.keep_reporting(), self.follow_calendar());
    }

    async fn keep_reporting(&self) {
        let told = self.inner.told.lock();
        let Some(mut pauses) = told.unwrap_or_else(PoisonError::into_inner).take() else {
            return;
        };
        let mut reports = tokio::time::interval(REPORT_EVERY);
        reports.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let (mut is_news, mut paused) = (true, BTreeMap::new());
        loop {
            tokio::select! {
                () = self.inner.ended.notified(), if !is_news => is_news = true,
                _ = reports.tick(), if is_news => match self.report().await {
                    Ok(is_more) => is_news = is_more,
                    Err(error) => tracing::debug!(%error, "could not report usage to the cluster"),
                },
                Some(pause) = pauses.recv() => self.pass_on(pause, &mut paused).await,
            }
        }
    }

    /// Tells the cluster the rest before the node stops, and gives back what this node holds of the budgets. What it does
    /// not hear now, it hears when the node is back.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn close_books(&self) -> Result<(), Error> {
        while self.report().await? {}
        Ok(self.inner.cluster.quota().retire().await?)
    }

    /// Tells the cluster what it does not know yet; true if there may be more.
    async fn report(&self) -> Result<bool, Error> {
        let Some(report) = self.inner.journal.next_report().await else {
            return Ok(false);
        };
        // A node that is unsure of the time forgets nothing: no day is before the first.
        let today = self.inner.clock.retention_unix_ms().map_or(0, day_number);
        let report = Addition {
            forget_below: day_key(today.saturating_sub(DAYS_KEPT)).to_vec(),
            ..report
        };
        self.inner.cluster.quota().add(&report).await?;
        self.inner.journal.reported();
        Ok(true)
    }

    /// Lets no node ask a provider that has had enough, where there are limits for it.
    async fn pass_on(&self, pause: Pause, paused: &mut BTreeMap<String, Instant>) {
        paused.retain(|_, at| at.elapsed() < PAUSE_EVERY);
        if paused.len() >= PAUSED_MAX || paused.contains_key(&pause.target) {
            return;
        }
        let quota = self.inner.cluster.quota();
        let subject = [Subject::Model(pause.target.clone())];
        let is_rate = |name: &Name| matches!(name.window(), Window::Minute | Window::Hour);
        let names = Name::of_all(&subject, quota.limited()).into_iter();
        let keys: Vec<_> = names
            .filter(|(_, it)| is_rate(it) && it.measure() != Measure::Money)
            .map(|(key, _)| key)
            .collect();
        for key in keys {
            if let Err(error) = quota.lower(&key, 0).await {
                let error = Error::from(error);
                tracing::debug!(%error, "could not share a provider's rate limit with the other nodes");
            }
        }
        paused.insert(pause.target, Instant::now());
    }
}
