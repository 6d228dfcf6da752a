//! The store that the ledger keeps its records in.

use std::collections::BTreeMap;

/// Records by key, as a replicated state machine sees and changes them. All changes of a command take effect together.
///
/// Keys begin with `a`, `l`, `o` or `r`; put a prefix before them where others keep records too.
pub trait RecordStore {
    /// Returns the record of `key`.
    fn get(&self, key: &[u8]) -> Option<Vec<u8>>;

    /// Sets the record of `key`.
    fn put(&mut self, key: &[u8], value: &[u8]);

    /// Removes the record of `key`.
    fn delete(&mut self, key: &[u8]);
}

impl RecordStore for BTreeMap<Vec<u8>, Vec<u8>> {
    fn get(&self, key: &[u8]) -> Option<Vec<u8>> {
        Self::get(self, key).cloned()
    }

    fn put(&mut self, key: &[u8], value: &[u8]) {
        self.insert(key.to_vec(), value.to_vec());
    }

    fn delete(&mut self, key: &[u8]) {
        self.remove(key);
    }
}
