//! After all faults are healed the cluster is whole: every node names the same leader and replicas for every shard,
//! and every shard serves a fresh write and read soon.

use super::{Findings, Terms};
use crate::history::{History, Seen, Settled};
use std::collections::BTreeMap;

pub(super) fn check(history: &History, terms: &Terms) -> Findings {
    let mut findings = Findings::default();
    if history.settled.is_empty() {
        findings.left_open("nobody looked at the cluster after the faults");
    }
    let mut shards: BTreeMap<u32, (usize, &Seen)> = BTreeMap::new();
    for settled in &history.settled {
        let Settled { node, shard, .. } = settled;
        for wrong in faults(settled, terms) {
            findings.violated(format!("shard {shard} on node {node}: {wrong}"));
        }
        let Some(seen) = &settled.seen else { continue };
        let (other, first) = *shards.entry(*shard).or_insert((*node, seen));
        if first != seen {
            findings.violated(format!(
                "shard {shard}: node {other} sees {first:?}, node {node} sees {seen:?}"
            ));
        }
    }
    findings
}

fn faults(settled: &Settled, terms: &Terms) -> Vec<String> {
    let mut wrong = Vec::new();
    match &settled.seen {
        None => wrong.push("the node does not know it".to_owned()),
        Some(seen) => {
            if seen.leader.is_none() {
                wrong.push("it has no leader".to_owned());
            }
            if seen.voters.len() != terms.replicas {
                wrong.push(format!("its voters are {:?}", seen.voters));
            }
            if seen.moving {
                wrong.push("a change of members did not end".to_owned());
            }
        }
    }
    match settled.served_us {
        None => wrong.push("no fresh write and read succeeded".to_owned()),
        Some(took) if took > terms.served_us_max => {
            wrong.push(format!("a fresh write and read took {took} µs"));
        }
        Some(_) => {}
    }
    wrong
}

#[cfg(test)]
mod tests {
    use super::super::history_builder::terms;
    use super::*;

    fn settled(node: usize) -> Settled {
        let seen = Seen {
            leader: Some("b".to_owned()),
            voters: ["a", "b", "c"].map(str::to_owned).to_vec(),
            moving: false,
        };
        Settled {
            node,
            shard: 4,
            seen: Some(seen),
            served_us: Some(3_000),
        }
    }

    fn violations(settled: Vec<Settled>) -> usize {
        let run = History {
            settled,
            ..History::default()
        };
        check(&run, &terms()).violations.len()
    }

    #[test]
    fn a_whole_cluster_is_clean_and_an_unseen_one_is_not() {
        assert_eq!(violations(vec![settled(1), settled(2)]), 0);
        assert_eq!(check(&History::default(), &terms()).open.len(), 1);
    }

    #[test]
    fn everything_that_did_not_heal_is_found() {
        let bad: [fn(&mut Settled, &mut Seen); 5] = [
            |_, seen| seen.leader = None,
            |_, seen| seen.voters.truncate(2),
            |_, seen| seen.moving = true,
            |settled, _| settled.served_us = None,
            |settled, _| settled.served_us = Some(10_000_001),
        ];
        for spoil in bad {
            let mut spoilt = settled(1);
            let mut seen = settled(1).seen.unwrap();
            spoil(&mut spoilt, &mut seen);
            spoilt.seen = Some(seen);
            assert_eq!(violations(vec![spoilt]), 1);
        }
        let mut silent = settled(1);
        silent.seen = None;
        assert_eq!(violations(vec![silent]), 1);
    }

    #[test]
    fn nodes_that_see_different_leaders_are_found() {
        let mut other = settled(2);
        other.seen.as_mut().unwrap().leader = Some("a".to_owned());
        assert_eq!(violations(vec![settled(1), other]), 1);
    }
}
