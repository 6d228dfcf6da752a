//! The logs of all Raft groups of a node over one backend: reads come from memory, one thread writes.
//!
//! Ends with [`LogStore::close`], or when dropped: the writer's thread finishes what is queued and is joined.

use std::{
    collections::{BTreeMap, HashMap},
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        mpsc::{Receiver, Sender, channel},
    },
    thread::JoinHandle,
};

use super::{
    DurableRound, GroupId, Keyspace, LogBackend, LogBounds, LogEntry, LogId, LogStore, Vote,
    WriteCallback,
    group_log::{GroupLog, WriteSeq},
    record::{decode_entry, entry_key},
    recovery::recover,
    writer::{Operation, WriteRequest, Writer},
};
use crate::{Error, FailureListener, clock, first_failure::FirstFailure};

/// Limits of a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// Bytes of recent entries kept in memory for each group, so that followers and apply never read the disk.
    pub tail_bytes_per_group: usize,
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            tail_bytes_per_group: 1 << 20,
        }
    }
}

/// What readers, callers and the writer share.
pub(crate) struct SharedLog {
    state: Mutex<State>,
    tail_bytes: usize,
    failure: FirstFailure,
}

struct State {
    groups: HashMap<GroupId, GroupLog>,
    /// Commit positions not yet written; they ride along with the next round.
    unwritten_commits: BTreeMap<GroupId, LogId>,
    next_seq: WriteSeq,
}

impl SharedLog {
    fn lock(&self) -> MutexGuard<'_, State> {
        // Every critical section leaves the state whole, so a poisoned lock is still good.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the commit positions that the backend's entries cover.
    pub(crate) fn take_committed(&self, ends: &HashMap<GroupId, u64>) -> Vec<(GroupId, LogId)> {
        let mut state = self.lock();
        let covered =
            |group: &GroupId, id: &LogId| ends.get(group).is_some_and(|end| id.index <= *end);
        let ready: Vec<_> = state
            .unwritten_commits
            .iter()
            .filter(|(g, id)| covered(g, id))
            .map(|(g, id)| (*g, *id))
            .collect();
        for (group, _) in &ready {
            state.unwritten_commits.remove(group);
        }
        ready
    }

    /// Notes that the log takes nothing more.
    pub(crate) fn fail(&self, reason: &Error) {
        self.failure.note(reason);
    }

    /// Lets the tails of the written groups shrink.
    pub(crate) fn mark_written(&self, written: &BTreeMap<GroupId, WriteSeq>) {
        let mut state = self.lock();
        for (group, seq) in written {
            if let Some(log) = state.groups.get_mut(group) {
                log.evict(*seq, self.tail_bytes);
            }
        }
    }
}

/// The log store over the backend `M`. See [`LogStore`] for the rules.
pub struct MultiGroupLog<M> {
    backend: Arc<M>,
    shared: Arc<SharedLog>,
    // Locked while a request is queued, so that the queue and the memory have the same order.
    // Unbounded: each group has at most its proposer's bytes in flight, which the layer above limits.
    queue: Mutex<Option<Sender<WriteRequest>>>,
    thread: Mutex<Option<JoinHandle<()>>>,
    /// The writer of a log that has no thread.
    inline_writer: Option<Mutex<(Writer<M>, Receiver<WriteRequest>)>>,
}

impl<M: LogBackend> MultiGroupLog<M> {
    /// Reads and checks the log on `backend`, and starts its writer.
    ///
    /// # Errors
    /// [`Error::Quarantined`] when acknowledged data is missing or damaged, [`Error::Io`] when the disk fails.
    pub fn open(
        backend: M,
        durable_round: Box<dyn DurableRound>,
        config: LogConfig,
    ) -> Result<Self, Error> {
        let mut log = Self::open_without_thread(backend, durable_round, config)?;
        let inline_writer = log.inline_writer.take().map(Mutex::into_inner);
        let Some(Ok((writer, requests))) = inline_writer else {
            return Err(Error::Io("the Raft log's writer is not running".to_owned()));
        };
        let thread = std::thread::Builder::new()
            .name("aiex-log-writer".to_owned())
            .spawn(move || writer.run(&requests))
            .map_err(|e| Error::Io(format!("the Raft log's writer could not start: {e}")))?;
        log.thread = Mutex::new(Some(thread));
        Ok(log)
    }

    /// As [`MultiGroupLog::open`], but without a thread: what is queued waits for [`MultiGroupLog::write_queued`], so that a
    /// simulation can say how long the disk takes.
    ///
    /// # Errors
    /// As [`MultiGroupLog::open`].
    pub fn open_without_thread(
        backend: M,
        durable_round: Box<dyn DurableRound>,
        config: LogConfig,
    ) -> Result<Self, Error> {
        let recovered = recover(&backend, durable_round.round())?;
        let ends = recovered
            .groups
            .iter()
            .filter_map(|(g, m)| Some((*g, m.bounds.last?.index)))
            .collect();
        let backend = Arc::new(backend);
        let shared = Arc::new(SharedLog {
            state: Mutex::new(State {
                groups: recovered.groups.into_iter().collect(),
                unwritten_commits: BTreeMap::new(),
                next_seq: 1,
            }),
            tail_bytes: config.tail_bytes_per_group,
            failure: FirstFailure::default(),
        });
        let writer = Writer {
            backend: Arc::clone(&backend),
            durable_round,
            shared: Arc::clone(&shared),
            round: recovered.round,
            ends,
            failed: None,
        };
        let (queue, requests) = channel();
        Ok(Self {
            backend,
            shared,
            queue: Mutex::new(Some(queue)),
            thread: Mutex::default(),
            inline_writer: Some(Mutex::new((writer, requests))),
        })
    }

    /// Writes what is queued, syncs and calls back, here and now. Does nothing where a thread does it.
    pub fn write_queued(&self) {
        if let Some(inline_writer) = &self.inline_writer {
            let mut inline_writer = inline_writer.lock().unwrap_or_else(PoisonError::into_inner);
            let (writer, requests) = &mut *inline_writer;
            writer.run_queued(requests);
        }
    }

    /// Returns whether the log has never held anything.
    pub fn is_pristine(&self) -> bool {
        self.shared.lock().groups.is_empty()
    }

    fn submit(
        &self,
        group: GroupId,
        operation: Operation,
        done: WriteCallback,
        remember: impl FnOnce(&mut GroupLog, WriteSeq, &Operation),
    ) {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(sender) = queue.as_ref() else {
            drop(queue);
            return done(Err(Error::LogClosed {
                reason: "the node is stopping".to_owned(),
            }));
        };
        let seq = {
            let mut state = self.shared.lock();
            let seq = state.next_seq;
            state.next_seq += 1;
            let log = state.groups.entry(group).or_default();
            if matches!(&operation, Operation::Append(entries) if !log.continues(entries)) {
                drop(state);
                drop(queue);
                return done(Err(Error::Io(format!(
                    "internal error: an append to the log of Raft group {group} would leave a gap"
                ))));
            }
            remember(log, seq, &operation);
            seq
        };
        let request = WriteRequest {
            group,
            seq,
            operation,
            queued: clock::now(),
            done,
        };
        if let Err(unsent) = sender.send(request) {
            drop(queue);
            (unsent.0.done)(Err(Error::LogClosed {
                reason: "the Raft log's writer has stopped".to_owned(),
            }));
        }
    }

    fn read<T>(&self, group: GroupId, take: impl FnOnce(&GroupLog) -> T) -> Option<T> {
        self.shared.lock().groups.get(&group).map(take)
    }
}

impl<M: LogBackend> LogStore for MultiGroupLog<M> {
    fn append(&self, group: GroupId, entries: Vec<LogEntry>, done: WriteCallback) {
        self.submit(
            group,
            Operation::Append(entries),
            done,
            |log, seq, operation| {
                if let Operation::Append(entries) = operation {
                    log.append(seq, entries);
                }
            },
        );
    }

    fn save_vote(&self, group: GroupId, vote: Vote, done: WriteCallback) {
        self.submit(group, Operation::Vote(vote), done, |log, _, _| {
            log.vote = Some(vote);
        });
    }

    fn save_committed(&self, group: GroupId, committed: LogId) {
        let mut state = self.shared.lock();
        state.groups.entry(group).or_default().committed = Some(committed);
        state.unwritten_commits.insert(group, committed);
    }

    fn truncate_after(&self, group: GroupId, last: Option<LogId>, done: WriteCallback) {
        self.submit(group, Operation::TruncateAfter(last), done, |log, _, _| {
            log.truncate_after(last);
        });
    }

    fn purge(&self, group: GroupId, upto: LogId, done: WriteCallback) {
        self.submit(group, Operation::Purge(upto), done, |log, _, _| {
            log.purge(upto);
        });
    }

    fn erase(&self, group: GroupId, done: WriteCallback) {
        self.shared.lock().unwritten_commits.remove(&group);
        self.submit(group, Operation::Erase, done, |log, _, _| log.erase());
        // Its caller waits on this thread.
        self.write_queued();
    }

    fn entries(
        &self,
        group: GroupId,
        range: Range<u64>,
        max_bytes: usize,
    ) -> Result<Vec<LogEntry>, Error> {
        let Some((on_disk, here)) = self.read(group, |log| log.split(range)) else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        let mut bytes = 0;
        let mut take = |entry: LogEntry| {
            bytes += entry.payload.len();
            let fits = found.is_empty() || bytes <= max_bytes;
            if fits {
                found.push(entry);
            }
            fits
        };
        let mut complete = true;
        if !on_disk.is_empty() {
            let (from, to) = (
                entry_key(group, on_disk.start),
                entry_key(group, on_disk.end),
            );
            let mut expected = on_disk.start;
            self.backend
                .scan(Keyspace::Entries, &from, &to, &mut |key, record| {
                    let entry = decode_entry(key, record)?;
                    if entry.id.index != expected {
                        return Err(Error::Damaged {
                            what: format!("entry {expected} of group {group}"),
                        });
                    }
                    expected += 1;
                    complete = take(entry);
                    Ok(complete)
                })?;
            if complete && expected != on_disk.end {
                return Err(Error::Damaged {
                    what: format!("entry {expected} of group {group}"),
                });
            }
        }
        if complete {
            let _ = here.into_iter().all(take);
        }
        Ok(found)
    }

    fn in_memory(&self, group: GroupId, range: Range<u64>) -> bool {
        self.backend.never_blocks()
            || self
                .read(group, |log| log.split(range).0.is_empty())
                .unwrap_or(true)
    }

    fn bounds(&self, group: GroupId) -> LogBounds {
        self.read(group, |log| log.bounds).unwrap_or_default()
    }

    fn vote(&self, group: GroupId) -> Option<Vote> {
        self.read(group, |log| log.vote).flatten()
    }

    fn committed(&self, group: GroupId) -> Option<LogId> {
        self.read(group, |log| log.committed).flatten()
    }

    fn on_failure(&self, listener: FailureListener) {
        self.shared.failure.on_failure(listener);
    }

    fn close(&self) -> Result<(), Error> {
        let (sent, received) = channel();
        let done = Box::new(move |result| drop(sent.send(result)));
        self.submit(GroupId(u16::MAX), Operation::Close, done, |_, _, _| {});
        drop(
            self.queue
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .take(),
        );
        self.write_queued();
        let result = received.recv().unwrap_or(Ok(()));
        let thread = self
            .thread
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        if thread.is_some_and(|t| t.join().is_err()) {
            return Err(Error::LogClosed {
                reason: "the Raft log's writer panicked".to_owned(),
            });
        }
        result
    }
}

impl<M> Drop for MultiGroupLog<M> {
    fn drop(&mut self) {
        drop(
            self.queue
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .take(),
        );
        if let Some(thread) = self
            .thread
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()
        {
            let _ = thread.join();
        }
    }
}
