//! Finds the node that works on a session, again and again while that changes, within a bounded time.
//!
//! A session's work happens on the node that leads its shard. Any node takes the call: it does the work itself, or
//! hands the call on, once. While a leader dies or hands over, the search pauses and looks again, so that the caller
//! sees a pause and no error. It ends with an answer, with a refusal that repeating would not change, or when
//! [`TRIES_MAX`] tries or the [`RETRY_WINDOW`] are used up. Only for calls that may be repeated.

use crate::relay::{Caller, Relay};
use aiex_coordinator::{Owner, ShardId};
use aiex_governance::Peers;
use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_session::RETRY_WINDOW;
use std::time::Duration;
use tokio::time::Instant;
use tower::retry::budget::{Budget as _, TpsBudget};

/// Tries of one call. With the pauses between them: two and a half to five seconds.
const TRIES_MAX: u32 = 8;
/// Longest pause after the first try; it doubles with every further one.
const FIRST_PAUSE: Duration = Duration::from_millis(40);
/// How often a pause looks whether the owner has changed, which ends it.
const LOOK_EVERY: Duration = Duration::from_millis(10);
/// During an election a lookup would wait for the silent node; a new one finds the winner sooner.
const LOOKUP_MAX: Duration = Duration::from_millis(300);

/// What an owner that has handed over gets to finish a call.
const LAST_ANSWER: Duration = Duration::from_millis(500);

/// Where to do the work of a call.
pub(crate) enum Way {
    /// On this node.
    Here,
    /// On another one.
    There(Relay),
}

/// The search for one call's owner.
pub(crate) struct OwnerSearch<'a> {
    peers: &'a dyn Peers,
    retries: &'a TpsBudget,
    shard: ShardId,
    caller: Caller,
    tries: u32,
    deadline: Instant,
    /// Whom the last try went to.
    asked: Owner,
}

impl<'a> OwnerSearch<'a> {
    pub(crate) fn begin(
        peers: &'a dyn Peers,
        retries: &'a TpsBudget,
        shard: ShardId,
        caller: Caller,
    ) -> Self {
        retries.deposit();
        Self {
            peers,
            retries,
            shard,
            caller,
            tries: 0,
            deadline: Instant::now() + RETRY_WINDOW,
            asked: Owner::Unknown,
        }
    }

    /// Gives the way to the owner; waits while nobody is.
    ///
    /// # Errors
    /// A retryable refusal when there is no owner for too long, or when a relayed call came to the wrong node.
    pub(crate) async fn way(&mut self) -> Result<Way, Refusal> {
        loop {
            self.peers.check_quorum(self.shard)?;
            self.asked = self.peers.owner(self.shard);
            let refusal = match self.asked {
                Owner::Here => return Ok(Way::Here),
                Owner::There(_) | Owner::Unknown if self.caller.relayed() => {
                    return Err(moved());
                }
                Owner::There(node) => match self.peers.client_channel(node) {
                    Ok(channel) => {
                        return Ok(Way::There(Relay::new(node, channel, self.caller.clone())));
                    }
                    Err(error) => Refusal::from(error),
                },
                Owner::Unknown => no_owner(),
            };
            self.pause(refusal).await?;
        }
    }

    /// Gives up a relayed try once another node has taken over: a machine that is cut off closes no connection.
    pub(crate) async fn unless_deposed<T>(
        &self,
        tried: impl Future<Output = Result<T, Refusal>>,
    ) -> Result<T, Refusal> {
        let deposed = async {
            while [self.asked, Owner::Unknown].contains(&self.peers.owner(self.shard)) {
                tokio::time::sleep(LAST_ANSWER).await;
                self.look_up_owner().await;
                if self.peers.check_quorum(self.shard).is_err() {
                    return;
                }
            }
            tokio::time::sleep(LAST_ANSWER).await;
        };
        tokio::select! {
            biased;
            answer = tried => answer,
            () = deposed => Err(moved()),
        }
    }

    /// Ends the search with the answer of a try, or pauses when another try may go better (`None`).
    pub(crate) async fn settled<T>(
        &mut self,
        tried: Result<T, Refusal>,
    ) -> Option<Result<T, Refusal>> {
        match tried {
            // without budget, only another owner gets the call
            Err(refusal)
                if refusal.retryable()
                    && refusal.retry_after.is_none()
                    && self.may_go_elsewhere() =>
            {
                loop {
                    match self.pause(refusal.clone()).await {
                        Ok(has_moved) if has_moved || self.retries.withdraw() => return None,
                        Ok(_) => {}
                        Err(refusal) => return Some(Err(refusal)),
                    }
                }
            }
            done => Some(done),
        }
    }

    /// Not a relayed call, as its first node looks again itself; and not on a node that has no others.
    fn may_go_elsewhere(&self) -> bool {
        !self.caller.relayed() && (self.asked != Owner::Here || !self.peers.others().is_empty())
    }

    /// A new owner is worth a try however long the old one hung.
    fn has_waited_for_the_same_owner(&self) -> bool {
        Instant::now() >= self.deadline
            && [self.asked, Owner::Unknown].contains(&self.peers.owner(self.shard))
    }

    async fn look_up_owner(&self) {
        let lookup = self.peers.look_up_owner(self.shard);
        tokio::time::timeout(LOOKUP_MAX, lookup).await.ok();
    }

    /// Waits until the owner is another one than was asked, but not for long. True when it is.
    async fn pause(&mut self, refusal: Refusal) -> Result<bool, Refusal> {
        self.tries += 1;
        if self.tries >= TRIES_MAX || self.has_waited_for_the_same_owner() {
            return Err(refusal);
        }
        let reason = refusal.message;
        tracing::debug!(shard = %self.shard, tries = self.tries, reason, "retrying the session owner lookup");
        let until = Instant::now() + pause_after(self.tries, rand::random());
        while Instant::now() < until {
            self.look_up_owner().await;
            tokio::time::sleep(LOOK_EVERY).await;
            if self.peers.owner(self.shard) != self.asked {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// The pause after this many tries: between half of its ceiling and the ceiling, so that callers do not march in step.
fn pause_after(tries: u32, random: u32) -> Duration {
    let ceiling = FIRST_PAUSE * (1 << (tries - 1).min(TRIES_MAX));
    ceiling / 2 + (ceiling / 2).mul_f64(f64::from(random) / f64::from(u32::MAX))
}

fn no_owner() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "the session's shard has no leader now",
        "try again; if it persists, `aiex show cluster` shows what is missing",
    )
}

fn moved() -> Refusal {
    Refusal::new(
        ErrorCode::Unavailable,
        "the session has moved to another node",
        "try again",
    )
}

#[cfg(test)]
mod tests;
