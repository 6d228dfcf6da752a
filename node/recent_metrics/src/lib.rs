//! The last 14 days of a node's metrics, outside of Raft, so that they can be read when nothing else works.
//!
//! Every series is a counter or a histogram bucket, so steps and nodes add up. None names a user.

mod combine;
mod recent_metrics;
mod rings;
mod sampler;

pub use combine::combine;
pub use recent_metrics::{Condition, RecentMetrics};
pub use rings::{SAMPLE_S, last_minutes};
pub use sampler::Sampler;

/// By how much each series grew.
pub type Sums = std::collections::BTreeMap<String, u64>;

#[cfg(test)]
mod tests;
