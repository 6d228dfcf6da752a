//! Owning sessions: the node that leads a shard may write its sessions, in that term.
//!
//! The first claim of a term is an entry of the shard's log: from then on the shard refuses every older owner, whatever
//! it still has under way. Later claims of the term find it there and write nothing, however many sessions wake.

use super::SessionStore;
use crate::entry::{ApplyResult, Entry, from_bytes, to_bytes};
use crate::error::Error;
use aiex_coordinator::{ShardId, term_of_epoch};
use aiex_session::{OwnerEpoch, SessionId};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

/// The last epoch of each shard that this node's claim is in the log for.
#[derive(Debug, Default)]
pub(super) struct Claims(Mutex<BTreeMap<ShardId, OwnerEpoch>>);

impl Claims {
    /// The epoch under which this node wrote its claim in the term of `epoch`. It stays, also when the cluster has learned
    /// to count epochs differently since.
    fn held(&self, shard: ShardId, epoch: OwnerEpoch) -> Option<OwnerEpoch> {
        let claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let held = claims.get(&shard).copied();
        held.filter(|held| term_of_epoch(*held) == term_of_epoch(epoch))
    }

    fn remember(&self, shard: ShardId, epoch: OwnerEpoch) {
        let mut claims = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        claims.insert(shard, epoch);
    }
}

impl SessionStore {
    pub(super) async fn claim_session(&self, session: SessionId) -> Result<OwnerEpoch, Error> {
        let shard = self.shard_of(session);
        let epoch = self.handle.claim(shard).await?;
        if let Some(held) = self.claims.held(shard, epoch) {
            return Ok(held);
        }
        let entry = Bytes::from(to_bytes(&Entry::Claim { epoch }));
        let reply = self.handle.propose(shard, entry).await?;
        match from_bytes(&reply) {
            Some(ApplyResult::Claimed) => {
                self.claims.remember(shard, epoch);
                Ok(epoch)
            }
            Some(ApplyResult::StaleOwner { .. }) => Err(Error::StaleOwner),
            _ => Err(Error::Refused),
        }
    }
}
