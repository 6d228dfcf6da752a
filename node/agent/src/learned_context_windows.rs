//! Windows of models as their servers have named them in a refusal, for as long as the node runs.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};

/// What a window shrinks to, in percent, when a prompt made for it was refused again: tokens are counted with another
/// model's words.
const AGAIN: u32 = 75;

/// The tokens that prompt and answer may have, by route.
#[derive(Debug, Default)]
pub(crate) struct Windows(Mutex<HashMap<String, u32>>);

impl Windows {
    pub(crate) fn of(&self, model: &str) -> Option<u32> {
        self.known().get(model).copied()
    }

    /// Takes in that `asked` tokens, of prompt and answer, did not fit a window that was `named`. False when a smaller prompt
    /// was tried already and another one is not worth it.
    pub(crate) fn learn(&self, model: &str, named: u32, asked: u64) -> bool {
        let mut known = self.known();
        let window = match known.get(model) {
            None => named,
            // made before the window was known: another session has heard of it meanwhile
            Some(before) if asked > u64::from(*before) => return true,
            Some(before) => named.min(before / 100 * AGAIN),
        };
        let is_worth_it = window > named / 2;
        if is_worth_it {
            known.insert(model.to_owned(), window);
        }
        is_worth_it
    }

    /// A map of numbers is whole between any two calls.
    fn known(&self) -> std::sync::MutexGuard<'_, HashMap<String, u32>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_shrinks_a_few_times_and_no_more() {
        let windows = Windows::default();
        let mut tried = Vec::new();
        while windows.learn("small", 8_000, 4_000) {
            tried.push(windows.of("small").unwrap());
        }
        assert_eq!(tried, [8_000, 6_000, 4_500]);
        assert_eq!(windows.of("large"), None);
        assert!(
            windows.learn("small", 4_096, 4_000),
            "its server was started anew"
        );
        assert_eq!(windows.of("small"), Some(3_375));
    }

    #[test]
    fn sessions_that_are_refused_together_shrink_it_once() {
        let windows = Windows::default();
        for _ in 0..9 {
            assert!(windows.learn("small", 8_000, 20_000));
        }
        assert_eq!(windows.of("small"), Some(8_000));
    }
}
