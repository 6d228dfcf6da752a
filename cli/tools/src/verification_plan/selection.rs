//! The test files to run for a change, nearest first. Where none is found for a changed file, that is all of them.

use std::collections::{BTreeMap, BTreeSet};

use super::{mirrored_test, references::References, test_text::TestText};

/// Changed files that are followed one by one; of more, only their union.
const APART_MAX: usize = 20;

/// Paths are relative to the Mix project.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TestSelection {
    pub(crate) files: Vec<String>,
    /// Changed themselves, named after a changed file, or naming a changed module.
    pub(crate) nearest: BTreeSet<String>,
}

/// `texts` are all Elixir files in the directories of tests. `named` are changed modules as the change's texts have them:
/// those that are gone, and those of other projects, too.
pub(crate) fn select(
    changed: &[&str],
    named: &[&str],
    references: &References<'_>,
    texts: &BTreeMap<String, TestText>,
) -> TestSelection {
    let tests = || texts.iter().filter(|(path, _)| is_test(path));
    let support = texts.iter().flat_map(|(path, text)| {
        let modules = references.modules_of(path).unwrap_or_default();
        modules.iter().map(move |module| (*module, text))
    });
    let support: Vec<(&str, &TestText)> = support.collect();
    let mut steps: BTreeMap<&str, usize> = BTreeMap::new();
    // true when that is enough
    let mut follow = |modules: &[&str], beside: Option<&str>| {
        let (reach, mut is_covered) = (references.reach(modules, &support), false);
        for (path, text) in tests() {
            let found = if beside == Some(path) {
                Some(0)
            } else {
                reach.steps_to(text)
            };
            if let Some(found) = found {
                steps
                    .entry(path)
                    .and_modify(|it| *it = found.min(*it))
                    .or_insert(found);
                is_covered = true;
            }
        }
        is_covered && !reach.is_open
    };
    let (own_tests, sources): (Vec<&str>, Vec<&str>) = changed.iter().partition(|it| is_test(it));
    let mut all: Vec<&str> = named.to_vec();
    let mut is_enough = true;
    for path in &sources {
        let modules = references.modules_of(path);
        all.extend(modules.unwrap_or_default());
        is_enough &= modules.is_some_and(|modules| {
            sources.len() > APART_MAX || follow(modules, mirrored_test(path).as_deref())
        });
    }
    is_enough &= follow(&all, None) || (!changed.is_empty() && sources.len() <= APART_MAX);
    let beside: Vec<String> = sources.iter().filter_map(|it| mirrored_test(it)).collect();
    for (path, _) in tests() {
        if own_tests.contains(&path.as_str()) || beside.contains(path) {
            steps.insert(path, 0);
        } else if !is_enough {
            steps.entry(path).or_insert(usize::MAX);
        }
    }
    let mut files: Vec<(usize, &str)> = steps
        .into_iter()
        .map(|(path, steps)| (steps, path))
        .collect();
    files.sort_unstable();
    TestSelection {
        nearest: files
            .iter()
            .filter(|it| it.0 == 0)
            .map(|it| it.1.to_owned())
            .collect(),
        files: files.iter().map(|it| it.1.to_owned()).collect(),
    }
}

pub(crate) fn is_test(path: &str) -> bool {
    path.ends_with("_test.exs")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_the_nearest_first_and_everything_where_nothing_is_found() {
        let references = References::read(
            "source\tlib/order.ex\tOrder\t\nsource\tlib/orders.ex\tOrders\tOrder\nsource\tlib/lone.ex\tLone\t\n",
        );
        let texts = [
            ("test/a_test.exs", "Orders.create()"),
            ("test/order_test.exs", ""),
            ("test/z_test.exs", "Gone.run()"),
            ("test/test_helper.exs", "Order.new()"),
        ];
        let texts = texts
            .map(|(path, text)| (path.to_owned(), TestText::read(text)))
            .into();
        for (changed, named, expected) in [
            (&["lib/order.ex"][..], &[][..], "order! a"),
            (&["lib/orders.ex"], &["Gone"], "a! z!"),
            (&["test/z_test.exs"], &["ZTest"], "z!"),
            (&["lib/lone.ex"], &[], "a order z"),
            (&["lib/orders.ex", "lib/lone.ex"], &[], "a! order z"),
            (&["config/config.exs"], &[], "a order z"),
            (&[], &["Order"], "a"),
            (&[], &["Unknown"], "a order z"),
        ] {
            let found = select(changed, named, &references, &texts);
            let short = |path: &String| {
                let mark = if found.nearest.contains(path) {
                    "!"
                } else {
                    ""
                };
                path.replace("test/", "").replace("_test.exs", mark)
            };
            let names: Vec<String> = found.files.iter().map(short).collect();
            assert_eq!(names.join(" "), expected, "{changed:?} {named:?}");
        }
    }
}
