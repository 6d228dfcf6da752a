//! Who pays for what: the port where every attempt is admitted before it is sent and billed when it ends.
//!
//! What a limit or a price is, is not known here.

use crate::error::Error;
use aiex_dialect::{CostFactors, Usage};
use futures_util::FutureExt;
use futures_util::future::{self, BoxFuture};
use std::collections::BTreeMap;

/// On whose account a call is made.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Payer {
    pub user: String,
    /// None where no single token stands behind it: a session goes on from any token of its owner.
    pub token_id: Option<String>,
    /// Empty outside of sessions.
    pub project: String,
}

/// What is known of an attempt before it is sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Intent {
    pub payer: Payer,
    /// The route that was asked for.
    pub model: String,
    /// The `provider/model` that is about to be asked.
    pub target: String,
    /// An estimate by size.
    pub input_tokens: u64,
    /// None when the client leaves it to the provider.
    pub output_tokens_max: Option<u64>,
    /// The priced fields that reach the target.
    pub cost_factors: CostFactors,
    /// The route's `window_tokens`.
    pub route_window_tokens: Option<u64>,
    /// The route's `output_tokens`.
    pub route_output_tokens: Option<u64>,
    /// How many secrets of each kind were taken out.
    pub redacted: BTreeMap<String, u32>,
}

/// How an attempt ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The provider said what was used.
    Answered,
    /// The answer is whole, and the provider did not say what was used.
    Untold,
    /// It did not answer: nothing was used, unless the error is possibly billed.
    Refused(Error),
    /// The answer broke off behind its first output.
    Broken(Error),
    /// The caller went away.
    Abandoned,
}

impl Outcome {
    /// A stable, lower-case name for logs and metrics.
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Answered | Self::Untold => "answered",
            Self::Refused(error) | Self::Broken(error) => error.code(),
            Self::Abandoned => "abandoned",
        }
    }

    /// Whether the provider may charge for it.
    pub const fn is_charged(&self) -> bool {
        match self {
            Self::Refused(error) => error.possibly_billed,
            _ => true,
        }
    }

    /// Whether the usage is known; otherwise it is an estimate: the input, and what came of the answer.
    pub const fn is_certain(&self) -> bool {
        match self {
            Self::Answered => true,
            Self::Refused(_) => !self.is_charged(),
            Self::Untold | Self::Broken(_) | Self::Abandoned => false,
        }
    }
}

/// What an attempt came to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bill {
    pub usage: Usage,
    pub outcome: Outcome,
}

/// Admits attempts and learns what became of them.
pub trait Meter: Send + Sync + 'static {
    /// Says whether the payer may ask this `provider/model` at all, once for a call. A meter that needs its decision again
    /// returns one that holds it, which then admits the call's attempts at that target.
    ///
    /// # Errors
    /// [`crate::ErrorKind::Forbidden`].
    fn permit(&self, _payer: &Payer, _target: &str) -> Result<Option<Box<dyn Meter>>, Error> {
        Ok(None)
    }

    /// Learns of a call that no target of its route answered.
    fn failed(&self, _payer: &Payer, _route: &str, _error: &Error) {}

    /// Learns of a request that is about to leave and costs nothing; an error keeps it here.
    fn announce(&self, _intent: Intent) -> BoxFuture<'_, Result<(), Error>> {
        future::ready(Ok(())).boxed()
    }

    /// Sets aside what the attempt may use.
    ///
    /// # Errors
    /// [`crate::ErrorKind::Budget`] when a limit is reached.
    fn reserve(&self, intent: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>>;
}

/// What is set aside for one attempt. The answer's stream owns it and settles it exactly once, however it ends.
pub trait Reservation: Send + 'static {
    /// The output limit that a request without one must be sent with, because no more is reserved.
    fn output_limit(&self) -> Option<u64> {
        None
    }

    /// What the bill comes to, in millionths of a dollar; `None` without a price.
    fn cost(&self, _: &Bill) -> Option<u64> {
        None
    }

    /// Replaces the reservation by the bill.
    fn settle(self: Box<Self>, bill: &Bill);
}

/// Admits everything and remembers nothing.
#[derive(Debug, Clone, Copy, Default)]
pub struct Unlimited;

impl Meter for Unlimited {
    fn reserve(&self, _: Intent) -> BoxFuture<'_, Result<Box<dyn Reservation>, Error>> {
        let free: Box<dyn Reservation> = Box::new(Self);
        future::ready(Ok(free)).boxed()
    }
}

impl Reservation for Unlimited {
    fn settle(self: Box<Self>, _: &Bill) {}
}
