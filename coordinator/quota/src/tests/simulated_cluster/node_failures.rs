//! What goes wrong in the miniature cluster: nodes that crash, stop or are taken out.

use super::{Event, World};
use crate::tests::faults::Fault;
use crate::{LeaseHolder, LedgerCommand};

impl World {
    pub(super) fn break_something(&mut self) {
        let count = self.nodes.len();
        let node = self.dice.within(0, count as u64) as usize;
        let seconds = self.dice.within(1, 15);
        match self.dice.within(0, 11) {
            0 => {
                let mask = self.dice.within(1, (1 << count) - 1);
                self.fault(Fault::Split(mask), seconds);
            }
            1 => self.fault(Fault::Mute(node), seconds),
            2 => self.fault(Fault::Deaf(node), seconds),
            3 => self.fault(Fault::Flapping(node), seconds),
            4 | 5 => self.nodes[node].pause(self.now, self.now + seconds * 700_000),
            6 => self.crash(node, seconds),
            7 => self.remove(node, seconds, false),
            8 if self.nodes[node].is_up => {
                self.crash(node, seconds);
                self.remove(node, seconds, true);
            }
            9 => {
                self.period += 1;
                let (key, period) = (b"money".to_vec(), self.period);
                self.propose(node, LedgerCommand::Reset { key, period }.encode());
            }
            _ => self.elect(),
        }
    }

    /// The cluster does without a node for a while, which may not know it.
    fn remove(&mut self, index: usize, seconds: u64, stopped: bool) {
        let node = index as u64;
        self.propose(index, LedgerCommand::Leave { node, stopped }.encode());
        for tenths in [9, 12, 20, 50] {
            let at = self.now + seconds * tenths * 100_000;
            self.at(
                at,
                Event::Proposal(index, LedgerCommand::Join { node }.encode()),
            );
        }
    }

    /// The process ends; what it was doing ends with it.
    fn crash(&mut self, index: usize, seconds: u64) {
        let remembers = self.dice.happens(500);
        let node = &mut self.nodes[index];
        if !std::mem::replace(&mut node.is_up, false) {
            return;
        }
        node.waiting.clear();
        let mut refunds = Vec::new();
        for (_, (reservation, request)) in std::mem::take(&mut node.running) {
            // Its journal may know that some requests had not left the machine.
            let is_unsent = remembers && request.takes_us.is_multiple_of(3);
            let mut amounts = Vec::new();
            for (limit, amount) in request.amounts {
                let with_margin = &mut self.load.with_margin[limit];
                with_margin.end(amount, if is_unsent { 0 } else { amount }, self.now);
                amounts.push((with_margin.key().to_vec(), amount));
            }
            if is_unsent {
                refunds.push(LedgerCommand::Refund {
                    id: reservation.id(),
                    amounts,
                });
            }
        }
        for refund in refunds {
            let at = self.now + seconds * 1_000_000;
            self.at(at, Event::Proposal(index, refund.encode()));
            self.at(at + 1_000, Event::Proposal(index, refund.encode()));
        }
        self.at(self.now + seconds * 1_000_000, Event::Restart(index));
    }

    pub(super) fn restart(&mut self, index: usize) {
        let node = &mut self.nodes[index];
        node.run += 1;
        node.holder = LeaseHolder::new(index as u64, node.run);
        node.is_up = true;
    }
}
