//! What requests share: the script, the bill, the limits, and what was asked before.

use crate::bill::Bill;
use crate::limiter::{Demand, Limiter};
use crate::mutex::lock;
use crate::script::{Fault, Script, Step};
use aiex_scripted_dialects::{Asked, Digest, tokens};
use serde_json::Value;
use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::{Instant, SystemTime, UNIX_EPOCH};
use tokio::sync::Semaphore;

/// Most requests answered at once; more are refused as overload.
const REQUESTS_AT_ONCE_MAX: usize = 1_024;
/// Most requests kept for [`crate::ScriptedProvider::requests`].
const REQUESTS_KEPT_MAX: usize = 256;
/// Most requests whose attempts are counted; then counting starts anew.
const COUNTED_MAX: usize = 100_000;
/// Most prefixes remembered as cached.
const PREFIXES_MAX: usize = 10_000;

/// What the handlers share.
#[derive(Debug)]
pub(crate) struct Stage {
    pub(crate) script: Script,
    pub(crate) bill: Arc<Bill>,
    pub(crate) limiter: Arc<Limiter>,
    pub(crate) places: Arc<Semaphore>,
    started: Instant,
    requests: Mutex<VecDeque<Value>>,
    /// How often the same request was asked.
    asked: Mutex<HashMap<u64, usize>>,
    /// Prefixes in the cache.
    prefixes: Mutex<HashSet<u64>>,
}

impl Stage {
    pub(crate) fn new(script: Script) -> Self {
        let places = script.requests_at_once_max.unwrap_or(REQUESTS_AT_ONCE_MAX);
        Self {
            bill: Arc::new(Bill::new(script.prices.clone())),
            limiter: Arc::new(Limiter::new(script.limits.clone())),
            places: Arc::new(Semaphore::new(places.min(REQUESTS_AT_ONCE_MAX))),
            script,
            started: Instant::now(),
            requests: Mutex::default(),
            asked: Mutex::default(),
            prefixes: Mutex::default(),
        }
    }

    /// The fault this attempt meets: the same request asked again meets the next one.
    pub(crate) fn fault<'a>(&self, step: &'a Step, name: &str, asked: &Asked) -> &'a Fault {
        let mut digest = Digest(asked.digest());
        digest.text(name);
        let mut counted = lock(&self.asked);
        if counted.len() >= COUNTED_MAX {
            counted.clear();
        }
        let before = counted.entry(digest.0).or_default();
        let fault = step.faults.get(*before).or(step.always.as_ref());
        *before += 1;
        fault.unwrap_or(&Fault::Pass)
    }

    /// What a request takes from its limits: input read from the cache is free.
    pub(crate) fn demand(&self, asked: &Asked) -> Demand {
        let known = lock(&self.prefixes).contains(&asked.prefix_digest());
        let cached = match self.cacheable_tokens(asked) {
            Some(tokens) if known => tokens,
            _ => 0,
        };
        Demand {
            input_tokens: tokens(asked.input_bytes()).saturating_sub(cached),
            output_tokens: asked.output_tokens_max.unwrap_or_default(),
        }
    }

    /// Tokens read from and written to the cache.
    pub(crate) fn cache(&self, asked: &Asked) -> (u64, u64) {
        let Some(prefix_tokens) = self.cacheable_tokens(asked) else {
            return (0, 0);
        };
        let mut prefixes = lock(&self.prefixes);
        if prefixes.len() >= PREFIXES_MAX {
            prefixes.clear();
        }
        match prefixes.insert(asked.prefix_digest()) {
            true => (0, prefix_tokens),
            false => (prefix_tokens, 0),
        }
    }

    fn cacheable_tokens(&self, asked: &Asked) -> Option<u64> {
        let prefix_tokens = tokens(asked.prefix_bytes());
        let long = self
            .script
            .cache_tokens_min
            .is_some_and(|min| prefix_tokens >= min);
        (asked.cache_marked || long).then_some(prefix_tokens)
    }

    pub(crate) fn keep(&self, body: &Value) {
        let mut requests = lock(&self.requests);
        if requests.len() == REQUESTS_KEPT_MAX {
            requests.pop_front();
        }
        requests.push_back(body.clone());
    }

    pub(crate) fn requests(&self) -> Vec<Value> {
        lock(&self.requests).iter().cloned().collect()
    }

    /// The clock of the limits, which never goes back.
    pub(crate) fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// The clock of headers and of the bill.
pub(crate) fn now_unix_ms() -> i64 {
    let since = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
