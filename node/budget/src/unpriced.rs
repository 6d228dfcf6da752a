//! Models without a price: money cannot count them, which is said wherever a budget of money is shown.

use std::collections::BTreeSet;

use aiex_dialect::{Refusal, RefusalKind, Tier};
use aiex_llm::{ErrorKind, ModelRoute, OFFLINE};

use crate::{Error, Measure, Name, Subject, quote::PriceGap};

/// What a budget of money does with calls of a model that has no price.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Unpriced {
    /// They cost nothing and are not counted.
    #[default]
    Free,
    /// They are refused.
    Refuse,
}

impl Unpriced {
    /// Every value.
    pub const ALL: [Self; 2] = [Self::Free, Self::Refuse];

    /// Returns its name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Free => "free",
            Self::Refuse => "refuse",
        }
    }
}

impl Name {
    /// Returns every `provider/model` of `routes` that this budget binds and cannot count, because it is not `priced`.
    pub fn without_price(&self, routes: &[ModelRoute], priced: &BTreeSet<String>) -> Vec<String> {
        if self.measure() != Measure::Money {
            return Vec::new();
        }
        let targets = routes.iter().flat_map(|route| {
            let binds = |target: &&String| match self.subject() {
                Subject::Model(model) | Subject::UserOnModel { model, .. } => {
                    *model == route.model || model == *target
                }
                _ => true,
            };
            route.targets.iter().filter(binds)
        });
        let missing = targets.filter(|target| may_cost(target) && !priced.contains(*target));
        let missing: BTreeSet<&String> = missing.collect();
        missing.into_iter().cloned().collect()
    }
}

/// Returns false for the offline engine, which nobody charges for.
pub(crate) fn may_cost(target: &str) -> bool {
    target.split('/').next() != Some(OFFLINE)
}

/// The refusal of a call that money cannot count. Another target of the route may have a price.
pub(crate) fn refused(name: &Name, target: &str) -> aiex_llm::Error {
    let refused = Error::Unpriced {
        name: name.to_string(),
        target: target.to_owned(),
    };
    let kind = ErrorKind::Budget {
        retry_after_ms: None,
        elsewhere: true,
    };
    let hint = format!(
        "a user with the role lead can set a price: aiex create price {target} --input DOLLARS --output DOLLARS"
    );
    aiex_llm::Error::new(kind, refused.to_string()).with_hint(hint)
}

/// The refusal of a request that the price does not cover. Another target of the route may drop the field, or have a price.
pub(crate) fn refused_gap(name: &Name, target: &str, gap: &PriceGap<'_>) -> aiex_llm::Error {
    let (what, option) = match gap {
        PriceGap::Field(field) => (format!("`{field}`"), None),
        PriceGap::Tier(Tier::Unknown) => ("this service tier".to_owned(), None),
        PriceGap::Tier(tier) => (
            format!("the {} tier", tier.name()),
            Some(format!("--tier {}=FACTOR", tier.name())),
        ),
        PriceGap::Search => ("web search".to_owned(), Some("--search DOLLARS".to_owned())),
    };
    let mut message = format!(
        "the budget {name} has no price for {what} at {target}; send the request without it"
    );
    if let Some(option) = option {
        message.push_str(&format!(", or ask a lead to add {option} to the price"));
    }
    let kind = ErrorKind::Budget {
        retry_after_ms: None,
        elsewhere: true,
    };
    let mut error = aiex_llm::Error::new(kind, &message);
    error.refusal = Some(Box::new(Refusal::new(RefusalKind::Invalid, message)));
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_names_what_it_binds_and_cannot_count() {
        let route = |model: &str, targets: &[&str]| ModelRoute {
            model: model.to_owned(),
            targets: targets.iter().map(|it| (*it).to_owned()).collect(),
            ..ModelRoute::default()
        };
        let routes = [
            route("large", &["p/x", "q/y"]),
            route("small", &["p/z", "p/x"]),
            route("offline", &["offline/offline"]),
        ];
        let priced = BTreeSet::from(["q/y".to_owned()]);
        for (name, expected) in [
            ("money/day/all", &["p/x", "p/z"][..]),
            ("money/month/user:ana", &["p/x", "p/z"]),
            ("money/day/model:large", &["p/x"]),
            ("money/day/model:p/z", &["p/z"]),
            ("money/day/model:q/y", &[]),
            ("money/day/model:offline", &[]),
            ("requests/day/all", &[]),
        ] {
            let name: Name = name.parse().unwrap();
            assert_eq!(name.without_price(&routes, &priced), expected, "{name}");
        }
    }
}
