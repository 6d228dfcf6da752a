//! What a team may use of its models, and what it did use, by the names that people give it: everybody, a team, a user, a
//! token or a model; requests, tokens, money, calls at the same time; by the minute or by the month.
//!
//! A [`Name`] and an amount are a limit of the cluster's quota. [`Budgets`] sets and shows them and is the
//! [`aiex_llm::Meter`] of every attempt: it sets aside what the attempt may use, and writes down what it did use, first in a
//! file of this node and soon after in the cluster. Leasing and counting are the ledger's; nothing here knows a provider.

mod admission;
mod attempt_journal;
mod budgets;
mod calendar;
mod error;
mod name;
mod periods;
mod price;
mod price_book;
mod quote;
mod refusal;
mod tasks;
mod teams;
mod unpriced;
mod unreported_usage;
mod usage;
mod usage_sync;

pub use attempt_journal::UnwrittenAttempt;
pub use budgets::{BudgetStatus, Budgets};
pub use calendar::day_text;
pub use error::Error;
pub use name::{Measure, Name, Subject, Window};
pub use price::{Price, Rates};
pub use price_book::DatedPrice;
pub use teams::{Memberships, Team, folded_user};
pub use unpriced::Unpriced;
pub use usage::{Figures, Row, UsageRow};
