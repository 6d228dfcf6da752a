//! What clients ask for, and the oracles of the limits that bind them.

use super::{node::Request, oracle::Ideal, seeded_random::Dice};
use crate::{IsolationPolicy, Limit, LimitKind};

/// A limit, and what really became of it.
#[derive(Clone, Debug)]
pub(super) struct Kept {
    key: Vec<u8>,
    policy: IsolationPolicy,
    truth: Truth,
}

#[derive(Clone, Debug)]
enum Truth {
    Rate(Ideal),
    /// What is spent or may still be, of how much.
    Budget(u64, u64),
    /// How many run, of how many.
    InFlight(u64, u64),
}

/// Who asks for how much.
#[derive(Clone, Debug)]
pub(super) struct Load {
    pub(super) with_margin: Vec<Kept>,
    /// Usual reservation of each limit.
    sizes: Vec<u64>,
    /// Part of all requests that comes to each node, out of a thousand.
    pub(super) weights: Vec<u64>,
    /// Requests of the whole cluster in a second.
    pub(super) per_second: u64,
    /// Usual time of a request.
    takes_us: u64,
    /// Whether demand moves and pauses now and then.
    is_moody: bool,
    changes_at: u64,
    is_quiet: bool,
    /// Nobody asks for anything.
    pub(super) is_off: bool,
}

impl Kept {
    fn rate(key: &str, per_second: u64, burst: u64, policy: IsolationPolicy) -> Self {
        let truth = Truth::Rate(Ideal::new(per_second, burst));
        Self {
            key: key.into(),
            policy,
            truth,
        }
    }

    pub(super) fn key(&self) -> &[u8] {
        &self.key
    }

    /// A bucket of the same size that nobody has used.
    pub(super) fn ideal(&self) -> Ideal {
        match &self.truth {
            Truth::Rate(ideal) => ideal.clone(),
            Truth::Budget(_, most) | Truth::InFlight(_, most) => Ideal::new(0, *most),
        }
    }

    pub(super) fn admitted(&self) -> i128 {
        match &self.truth {
            Truth::Rate(ideal) => ideal.net,
            Truth::Budget(gone, _) | Truth::InFlight(gone, _) => i128::from(*gone),
        }
    }

    fn limit(&self) -> Limit {
        let kind = match &self.truth {
            Truth::Rate(ideal) => LimitKind::Rate {
                rate: ideal.rate(),
                burst: ideal.burst(),
            },
            Truth::Budget(_, cap) => LimitKind::Budget { cap: *cap },
            Truth::InFlight(_, most) => LimitKind::InFlight { most: *most },
        };
        Limit {
            kind,
            policy: self.policy,
            version: 1,
        }
    }

    /// By how much it would be over the limit if so much more were admitted now.
    pub(super) fn excess(&mut self, amount: u64, allowed: u64, now: u64) -> Option<u64> {
        match &mut self.truth {
            Truth::Rate(ideal) => ideal.excess(amount, now),
            Truth::Budget(gone, most) | Truth::InFlight(gone, most) => (*gone + amount)
                .checked_sub(*most + allowed)
                .filter(|excess| *excess > 0),
        }
    }

    /// Counts an admission, and says by how much it is too much.
    pub(super) fn admit(&mut self, amount: u64, allowed: u64, now: u64) -> Option<u64> {
        let excess = self.excess(amount, allowed, now);
        match &mut self.truth {
            Truth::Rate(ideal) => ideal.admit(amount),
            Truth::Budget(gone, _) | Truth::InFlight(gone, _) => *gone += amount,
        }
        excess
    }

    /// What a request uses at last. Money and places are never more than reserved.
    pub(super) fn used(&self, amount: u64, permille: u64) -> u64 {
        let most = match &self.truth {
            Truth::Rate(_) => u64::MAX,
            Truth::Budget(..) | Truth::InFlight(..) => amount,
        };
        most.min(amount * permille / 1_000)
    }

    /// Counts from anew, with what is still `open`.
    pub(super) fn begin_period(&mut self, open: u64) {
        if let Truth::Budget(gone, _) = &mut self.truth {
            *gone = open;
        }
    }

    /// Counts the end of a request that had reserved `amount`.
    pub(super) fn end(&mut self, amount: u64, used: u64, now: u64) {
        match &mut self.truth {
            Truth::Rate(ideal) => {
                ideal.excess(0, now);
                ideal.refund(amount.saturating_sub(used));
            }
            Truth::Budget(gone, _) => *gone -= amount - used,
            Truth::InFlight(gone, _) => *gone -= amount,
        }
    }
}

impl Load {
    /// Four limits of any size, and a demand that now and then moves, pauses and comes back everywhere at once.
    pub(super) fn any(nodes: usize, dice: &mut Dice) -> Self {
        let per_second = dice.within(1_000, 20_000);
        let burst = per_second * dice.within(3, 80) / 10;
        let size = (burst / dice.within(8, 200)).max(1);
        let requests = (per_second * dice.within(3, 40) / 10 / size).clamp(5, 120);
        let policy = if dice.happens(200) {
            IsolationPolicy::Strict
        } else {
            IsolationPolicy::Floor {
                percent: dice.within(5, 50) as u8,
            }
        };
        let calls = (requests * dice.within(4, 20) / 10).max(1);
        Self {
            with_margin: vec![
                Kept::rate("tokens", per_second, burst, policy),
                Kept::rate("calls", calls, calls * dice.within(1, 10), policy),
                Kept {
                    key: b"money".to_vec(),
                    policy,
                    truth: Truth::Budget(0, size * requests * dice.within(5, 60)),
                },
                Kept {
                    key: b"places".to_vec(),
                    policy,
                    truth: Truth::InFlight(0, dice.within(5, 100)),
                },
            ],
            sizes: vec![size, 1, size, 1],
            weights: vec![1_000 / nodes as u64; nodes],
            per_second: requests,
            takes_us: dice.within(50_000, 3_000_000),
            is_moody: true,
            changes_at: 0,
            is_quiet: false,
            is_off: false,
        }
    }

    /// One limit of 10,000 in a second and 60,000 at once, with a demand of `percent` of that in requests of `size`.
    pub(super) fn steady(weights: &[u64], percent: u64, size: u64) -> Self {
        Self {
            with_margin: vec![Kept::rate("tokens", 10_000, 60_000, IsolationPolicy::FLOOR)],
            sizes: vec![size],
            weights: weights.to_vec(),
            per_second: 100 * percent / size,
            takes_us: 2_000_000,
            is_moody: false,
            changes_at: 0,
            is_quiet: false,
            is_off: false,
        }
    }

    pub(super) fn limits(&self) -> Vec<(Vec<u8>, Limit)> {
        self.with_margin
            .iter()
            .map(|with_margin| (with_margin.key.clone(), with_margin.limit()))
            .collect()
    }

    /// Lets demand change its mind, and says whether it has just ceased.
    pub(super) fn drift(&mut self, now: u64, dice: &mut Dice) -> bool {
        if !self.is_moody || now < self.changes_at {
            return false;
        }
        self.changes_at = now + dice.within(1_000_000, 8_000_000);
        for weight in &mut self.weights {
            *weight = dice.within(1, 1_000);
        }
        let was_quiet = std::mem::replace(&mut self.is_quiet, dice.happens(400));
        self.is_quiet && !was_quiet
    }

    /// Time to the next request of a node.
    pub(super) fn pause(&self, node: usize, dice: &mut Dice) -> u64 {
        let all: u64 = self.weights.iter().sum();
        let usual = 1_000_000 * all / (self.per_second * self.weights[node]).max(1);
        dice.within(0, 2 * usual.min(2_000_000))
    }

    pub(super) fn request(&self, dice: &mut Dice) -> Option<Request> {
        // In quiet times a few small ones keep everybody talking while the buckets fill up.
        if self.is_off || self.is_quiet && !dice.happens(200) {
            return None;
        }
        let amounts = self.sizes.iter().enumerate();
        let amounts = amounts.map(|(limit, size)| {
            (
                limit,
                if *size == 1 || self.is_quiet {
                    1
                } else {
                    dice.around(*size)
                },
            )
        });
        Some(Request {
            amounts: amounts.collect(),
            used: match dice.within(0, 100) {
                0..5 => 0,
                5..10 => 1_000,
                // More than anybody thought, where that is possible at all.
                10..13 if self.is_moody => dice.within(1_001, 1_600),
                _ => dice.within(200, 1_000),
            },
            takes_us: dice.around(self.takes_us),
            tries: 0,
        })
    }
}
