//! Too many modules to read: joined by namespace, the most special ones first, until they fit.

use super::Arrow;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

/// First parts of names that are drawn, even if they are more than there should be.
const FIRST_PARTS_MAX: usize = 100;
/// What is left when even the first parts of the names are too many.
pub const OTHERS: &str = "others";

/// Several modules, or one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Namespace {
    /// `Shop.Cart.*`, or the name of the only module.
    pub name: String,
    pub members: Vec<usize>,
}

/// Makes at most `max` groups of the named modules; `arrows` tell which are connected most.
pub fn groups(names: &[&str], arrows: &[Arrow], max: usize) -> Vec<Namespace> {
    let mut groups: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    for (module, name) in names.iter().enumerate() {
        groups.entry(name).or_default().push(module);
    }
    while groups.len() > max {
        let namespaces = deepest(&groups);
        if namespaces.is_empty() {
            break;
        }
        for outer in namespaces {
            if groups.len() > max {
                join(&mut groups, outer);
            }
        }
    }
    let rest = rest(&groups, arrows, max.max(FIRST_PARTS_MAX));
    let mut others = Vec::new();
    let mut found = Vec::new();
    for (name, mut members) in groups {
        members.sort_unstable();
        if rest.contains(name) {
            others.extend(members);
            continue;
        }
        let name = match members.as_slice() {
            [only] => names[*only].to_owned(),
            _ => format!("{name}.*"),
        };
        found.push(Namespace { name, members });
    }
    if !others.is_empty() {
        others.sort_unstable();
        found.push(Namespace {
            name: OTHERS.to_owned(),
            members: others,
        });
    }
    found
}

/// The namespaces with the longest names; those that hold most come first.
fn deepest<'a>(groups: &BTreeMap<&'a str, Vec<usize>>) -> Vec<&'a str> {
    let mut inside: BTreeMap<&str, usize> = BTreeMap::new();
    for name in groups.keys() {
        if let Some((outer, _)) = name.rsplit_once('.') {
            *inside.entry(outer).or_default() += 1;
        }
    }
    let parts = |name: &str| name.matches('.').count();
    let most = inside.keys().map(|name| parts(name)).max();
    let mut found: Vec<(usize, &str)> = inside
        .into_iter()
        .filter(|(name, _)| Some(parts(name)) == most)
        .map(|(name, count)| (count, name))
        .collect();
    found.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| a.1.cmp(b.1)));
    found.into_iter().map(|(_, name)| name).collect()
}

/// Makes one group of a namespace and all below it.
fn join<'a>(groups: &mut BTreeMap<&'a str, Vec<usize>>, outer: &'a str) {
    // The letter after the dot is a slash.
    let (first, end) = (format!("{outer}."), format!("{outer}/"));
    let below = (Bound::Included(&*first), Bound::Excluded(&*end));
    let below = groups.range::<str, _>(below).map(|(name, _)| *name);
    let names: Vec<&str> = below.chain([outer]).collect();
    let members = names.iter().filter_map(|name| groups.remove(name));
    let members = members.flatten().collect();
    groups.insert(outer, members);
}

/// Names that find no place although nothing is left to join: those with the fewest arrows.
fn rest<'a>(
    groups: &BTreeMap<&'a str, Vec<usize>>,
    arrows: &[Arrow],
    max: usize,
) -> BTreeSet<&'a str> {
    if groups.len() <= max {
        return BTreeSet::new();
    }
    let mut touching: BTreeMap<usize, usize> = BTreeMap::new();
    for end in arrows.iter().flat_map(|arrow| [arrow.from, arrow.to]) {
        *touching.entry(end).or_default() += 1;
    }
    let count = |members: &[usize]| {
        members
            .iter()
            .filter_map(|it| touching.get(it))
            .sum::<usize>()
    };
    let mut order: Vec<(usize, &str)> = groups
        .iter()
        .map(|(name, members)| (count(members), *name))
        .collect();
    order.sort_by(|a, b| b.0.cmp(&a.0).then_with(|| a.1.cmp(b.1)));
    order
        .into_iter()
        .skip(max.saturating_sub(1))
        .map(|(_, name)| name)
        .collect()
}

/// The arrows between groups.
pub fn between(groups: &[Namespace], arrows: &[Arrow]) -> Vec<Arrow> {
    let mut group_of = BTreeMap::new();
    for (group, members) in groups.iter().map(|group| &group.members).enumerate() {
        group_of.extend(members.iter().map(|member| (*member, group)));
    }
    let mut joined: BTreeMap<(usize, usize), Arrow> = BTreeMap::new();
    for arrow in arrows {
        let (Some(&from), Some(&to)) = (group_of.get(&arrow.from), group_of.get(&arrow.to)) else {
            continue;
        };
        if from != to {
            let known = joined.entry((from, to)).or_insert(Arrow {
                from,
                to,
                ..Arrow::default()
            });
            known.lines += arrow.lines;
            known.in_cycle |= arrow.in_cycle;
        }
    }
    joined.into_values().collect()
}
