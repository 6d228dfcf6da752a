//! Ownership: claims of the node that leads a group, and their end.

use super::Group;
use crate::Error;
use std::time::Duration;

/// Longest wait of a new leader for the entries of earlier terms.
const READY_LIMIT: Duration = Duration::from_secs(2);

impl Group {
    /// Returns the term in which this node leads the group, once its state here shows every write acknowledged before
    /// the call. Whoever acts in the name of the group does so in that term only.
    ///
    /// # Errors
    /// [`Error::NotLeader`] or [`Error::Unavailable`].
    pub async fn claim(&self) -> Result<u64, Error> {
        let claimed = async {
            // What is told of the leader follows the election with a delay; an older term must not be claimed from it.
            let mut leadership = self.leadership();
            loop {
                let term = self.confirm_leadership().await?;
                let now = *leadership
                    .wait_for(|now| now.term > term || (now.term == term && now.ready))
                    .await
                    .map_err(|_| unavailable("the Raft group has stopped"))?;
                if now.ready {
                    return Ok(now.term);
                }
                // Another election came between: it may have been won here again.
            }
        };
        tokio::time::timeout(READY_LIMIT, claimed)
            .await
            .map_err(|_| unavailable("this node is the Raft leader, but has not caught up yet"))?
    }

    /// Resolves when this node no longer leads the group in `term`, or the group has stopped.
    pub async fn lost(&self, term: u64) {
        let mut leadership = self.leadership();
        // An error means that the group has stopped, which ends every term.
        let _ = leadership
            .wait_for(|now| now.term != term || !now.ready)
            .await;
    }
}

fn unavailable(reason: &str) -> Error {
    Error::Unavailable {
        reason: reason.to_owned(),
    }
}
