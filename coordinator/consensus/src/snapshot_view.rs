//! A point-in-time view of a replica's state, read chunk by chunk to send it to another node.
//!
//! A view borrows its database, so a thread of its own holds it and hands out chunks. It ends when the handle is dropped.

use std::sync::Arc;

use aiex_storage::{Error, KeyValueReader, Replica, state::encode_chunk};
use tokio::sync::{mpsc, oneshot};

use crate::tasks;

/// Bytes of keys and values in one chunk, unless a single pair is larger. It is encrypted and copied on a thread that
/// serves writes too, so it is small. Tests have small states of several chunks.
const CHUNK_BYTES: usize = if cfg!(test) { 32 << 10 } else { 256 << 10 };

/// A chunk of a state, in key order.
#[derive(Debug)]
pub(crate) struct StateChunk {
    /// For [`aiex_storage::state::decode_chunk`].
    pub(crate) packed: Vec<u8>,
    /// Size before packing, without overhead.
    pub(crate) plain_bytes: usize,
    /// The last key in it.
    pub(crate) last: Vec<u8>,
}

struct ChunkRequest {
    after: Option<Vec<u8>>,
    reply: oneshot::Sender<Result<Option<StateChunk>, Error>>,
}

/// The handle of a view.
pub(crate) struct SnapshotView {
    requests: mpsc::Sender<ChunkRequest>,
}

/// The thread's side of a view.
pub(crate) struct SnapshotViewTask {
    replica: Arc<dyn Replica>,
    taken: oneshot::Sender<()>,
    requests: mpsc::Receiver<ChunkRequest>,
}

fn closed() -> Error {
    Error::Io("internal error: cannot read the Raft snapshot: it is already closed".to_owned())
}

impl SnapshotView {
    /// Takes a view of `replica`. Returns when it is taken: later writes do not show in it.
    pub(crate) async fn take(never_blocks: bool, replica: Arc<dyn Replica>) -> Result<Self, Error> {
        let (requests, queue) = mpsc::channel(1);
        let (taken, wait) = oneshot::channel();
        let holder = SnapshotViewTask {
            replica,
            taken,
            requests: queue,
        };
        tasks::spawn_snapshot_view(never_blocks, holder.run());
        wait.await.map_err(|_| closed())?;
        Ok(Self { requests })
    }

    /// Returns the chunk behind key `after`, the first one for `None`; nothing when there is no more.
    pub(crate) async fn chunk(&self, after: Option<Vec<u8>>) -> Result<Option<StateChunk>, Error> {
        let (reply, answer) = oneshot::channel();
        let ordered = self.requests.send(ChunkRequest { after, reply }).await;
        ordered.map_err(|_| closed())?;
        answer.await.map_err(|_| closed())?
    }
}

impl SnapshotViewTask {
    /// Reads, so it may block, until the handle is dropped.
    pub(crate) async fn run(mut self) {
        let view = self.replica.view();
        let _ = self.taken.send(());
        while let Some(request) = self.requests.recv().await {
            let _ = request.reply.send(read(&*view, request.after));
        }
    }
}

fn read(view: &dyn KeyValueReader, after: Option<Vec<u8>>) -> Result<Option<StateChunk>, Error> {
    // The next possible key is the same one with a zero byte more.
    let from = after.map_or_else(Vec::new, |key| [&key[..], &[0]].concat());
    let pairs = view.page(&from, CHUNK_BYTES)?;
    let Some((last, _)) = pairs.last() else {
        return Ok(None);
    };
    Ok(Some(StateChunk {
        packed: encode_chunk(&pairs)?,
        plain_bytes: pairs.iter().map(|(k, v)| k.len() + v.len()).sum(),
        last: last.clone(),
    }))
}
