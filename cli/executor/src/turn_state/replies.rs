//! What the model replies of a turn have used.

use aiex_contract::{Event, Usage};
use std::collections::BTreeMap;

/// The tokens of model replies, by route and provider.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Replies {
    /// The route of the last call.
    pub(super) route: String,
    /// Each reply by itself, as its price may depend on the length of its prompt.
    pub usage: BTreeMap<(String, String), Vec<Usage>>,
}

impl Replies {
    pub fn apply(&mut self, event: &Event) {
        match event {
            Event::ModelCallIntended { model, .. } => self.route.clone_from(model),
            Event::ModelReplied {
                provider, usage, ..
            } if provider != "offline" => {
                self.usage
                    .entry((self.route.clone(), provider.clone()))
                    .or_default()
                    .push(*usage);
            }
            _ => {}
        }
    }

    pub fn add(&mut self, other: &Self) {
        for (key, usage) in &other.usage {
            self.usage.entry(key.clone()).or_default().extend(usage);
        }
    }

    pub fn total(&self) -> Usage {
        self.usage
            .values()
            .flatten()
            .copied()
            .fold(Usage::default(), Usage::plus)
    }
}
