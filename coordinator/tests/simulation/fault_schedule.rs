//! Faults: which ones come, when and for how long is drawn from the seed.

use std::collections::{BTreeMap, BTreeSet};

use aiex_coordinator::{Error, Handle, NodeId};
use rand::{
    Rng,
    seq::{IndexedRandom, SliceRandom},
};

use crate::{
    network::{Way, Weather},
    node::HOSTS,
    seeded_clock_and_random,
    simulator::World,
};

/// Time between two faults, in milliseconds.
const CALM_MS: std::ops::Range<u64> = 100..2_500;
/// How long a fault lasts, in milliseconds.
const LASTS_MS: std::ops::Range<u64> = 300..6_000;

/// What can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// A process dies at once.
    Kill,
    /// All die in the same moment.
    KillAll,
    /// A process stands still.
    Freeze,
    /// Two parts do not hear each other.
    Halves,
    /// The leader of the metadata hears nobody.
    LoneLeader,
    /// Everybody hears the next one only.
    Ring,
    /// Two parts hear one node, and not each other.
    Bridge,
    /// A node is heard and hears nobody.
    OneWay,
    /// Pieces are lost and late.
    Loss,
    /// Syncs of one machine take long.
    SlowDisk,
    /// A node leads nothing.
    Drain,
    /// A new node joins.
    Join,
    /// A node leaves for ever.
    Leave,
}

const FAULTS: [(Fault, u32); 13] = [
    (Fault::Kill, 6),
    (Fault::KillAll, 1),
    (Fault::Freeze, 3),
    (Fault::Halves, 2),
    (Fault::LoneLeader, 2),
    (Fault::Ring, 1),
    (Fault::Bridge, 2),
    (Fault::OneWay, 2),
    (Fault::Loss, 2),
    (Fault::SlowDisk, 2),
    (Fault::Drain, 1),
    (Fault::Join, 2),
    (Fault::Leave, 1),
];

/// What ends a fault.
enum Cure {
    Start(usize),
    Thaw(usize),
    Weather,
    Disk(usize),
    Undrain(NodeId),
}

/// The faults of a run.
pub(crate) struct Storm {
    kinds: Vec<(Fault, u32)>,
    cures: Vec<(u64, Cure)>,
    pub(crate) counts: BTreeMap<Fault, u32>,
}

impl Storm {
    /// Makes a storm of the faults whose names are in `only`, or of all.
    pub(crate) fn new(only: Option<&str>) -> Self {
        let is_wanted = |fault: &Fault| {
            let name = format!("{fault:?}");
            only.is_none_or(|only| only.split(',').any(|wanted| wanted == name))
        };
        let kinds = FAULTS.into_iter().filter(|(fault, _)| is_wanted(fault));
        Self {
            kinds: kinds.collect(),
            cures: Vec::new(),
            counts: BTreeMap::new(),
        }
    }

    /// Lets faults come and go for `ms`, then ends them all.
    pub(crate) fn rage(&mut self, world: &mut World, ms: u64) {
        let end = seeded_clock_and_random::now_ms() + ms;
        let mut next = seeded_clock_and_random::now_ms();
        while seeded_clock_and_random::now_ms() < end {
            if seeded_clock_and_random::now_ms() >= next {
                self.strike(world);
                next = seeded_clock_and_random::now_ms() + world.chance.random_range(CALM_MS);
            }
            self.cure(world, seeded_clock_and_random::now_ms());
            world.tick();
        }
        self.cure(world, u64::MAX);
        world.trace.say("the storm is over");
    }

    fn cure(&mut self, world: &mut World, until: u64) {
        let (due, later) = std::mem::take(&mut self.cures)
            .into_iter()
            .partition(|(at, _)| *at <= until);
        self.cures = later;
        let due: Vec<(u64, Cure)> = due;
        for (_, cure) in due {
            match cure {
                Cure::Start(index) if world.nodes[index].is_down() && !world.nodes[index].gone => {
                    world.start(index);
                }
                Cure::Start(_) => {}
                Cure::Thaw(index) => {
                    world.trace.say(format!("node {} goes on", index + 1));
                    world.nodes[index].frozen = false;
                }
                Cure::Weather => {
                    world.trace.say("the network is whole");
                    world.network.set_weather(Weather::default());
                }
                Cure::Undrain(id) => {
                    ask(
                        world,
                        move |handle| async move { handle.drain(id, false).await },
                    );
                }
                Cure::Disk(index) => *world.nodes[index].sync_ms.lock().unwrap() = 3,
            }
        }
    }

    fn strike(&mut self, world: &mut World) {
        let all: u32 = self.kinds.iter().map(|(_, weight)| weight).sum();
        let mut drawn = world.chance.random_range(0..all);
        let fault = self.kinds.iter().find(|(_, weight)| {
            let hit = drawn < *weight;
            drawn = drawn.saturating_sub(*weight);
            hit
        });
        let fault = fault.map_or(Fault::Kill, |(fault, _)| *fault);
        let until = seeded_clock_and_random::now_ms() + world.chance.random_range(LASTS_MS);
        let victim = world.chance.random_range(0..world.nodes.len());
        if self.happens(world, fault, victim, until) {
            *self.counts.entry(fault).or_default() += 1;
        }
    }

    /// Returns false when the fault could not happen now.
    fn happens(&mut self, world: &mut World, fault: Fault, victim: usize, until: u64) -> bool {
        let node = &mut world.nodes[victim];
        match fault {
            Fault::Kill | Fault::Freeze | Fault::SlowDisk
                if node.handle().is_none() || node.frozen =>
            {
                return false;
            }
            Fault::Kill => self.kill(world, victim, until),
            Fault::KillAll => {
                for index in 0..world.nodes.len() {
                    if world.nodes[index].handle().is_some() {
                        self.kill(world, index, until);
                    }
                }
            }
            Fault::Freeze => {
                world.trace.say(format!("node {} stands still", node.host));
                node.frozen = true;
                self.cures.push((until, Cure::Thaw(victim)));
            }
            Fault::SlowDisk => {
                world
                    .trace
                    .say(format!("the disk of node {} is slow", node.host));
                *node.sync_ms.lock().unwrap() = 400;
                self.cures.push((until, Cure::Disk(victim)));
            }
            Fault::Join if world.nodes.len() == usize::from(HOSTS) => return false,
            Fault::Join => world.add_node(),
            Fault::Drain | Fault::Leave => return self.send_away(world, fault, victim, until),
            Fault::Loss => {
                world.trace.say("pieces are lost and late");
                let weather = Weather {
                    lost_percent: world.chance.random_range(2..20),
                    longest_ms: world.chance.random_range(5..200),
                    ..Weather::default()
                };
                self.blow(world, weather, until);
            }
            _ => {
                let cut = cut(world, fault, victim);
                world.trace.say(format!("{fault:?}: nothing goes {cut:?}"));
                let weather = Weather {
                    cut,
                    ..Weather::default()
                };
                self.blow(world, weather, until);
            }
        }
        true
    }

    /// An operator drains a node, or lets it leave for good.
    fn send_away(&mut self, world: &mut World, fault: Fault, victim: usize, until: u64) -> bool {
        let present = world
            .nodes
            .iter()
            .filter(|node| !node.gone && node.id.is_some());
        let (count, Some(id)) = (present.count(), world.nodes[victim].id) else {
            return false;
        };
        if world.nodes[victim].gone || (fault == Fault::Leave && count <= 3) {
            return false;
        }
        world.trace.say(format!("{fault:?}: node {id}"));
        if fault == Fault::Leave {
            ask(
                world,
                move |handle| async move { handle.decommission(id).await },
            );
        } else {
            ask(
                world,
                move |handle| async move { handle.drain(id, true).await },
            );
            self.cures.push((until, Cure::Undrain(id)));
        }
        true
    }

    fn kill(&mut self, world: &mut World, index: usize, until: u64) {
        let written = world.chance.random_range(0..2);
        world.trace.say(format!("node {} dies", index + 1));
        world.nodes[index].kill(written);
        self.cures.push((until, Cure::Start(index)));
    }

    /// Sets the weather, which ends the one before.
    fn blow(&mut self, world: &World, weather: Weather, until: u64) {
        self.cures
            .retain(|(_, cure)| !matches!(cure, Cure::Weather));
        world.network.set_weather(weather);
        self.cures.push((until, Cure::Weather));
    }
}

/// Lets an operator ask some node for something, once.
fn ask<F>(world: &mut World, wish: impl FnOnce(Handle) -> F)
where
    F: Future<Output = Result<(), Error>> + Send + 'static,
{
    let up: Vec<_> = world
        .nodes
        .iter()
        .filter(|node| node.handle().is_some())
        .collect();
    if let Some(node) = up.choose(&mut world.chance)
        && let Some(handle) = node.handle()
    {
        let asked = wish(handle.clone());
        let (trace, host) = (world.trace.clone(), node.host);
        node.run(async move {
            if let Err(error) = asked.await {
                trace.say(format!("node {host} refused the operator: {error}"));
            }
        });
    }
}

/// Returns the ways that a partition of this shape cuts.
fn cut(world: &mut World, fault: Fault, victim: usize) -> BTreeSet<Way> {
    let mut hosts: Vec<u8> = world.nodes.iter().map(|node| node.host).collect();
    hosts.shuffle(&mut world.chance);
    let leader = world.leader();
    let leader = world
        .nodes
        .iter()
        .find(|node| node.id.is_some() && node.id == leader);
    let leader = leader.map_or(hosts[0], |node| node.host);
    let victim = world.nodes[victim].host;
    let place = |host: u8| hosts.iter().position(|other| *other == host).unwrap_or(0);
    let (count, half) = (hosts.len(), hosts.len().div_ceil(2));
    let hears = |from: u8, to: u8| match fault {
        Fault::LoneLeader => from != leader && to != leader,
        Fault::OneWay => to != victim,
        Fault::Ring => {
            let apart = place(from).abs_diff(place(to));
            // Three in a ring hear each other all: there it is a chain.
            apart == 1 || (apart == count - 1 && count > 3)
        }
        Fault::Bridge => {
            place(from) == 0
                || place(to) == 0
                || (place(from) <= count / 2) == (place(to) <= count / 2)
        }
        _ => (place(from) < half) == (place(to) < half),
    };
    let ways = hosts
        .iter()
        .flat_map(|from| hosts.iter().map(move |to| (*from, *to)));
    ways.filter(|(from, to)| from != to && !hears(*from, *to))
        .collect()
}
