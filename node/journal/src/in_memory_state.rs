//! A shard's state as a plain map, for the tests of what reads and writes it.

use aiex_coordinator::{ReadFailed, StateReader, StateTx};
use std::collections::BTreeMap;

#[derive(Default, Clone, PartialEq, Debug)]
pub(crate) struct Map(pub(crate) BTreeMap<Vec<u8>, Vec<u8>>);

impl StateReader for Map {
    fn try_get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, ReadFailed> {
        Ok(self.0.get(key).cloned())
    }

    fn try_scan(
        &self,
        prefix: &[u8],
        start: &[u8],
        limit: usize,
    ) -> Result<Vec<(Vec<u8>, Vec<u8>)>, ReadFailed> {
        let from = prefix.max(start).to_vec();
        let pairs = self
            .0
            .range(from..)
            .take_while(|(key, _)| key.starts_with(prefix));
        Ok(pairs
            .take(limit)
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect())
    }
}

impl StateTx for Map {
    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.0.insert(key.to_vec(), value.to_vec());
    }

    fn delete(&mut self, key: &[u8]) {
        self.0.remove(key);
    }
}
