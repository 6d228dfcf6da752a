//! Changes of the placement table from any node: read, decide, commit if nobody was faster, else look again.

use std::sync::Arc;

use aiex_placement::PlacementTable;
use bytes::Bytes;

use crate::{
    Error,
    change_records::{unless_record_refused, with_record},
    group_factory::METADATA,
    local_node::LocalNode,
    metadata::{MetadataCommand, MetadataReply, read_table},
};

/// Times that a change is decided anew because another one was committed first.
const ATTEMPTS: usize = 16;

impl LocalNode {
    /// Returns the newest table, confirmed by a quorum of the metadata group.
    ///
    /// # Errors
    /// [`Error::Unavailable`] without a quorum.
    pub(crate) async fn committed_table(self: &Arc<Self>) -> Result<PlacementTable, Error> {
        let table = self.read(METADATA, read_table).await??;
        table.ok_or_else(|| Error::Unavailable {
            reason: "the cluster has no shard placement table yet".to_owned(),
        })
    }

    /// Commits what `change` makes of the newest table. A change that leaves everything as it is commits nothing.
    ///
    /// # Errors
    /// [`Error::Placement`] with what `change` says, [`Error::Unavailable`] without a quorum.
    pub(crate) async fn change_table<T: TableChange>(
        self: &Arc<Self>,
        change: impl Fn(&PlacementTable) -> Result<T, aiex_placement::Error>,
    ) -> Result<T, Error> {
        for _ in 0..ATTEMPTS {
            let table = self.committed_table().await?;
            let changed = change(&table)?;
            let mut next = changed.table().clone();
            let epoch = std::mem::replace(&mut next.epoch, table.epoch);
            if next == table {
                return Ok(changed);
            }
            next.epoch = epoch;
            if self.commit_table(next).await? {
                return Ok(changed);
            }
        }
        Err(Error::Unavailable {
            reason: "too many concurrent changes to the shard placement table".to_owned(),
        })
    }

    /// Raises the feature level of the cluster to `wanted`, unless it is there.
    ///
    /// # Errors
    /// [`Error::Placement`] names a node whose release does not know that level; those of [`LocalNode::change_table`].
    pub(crate) async fn reach_level(self: &Arc<Self>, wanted: u32) -> Result<(), Error> {
        let one_up = |table: &PlacementTable| match table.feature_level < wanted {
            true => table.raised(),
            false => Ok(table.clone()),
        };
        while self.change_table(one_up).await?.feature_level < wanted {}
        Ok(())
    }

    /// Commits `table` if it follows the one that is committed; returns whether it did.
    pub(crate) async fn commit_table(&self, table: PlacementTable) -> Result<bool, Error> {
        let command = postcard::to_stdvec(&MetadataCommand::SetTable(Box::new(table.clone())));
        let command = command.map_err(|e| Error::Storage {
            reason: format!("the shard placement table cannot be written: {e}"),
        })?;
        let answer = self
            .propose(METADATA, with_record(Bytes::from(command)))
            .await
            .and_then(unless_record_refused)?;
        match postcard::from_bytes(&answer) {
            Ok(MetadataReply::Version(_)) => {
                self.learn_table(table);
                Ok(true)
            }
            Ok(MetadataReply::Mismatch(_)) => Ok(false),
            other => Err(Error::Unavailable {
                reason: format!("the new shard placement table was refused ({other:?})"),
            }),
        }
    }
}

/// What a change comes to: the next table, and perhaps something that the caller wants to know.
pub(crate) trait TableChange {
    fn table(&self) -> &PlacementTable;
}

impl TableChange for PlacementTable {
    fn table(&self) -> &PlacementTable {
        self
    }
}

impl<T> TableChange for (PlacementTable, T) {
    fn table(&self) -> &PlacementTable {
        &self.0
    }
}
