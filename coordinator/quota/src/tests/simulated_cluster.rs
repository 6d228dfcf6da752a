//! A whole cluster in miniature: machines, a network, a replicated log, and clients.
//!
//! Every admission is shown to ideal buckets at the moment it happens. At every heartbeat they are also asked whether they
//! would bear it if everything that the nodes hold and the ledger has left were spent at once: what could go wrong counts,
//! not only what did.

mod node_failures;

use std::collections::{BTreeMap, VecDeque};

use super::{
    faults::{Fault, Network, Trouble},
    load::{Kept, Load},
    node::{Node, Request},
    oracle::Ideal,
    seeded_random::Dice,
};
use crate::{
    LeaseResponse, Ledger, LedgerCommand, LedgerReply, LimitUsage, Outcome, ReservationId, Retry,
    TICK_MAX_US, TICK_US,
};

/// Attempts of a request that is told to wait for the ledger.
const TRIES: u8 = 3;

#[derive(Debug)]
enum Event {
    Heartbeat,
    Poll(usize),
    Arrival(usize),
    Proposal(usize, Vec<u8>),
    Commit(u64),
    LedgerReply(usize, LeaseResponse),
    End(usize, u64, u64),
    /// The end of a request that the ideal bucket alone admitted.
    IdealEnd(u64),
    Restart(usize),
}

#[derive(Debug)]
struct Leader {
    node: usize,
    term: u64,
}

#[derive(Debug)]
pub(super) struct World {
    pub(super) dice: Dice,
    pub(super) now: u64,
    serial: u64,
    events: BTreeMap<(u64, u64), Event>,
    ledger: Ledger<BTreeMap<Vec<u8>, Vec<u8>>>,
    leader: Option<Leader>,
    term: u64,
    leaderless_since: u64,
    /// Proposals in the leader's log that are not committed, and who waits for the answer.
    log: VecDeque<(Vec<u8>, usize)>,
    committed_at: u64,
    network: Network,
    pub(super) trouble: Trouble,
    pub(super) nodes: Vec<Node>,
    pub(super) load: Load,
    /// The first limit as one central bucket would keep it, for comparison.
    pub(super) central: Ideal,
    /// What went wrong first.
    pub(super) violation: Option<String>,
    pub(super) messages: u64,
    /// Applied by the ledger.
    pub(super) entries: u64,
    /// The last period of the budget that was proposed.
    period: u64,
}

impl World {
    pub(super) fn new(
        seed: u64,
        nodes: usize,
        trouble: Trouble,
        load: impl Fn(&mut Dice) -> Load,
    ) -> Self {
        let mut dice = Dice::new(seed);
        let load = load(&mut dice);
        let mut ledger = Ledger::over(BTreeMap::new());
        for node in 0..nodes as u64 {
            assert_eq!(
                ledger.apply(&LedgerCommand::Join { node }),
                LedgerReply::Done
            );
        }
        for (key, limit) in load.limits() {
            assert_eq!(
                ledger.apply(&LedgerCommand::Set { key, limit }),
                LedgerReply::Done
            );
        }
        let central = load.with_margin.first().map(Kept::ideal);
        let mut world = Self {
            now: 0,
            serial: 0,
            events: BTreeMap::new(),
            ledger,
            leader: None,
            term: 0,
            leaderless_since: 0,
            log: VecDeque::new(),
            committed_at: 0,
            network: Network::default(),
            trouble,
            nodes: (0..nodes)
                .map(|index| Node::new(index, trouble.drifts, &mut dice))
                .collect(),
            load,
            central: central.unwrap_or_else(|| Ideal::new(0, 0)),
            violation: None,
            messages: 0,
            entries: 0,
            period: 0,
            dice,
        };
        world.elect();
        world.at(0, Event::Heartbeat);
        for node in 0..nodes {
            world.at(1_000 * node as u64, Event::Poll(node));
            world.at(10_000, Event::Arrival(node));
        }
        world
    }

    /// Lets so many seconds pass, or fewer if something goes wrong.
    pub(super) fn run(&mut self, seconds: u64) {
        let end = self.now + seconds * 1_000_000;
        while self.violation.is_none() {
            let Some(((at, _), event)) = self.events.pop_first() else {
                return;
            };
            if at > end {
                self.at(at, event);
                return;
            }
            self.now = at;
            self.happen(event);
        }
    }

    /// The net amount of the first limit that was admitted, as a part of what a central bucket admits.
    pub(super) fn utilisation(&self) -> f64 {
        self.load.with_margin[0].admitted() as f64 / self.central.net as f64
    }

    pub(super) fn usage(&self, key: &[u8]) -> LimitUsage {
        self.ledger.usage(key).unwrap()
    }

    pub(super) fn fault(&mut self, fault: Fault, seconds: u64) {
        self.network
            .faults
            .push((self.now + seconds * 1_000_000, fault));
    }

    fn at(&mut self, at: u64, event: Event) {
        self.serial += 1;
        self.events.insert((at, self.serial), event);
    }

    fn happen(&mut self, event: Event) {
        let node = match event {
            Event::Poll(node) | Event::Arrival(node) | Event::End(node, ..) => Some(node),
            Event::LedgerReply(node, _) => Some(node),
            _ => None,
        };
        // A paused machine does everything when it wakes up.
        if let Some(until) = node
            .map(|n| self.nodes[n].paused_until())
            .filter(|u| *u > self.now)
        {
            return self.at(until, event);
        }
        match event {
            Event::Heartbeat => self.heartbeat(),
            Event::Poll(node) => {
                self.poll(node);
                self.at(self.now + TICK_US, Event::Poll(node));
            }
            Event::Arrival(node) => self.arrive(node),
            Event::Proposal(from, command) => self.propose(from, command),
            Event::Commit(term) => self.commit(term),
            Event::LedgerReply(node, response) => self.answer(node, &response),
            Event::End(node, run, number) => self.end(node, run, number),
            Event::IdealEnd(amount) => {
                self.central.excess(0, self.now);
                self.central.refund(amount);
            }
            Event::Restart(node) => self.restart(node),
        }
    }

    fn heartbeat(&mut self) {
        let next = if self.trouble.drifts {
            self.now + self.dice.within(TICK_US / 2, TICK_MAX_US)
        } else {
            self.now + TICK_US
        };
        self.at(next, Event::Heartbeat);
        let leader = self
            .leader
            .as_ref()
            .map(|leader| (leader.node, leader.term));
        if let Some((node, clock_source)) = leader.filter(|(node, _)| self.has_quorum(*node)) {
            self.leaderless_since = self.now;
            let tick = LedgerCommand::Tick {
                clock_source,
                reading_us: self.nodes[node].clock(self.now),
            };
            if self
                .ledger
                .is_at_rest(self.load.with_margin.iter().map(Kept::key))
            {
                self.check();
            } else {
                self.propose(node, tick.encode());
            }
        } else if self.now >= self.leaderless_since + 500_000 {
            self.elect();
        }
        if self.dice.happens(self.trouble.faults) {
            self.break_something();
        }
        if self.load.drift(self.now, &mut self.dice) && self.dice.happens(500) {
            // The worst moment to lose a node: it keeps its lease while the bucket fills up.
            let node = self.dice.within(0, self.nodes.len() as u64);
            self.fault(Fault::Split(1 << node), 5);
        }
    }

    fn has_quorum(&self, node: usize) -> bool {
        let reaches = |other: &usize| {
            self.nodes[*other].works(self.now)
                && self.network.connects(node, *other, self.now)
                && self.network.connects(*other, node, self.now)
        };
        self.nodes[node].works(self.now)
            && 2 * (0..self.nodes.len()).filter(reaches).count() > self.nodes.len()
    }

    /// A new leader has a part of what the old one had not committed, and answers none of it.
    fn elect(&mut self) {
        let able: Vec<_> = (0..self.nodes.len())
            .filter(|node| self.has_quorum(*node))
            .collect();
        self.leader = None;
        if able.is_empty() {
            return;
        }
        let with_margin = self.dice.within(0, self.log.len() as u64 + 1) as usize;
        for (command, _) in std::mem::take(&mut self.log).into_iter().take(with_margin) {
            self.apply(&command);
        }
        self.term += 1;
        let node = able[self.dice.within(0, able.len() as u64) as usize];
        self.leader = Some(Leader {
            node,
            term: self.term,
        });
        self.committed_at = self.now;
    }

    fn propose(&mut self, from: usize, command: Vec<u8>) {
        let Some(leader) = self
            .leader
            .as_ref()
            .filter(|l| self.nodes[l.node].works(self.now))
        else {
            return;
        };
        let term = leader.term;
        self.log.push_back((command, from));
        let delay = if self.dice.happens(self.trouble.slow / 4) {
            self.dice.within(10_000, 600_000)
        } else {
            self.dice.within(500, 3_000)
        };
        self.committed_at = self.committed_at.max(self.now + delay);
        self.at(self.committed_at, Event::Commit(term));
    }

    fn commit(&mut self, term: u64) {
        let Some(leader) = self.leader.as_ref().filter(|leader| leader.term == term) else {
            return;
        };
        let node = leader.node;
        if !self.has_quorum(node) {
            return self.at(self.now + 50_000, Event::Commit(term));
        }
        let Some((command, from)) = self.log.pop_front() else {
            return;
        };
        if let LedgerReply::Leases(response) = self.apply(&command) {
            for at in self
                .network
                .send((node, from), self.now, &self.trouble, &mut self.dice)
            {
                self.at(at, Event::LedgerReply(from, response.clone()));
            }
        }
    }

    fn apply(&mut self, entry: &[u8]) -> LedgerReply {
        self.entries += 1;
        let answer = LedgerReply::decode(&self.ledger.apply_bytes(entry)).unwrap();
        if answer == LedgerReply::Done {
            if let Ok(LedgerCommand::Reset { key, .. }) = LedgerCommand::decode(entry) {
                self.begin_period(&key);
            }
            // Time has passed: what nodes have lost is free again, if anything is.
            self.check();
        }
        answer
    }

    /// From now on only what still runs counts, and what follows.
    fn begin_period(&mut self, key: &[u8]) {
        let requests = self.nodes.iter().flat_map(|node| node.running.values());
        let amounts = requests.flat_map(|(_, request)| &request.amounts);
        for (index, with_margin) in self.load.with_margin.iter_mut().enumerate() {
            if with_margin.key() == key {
                let open = amounts.clone().filter(|(limit, _)| *limit == index);
                with_margin.begin_period(open.map(|(_, amount)| amount).sum());
            }
        }
    }

    fn tell_leader(&mut self, from: usize, command: &LedgerCommand) {
        self.messages += 1;
        let Some(leader) = &self.leader else {
            return;
        };
        let way = (from, leader.node);
        for at in self
            .network
            .send(way, self.now, &self.trouble, &mut self.dice)
        {
            self.at(at, Event::Proposal(from, command.encode()));
        }
    }

    fn poll(&mut self, node: usize) {
        if !self.nodes[node].is_up {
            return;
        }
        let clock = self.nodes[node].clock(self.now);
        if let Some(request) = self.nodes[node].holder.next_request(clock) {
            self.tell_leader(node, &LedgerCommand::Lease(request));
        }
    }

    fn answer(&mut self, node: usize, response: &LeaseResponse) {
        let clock = self.nodes[node].clock(self.now);
        self.nodes[node].holder.apply_response(response, clock);
        for request in std::mem::take(&mut self.nodes[node].waiting) {
            self.admit(node, request);
        }
        self.poll(node);
    }

    fn arrive(&mut self, node: usize) {
        let next = self.load.pause(node, &mut self.dice);
        self.at(self.now + next, Event::Arrival(node));
        let Some(request) = self.load.request(&mut self.dice) else {
            return;
        };
        let (_, amount) = request.amounts[0];
        if self.central.excess(amount, self.now).is_none() {
            self.central.admit(amount);
            let unused = amount.saturating_sub(amount * request.used / 1_000);
            self.at(self.now + request.takes_us, Event::IdealEnd(unused));
        }
        if self.nodes[node].is_up {
            self.admit(node, request);
            self.poll(node);
        }
    }

    fn admit(&mut self, index: usize, mut request: Request) {
        let node = &mut self.nodes[index];
        let clock = node.clock(self.now);
        let wanted: Vec<(&[u8], u64)> = request
            .amounts
            .iter()
            .map(|(limit, amount)| (self.load.with_margin[*limit].key(), *amount))
            .collect();
        match node.holder.reserve(&wanted, clock) {
            Ok(reservation) => {
                let ReservationId { run, number, .. } = reservation.id();
                for (limit, amount) in &request.amounts {
                    let kept = &mut self.load.with_margin[*limit];
                    // a dead node's money is released after ten minutes, and reported as such
                    let released = self.ledger.usage(kept.key()).unwrap().possible_overshoot;
                    if let Some(excess) = kept.admit(*amount, released, self.now) {
                        self.violation.get_or_insert(format!(
                            "{excess} too much was admitted of limit {limit}"
                        ));
                    }
                }
                let end = self.now + request.takes_us;
                node.running.insert(number, (reservation, request));
                self.at(end, Event::End(index, run, number));
            }
            Err(denied) if denied.retry == Retry::Ask && request.tries < TRIES => {
                request.tries += 1;
                node.waiting.push(request);
            }
            Err(_) => {}
        }
    }

    fn end(&mut self, index: usize, run: u64, number: u64) {
        let node = &mut self.nodes[index];
        if node.run != run {
            return;
        }
        let Some((reservation, request)) = node.running.remove(&number) else {
            return;
        };
        let clock = node.clock(self.now);
        let with_margin = &mut self.load.with_margin;
        let mut used = Vec::new();
        for (limit, amount) in &request.amounts {
            let part = with_margin[*limit].used(*amount, request.used);
            with_margin[*limit].end(*amount, part, self.now);
            used.push((with_margin[*limit].key().to_vec(), part));
        }
        let used: Vec<(&[u8], u64)> = used.iter().map(|(key, part)| (&key[..], *part)).collect();
        let outcome = match request.used {
            0 => Outcome::Refused,
            1_000 => Outcome::Unknown,
            _ => Outcome::Settled(&used),
        };
        node.holder.settle(reservation, outcome, clock);
    }

    /// Asks every oracle whether it would bear that all that could be spent now were spent.
    fn check(&mut self) {
        for (index, with_margin) in self.load.with_margin.iter_mut().enumerate() {
            let usage = self.ledger.usage(with_margin.key()).unwrap();
            let up = self.nodes.iter().filter(|node| node.is_up);
            let held: Vec<_> = up
                .map(|node| {
                    node.holder
                        .available(with_margin.key(), node.clock(self.now))
                })
                .collect();
            let spendable = usage.free + held.iter().sum::<u64>();
            if let Some(excess) = with_margin.excess(spendable, usage.possible_overshoot, self.now)
            {
                self.violation.get_or_insert(format!(
                    "{excess} too much could be admitted of limit {index}: {usage:?}, nodes {held:?}"
                ));
            }
        }
    }
}
