//! Prices with their history, kept in the cluster's registry, and the copy of prices and teams that calls go by.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use aiex_coordinator::{Handle, RegistryEntry};
use serde::{Deserialize, Serialize};

use crate::{Error, Memberships, Price, Unpriced};

/// Name space of prices in the cluster's register.
const PRICES: &str = "prices";
/// Name space of budgets that refuse models without a price, by the budget's name.
const PRICED_ONLY: &str = "budgets-priced-only";
/// Most prices of one model that are remembered.
const PRICES_KEPT: usize = 64;
/// How often a change of a price is tried when others change it too.
const TRIES: usize = 8;

/// A price, and from when on it counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DatedPrice {
    /// Counts from 1 for each model; 0 is the built-in price.
    pub version: u64,
    /// Milliseconds since 1970.
    pub since_unix_ms: i64,
    /// What it says.
    pub price: Price,
}

/// A copy for the time of a few calls.
#[derive(Debug, Default)]
pub(crate) struct Book {
    /// By `provider/model`.
    prices: BTreeMap<String, Arc<Price>>,
    pub(crate) teams: Memberships,
    /// Budgets that refuse what has no price.
    priced_only: BTreeSet<String>,
}

impl Book {
    /// Reads it as this node has it.
    pub(crate) async fn here(
        cluster: &Handle,
        list_prices: &[(String, Price)],
    ) -> Result<Self, Error> {
        let prices = cluster.registry_list_local(PRICES).await?;
        let teams = Memberships::local(cluster).await?;
        let priced_only = cluster.registry_list_local(PRICED_ONLY).await?;
        let price =
            |entry: &RegistryEntry| Some((text(&entry.key), Arc::new(history(entry).pop()?.price)));
        Ok(Self {
            prices: list_prices
                .iter()
                .map(|(target, it)| (target.clone(), Arc::new(it.clone())))
                .chain(prices.iter().filter_map(price))
                .collect(),
            teams,
            priced_only: priced_only.iter().map(|entry| text(&entry.key)).collect(),
        })
    }

    pub(crate) fn price(&self, target: &str) -> Option<Arc<Price>> {
        self.prices.get(target).cloned()
    }

    /// Returns true if the budget refuses models without a price.
    pub(crate) fn is_priced_only(&self, budget: &str) -> bool {
        self.priced_only.contains(budget)
    }
}

/// Sets what a `provider/model` costs from now on, and returns the price's version. The same price again changes nothing.
pub(crate) async fn set_price(
    cluster: &Handle,
    target: &str,
    price: Price,
    now_unix_ms: i64,
) -> Result<u64, Error> {
    for _ in 0..TRIES {
        let entry = cluster.registry_get(PRICES, target.as_bytes()).await?;
        let mut history = entry.as_ref().map(history).unwrap_or_default();
        let last = history.last();
        if let Some(last) = last.filter(|last| last.price == price) {
            return Ok(last.version);
        }
        let version = last.map_or(0, |last| last.version) + 1;
        history.push(DatedPrice {
            version,
            since_unix_ms: now_unix_ms,
            price: price.clone(),
        });
        history.drain(..history.len().saturating_sub(PRICES_KEPT));
        // Numbers always have a text.
        let value = serde_json::to_vec(&history).unwrap_or_default();
        let (known, request) = (entry.map_or(0, |entry| entry.version), request_id());
        let key = target.as_bytes();
        let put = cluster.registry_put(PRICES, key, Some(known), &value, &request);
        match put.await {
            Ok(_) => return Ok(version),
            Err(aiex_coordinator::Error::VersionMismatch { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Err(Error::Contended)
}

/// Every price there was of each `provider/model`, oldest first.
pub(crate) async fn prices(cluster: &Handle) -> Result<Vec<(String, Vec<DatedPrice>)>, Error> {
    let entries = cluster.registry_list(PRICES).await?;
    let priced = |entry: &RegistryEntry| (text(&entry.key), history(entry));
    Ok(entries.iter().map(priced).collect())
}

/// Says what a budget does with models that have no price.
pub(crate) async fn set_unpriced(
    cluster: &Handle,
    budget: &str,
    unpriced: Unpriced,
) -> Result<(), Error> {
    let (key, request) = (budget.as_bytes(), request_id());
    match unpriced {
        Unpriced::Refuse => {
            let put = cluster.registry_put(PRICED_ONLY, key, None, b"1", &request);
            put.await?;
        }
        Unpriced::Free => {
            let deleted = cluster.registry_delete(PRICED_ONLY, key, None, &request);
            deleted.await?;
        }
    }
    Ok(())
}

/// The budgets that refuse models without a price.
pub(crate) async fn priced_only(cluster: &Handle) -> Result<BTreeSet<String>, Error> {
    let entries = cluster.registry_list(PRICED_ONLY).await?;
    Ok(entries.iter().map(|entry| text(&entry.key)).collect())
}

fn history(entry: &RegistryEntry) -> Vec<DatedPrice> {
    serde_json::from_slice(&entry.value).unwrap_or_default()
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn request_id() -> String {
    uuid::Uuid::now_v7().to_string()
}
