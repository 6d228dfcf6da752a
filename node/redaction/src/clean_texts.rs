//! The digests of texts in which a search found nothing. It holds no text, and forgets those that were not asked for lately.

use std::collections::HashSet;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Digests of one generation: what a hash table of 1 MiB holds.
const GENERATION_MAX: usize = 57_344;

/// Shared by all requests of a process; takes about 2 MiB at most.
pub struct CleanTexts {
    /// A part of every digest's key, which stays secret also where the scanner has no key.
    pub(crate) secret: [u8; 32],
    known: Mutex<Generations>,
}

#[derive(Default)]
struct Generations {
    young: HashSet<u128>,
    old: HashSet<u128>,
}

impl CleanTexts {
    /// `secret` must be random and stay in the process.
    pub fn new(secret: [u8; 32]) -> Self {
        Self {
            secret,
            known: Mutex::default(),
        }
    }

    pub(crate) fn contains(&self, digest: u128) -> bool {
        let mut known = self.lock();
        if known.old.remove(&digest) {
            known.insert(digest);
        }
        known.young.contains(&digest)
    }

    pub(crate) fn insert(&self, digest: u128) {
        self.lock().insert(digest);
    }

    fn lock(&self) -> MutexGuard<'_, Generations> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Generations {
    fn insert(&mut self, digest: u128) {
        if self.young.len() >= GENERATION_MAX {
            self.old = std::mem::take(&mut self.young);
        }
        self.young.insert(digest);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_bounded_and_keeps_what_is_in_use() {
        let digest = |number: usize| number as u128;
        let clean = CleanTexts::new([1; 32]);
        for number in 0..=2 * GENERATION_MAX {
            clean.insert(digest(number));
            assert!(number % 1_000 > 0 || clean.contains(digest(0)), "{number}");
        }
        assert!(clean.contains(digest(0)) && !clean.contains(digest(1)));
        let known = clean.lock();
        assert!(known.young.len().max(known.old.len()) <= GENERATION_MAX);
    }
}
