//! What goes wrong between nodes and in them.

use super::seeded_random::Dice;

/// Something that is wrong for a while.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    /// The nodes in the mask and the others do not reach each other.
    Split(u64),
    /// Nobody hears the node.
    Mute(usize),
    /// The node hears nobody.
    Deaf(usize),
    /// The node is cut off every other moment.
    Flapping(usize),
}

/// How bad the network and the machines are.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Trouble {
    /// Messages out of a thousand that are lost, that come twice, and that take up to some seconds.
    pub(super) lost: u64,
    pub(super) doubled: u64,
    pub(super) slow: u64,
    /// Partitions, crashes, pauses and elections out of a thousand heartbeats.
    pub(super) faults: u64,
    /// Whether clocks run up to a hundredth fast or slow.
    pub(super) drifts: bool,
}

impl Trouble {
    pub(super) fn any(dice: &mut Dice) -> Self {
        Self {
            lost: dice.within(0, 300),
            doubled: dice.within(0, 100),
            slow: dice.within(0, 100),
            faults: dice.within(0, 30),
            drifts: true,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Network {
    pub(super) faults: Vec<(u64, Fault)>,
}

impl Network {
    pub(super) fn connects(&self, from: usize, to: usize, now: u64) -> bool {
        let is_cut = |fault: &Fault| match *fault {
            Fault::Split(mask) => (mask >> from) & 1 != (mask >> to) & 1,
            Fault::Mute(node) => node == from,
            Fault::Deaf(node) => node == to,
            Fault::Flapping(node) => {
                (node == from || node == to) && (now / 700_000).is_multiple_of(2)
            }
        };
        let active = self.faults.iter().filter(|(until, _)| now < *until);
        from == to || !active.map(|(_, fault)| fault).any(is_cut)
    }

    /// When copies of a message arrive, if any does.
    pub(super) fn send(
        &self,
        (from, to): (usize, usize),
        now: u64,
        trouble: &Trouble,
        dice: &mut Dice,
    ) -> Vec<u64> {
        if from == to {
            return vec![now];
        }
        let copies = 1 + u64::from(dice.happens(trouble.doubled));
        let mut arrivals = Vec::new();
        for _ in 0..copies {
            let delay = if dice.happens(trouble.slow) {
                dice.within(10_000, 5_000_000)
            } else {
                dice.within(200, 2_000)
            };
            if self.connects(from, to, now) && !dice.happens(trouble.lost) {
                arrivals.push(now + delay);
            }
        }
        arrivals
    }
}
