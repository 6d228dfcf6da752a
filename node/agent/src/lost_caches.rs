//! The sessions whose prompt cache has expired between two calls, as the provider's own figures show.
//!
//! The hour's cache costs more to write, so it pays only where there are pauses. One pause foretells more.

use aiex_session::{SessionId, Usage};
use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// Past this all is forgotten, which costs each pausing session one more lost cache.
const SESSIONS_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct LostCaches(Mutex<HashMap<SessionId, CacheUse>>);

#[derive(Debug, Default)]
struct CacheUse {
    /// By the last call.
    cached_tokens: u64,
    was_lost: bool,
}

impl LostCaches {
    pub(crate) fn has_lost(&self, session: SessionId) -> bool {
        self.known()
            .get(&session)
            .is_some_and(|known| known.was_lost)
    }

    pub(crate) fn learn(&self, session: SessionId, usage: &Usage) {
        let mut all = self.known();
        if all.len() >= SESSIONS_MAX && !all.contains_key(&session) {
            all.clear();
        }
        let known = all.entry(session).or_default();
        let cached = usage
            .cache_read_tokens
            .saturating_add(usage.cache_write_tokens);
        // a compacted prompt is shorter, and was never in the cache
        known.was_lost |=
            cached >= known.cached_tokens && usage.cache_read_tokens < known.cached_tokens / 2;
        known.cached_tokens = cached;
    }

    /// A map of numbers is whole between any two calls.
    fn known(&self) -> MutexGuard<'_, HashMap<SessionId, CacheUse>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_grown_prompt_that_is_written_again_has_lost_its_cache() {
        let (caches, session) = (LostCaches::default(), SessionId::from_bytes([7; 16]));
        for (cache_read_tokens, cache_write_tokens, has_lost) in [
            (0, 9_000, false),
            (9_000, 40_000, false),
            (3_000, 5_000, false),
            (3_000, 6_000, true),
            (9_000, 100, true),
        ] {
            caches.learn(
                session,
                &Usage {
                    cache_read_tokens,
                    cache_write_tokens,
                    ..Usage::default()
                },
            );
            assert_eq!(
                caches.has_lost(session),
                has_lost,
                "{cache_read_tokens} {cache_write_tokens}"
            );
        }
    }
}
