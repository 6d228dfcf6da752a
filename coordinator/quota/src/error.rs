//! Why the ledger refuses a command.

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// Says what is wrong with a command; replicated as part of the answer.
#[derive(Clone, Debug, Error, PartialEq, Eq, Serialize, Deserialize)]
pub enum Error {
    /// The node is not, or no longer, a member.
    #[error(
        "node {node} is not registered for budget tracking; it is added again as soon as the cluster lists it as a member"
    )]
    NotMember {
        /// The node.
        node: u64,
    },
    /// Something newer was applied before.
    #[error("the budget data was changed concurrently; read the current version and try again")]
    Stale,
    /// There is no such limit, or it is of another kind.
    #[error("there is no such budget or rate limit; set it first")]
    NoLimit,
    /// A number is beyond what the ledger counts.
    #[error(
        "the amount {amount} is above {}, the largest a budget can count; use a larger unit",
        crate::MAX_AMOUNT
    )]
    Amount {
        /// The number.
        amount: u64,
    },
    /// A key, a list or the ledger itself is full.
    #[error("{what} is above the limit of {most}; remove what is not used any more")]
    TooMany {
        /// What there is too much of.
        what: TooMany,
        /// How much of it there may be.
        most: u64,
    },
    /// The refund is older than anything the ledger remembers.
    #[error(
        "a refund of unused budget was ignored: it arrived too late to check whether it was already counted"
    )]
    Late,
    /// The bytes are of a newer release, or damaged.
    #[error(
        "the node that tracks budgets does not understand this command; upgrade all nodes to the same release"
    )]
    Unreadable,
}

/// What may be too much.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TooMany {
    /// Bytes of a key.
    KeyBytes,
    /// Limits of the ledger.
    Limits,
    /// Members of the ledger.
    Members,
    /// Keys in one command.
    Keys,
    /// Refunds that have to be remembered.
    Refunds,
}

impl std::fmt::Display for TooMany {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::KeyBytes => "the length of the key in bytes",
            Self::Limits => "the number of limits",
            Self::Members => "the number of members",
            Self::Keys => "the number of keys in one command",
            Self::Refunds => "the number of refunds in ten minutes",
        })
    }
}
