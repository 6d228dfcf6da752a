//! What happens to a cluster in some minutes, made from a seed; one that ends badly is cut down to what it needs.
//!
//! `AIEX_SEED` names the first seed and `AIEX_ROUNDS` how many follow; without them the same few are played every time.

#![allow(clippy::print_stdout, reason = "a failed history is there to be read")]

use std::{
    cell::Cell,
    panic::{self, AssertUnwindSafe},
    sync::Once,
};

use aiex_placement::{NodeId, NodeState};

use crate::{seeded_random::Dice, simulated_cluster::World};

/// Histories that are played unless told otherwise.
const HISTORIES: u64 = 12;
/// Seconds in which things happen.
const SECONDS: u64 = 400;
/// Most nodes of a history.
const MAX_NODES: usize = 8;
/// Attempts to cut down a history that failed.
const MAX_CUTS: usize = 400;

/// What may happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Faults {
    /// A node falls silent only while every group can bear it; some never come back.
    OneAtATime,
    /// Nodes fall silent whenever they like, and all come back.
    Any,
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Join(&'static str),
    Decommission,
    Silence(u64),
    Destroy,
    ShardElection(usize),
    MetadataElection,
    Drain(bool),
    Pause(bool),
}

/// Something that happens in a second; `who` picks one of the nodes that take load then.
#[derive(Clone, Copy, Debug)]
struct Entry {
    second: u64,
    event: Event,
    who: u64,
}

#[derive(Clone, Debug)]
struct History {
    seed: u64,
    faults: Faults,
    loss: u64,
    entries: Vec<Entry>,
}

/// Plays histories until one fails, and then the shortest form of that one.
pub(crate) fn play(faults: Faults) {
    let first = aiex_soak::seed(1);
    let count = aiex_soak::rounds(HISTORIES);
    for seed in first..first.saturating_add(count) {
        let history = History::new(seed, faults);
        if history.fails() {
            let shortest = history.cut_down();
            println!("{faults:?}: AIEX_SEED={seed}, {}% lost", shortest.loss);
            shortest.play(true);
        }
    }
}

impl Event {
    fn random(dice: &mut Dice) -> Option<Self> {
        Some(match dice.below(100) {
            0..4 => Self::Join(dice.pick(&["", "a", "b", "c"])?),
            4..7 => Self::Decommission,
            7..17 => Self::Silence(1 + dice.below(60)),
            17..19 => Self::Destroy,
            19..40 => Self::ShardElection(dice.below(World::SHARDS.into()) as usize),
            40..45 => Self::MetadataElection,
            45..50 => Self::Drain(dice.chance(50)),
            50..53 => Self::Pause(dice.chance(50)),
            _ => return None,
        })
    }

    /// Whether this may happen to a cluster in that state.
    fn is_fair(self, world: &World, faults: Faults) -> bool {
        let (up, alive) = (world.nodes(NodeState::Up), world.alive());
        let is_careful = faults == Faults::OneAtATime;
        match self {
            Self::Join(_) => alive.len() < MAX_NODES,
            Self::Decommission => up.iter().filter(|node| alive.contains(node)).count() > 1,
            Self::Silence(_) => !is_careful || world.is_robust(),
            Self::Destroy => is_careful && world.is_robust() && up.len() > 3,
            _ => true,
        }
    }

    fn happen(self, node: NodeId, world: &mut World) {
        match self {
            Self::Join(zone) => {
                world.join(zone);
            }
            Self::Decommission => world.decommission(node),
            Self::Silence(seconds) => world.silence(node, seconds),
            Self::Destroy => world.silence(node, u64::MAX),
            Self::ShardElection(shard) => world.shards[shard].leader = None,
            Self::MetadataElection => world.metadata.leader = None,
            Self::Drain(on) => {
                world.ask(|table| Ok((table.drained(node, on)?, ())));
            }
            Self::Pause(on) => {
                world.ask(|table| Ok((table.with_paused(on), ())));
            }
        }
    }
}

impl History {
    fn new(seed: u64, faults: Faults) -> Self {
        let mut dice = Dice(seed);
        let loss = dice.below(40);
        let mut entry = |second| {
            let (event, who) = (Event::random(&mut dice)?, dice.below(u64::MAX));
            Some(Entry { second, event, who })
        };
        Self {
            seed,
            faults,
            loss,
            entries: (0..SECONDS).filter_map(&mut entry).collect(),
        }
    }

    /// Lets everything happen, then ends all disturbances and waits until everything is in its place.
    ///
    /// # Panics
    /// When a rule is broken on the way or something does not find its place.
    fn play(&self, tell: bool) {
        let mut world = World::founded(self.seed);
        world.loss = self.loss;
        let last = self.entries.last().map_or(0, |entry| entry.second);
        let mut entries = self.entries.iter().peekable();
        for second in 0..=last {
            while let Some(entry) = entries.next_if(|entry| entry.second == second) {
                let up = world.nodes(NodeState::Up);
                let node = up[(entry.who % up.len() as u64) as usize];
                if entry.event.is_fair(&world, self.faults) {
                    if tell {
                        println!("{second:4} {:?} ({node} of {up:?})", entry.event);
                    }
                    entry.event.happen(node, &mut world);
                }
            }
            world.tick();
            if self.faults == Faults::OneAtATime {
                world.check_quorums();
            }
        }
        world.calm();
        world.settle();
        world.check_ideal();
    }

    fn fails(&self) -> bool {
        thread_local!(static IS_QUIET: Cell<bool> = const { Cell::new(false) });
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let print = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                if !IS_QUIET.get() {
                    print(info);
                }
            }));
        });
        IS_QUIET.set(true);
        let outcome = panic::catch_unwind(AssertUnwindSafe(|| self.play(false)));
        IS_QUIET.set(false);
        outcome.is_err()
    }

    /// Leaves out whatever is not needed to fail, first much at a time, then little.
    fn cut_down(mut self) -> Self {
        let calm = Self {
            loss: 0,
            ..self.clone()
        };
        if calm.fails() {
            self = calm;
        }
        let (mut size, mut start) = (self.entries.len().div_ceil(2), 0);
        let mut is_shorter = false;
        for _ in 0..MAX_CUTS {
            if start >= self.entries.len() {
                if size <= 1 && !is_shorter {
                    break;
                }
                (size, start, is_shorter) = (size.div_ceil(2), 0, false);
            }
            let mut shorter = self.clone();
            let end = shorter.entries.len().min(start + size);
            shorter.entries.drain(start..end);
            if shorter.fails() {
                self = shorter;
                is_shorter = true;
            } else {
                start += size;
            }
        }
        self
    }
}
