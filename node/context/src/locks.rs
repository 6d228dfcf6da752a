//! How blocking threads share the work of the store: one at a time for one key, and a few at a time in the order of arrival.

use crate::content_store::ContentHash;
use std::collections::HashSet;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

/// A lock for each hash; work on one never waits for work on another.
#[derive(Default)]
pub(crate) struct KeyedLocks {
    held: Mutex<HashSet<ContentHash>>,
    released: Condvar,
}

impl KeyedLocks {
    /// Waits until nobody holds `key`; it is held until the guard is dropped.
    pub(crate) fn lock(&self, key: ContentHash) -> impl Drop {
        let held = self
            .released
            .wait_while(locked(&self.held), |held| !held.insert(key));
        drop(held);
        OnDrop(move || {
            locked(&self.held).remove(&key);
            self.released.notify_all();
        })
    }
}

/// A fair semaphore: whoever asks again stands behind those who wait.
pub(crate) struct Slots {
    /// Tickets given out, and the first one that has to wait.
    tickets: Mutex<(usize, usize)>,
    released: Condvar,
}

impl Slots {
    pub(crate) fn new(count: usize) -> Self {
        Self {
            tickets: Mutex::new((0, count.max(1))),
            released: Condvar::new(),
        }
    }

    /// Waits for a slot; it is held until the guard is dropped.
    pub(crate) fn take(&self) -> impl Drop {
        let mut tickets = locked(&self.tickets);
        let own = tickets.0;
        tickets.0 += 1;
        drop(
            self.released
                .wait_while(tickets, |tickets| own >= tickets.1),
        );
        OnDrop(|| {
            locked(&self.tickets).1 += 1;
            self.released.notify_all();
        })
    }
}

/// Locks a mutex whose value no panic can leave half written.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

struct OnDrop<F: FnMut()>(F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::thread;

    #[test]
    fn slots_are_given_in_the_order_of_arrival() {
        let (slots, order) = (Slots::new(1), Mutex::new(Vec::new()));
        let pass = |name| {
            let _slot = slots.take();
            locked(&order).push(name);
        };
        thread::scope(|scope| {
            let held = slots.take();
            scope.spawn(|| pass("waited"));
            while locked(&slots.tickets).0 < 2 {
                thread::yield_now();
            }
            drop(held);
            pass("came again");
        });
        assert_eq!(*locked(&order), ["waited", "came again"]);
    }
}
