//! What the provider charges: one line per attempt, whatever became of it.

use crate::mutex::lock;
use crate::script::Price;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

/// Most lines kept; later attempts are counted but not listed.
const LINES_MAX: usize = 100_000;

/// How an attempt ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// Still being answered.
    #[default]
    Open,
    /// Answered to the end.
    Complete,
    /// Refused with an error status; nothing is charged.
    Refused,
    /// Broken off by a fault of the script; what was sent is charged.
    Broken,
    /// Broken off by the caller; what was sent is charged.
    Cancelled,
}

/// One line of the bill. Tokens are those charged; `reported_*` are those the caller was told.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// From 1, in order of arrival.
    pub number: u64,
    /// Milliseconds since 1970.
    pub at_unix_ms: i64,
    /// "openai" (chat completions), "openai-responses", "anthropic", "gemini" or "ollama".
    pub dialect: String,
    /// The caller's key, if it is one of the script's; of any other, only that there was one.
    pub key: String,
    pub model: String,
    /// The caller's `idempotency-key`.
    pub call_id: String,
    /// Which step of the script: "rule 0", "conversation 0 step 2".
    pub step: String,
    pub streamed: bool,
    pub status: u16,
    pub outcome: Outcome,
    /// All input, cached input included.
    pub input_tokens: u64,
    pub cache_read_tokens: u64,
    pub cache_write_tokens: u64,
    /// All output, thinking included.
    pub output_tokens: u64,
    /// Known once an answer has ended whole.
    pub thinking_tokens: u64,
    pub reported_input_tokens: u64,
    pub reported_output_tokens: u64,
    /// Events sent whole; a whole answer is one.
    pub frames_sent: u64,
    /// Bytes of the body handed to the connection.
    pub bytes_sent: u64,
    /// By the script's price list, a begun micro-dollar counted as one.
    pub cost_micro_usd: u64,
}

/// What one key owes for one model.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Total {
    pub key: String,
    pub model: String,
    pub attempts: u64,
    pub input_tokens: u64,
    pub cache_read_tokens: u64,
    pub cache_write_tokens: u64,
    pub output_tokens: u64,
    pub cost_micro_usd: u64,
}

impl Price {
    /// What an attempt costs in micro-dollars, rounded up.
    pub fn cost_micro_usd(&self, attempt: &Attempt) -> u64 {
        let cached = attempt.cache_read_tokens + attempt.cache_write_tokens;
        let parts = [
            (attempt.input_tokens.saturating_sub(cached), self.input),
            (attempt.cache_read_tokens, self.cache_read),
            (attempt.cache_write_tokens, self.cache_write),
            (attempt.output_tokens, self.output),
        ];
        let cost = parts.map(|(tokens, price)| u128::from(tokens) * u128::from(price));
        let cost = cost.iter().sum::<u128>().div_ceil(1_000_000);
        u64::try_from(cost).unwrap_or(u64::MAX)
    }
}

/// The list of attempts. Lines are only added; a line changes until its attempt has ended.
#[derive(Debug, Default)]
pub struct Bill {
    lines: Mutex<Lines>,
    prices: Vec<Price>,
}

#[derive(Debug, Default)]
struct Lines {
    count: u64,
    kept: Vec<Attempt>,
}

impl Bill {
    pub(crate) fn new(prices: Vec<Price>) -> Self {
        Self {
            lines: Mutex::default(),
            prices,
        }
    }

    /// Every attempt so far, in order of arrival.
    pub fn attempts(&self) -> Vec<Attempt> {
        self.lock().kept.clone()
    }

    /// Attempts so far, listed or not.
    pub fn count(&self) -> u64 {
        self.lock().count
    }

    /// The sums of every key and model, in their order.
    pub fn totals(&self) -> Vec<Total> {
        let mut totals: BTreeMap<(String, String), Total> = BTreeMap::new();
        for line in &self.lock().kept {
            let total = totals.entry((line.key.clone(), line.model.clone()));
            let total = total.or_insert_with(|| Total {
                key: line.key.clone(),
                model: line.model.clone(),
                ..Total::default()
            });
            total.attempts += 1;
            total.input_tokens += line.input_tokens;
            total.cache_read_tokens += line.cache_read_tokens;
            total.cache_write_tokens += line.cache_write_tokens;
            total.output_tokens += line.output_tokens;
            total.cost_micro_usd += line.cost_micro_usd;
        }
        totals.into_values().collect()
    }

    /// Enters an attempt; `line.number` is given here.
    pub(crate) fn enter(self: &Arc<Self>, mut line: Attempt) -> OpenLine {
        let mut lines = self.lock();
        lines.count += 1;
        line.number = lines.count;
        let index = (lines.kept.len() < LINES_MAX).then_some(lines.kept.len());
        if index.is_some() {
            lines.kept.push(line);
        }
        OpenLine {
            bill: Arc::clone(self),
            index,
            on_drop: Outcome::Cancelled,
        }
    }

    fn lock(&self) -> MutexGuard<'_, Lines> {
        lock(&self.lines)
    }
}

/// A line that is still being written. Dropped, it is closed as cancelled unless told otherwise.
#[derive(Debug)]
pub(crate) struct OpenLine {
    bill: Arc<Bill>,
    index: Option<usize>,
    on_drop: Outcome,
}

impl OpenLine {
    /// Changes the line.
    pub(crate) fn write(&self, change: impl FnOnce(&mut Attempt)) {
        let mut lines = self.bill.lock();
        if let Some(line) = self.index.and_then(|index| lines.kept.get_mut(index)) {
            change(line);
            let fits = |price: &&Price| price.model.as_ref().is_none_or(|it| *it == line.model);
            let price = self.bill.prices.iter().find(fits);
            line.cost_micro_usd =
                price.map_or(line.cost_micro_usd, |price| price.cost_micro_usd(line));
        }
    }

    /// Closes the line; later closings change nothing.
    pub(crate) fn close(&mut self, outcome: Outcome) {
        self.on_drop = outcome;
        self.write(|line| {
            if line.outcome == Outcome::Open {
                line.outcome = outcome;
            }
        });
    }
}

impl Drop for OpenLine {
    fn drop(&mut self) {
        self.close(self.on_drop);
    }
}
