//! Openraft's state machine for one group: a [`StateMachine`] over a [`Replica`].

use std::{
    io,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use aiex_storage::{EntrySpan, Error, GroupId, Replica, StateStore};
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use openraft::{
    EntryPayload, OptionalSend, RaftSnapshotBuilder,
    storage::{ApplyResponder, EntryResponder, RaftStateMachine},
};
use tokio::sync::watch;

use crate::{
    StateMachine,
    codec::AppliedState,
    current_replica::CurrentReplica,
    hot_values::{HotReader, HotValues},
    log_adapter::io_error,
    log_compaction::UnflushedBytes,
    metrics as names,
    settings::{APPLY_BYTES, APPLY_ENTRIES},
    snapshot_receiver::{ReceivedSnapshot, SnapshotReceiver},
    snapshot_view::SnapshotView,
    tasks,
    transaction::WriteTx,
    types::{
        Entry, LogId, Replies, Snapshot, SnapshotContent, SnapshotMeta, StoredMembership,
        TypeConfig,
    },
};

/// Whether openraft has finished to initialize the group. Until then it assumes that a snapshot is on disk, and may purge the
/// log up to it; afterwards it asks for one only to send it.
#[derive(Clone, Default)]
pub(crate) struct InitializedFlag(Arc<AtomicBool>);

impl InitializedFlag {
    pub(crate) fn note(&self) {
        self.0.store(true, Ordering::Release);
    }

    fn get(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

/// The state machine of one group.
pub(crate) struct GroupStateMachine {
    group: GroupId,
    machine: Arc<dyn StateMachine>,
    replica: CurrentReplica,
    hot: HotValues,
    applied_state: AppliedState,
    applied: watch::Sender<u64>,
    unflushed: UnflushedBytes,
    flushed: LastFlush,
    receiver: Arc<SnapshotReceiver>,
    opened: InitializedFlag,
}

/// The position that is certainly on disk.
#[derive(Clone, Default)]
struct LastFlush(Arc<Mutex<Option<SnapshotMeta>>>);

impl LastFlush {
    fn get(&self) -> Option<SnapshotMeta> {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// Notes a flush, unless a later one ended before it.
    fn note(&self, meta: SnapshotMeta) {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if known.as_ref().map(|k| k.last_log_id) < Some(meta.last_log_id) {
            *known = Some(meta);
        }
    }
}

impl GroupStateMachine {
    /// Opens the replica of `group` that counts and reads where it stands. Blocks.
    pub(crate) fn open(
        group: GroupId,
        machine: Arc<dyn StateMachine>,
        state: Arc<dyn StateStore>,
        unflushed: UnflushedBytes,
    ) -> Result<Self, Error> {
        let replica = state.replica(group, state.current(group))?;
        let applied_state = replica
            .applied_state()?
            .map(|bytes| AppliedState::decode(&bytes))
            .transpose()?
            .unwrap_or_default();
        let (applied, _) = watch::channel(index_of(applied_state.applied.as_ref()));
        // What is read right after opening came from the disk, so it is flushed.
        let flushed = LastFlush::default();
        if applied_state.applied.is_some() {
            flushed.note(meta_of(&applied_state));
        }
        Ok(Self {
            group,
            machine,
            replica: CurrentReplica::new(replica),
            hot: HotValues::default(),
            applied_state,
            applied,
            unflushed,
            flushed,
            receiver: Arc::new(SnapshotReceiver::new(group, state)),
            opened: InitializedFlag::default(),
        })
    }

    pub(crate) fn last_applied_state(&self) -> &AppliedState {
        &self.applied_state
    }

    pub(crate) fn watch_applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    pub(crate) fn replica(&self) -> CurrentReplica {
        self.replica.clone()
    }

    pub(crate) fn receiver(&self) -> Arc<SnapshotReceiver> {
        Arc::clone(&self.receiver)
    }

    pub(crate) fn opened(&self) -> InitializedFlag {
        self.opened.clone()
    }

    async fn apply_chunk(
        &mut self,
        chunk: Vec<(Entry, Option<ApplyResponder<TypeConfig>>)>,
    ) -> io::Result<()> {
        let (entries, responders): (Vec<_>, Vec<_>) = chunk.into_iter().unzip();
        let (machine, replica, applied_state) = (
            Arc::clone(&self.machine),
            self.replica.clone(),
            self.applied_state.clone(),
        );
        // lost with a failure, after which the replica may hold anything
        let (group, hot) = (self.group, std::mem::take(&mut self.hot));
        let applied = tasks::run_on_disk(self.receiver.never_blocks(), move || {
            replica
                .change(|replica| apply_entries(&*machine, replica, hot, applied_state, &entries))
        })
        .await
        .map_err(|e| {
            io::Error::other(format!(
                "the state machine of Raft group {group} failed: {e}"
            ))
        })?
        .map_err(io_error)?;
        (self.applied_state, self.hot) = (applied.applied_state, applied.hot);
        self.unflushed.add(applied.bytes);
        let index = index_of(self.applied_state.applied.as_ref());
        metrics::gauge!(names::APPLIED_INDEX, "group" => group.to_string()).set(index as f64);
        self.applied.send_replace(index);
        for (responder, replies) in responders.into_iter().zip(applied.replies) {
            if let Some(responder) = responder {
                responder.send(replies);
            }
        }
        Ok(())
    }
}

fn index_of(id: Option<&LogId>) -> u64 {
    id.map_or(0, |id| id.index)
}

fn meta_of(applied_state: &AppliedState) -> SnapshotMeta {
    SnapshotMeta {
        last_log_id: applied_state.applied,
        last_membership: applied_state.membership.clone(),
    }
}

struct Applied {
    hot: HotValues,
    applied_state: AppliedState,
    replies: Vec<Replies>,
    bytes: u64,
}

/// Applies entries as one batch of the state: all of them and the applied position, or nothing.
fn apply_entries(
    machine: &dyn StateMachine,
    replica: &dyn Replica,
    mut hot: HotValues,
    mut applied_state: AppliedState,
    entries: &[Entry],
) -> Result<Applied, Error> {
    let after = index_of(applied_state.applied.as_ref());
    let reader = HotReader { hot: &hot, replica };
    let mut tx = WriteTx::new(&reader);
    let mut replies = Vec::with_capacity(entries.len());
    let mut bytes = 0;
    for entry in entries {
        applied_state.applied = Some(entry.log_id);
        replies.push(match &entry.payload {
            EntryPayload::Blank => Replies::default(),
            EntryPayload::Normal(proposals) => {
                bytes += proposals.0.iter().map(Bytes::len).sum::<usize>() as u64;
                let apply = |p: &Bytes| Bytes::from(machine.apply(&mut tx, entry.log_id.index, p));
                Replies(proposals.0.iter().map(apply).collect())
            }
            EntryPayload::Membership(membership) => {
                applied_state.membership =
                    StoredMembership::new(Some(entry.log_id), membership.clone());
                Replies::default()
            }
        });
    }
    let upto = index_of(applied_state.applied.as_ref());
    let span = EntrySpan { after, upto };
    let changes = tx.finish()?;
    replica.apply(span, &changes, &applied_state.encode())?;
    hot.follow(changes);
    Ok(Applied {
        hot,
        applied_state,
        replies,
        bytes,
    })
}

impl RaftStateMachine<TypeConfig> for GroupStateMachine {
    type SnapshotData = SnapshotContent;
    type SnapshotBuilder = FlushBuilder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((
            self.applied_state.applied,
            self.applied_state.membership.clone(),
        ))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        loop {
            let mut chunk = Vec::new();
            let mut bytes = 0;
            while chunk.len() < APPLY_ENTRIES && bytes < APPLY_BYTES {
                let Some((entry, responder)) = entries.try_next().await? else {
                    break;
                };
                if let EntryPayload::Normal(proposals) = &entry.payload {
                    bytes += proposals.0.iter().map(Bytes::len).sum::<usize>();
                }
                chunk.push((entry, responder));
            }
            if chunk.is_empty() {
                return Ok(());
            }
            self.apply_chunk(chunk).await?;
        }
    }

    async fn get_snapshot_builder(&mut self) -> FlushBuilder {
        FlushBuilder {
            group: self.group,
            replica: self.replica.clone(),
            meta: meta_of(&self.applied_state),
            unflushed: self.unflushed.clone(),
            flushed: self.flushed.clone(),
            never_blocks: self.receiver.never_blocks(),
        }
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta,
        content: SnapshotContent,
    ) -> io::Result<()> {
        let applied_state = AppliedState {
            applied: meta.last_log_id,
            membership: meta.last_membership.clone(),
        };
        let received = match content {
            SnapshotContent::Received(received) => received,
            SnapshotContent::View(view) => copy(&self.receiver, &applied_state, &view).await?,
            SnapshotContent::Flushed => {
                return Err(io::Error::other(
                    "internal error: cannot install a Raft snapshot that has no data",
                ));
            }
        };
        let (replica, receiver) = (self.replica.clone(), Arc::clone(&self.receiver));
        let ReceivedSnapshot {
            generation,
            replica: next,
        } = received;
        self.hot = HotValues::default();
        let never_blocks = receiver.never_blocks();
        on_disk(never_blocks, move || {
            replica.replace(next, || receiver.adopt(generation))
        })
        .await?;
        self.applied_state = applied_state;
        self.flushed.note(meta.clone());
        let index = index_of(self.applied_state.applied.as_ref());
        metrics::gauge!(names::APPLIED_INDEX, "group" => self.group.to_string()).set(index as f64);
        self.applied.send_replace(index);
        Ok(())
    }

    // A view of exactly the position. Once the group works it is not flushed, as nothing is applied before this returns:
    // writes would wait for the disk whenever a replica moves.
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        if self.applied_state.applied.is_none() {
            return Ok(None);
        }
        let meta = meta_of(&self.applied_state);
        let on_disk = self.flushed.get().map(|known| known.last_log_id);
        if !self.opened.get() && on_disk != Some(meta.last_log_id) {
            self.get_snapshot_builder().await.build_snapshot().await?;
        }
        let view = SnapshotView::take(self.receiver.never_blocks(), self.replica.get())
            .await
            .map_err(io_error)?;
        Ok(Some(Snapshot {
            meta,
            snapshot: SnapshotContent::View(view),
        }))
    }
}

/// Copies a state of this process, as it would arrive from another node.
async fn copy(
    receiver: &Arc<SnapshotReceiver>,
    applied_state: &AppliedState,
    view: &SnapshotView,
) -> io::Result<ReceivedSnapshot> {
    const TRANSFER: u64 = 0;
    let (begun, applied_state) = (Arc::clone(receiver), applied_state.encode());
    let never_blocks = receiver.never_blocks();
    on_disk(never_blocks, move || begun.begin(TRANSFER, &applied_state)).await?;
    let (mut number, mut after) = (0, None);
    while let Some(chunk) = view.chunk(after).await.map_err(io_error)? {
        let taking = Arc::clone(receiver);
        on_disk(never_blocks, move || {
            taking.take(TRANSFER, number, &chunk.packed)
        })
        .await?;
        number += 1;
        after = Some(chunk.last);
    }
    let finished = Arc::clone(receiver);
    on_disk(never_blocks, move || finished.finish(TRANSFER, number)).await
}

/// As [`tasks::run_on_disk`], for work that can fail.
async fn on_disk<T, E>(
    never_blocks: bool,
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> io::Result<T>
where
    T: Send + 'static,
    E: std::error::Error + Send + Sync + 'static,
{
    let done = tasks::run_on_disk(never_blocks, work).await;
    done.map_err(io::Error::other)?.map_err(io::Error::other)
}

/// Makes a snapshot by flushing the replica.
pub(crate) struct FlushBuilder {
    group: GroupId,
    replica: CurrentReplica,
    /// Where the replica stood when the snapshot was asked for; the flush covers at least that.
    meta: SnapshotMeta,
    unflushed: UnflushedBytes,
    flushed: LastFlush,
    never_blocks: bool,
}

impl RaftSnapshotBuilder<TypeConfig> for FlushBuilder {
    type SnapshotData = SnapshotContent;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        // Before the flush, which may cover more: two flushes at once must not count the same bytes.
        self.unflushed.reset();
        let replica = self.replica.clone();
        on_disk(self.never_blocks, move || {
            replica.with(|replica| replica.flush())
        })
        .await?;
        metrics::counter!(names::SNAPSHOTS_TOTAL, "group" => self.group.to_string()).increment(1);
        self.flushed.note(self.meta.clone());
        Ok(Snapshot {
            meta: self.meta.clone(),
            snapshot: SnapshotContent::Flushed,
        })
    }
}

#[cfg(test)]
mod tests;
