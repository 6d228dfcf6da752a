//! Which target answers which conversation. One that was answered by another target than the first stays there while that
//! works: the cache of its beginning is there, and so is the account that can open its sealed reasoning.

use super::target::Target;
use crate::request::ModelRequest;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A conversation that pauses for longer has lost its cache, and begins with the first target again.
const KEPT_MS: u64 = 60 * 60 * 1000;
/// Conversations away from their first target; above it the oldest is forgotten.
const CONVERSATIONS_MAX: usize = 10_000;

/// A conversation by its beginning, which never changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ConversationKey(u64);

impl ConversationKey {
    pub(super) fn of(request: &ModelRequest) -> Self {
        let mut hasher = DefaultHasher::new();
        (&request.model, &request.system).hash(&mut hasher);
        let first = request.messages.first();
        // a message always encodes
        let first = serde_json::to_vec(&first).unwrap_or_default();
        first.hash(&mut hasher);
        Self(hasher.finish())
    }
}

#[derive(Debug, Default)]
pub(super) struct Affinity {
    /// Name of the target, and when it answered last.
    elsewhere: Mutex<HashMap<ConversationKey, (String, u64)>>,
}

impl Affinity {
    /// Puts the target first that answered last.
    pub(super) fn order(
        &self,
        conversation: ConversationKey,
        mut targets: Vec<Arc<Target>>,
        now_ms: u64,
    ) -> Vec<Arc<Target>> {
        let elsewhere = self.lock();
        let known = elsewhere.get(&conversation);
        let known = known.filter(|(_, at_ms)| now_ms.saturating_sub(*at_ms) < KEPT_MS);
        let place = known.and_then(|(name, _)| targets.iter().position(|it| it.name == *name));
        if let Some(place) = place {
            targets[..=place].rotate_right(1);
        }
        targets
    }

    /// Notes who answered; `first` is the target that the route prefers.
    pub(super) fn answered(
        &self,
        conversation: ConversationKey,
        first: &str,
        target: &str,
        now_ms: u64,
    ) {
        let mut elsewhere = self.lock();
        if first == target {
            elsewhere.remove(&conversation);
            return;
        }
        if elsewhere.len() >= CONVERSATIONS_MAX && !elsewhere.contains_key(&conversation) {
            let oldest = elsewhere.iter().min_by_key(|(_, (_, at_ms))| *at_ms);
            if let Some(oldest) = oldest.map(|(conversation, _)| *conversation) {
                elsewhere.remove(&oldest);
            }
        }
        elsewhere.insert(conversation, (target.to_owned(), now_ms));
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<ConversationKey, (String, u64)>> {
        self.elsewhere
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}
