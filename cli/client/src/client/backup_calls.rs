//! The calls that take backups.

use super::{Client, service};
use crate::Error;
use aiex_proto::v1::BackupRequest;
use aiex_proto::v1::admin_client::AdminClient;
use bytes::Bytes;
use tokio_stream::StreamExt as _;

/// What a node says at the end of a backup that belongs to a chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BackupEnd {
    /// Whether it has only what changed since the cursor that was given.
    pub incremental: bool,
    /// For the next increment; empty below feature level 4, where every backup is whole.
    pub cursor: Bytes,
    /// Why shards are left out, where the request allowed that.
    pub missing: Vec<String>,
}

impl Client {
    /// Takes a copy of the whole cluster and hands it over chunk by chunk.
    ///
    /// # Errors
    /// What the node refused or what `sink` returned; a link that breaks in the middle is not tried again.
    pub async fn backup(&self, sink: impl FnMut(Bytes) -> Result<(), Error>) -> Result<(), Error> {
        self.stream_backup(BackupRequest::default(), sink).await?;
        Ok(())
    }

    /// Takes what has changed since the backup that ended with the cursor `after`; with an empty one, a whole copy that
    /// begins a chain.
    ///
    /// # Errors
    /// As [`Client::backup`].
    pub async fn backup_after(
        &self,
        after: Bytes,
        sink: impl FnMut(Bytes) -> Result<(), Error>,
    ) -> Result<BackupEnd, Error> {
        let wanted = BackupRequest {
            chained: true,
            after,
            allow_incomplete: false,
        };
        self.stream_backup(wanted, sink).await
    }

    /// Takes any kind of backup.
    ///
    /// # Errors
    /// As [`Client::backup`].
    pub async fn stream_backup(
        &self,
        wanted: BackupRequest,
        mut sink: impl FnMut(Bytes) -> Result<(), Error>,
    ) -> Result<BackupEnd, Error> {
        let (channel, _) = self.channel().await?;
        let request = self.call_ids().request(wanted);
        let mut chunks = service!(AdminClient, channel)
            .backup(request)
            .await?
            .into_inner();
        let mut end = BackupEnd::default();
        while let Some(chunk) = chunks.next().await {
            let chunk = chunk?;
            (end.incremental, end.cursor) = (chunk.incremental, chunk.cursor);
            end.missing = chunk.missing;
            sink(chunk.data)?;
        }
        Ok(end)
    }
}
