//! Decides what of a build is out of date, and what of the seed may take its place.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// One dependency as it is now, in signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Observed {
    /// Of its entry in `mix.lock` and its source files.
    pub(super) source: String,
    /// Of its build in the seed.
    pub(super) seed: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RecordedDependency {
    #[serde(flatten)]
    observed: Observed,
    /// The source when this seed was first seen, so what it is taken to be built from.
    seed_source: String,
}

/// Every dependency as it was last seen.
pub(super) type BuildRecord = BTreeMap<String, RecordedDependency>;

#[derive(Debug)]
pub(super) struct ReseedPlan {
    pub(super) record: BuildRecord,
    /// Applications of our build that go.
    pub(super) removed: Vec<String>,
    /// Those whose seed was built from, or against, a source that has changed since.
    distrusted: BTreeSet<String>,
}

impl ReseedPlan {
    /// `ours` are the applications in our build; without a record nothing is known of them.
    pub(super) fn new(
        known: &BuildRecord,
        now: &BTreeMap<String, Observed>,
        ours: &[String],
        is_first: bool,
        uses: impl Fn(&str, &str) -> bool,
    ) -> Self {
        let (mut record, mut outdated) = (BuildRecord::new(), BTreeSet::new());
        let (mut distrusted, mut changed) = (BTreeSet::new(), Vec::new());
        for (name, now) in now {
            let before = known.get(name);
            let same_seed = before.filter(|it| it.observed.seed == now.seed);
            let seed_source = same_seed.map_or(&now.source, |it| &it.seed_source).clone();
            if before.is_none_or(|it| it.observed.source != now.source) {
                changed.push(name.clone());
            } else if same_seed.is_none() && now.seed.is_some() {
                outdated.insert(name.clone());
            }
            if now.seed.is_some() && seed_source != now.source {
                distrusted.insert(name.clone());
            }
            let observed = now.clone();
            record.insert(
                name.clone(),
                RecordedDependency {
                    observed,
                    seed_source,
                },
            );
        }
        changed.extend(known.keys().filter(|it| !now.contains_key(*it)).cloned());
        // macros of a dependency are compiled into its users
        while let Some(name) = changed.pop() {
            let is_user = |it: &&String| !now.contains_key(*it) || uses(it, &name);
            let users: Vec<&String> = ours.iter().filter(is_user).collect();
            if distrusted.contains(&name) {
                distrusted.extend(users.iter().map(|it| (*it).clone()));
            }
            if outdated.insert(name) {
                changed.extend(users.into_iter().cloned());
            }
        }
        let removed = ours.iter().filter(|it| is_first || outdated.contains(*it));
        Self {
            removed: removed.cloned().collect(),
            record,
            distrusted,
        }
    }

    pub(super) fn may_take(&self, name: &str) -> bool {
        !self.distrusted.contains(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `ecto` uses `decimal`; `jason` stands alone; `shop` is the project. Each state is the source and the seed of
    /// `decimal`. Gives what the last one removes, with `!` where the seed may not replace it.
    fn after(states: &[(&str, Option<&str>)]) -> String {
        let ours = ["decimal", "ecto", "jason", "shop"].map(str::to_owned);
        let observed = |source: &str, seed: Option<&str>| Observed {
            source: source.into(),
            seed: seed.map(Into::into),
        };
        let (mut known, mut told) = (BuildRecord::new(), Vec::new());
        for (source, seed) in states {
            let now = [
                ("decimal".to_owned(), observed(source, *seed)),
                ("ecto".to_owned(), observed("e", Some("e"))),
                ("jason".to_owned(), observed("j", Some("j"))),
            ];
            let uses = |one: &str, other: &str| (one, other) == ("ecto", "decimal");
            let plan = ReseedPlan::new(&known, &now.into(), &ours, known.is_empty(), uses);
            let mark =
                |name: &String| format!("{name}{}", if plan.may_take(name) { "" } else { "!" });
            told = plan.removed.iter().map(mark).collect();
            known = plan.record;
        }
        told.join(" ")
    }

    #[test]
    fn an_old_build_of_a_dependency_never_stays_nor_comes_back() {
        let first = ("1", Some("a"));
        for (what, states, expected) in [
            (
                "a build without a record",
                vec![first],
                "decimal ecto jason shop",
            ),
            ("nothing", vec![first, first], ""),
            (
                "updated and compiled",
                vec![first, ("2", Some("b"))],
                "decimal ecto shop",
            ),
            (
                "pulled, or edited in deps",
                vec![first, ("2", Some("a"))],
                "decimal! ecto! shop!",
            ),
            (
                "and back",
                vec![first, ("2", Some("a")), first],
                "decimal ecto shop",
            ),
            (
                "compiled by force",
                vec![first, ("1", Some("b"))],
                "decimal",
            ),
            ("_build removed", vec![first, ("1", None)], ""),
            (
                "updated without a build",
                vec![("1", None), ("2", None)],
                "decimal ecto shop",
            ),
        ] {
            assert_eq!(after(&states), expected, "{what}");
        }
    }
}
