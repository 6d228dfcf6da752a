//! Splits the shards of a backup while it is restored, for a cluster that has outgrown its plan.
//!
//! Each shard becomes the same number of parts. Slots are dealt out in turn, so a part gets keys of one shard only, and the
//! first part keeps that shard's number.

use aiex_placement::{ShardId, Slot, shard_count, slot_of};
use aiex_storage::KeyValue;

/// What a key of a shard's state belongs to, which says where it goes in a split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyScope<'a> {
    /// To what [`crate::Handle::shard_of`] finds by these bytes.
    Entity(&'a [u8]),
    /// To the shard of this number.
    ThisShard,
    /// To every part of the shard.
    EveryPart,
}

/// Tells the scope of a key; `None` for one that it does not know.
pub type ScopeOf = fn(&[u8]) -> Option<KeyScope<'_>>;

/// How the shards of a backup become those of the new cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardSplit {
    before: u16,
    parts: u16,
}

impl ShardSplit {
    /// Comes as near to the plan as whole parts allow, without exceeding it. Shards are never merged.
    pub fn new(shards: u16, planned_nodes: u32) -> Self {
        let before = shards.max(1);
        let parts = (shard_count(planned_nodes) / before).max(1);
        Self { before, parts }
    }

    /// Returns how many shards there are afterwards.
    pub fn shards(self) -> u16 {
        self.before * self.parts
    }

    /// Returns what `shard` becomes, itself first.
    pub(crate) fn parts_of(self, shard: ShardId) -> Vec<ShardId> {
        let part = |nth| ShardId(shard.0 + nth * self.before);
        (0..self.parts).map(part).collect()
    }

    /// Deals pairs of one shard out to its parts, in the order of [`ShardSplit::parts_of`].
    ///
    /// # Errors
    /// A key that `scope_of` does not know.
    pub(crate) fn deal(
        self,
        pairs: Vec<KeyValue>,
        scope_of: ScopeOf,
    ) -> Result<Vec<Vec<KeyValue>>, Vec<u8>> {
        if self.parts == 1 {
            return Ok(vec![pairs]);
        }
        let mut parts = vec![Vec::new(); usize::from(self.parts)];
        for pair in pairs {
            match scope_of(&pair.0) {
                None => return Err(pair.0),
                Some(KeyScope::ThisShard) => parts[0].push(pair),
                Some(KeyScope::Entity(name)) => parts[self.part_of(slot_of(name))].push(pair),
                Some(KeyScope::EveryPart) => {
                    for part in &mut parts {
                        part.push(pair.clone());
                    }
                }
            }
        }
        Ok(parts)
    }

    fn part_of(self, slot: Slot) -> usize {
        usize::from(slot.0 % self.shards() / self.before)
    }
}

#[cfg(test)]
mod tests {
    use aiex_placement::{Assignment, PlacementTable, SLOT_COUNT};

    use super::*;

    fn first_table(shards: u16) -> PlacementTable {
        let empty = |shard| Assignment {
            shard: ShardId(shard),
            replicas: Vec::new(),
            preferred_leader: None,
        };
        let plan: Vec<_> = (0..shards).map(empty).collect();
        PlacementTable::initial(Vec::new(), &plan).unwrap()
    }

    #[test]
    fn only_a_plan_of_twice_the_shards_splits_them() {
        let cases = [(6, 3), (4, 3), (6, 4), (16, 3), (6, 5), (16, 8), (6, 50)];
        let shards = cases.map(|(shards, planned)| ShardSplit::new(shards, planned).shards());
        assert_eq!(shards, [6, 4, 6, 16, 30, 32, 252]);
    }

    #[test]
    fn every_slot_goes_where_the_new_table_looks_for_it() {
        for (shards, planned) in [(4, 4), (6, 5), (16, 9), (30, 50)] {
            let split = ShardSplit::new(shards, planned);
            let (old, new) = (first_table(shards), first_table(split.shards()));
            for slot in (0..SLOT_COUNT).map(Slot) {
                let parts = split.parts_of(old.shard_of_slot(slot));
                assert_eq!(parts[split.part_of(slot)], new.shard_of_slot(slot));
            }
        }
    }

    #[test]
    fn a_key_stays_or_is_copied_or_refused_by_its_scope() {
        let scope_of: ScopeOf = |key| match key {
            b"stays" => Some(KeyScope::ThisShard),
            b"copied" => Some(KeyScope::EveryPart),
            _ => None,
        };
        let pairs = |keys: &[&str]| -> Vec<KeyValue> {
            keys.iter().map(|key| ((*key).into(), vec![1])).collect()
        };
        let split = ShardSplit::new(4, 4);
        assert_eq!(
            split.deal(pairs(&["copied", "stays"]), scope_of),
            Ok(vec![pairs(&["copied", "stays"]), pairs(&["copied"])])
        );
        assert_eq!(split.deal(pairs(&["new"]), scope_of), Err(b"new".into()));
        let whole = ShardSplit::new(4, 1).deal(pairs(&["new"]), scope_of);
        assert_eq!(whole, Ok(vec![pairs(&["new"])]));
    }
}
