//! Which generations of each group's state are there, and which one counts; how both are named on disk.

use std::collections::{BTreeMap, BTreeSet};

use crate::{Error, GroupId};

/// What is known of one group.
#[derive(Debug, Default)]
struct Known {
    current: u32,
    present: BTreeSet<u32>,
}

/// The generations of all groups.
#[derive(Debug, Default)]
pub(super) struct Generations(BTreeMap<GroupId, Known>);

impl Generations {
    pub(super) fn current(&self, group: GroupId) -> u32 {
        self.0.get(&group).map_or(0, |known| known.current)
    }

    pub(super) fn contains(&self, group: GroupId, generation: u32) -> bool {
        self.0
            .get(&group)
            .is_some_and(|known| known.present.contains(&generation))
    }

    pub(super) fn made(&mut self, group: GroupId, generation: u32) {
        self.0.entry(group).or_default().present.insert(generation);
    }

    pub(super) fn removed(&mut self, group: GroupId, generation: u32) {
        self.0.entry(group).or_default().present.remove(&generation);
    }

    pub(super) fn adopted(&mut self, group: GroupId, generation: u32) {
        self.0.entry(group).or_default().current = generation;
    }

    /// Returns every group that is known.
    pub(super) fn groups(&self) -> Vec<GroupId> {
        self.0.keys().copied().collect()
    }

    /// Returns the generations of `group` up to `last` that are there and do not count.
    pub(super) fn leftovers(&self, group: GroupId, last: u32) -> Vec<u32> {
        let Some(known) = self.0.get(&group) else {
            return Vec::new();
        };
        let others = known
            .present
            .range(..=last)
            .filter(|g| **g != known.current);
        others.copied().collect()
    }
}

pub(super) fn family_name(group: GroupId, generation: u32) -> String {
    format!("s{}.{generation}", group.0)
}

pub(super) fn split_family_name(name: &str) -> Option<(GroupId, u32)> {
    let (group, generation) = name.strip_prefix('s')?.split_once('.')?;
    Some((GroupId(group.parse().ok()?), generation.parse().ok()?))
}

/// Key under which the generation that counts is recorded.
pub(super) fn record_key(group: GroupId) -> [u8; 2] {
    group.0.to_be_bytes()
}

pub(super) fn decode_record(key: &[u8], value: &[u8]) -> Result<(GroupId, u32), Error> {
    match (key.try_into(), value.try_into()) {
        (Ok(group), Ok(generation)) => Ok((
            GroupId(u16::from_be_bytes(group)),
            u32::from_be_bytes(generation),
        )),
        _ => Err(Error::Quarantined {
            reason: format!("a replica's metadata record on disk is damaged ({key:02x?})"),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip_and_foreign_ones_are_left_alone() {
        for id in [(GroupId(0), 0), (GroupId(0xf000), 17)] {
            assert_eq!(split_family_name(&family_name(id.0, id.1)), Some(id));
        }
        for foreign in ["default", "s", "s1", "sx.1", "s1.x", "s70000.1"] {
            assert_eq!(split_family_name(foreign), None, "{foreign}");
        }
    }
}
