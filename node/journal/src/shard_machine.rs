//! Judges appends, in the order of the shard's log. Deterministic: no clock, no randomness, no panic.
//!
//! Per session it keeps the events, the head, the wrapped key, the summary, snapshots, and the results of the
//! last [`DEDUPE_REQUESTS_MAX`] requests. A result leaves by the order of the log alone. Per shard it keeps the last
//! claim: one entry fences an old owner off every session, also off those the new one has not written yet; and which of
//! the cluster's keys were retired.

use crate::entry::{
    Answered, AppendEntry, ApplyResult, Entry, Head, Wrapped, from_bytes, to_bytes,
};
use crate::fork_machine::{self, SharedRange};
use crate::session_keys::wrapper_of;
use crate::{audit_machine, change_feed, record_key, snapshot_machine};
use aiex_coordinator::{StateMachine, StateTx};
use aiex_session::{APPEND_EVENTS_MAX, DEDUPE_REQUESTS_MAX, SessionId, UNCLAIMED, UNNAMED};

/// Records of each kind that one entry deletes.
const PURGED_RECORDS_MAX: usize = 1024;

/// The state machine of every shard that holds sessions.
#[derive(Debug, Default, Clone, Copy)]
pub struct SessionMachine;

impl StateMachine for SessionMachine {
    fn apply(&self, tx: &mut dyn StateTx, _index: u64, entry: &[u8]) -> Vec<u8> {
        let reply = match from_bytes(entry) {
            Some(entry) if is_under_retired_data_key(tx, &entry) => ApplyResult::KeyRetired,
            Some(Entry::Append(append)) => apply_append(tx, &append),
            Some(Entry::Claim { epoch }) => apply_claim(tx, epoch),
            Some(Entry::RetireKey { key }) => {
                tx.put(&record_key::retired(&key), &[1]);
                ApplyResult::Done
            }
            Some(Entry::WrapAnew(keys)) => wrap_anew(tx, &keys),
            Some(Entry::AuditedAppend(append, records)) => audited_append(tx, &append, &records),
            Some(Entry::Audit { batch, records }) => {
                audit_machine::append_once(tx, batch, &records)
            }
            Some(Entry::SessionAudit {
                session,
                batch,
                record,
            }) => match tx.get(&record_key::wrapped_key(SessionId::from_bytes(session))) {
                Some(_) => audit_machine::append_once(tx, batch, &[record]),
                None => ApplyResult::Refused,
            },
            Some(Entry::Erase { session, tombstone }) => {
                erase(tx, SessionId::from_bytes(session), tombstone)
            }
            Some(Entry::Expire {
                before_unix_ms,
                tombstone,
            }) => audit_machine::expire(tx, before_unix_ms, tombstone),
            Some(Entry::RetireDataKeys { below }) => audit_machine::retire_data_keys(tx, below),
            Some(Entry::Reseal(page)) => audit_machine::reseal(tx, &page),
            Some(Entry::BeginChangeFeed) => {
                change_feed::begin(tx);
                ApplyResult::Done
            }
            Some(Entry::Snapshot {
                session,
                head,
                sealed,
            }) => snapshot_machine::keep(tx, SessionId::from_bytes(session), head, sealed),
            Some(Entry::Fork {
                header,
                shared,
                audit,
            }) => begin_fork(tx, &header, &shared, &audit),
            Some(Entry::CopyShared {
                fork,
                first,
                events,
            }) => fork_machine::copy_shared(tx, SessionId::from_bytes(fork), first, &events),
            Some(Entry::Purge { session }) => purge(tx, SessionId::from_bytes(session)),
            None => ApplyResult::Refused,
        };
        to_bytes(&reply)
    }

    fn accepts(&self, state: &dyn StateTx, entry: &[u8]) -> bool {
        from_bytes(entry).is_none_or(|entry| !is_under_retired_data_key(state, &entry))
    }
}

/// A repeat is not: its answer must not depend on what happened since.
fn is_under_retired_data_key(state: &dyn StateTx, entry: &Entry<'_>) -> bool {
    match entry {
        Entry::Audit { batch, records } => {
            !audit_machine::accepts(state, records) && !audit_machine::has_batch(state, batch)
        }
        Entry::Erase { tombstone, .. } | Entry::Expire { tombstone, .. } => {
            !audit_machine::accepts(state, &[tombstone])
        }
        _ => false,
    }
}

fn apply_claim(tx: &mut dyn StateTx, epoch: u64) -> ApplyResult {
    let last = stored::<u64>(tx, record_key::OWNER).unwrap_or_default();
    if epoch < last {
        return ApplyResult::StaleOwner { epoch: last };
    }
    if epoch > last {
        tx.put(record_key::OWNER, &to_bytes(&epoch));
    }
    ApplyResult::Claimed
}

/// The head stays, with a claim that no owner can reach: nobody writes under this id again.
fn erase(tx: &mut dyn StateTx, session: SessionId, tombstone: &[u8]) -> ApplyResult {
    let Some(head) = stored::<Head>(tx, &record_key::head(session)) else {
        return ApplyResult::Refused;
    };
    if fork_machine::first_fork(tx, session)
        .unwrap_or_default()
        .is_some()
    {
        return ApplyResult::Refused;
    }
    if !head.is_erased() {
        tx.put(
            &record_key::head(session),
            &to_bytes(&Head {
                owner_epoch: u64::MAX,
                ..head
            }),
        );
        tx.delete(&record_key::wrapped_key(session));
        tx.delete(&record_key::summary(session));
        snapshot_machine::delete(tx, session);
        fork_machine::unlink(tx, session);
        change_feed::note(tx, session);
        audit_machine::append(tx, &[tombstone]);
    }
    ApplyResult::Done
}

fn purge(tx: &mut dyn StateTx, session: SessionId) -> ApplyResult {
    let head: Option<Head> = stored(tx, &record_key::head(session));
    if head.is_none_or(|head| !head.is_erased()) {
        return ApplyResult::Refused;
    }
    let mut result = ApplyResult::Refused;
    for prefix in record_key::growing(session) {
        for (key, _) in tx.scan_prefix(&prefix, &[], PURGED_RECORDS_MAX) {
            tx.delete(&key);
            result = ApplyResult::Done;
        }
    }
    result
}

fn audited_append(
    tx: &mut dyn StateTx,
    append: &AppendEntry<'_>,
    records: &[&[u8]],
) -> ApplyResult {
    let applied = apply_append(tx, append);
    if applied.has_appended() {
        audit_machine::append(tx, records);
    }
    applied
}

fn begin_fork(
    tx: &mut dyn StateTx,
    header: &AppendEntry<'_>,
    shared: &SharedRange,
    audit: &[&[u8]],
) -> ApplyResult {
    let parent = record_key::wrapped_key(SessionId::from_bytes(shared.parent));
    if tx.get(&parent).is_none() {
        return ApplyResult::Refused;
    }
    let applied = audited_append(tx, header, audit);
    if applied.has_appended() {
        let fork = SessionId::from_bytes(header.session);
        let head = Head {
            seq: shared.last,
            ..Head::default()
        };
        tx.put(&record_key::head(fork), &to_bytes(&head));
        fork_machine::link(tx, fork, shared);
    }
    applied
}

fn wrap_anew(tx: &mut dyn StateTx, keys: &[Wrapped<'_>]) -> ApplyResult {
    for key in keys {
        let place = record_key::wrapped_key(SessionId::from_bytes(key.session));
        if tx.get(&place).as_deref() == Some(key.before) {
            tx.put(&place, key.after);
        }
    }
    ApplyResult::Done
}

fn apply_append(tx: &mut dyn StateTx, append: &AppendEntry<'_>) -> ApplyResult {
    let session = SessionId::from_bytes(append.session);
    if append.events.is_empty() || append.events.len() > APPEND_EVENTS_MAX {
        return ApplyResult::Refused;
    }
    // A repeat first: its answer must not depend on what happened since.
    if let Some(answered) = answered_before(tx, session, append.request_id) {
        return repeated(&answered, append);
    }
    let head: Head = stored(tx, &record_key::head(session)).unwrap_or_default();
    if append.expected_seq != head.seq {
        return ApplyResult::SeqConflict { actual: head.seq };
    }
    let epoch = last_claim(tx, append, &head);
    if append.owner_epoch < epoch {
        return ApplyResult::StaleOwner { epoch };
    }
    match (head.seq, append.key) {
        (0, Some(key)) if is_retired(tx, key) => return ApplyResult::KeyRetired,
        (0, Some(key)) => tx.put(&record_key::wrapped_key(session), key),
        (0, None) => return ApplyResult::Refused,
        (_, _) => {}
    }
    write_append(tx, session, append, &head)
}

fn answered_before(tx: &dyn StateTx, session: SessionId, request_id: &str) -> Option<Answered> {
    match request_id {
        UNNAMED => None,
        named => stored(tx, &record_key::request(session, named)),
    }
}

fn is_retired(tx: &dyn StateTx, key: &[u8]) -> bool {
    let wrapper = wrapper_of(key);
    wrapper.is_some_and(|wrapper| tx.get(&record_key::retired(&wrapper)).is_some())
}

/// What the writer's claim is measured by. One without a claim may write what nobody has owned yet.
fn last_claim(tx: &dyn StateTx, append: &AppendEntry<'_>, head: &Head) -> u64 {
    if append.owner_epoch == UNCLAIMED {
        return head.owner_epoch;
    }
    let of_shard = stored::<u64>(tx, record_key::OWNER).unwrap_or_default();
    of_shard.max(head.owner_epoch)
}

fn repeated(answered: &Answered, append: &AppendEntry<'_>) -> ApplyResult {
    if answered.digest != append.digest {
        return ApplyResult::IdempotencyConflict;
    }
    ApplyResult::Appended {
        first_seq: answered.first_seq,
        last_seq: answered.last_seq,
        repeated: true,
    }
}

fn write_append(
    tx: &mut dyn StateTx,
    session: SessionId,
    append: &AppendEntry<'_>,
    head: &Head,
) -> ApplyResult {
    let mut seq = head.seq;
    for event in &append.events {
        seq += 1;
        tx.put(&record_key::event(session, seq), event);
    }
    if let Some(summary) = append.summary {
        tx.put(&record_key::summary(session), summary);
    }
    let answered = Answered {
        digest: append.digest,
        first_seq: head.seq + 1,
        last_seq: seq,
    };
    let is_named = append.request_id != UNNAMED;
    if is_named {
        remember(tx, session, append.request_id, &answered, head.requests);
    }
    // what is left are notes within a second of the change before
    if is_named || append.summary.is_some() {
        change_feed::note(tx, session);
    }
    let head = Head {
        seq,
        owner_epoch: append.owner_epoch,
        requests: head.requests + u64::from(is_named),
    };
    tx.put(&record_key::head(session), &to_bytes(&head));
    ApplyResult::Appended {
        first_seq: answered.first_seq,
        last_seq: answered.last_seq,
        repeated: false,
    }
}

/// Keeps a result and lets the oldest beyond the window go.
fn remember(
    tx: &mut dyn StateTx,
    session: SessionId,
    request_id: &str,
    answered: &Answered,
    number: u64,
) {
    tx.put(
        &record_key::request(session, request_id),
        &to_bytes(answered),
    );
    tx.put(&record_key::expiry(session, number), request_id.as_bytes());
    let Some(oldest) = number.checked_sub(DEDUPE_REQUESTS_MAX as u64) else {
        return;
    };
    let expiry = record_key::expiry(session, oldest);
    if let Some(id) = tx.get(&expiry) {
        if let Ok(id) = std::str::from_utf8(&id) {
            tx.delete(&record_key::request(session, id));
        }
        tx.delete(&expiry);
    }
}

fn stored<T: for<'a> serde::Deserialize<'a>>(tx: &dyn StateTx, key: &[u8]) -> Option<T> {
    from_bytes(&tx.get(key)?)
}

#[cfg(test)]
mod tests;
