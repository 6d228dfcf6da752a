//! The id of a new session: not on a shard without a quorum, and the same for every try of its request (ADR 0046).
//!
//! A lost shard cannot say whether it has an earlier try. The time in a UUIDv7 can; other requests are recorded.

use super::SessionStore;
use crate::error::Error;
use aiex_coordinator::{Error as ShardError, LARGER_CLUSTER_LEVEL, RegistryEntry, slot_of};
use aiex_session::SessionId;
use uuid::Uuid;

/// By slot: the newest pairs of a derived id and the id that it got.
const NAMESPACE: &str = "session-ids";
const ID_BYTES: usize = 16;
/// With 4,096 slots, about the last 100,000 requests.
const PAIRS_PER_SLOT: usize = 32;
const DRAWS_MAX: usize = 1_000;
const CONFLICTS_MAX: usize = 8;

impl SessionStore {
    /// `derived` follows from the request, and is taken wherever that is possible.
    ///
    /// # Errors
    /// When an earlier try may be on a shard without a quorum; those of the registry.
    pub async fn id_for_request(
        &self,
        derived: SessionId,
        now_unix_ms: i64,
    ) -> Result<SessionId, Error> {
        let key = slot_of(derived.as_bytes()).0.to_be_bytes();
        if !self.may_lose_single_shards() {
            return Ok(recorded(
                self.handle
                    .registry_get_local(NAMESPACE, &key)
                    .await?
                    .as_ref(),
                derived,
            )
            .unwrap_or(derived));
        }
        for _ in 0..CONFLICTS_MAX {
            let entry = self.handle.registry_get(NAMESPACE, &key).await?;
            if let Some(id) = recorded(entry.as_ref(), derived) {
                return Ok(id);
            }
            let id = match (
                self.handle.check_quorum(self.shard_of(derived)),
                age_ms(derived, now_unix_ms),
            ) {
                (Ok(()), Some(_)) => return Ok(derived),
                (Ok(()), None) => derived,
                (Err(ShardError::ShardDown { since, .. }), age)
                    if age.is_none_or(|age| age <= since.as_millis()) =>
                {
                    self.available_id()?
                }
                (Err(error), _) => return Err(error.into()),
            };
            let (version, earlier) =
                entry.map_or((0, Vec::new()), |entry| (entry.version, entry.value));
            let mut pairs = [derived.as_bytes(), id.as_bytes(), &earlier[..]].concat();
            pairs.truncate(PAIRS_PER_SLOT * 2 * ID_BYTES);
            match self
                .handle
                .registry_put(
                    NAMESPACE,
                    &key,
                    Some(version),
                    &pairs,
                    &Uuid::now_v7().to_string(),
                )
                .await
            {
                Err(ShardError::VersionMismatch { .. }) => {}
                done => return Ok(done.map(|_| id)?),
            }
        }
        Err(ShardError::Unavailable {
            reason: "too many sessions are created at once".to_owned(),
        }
        .into())
    }

    /// A new id on a shard that is not known to be down.
    ///
    /// # Errors
    /// When there is no such shard.
    pub fn available_id(&self) -> Result<SessionId, Error> {
        let draw = || {
            let id = SessionId::from_uuid(Uuid::now_v7());
            self.handle.check_quorum(self.shard_of(id)).map(|()| id)
        };
        Ok((0..DRAWS_MAX)
            .find_map(|_| draw().ok())
            .map_or_else(draw, Ok)?)
    }

    /// Where every node has every shard, all fail together. Earlier releases would not read the records.
    fn may_lose_single_shards(&self) -> bool {
        let table = self.handle.table();
        let is_everywhere = |node| {
            table
                .shards()
                .all(|(_, shard)| shard.holders.contains(&node))
        };
        let members = Vec::from_iter(
            table
                .nodes()
                .iter()
                .map(|node| node.id)
                .filter(|node| !table.is_removed(*node)),
        );
        table.feature_level >= LARGER_CLUSTER_LEVEL && !members.into_iter().all(is_everywhere)
    }
}

fn recorded(entry: Option<&RegistryEntry>, derived: SessionId) -> Option<SessionId> {
    let id = entry?
        .value
        .chunks(2 * ID_BYTES)
        .find_map(|pair| pair.strip_prefix(derived.as_bytes()))?;
    Some(SessionId::from_bytes(id.try_into().ok()?))
}

/// `None` for an id without a time.
fn age_ms(id: SessionId, now_unix_ms: i64) -> Option<u128> {
    let (seconds, nanos) = Uuid::from_bytes(*id.as_bytes()).get_timestamp()?.to_unix();
    Some(
        u128::from(now_unix_ms.unsigned_abs())
            .saturating_sub(std::time::Duration::new(seconds, nanos).as_millis()),
    )
}
