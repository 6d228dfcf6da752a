//! The secrets of each user's last requests. When it is full, it forgets the user whose last request is the oldest.

use aiex_redaction::SeenSecrets;
use std::collections::HashMap;

/// Users whose secrets are remembered.
const USERS_MAX: usize = 1_024;

#[derive(Default)]
pub(super) struct SeenByUser {
    users: HashMap<String, Remembered>,
    /// Counts the uses, to put them in order.
    uses: u64,
}

struct Remembered {
    secrets: SeenSecrets,
    last_use: u64,
}

impl SeenByUser {
    /// Counts as a use.
    pub(super) fn recall(&mut self, user: &str) -> Option<SeenSecrets> {
        let remembered = self.users.get_mut(user)?;
        self.uses += 1;
        remembered.last_use = self.uses;
        Some(remembered.secrets.clone())
    }

    pub(super) fn remember(&mut self, user: String, secrets: SeenSecrets) {
        self.uses += 1;
        let last_use = self.uses;
        self.users.insert(user, Remembered { secrets, last_use });
        if self.users.len() > USERS_MAX {
            let oldest = self.users.values().map(|user| user.last_use).min();
            self.users.retain(|_, user| Some(user.last_use) != oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_least_recent_user_is_forgotten() {
        let mut seen = SeenByUser::default();
        for number in 0..USERS_MAX {
            seen.remember(number.to_string(), SeenSecrets::default());
        }
        assert!(seen.recall("0").is_some());
        seen.remember("2".to_owned(), SeenSecrets::default());
        seen.remember("new".to_owned(), SeenSecrets::default());
        assert!(seen.recall("1").is_none());
        assert_eq!(seen.users.len(), USERS_MAX);
    }
}
