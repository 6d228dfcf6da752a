//! Reads a log at open, and refuses one that has lost what it acknowledged.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    GroupId, Keyspace, LogBounds, LogId,
    backend::LogBackend,
    group_log::GroupLog,
    record::{
        ROUND_KEY, Tag, decode_entry, decode_log_id, decode_round, decode_vote, entry_key,
        meta_key, split_entry_key,
    },
};
use crate::Error;

/// What a sound log holds.
pub(crate) struct Recovered {
    pub(crate) groups: BTreeMap<GroupId, GroupLog>,
    pub(crate) round: u64,
}

/// Checks every entry and position of `backend` against checksums, contiguity, the saved commits and `acknowledged`.
pub(crate) fn recover(backend: &dyn LogBackend, acknowledged: u64) -> Result<Recovered, Error> {
    let quarantine = |e: Error| match e {
        Error::Damaged { what } => Error::Quarantined {
            reason: format!("{what} fails its checksum"),
        },
        other => other,
    };
    let round = match backend.get(Keyspace::Meta, &ROUND_KEY)? {
        Some(record) => decode_round(&record).map_err(quarantine)?,
        None => 0,
    };
    if round < acknowledged {
        let reason = format!(
            "the Raft log lost writes: it ends at write round {round}, but round {acknowledged} was acknowledged"
        );
        return Err(Error::Quarantined { reason });
    }
    let mut groups = BTreeMap::new();
    for group in groups_of(backend)? {
        groups.insert(group, recover_group(backend, group).map_err(quarantine)?);
    }
    Ok(Recovered { groups, round })
}

fn groups_of(backend: &dyn LogBackend) -> Result<BTreeSet<GroupId>, Error> {
    let mut groups = BTreeSet::new();
    backend.scan(Keyspace::Meta, &[], &ROUND_KEY, &mut |key, _| {
        if let Some(group) = key.first_chunk::<2>() {
            groups.insert(GroupId(u16::from_be_bytes(*group)));
        }
        Ok(true)
    })?;
    // Entries without any meta record: jump from group to group, reading one key of each.
    let mut from = Some(entry_key(GroupId(0), 0));
    while let Some(start) = from.take() {
        backend.scan(Keyspace::Entries, &start, &[0xff; 11], &mut |key, _| {
            let (group, _) = split_entry_key(key)?;
            groups.insert(group);
            from = group
                .0
                .checked_add(1)
                .map(|next| entry_key(GroupId(next), 0));
            Ok(false)
        })?;
    }
    Ok(groups)
}

fn recover_group(backend: &dyn LogBackend, group: GroupId) -> Result<GroupLog, Error> {
    let meta = |tag| {
        let key = meta_key(group, tag);
        Ok::<_, Error>(
            backend
                .get(Keyspace::Meta, &key)?
                .map(|record| (key, record)),
        )
    };
    let vote = meta(Tag::Vote)?
        .map(|(key, record)| decode_vote(&key, &record))
        .transpose()?;
    let committed = meta(Tag::Committed)?
        .map(|(key, record)| decode_log_id(&key, &record))
        .transpose()?;
    let purged = meta(Tag::Purged)?
        .map(|(key, record)| decode_log_id(&key, &record))
        .transpose()?;

    let mut last: Option<LogId> = purged;
    // Beginning behind the purged part keeps the scan off its tombstones.
    let from = entry_key(group, purged.map_or(0, |id| id.index + 1));
    backend.scan(
        Keyspace::Entries,
        &from,
        &entry_key(group, u64::MAX),
        &mut |key, record| {
            let entry = decode_entry(key, record)?;
            let expected = last.map_or(0, |id| id.index + 1);
            if entry.id.index != expected {
                let reason = format!("entry {expected} of group {group} is missing");
                return Err(Error::Quarantined { reason });
            }
            if last.is_some_and(|id| (id.term, id.leader) > (entry.id.term, entry.id.leader)) {
                return Err(Error::Quarantined {
                    reason: format!("the Raft terms of group {group} decrease at entry {expected}"),
                });
            }
            last = Some(entry.id);
            Ok(true)
        },
    )?;
    if let Some(commit) = committed
        && last.is_none_or(|id| id.index < commit.index)
    {
        let end = last.map_or_else(
            || "is empty".to_owned(),
            |id| format!("ends at entry {}", id.index),
        );
        let reason = format!(
            "the log of group {group} {end}, but entry {} was committed",
            commit.index
        );
        return Err(Error::Quarantined { reason });
    }
    Ok(GroupLog::recovered(
        LogBounds { purged, last },
        vote,
        committed,
    ))
}
