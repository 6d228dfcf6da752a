//! How many replicas each shard should have. It is in the registry, so the placement table keeps its format.

use aiex_consensus::{ReadFailed, StateReader};
use aiex_placement::{REPLICA_COUNTS, REPLICAS};

use crate::{Error, Handle, LARGER_CLUSTER_LEVEL, group_factory::METADATA, metadata::read_entry};

const NAMESPACE: &str = "placement";
const KEY: &[u8] = b"replicas";

impl Handle {
    /// Returns the count as this node knows it; needs no quorum.
    ///
    /// # Errors
    /// As [`Handle::registry_get_local`].
    pub async fn replicas(&self) -> Result<usize, Error> {
        Ok(self.local()?.metadata.read_local(read_replicas).await??)
    }

    /// Returns when the count is committed; the shards follow, one replica at a time.
    ///
    /// # Errors
    /// [`Error::ChangeRefused`] for another count than 3 or 5, and below feature level 6; those of [`Handle::propose`].
    pub async fn set_replicas(&self, count: usize) -> Result<(), Error> {
        if !REPLICA_COUNTS.contains(&count) {
            return Err(Error::ChangeRefused {
                reason: format!("a shard cannot have {count} replicas"),
                hint: "choose 3 or 5".to_owned(),
            });
        }
        if self.local()?.read(METADATA, read_replicas).await?? == count {
            return Ok(());
        }
        // an earlier release that leads the metadata would go back to three
        if self.table().feature_level < LARGER_CLUSTER_LEVEL {
            return Err(Error::ChangeRefused {
                reason: format!("{count} replicas need feature level {LARGER_CLUSTER_LEVEL}"),
                hint: format!(
                    "upgrade every node, then: aiex set cluster --feature-level {LARGER_CLUSTER_LEVEL}"
                ),
            });
        }
        self.registry_put(
            NAMESPACE,
            KEY,
            None,
            &[count as u8],
            &uuid::Uuid::new_v4().to_string(),
        )
        .await
        .map(drop)
    }
}

pub(crate) fn read_replicas(state: &dyn StateReader) -> Result<usize, ReadFailed> {
    let stored = read_entry(state, NAMESPACE, KEY)?.and_then(|entry| entry.value.first().copied());
    Ok(stored.map_or(REPLICAS, usize::from))
}
