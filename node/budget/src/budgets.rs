//! The budgets of the cluster, from any node: setting them, and how they stand.

use std::{
    path::Path,
    sync::{Arc, Mutex, PoisonError},
};

use aiex_coordinator::{
    ClusterClock, Handle, IsolationPolicy, LimitKind, LimitUsage, SUMS_READ_MAX,
};
use tokio::sync::{Notify, mpsc};

use crate::{
    DatedPrice, Error, Measure, Name, Price, Subject, Unpriced, UsageRow,
    attempt_journal::Journal,
    calendar::{day_number, period},
    price_book::{self, Book},
    usage::{day_key, used_by},
    usage_sync::Pause,
};

/// How long this node goes by its copy of prices and teams.
const BELIEVED_MS: i64 = 500;
/// News of providers that wait to be passed on; more are dropped, they only help.
const PAUSES_WAITING: usize = 64;

/// From this feature level on, every node knows several teams of a user, budgets of a user on a model, and addresses
/// without case.
const SUBJECTS_LEVEL: u32 = 4;

/// Sets budgets, shows them, and admits calls under them. Clones are the same.
#[derive(Clone)]
pub struct Budgets {
    pub(crate) inner: Arc<Inner>,
}

pub(crate) struct Inner {
    pub(crate) cluster: Handle,
    pub(crate) clock: ClusterClock,
    pub(crate) journal: Journal,
    /// Wakes whoever reports.
    pub(crate) ended: Notify,
    pub(crate) pauses: mpsc::Sender<Pause>,
    /// Taken by whoever reports.
    pub(crate) told: Mutex<Option<mpsc::Receiver<Pause>>>,
    book: Mutex<(i64, Arc<Book>)>,
    /// Of this node's settings, for targets that the cluster has no price for.
    list_prices: std::sync::OnceLock<Vec<(String, Price)>>,
}

/// How a budget stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BudgetStatus {
    /// Its name.
    pub name: Name,
    /// Most of it, in units of its measure.
    pub amount: u64,
    /// What a node may use that the others do not hear.
    pub policy: IsolationPolicy,
    /// LimitUsage of it now, or in this period.
    pub used: u64,
    /// Set aside by nodes for calls that run or are expected.
    pub reserved: u64,
    /// Freed although a node that died may have used it.
    pub possible_overshoot: u64,
    /// When the period ends; `None` where it comes back steadily.
    pub resets_unix_ms: Option<i64>,
    /// What becomes of models without a price.
    pub unpriced: Unpriced,
}

impl Budgets {
    /// The budgets of the cluster that `cluster` belongs to; `journal` is this node's file for its own calls.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn open(cluster: Handle, journal: &Path) -> std::io::Result<Self> {
        let (pauses, told) = mpsc::channel(PAUSES_WAITING);
        let inner = Inner {
            clock: cluster.clock().clone(),
            cluster,
            journal: Journal::open(journal)?,
            ended: Notify::new(),
            pauses,
            told: Mutex::new(Some(told)),
            book: Mutex::new((i64::MIN, Arc::default())),
            list_prices: Default::default(),
        };
        Ok(Self {
            inner: Arc::new(inner),
        })
    }

    /// Sets a budget, or changes its amount; what is used stays used. `policy` matters by the minute and the hour only;
    /// `None` lets a node that is cut off go on with its own part.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn set(
        &self,
        name: &Name,
        amount: u64,
        policy: Option<IsolationPolicy>,
    ) -> Result<(), Error> {
        let (kind, usual) = name.limit(amount);
        let quota = self.inner.cluster.quota();
        let policy = policy.unwrap_or(usual);
        quota.set_limit(&name.key(), kind, policy).await?;
        self.begin_first_period(name).await
    }

    /// Says what becomes of calls of a model that has no price, under a budget of money.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn set_unpriced(&self, name: &Name, unpriced: Unpriced) -> Result<(), Error> {
        match name.measure() {
            Measure::Money => {
                price_book::set_unpriced(&self.inner.cluster, &name.to_string(), unpriced).await
            }
            _ => Ok(()),
        }
    }

    /// Removes a budget; false if there was none.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn remove(&self, name: &Name) -> Result<bool, Error> {
        let (quota, key) = (self.inner.cluster.quota(), name.key());
        // the audit log would tell of a change
        if quota.usage(&key).await?.is_none() {
            return Ok(false);
        }
        quota.remove_limit(&key).await?;
        self.set_unpriced(name, Unpriced::Free).await?;
        Ok(true)
    }

    /// Returns how every budget stands, by name.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn list(&self) -> Result<Vec<BudgetStatus>, Error> {
        let now = self.inner.clock.now_unix_ms();
        let limits = self.inner.cluster.quota().limits().await?;
        let priced_only = price_book::priced_only(&self.inner.cluster).await?;
        let standing = |(key, used): (Vec<u8>, LimitUsage)| {
            let name: Name = std::str::from_utf8(&key).ok()?.parse().ok()?;
            let unpriced = match priced_only.contains(&name.to_string()) {
                true => Unpriced::Refuse,
                false => Unpriced::Free,
            };
            Some(BudgetStatus {
                unpriced,
                ..standing(name, &used, now)
            })
        };
        Ok(limits.into_iter().filter_map(standing).collect())
    }

    /// Sets what a `provider/model` costs from now on, and returns the price's version.
    ///
    /// # Errors
    /// [`Error::Price`], [`Error::Contended`], [`Error::Cluster`].
    pub async fn set_price(&self, target: &str, price: Price) -> Result<u64, Error> {
        price.check()?;
        let now = self.inner.clock.now_unix_ms();
        price_book::set_price(&self.inner.cluster, target, price, now).await
    }

    /// Returns every price there was by `provider/model`, oldest first.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn prices(&self) -> Result<Vec<(String, Vec<DatedPrice>)>, Error> {
        let mut prices = price_book::prices(&self.inner.cluster).await?;
        for (target, price) in self.list_prices() {
            if prices.iter().all(|(priced, _)| priced != target) {
                prices.push((
                    target.clone(),
                    vec![DatedPrice {
                        version: 0,
                        since_unix_ms: 0,
                        price: price.clone(),
                    }],
                ));
            }
        }
        Ok(prices)
    }

    /// Takes the built-in prices for the providers that ask for them. The first settings stay.
    pub fn use_list_prices(&self, config: &aiex_llm::Config) {
        let rates =
            |provider: &str, [input, cache_read, cache_write, output]: [u64; 4]| crate::Rates {
                input,
                cache_read,
                cache_write,
                cache_write_long: (provider == "anthropic").then_some(2 * input),
                output,
            };
        let prices = config.list_priced().map(|(target, model)| {
            let long_context = model
                .long_context
                .iter()
                .map(|(above, it)| (*above, rates(model.provider, *it)))
                .collect();
            (
                target.to_owned(),
                Price {
                    rates: rates(model.provider, model.rates),
                    long_context,
                    ..Price::default()
                },
            )
        });
        self.inner.list_prices.get_or_init(|| prices.collect());
    }

    fn list_prices(&self) -> &[(String, Price)] {
        self.inner.list_prices.get().map_or(&[], Vec::as_slice)
    }

    /// Returns the name that a budget has or would get: an email address is in lower case, unless a budget has this very
    /// spelling. Also returns how that budget stands.
    ///
    /// # Errors
    /// [`Error::FeatureLevel`], [`Error::Cluster`].
    pub async fn find(&self, mut name: Name) -> Result<(Name, Option<BudgetStatus>), Error> {
        if matches!(name.subject(), Subject::UserOnModel { .. }) && !self.is_upgraded() {
            return Err(Error::FeatureLevel {
                level: SUBJECTS_LEVEL,
            });
        }
        let mut all = self.list().await?;
        if self.is_upgraded() && !all.iter().any(|it| it.name == name) {
            name = name.folded();
        }
        all.retain(|it| it.name == name);
        Ok((name, all.pop()))
    }

    /// Returns what a budget's subject has used in the current day or month; `None` where the usage sums cannot say.
    pub async fn used_in_period(&self, name: &Name) -> Option<u64> {
        let now = self.inner.clock.now_unix_ms();
        let first_day = period(name.window(), now)?.number;
        let rows = self.usage_between(first_day.try_into().ok()?, day_number(now));
        used_by(name, &rows.await.ok()?, first_day, &*self.book().await)
    }

    pub(crate) fn is_upgraded(&self) -> bool {
        self.inner.cluster.table().feature_level >= SUBJECTS_LEVEL
    }

    /// Returns what was used in the last `days` days, today included; days begin at midnight UTC. Calls that ended within the
    /// last second may be missing.
    ///
    /// # Errors
    /// [`Error::TooMuch`] when there are more rows than fit one answer; [`Error::Cluster`].
    pub async fn usage(&self, days: u32) -> Result<Vec<UsageRow>, Error> {
        let today = day_number(self.inner.clock.now_unix_ms());
        let first_day = today.saturating_add(1).saturating_sub(days);
        self.usage_between(first_day, today).await
    }

    /// Returns what was used on two days and on those between them.
    pub(crate) async fn usage_between(
        &self,
        first_day: u32,
        last_day: u32,
    ) -> Result<Vec<UsageRow>, Error> {
        let (from, to) = (day_key(first_day), day_key(last_day.saturating_add(1)));
        let sums = self.inner.cluster.quota().sums(&from, &to).await?;
        if sums.len() >= SUMS_READ_MAX {
            return Err(Error::TooMuch);
        }
        Ok(sums.iter().filter_map(UsageRow::of_sum).collect())
    }

    /// Frees the money that a dead node held, before its time. Some of it may have been spent.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn release(&self, node: u64) -> Result<(), Error> {
        Ok(self.inner.cluster.quota().release(node).await?)
    }

    /// Prices and teams, at most [`BELIEVED_MS`] old unless this node cannot read them.
    pub(crate) async fn book(&self) -> Arc<Book> {
        let now = self.inner.clock.now_unix_ms();
        let known = || {
            let known = self.inner.book.lock();
            known.unwrap_or_else(PoisonError::into_inner)
        };
        let (read_at, book) = known().clone();
        // A clock that was set back must not make it believed for ever.
        if (read_at..read_at.saturating_add(BELIEVED_MS)).contains(&now) {
            return book;
        }
        match Book::here(&self.inner.cluster, self.list_prices()).await {
            Ok(book) => {
                let book = Arc::new(book);
                *known() = (now, Arc::clone(&book));
                book
            }
            Err(error) => {
                tracing::warn!(%error, "could not read model prices and teams from the cluster");
                book
            }
        }
    }
}

pub(crate) fn standing(name: Name, used: &LimitUsage, now_unix_ms: i64) -> BudgetStatus {
    let amount = match used.limit.kind {
        LimitKind::Rate { burst, .. } => burst,
        LimitKind::Budget { cap } => cap,
        LimitKind::InFlight { most } => most,
    };
    let reserved = used.held.saturating_add(used.stranded);
    let gone = match used.limit.kind {
        LimitKind::Budget { .. } => used.spent,
        LimitKind::Rate { .. } | LimitKind::InFlight { .. } => amount
            .saturating_sub(used.free)
            .saturating_sub(reserved)
            .saturating_sub(used.owned),
    };
    BudgetStatus {
        amount,
        policy: used.limit.policy,
        used: gone,
        reserved,
        possible_overshoot: used.possible_overshoot,
        resets_unix_ms: period(name.window(), now_unix_ms).map(|period| period.ends_unix_ms),
        unpriced: Unpriced::Free,
        name,
    }
}
