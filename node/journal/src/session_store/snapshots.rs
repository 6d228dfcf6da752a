//! Snapshots of sessions: compressed, sealed with the session's key, and replicated, so that the next owner has them.

use super::{SessionStore, stored_keys};
use crate::entry::{Entry, to_bytes};
use crate::error::Error;
use crate::metrics as names;
use crate::sealed_blob::blocking;
use crate::session_keys::OpenedKeys;
use crate::snapshot_machine;
use crate::text_patch::unpacked;
use aiex_coordinator::StateReader;
use aiex_session::{Seq, SessionId};

const PLACE: &[u8] = b"snapshot";
const ZSTD_LEVEL: i32 = 3;
/// A bound against damaged lengths; what fits an entry is far below it.
const PLAIN_BYTES_MAX: usize = 64 << 20;

impl SessionStore {
    /// One that cannot be opened is as good as none: the events are the truth.
    pub(super) async fn stored_snapshot(
        &self,
        session: SessionId,
        until: Seq,
    ) -> Result<Option<Vec<u8>>, Error> {
        let read = move |state: &dyn StateReader, ring: &OpenedKeys| {
            let Some(sealed) = snapshot_machine::newest(state, session, until)? else {
                return Ok(None);
            };
            let keys = stored_keys(state, ring, session)?;
            let packed = keys.and_then(|keys| keys.open(PLACE, &sealed).ok());
            Ok(packed.and_then(|packed| unpacked(&packed, PLAIN_BYTES_MAX).ok()))
        };
        self.read_opened(self.shard_of(session), read).await
    }

    pub(super) async fn store_snapshot(
        &self,
        session: SessionId,
        head: Seq,
        plain: Vec<u8>,
    ) -> Result<(), Error> {
        if !self.has_growth_formats() {
            return Ok(());
        }
        let shard = self.shard_of(session);
        let read =
            move |state: &dyn StateReader, ring: &OpenedKeys| stored_keys(state, ring, session);
        let keys = self.read_opened(shard, read).await?.ok_or(Error::Refused)?;
        let entry = blocking(move || {
            let packed = zstd::bulk::compress(&plain, ZSTD_LEVEL);
            let packed = packed.map_err(|error| Error::Seal(error.to_string()))?;
            Ok::<_, Error>(to_bytes(&Entry::Snapshot {
                session: *session.as_bytes(),
                head,
                sealed: &keys.seal(PLACE, &packed)?,
            }))
        });
        self.handle.propose(shard, entry.await??.into()).await?;
        metrics::counter!(names::SNAPSHOTS_SAVED_TOTAL).increment(1);
        Ok(())
    }
}
