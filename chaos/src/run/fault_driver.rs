//! The faults of a run: by the schedule of its seed, or in the middle of an agent's turns.

use super::{REPLICAS, Run, WHOLE_LIMIT};
use crate::cluster::Cluster;
use crate::faults::Class;
use crate::faults::interposer::Orders;
use crate::history::{Bite, Ended, Record};
use crate::injection::strike;
use crate::schedule::Schedule;
use crate::seed::Random;
use crate::workloads::publication::{self, ForgeProject};
use crate::workloads::turns::{self, Person};
use aiex_proto::v1::GetSessionRequest;
use aiex_tests::{CommandLine, mix_project};
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Looks for the owner of a session before a run is given up.
const LOOKS_MAX: usize = 100;
/// Time between two such looks.
const LOOK_AGAIN_AFTER: Duration = Duration::from_millis(100);
/// How long a wait for the whole cluster takes no notice of nodes that ended.
const REVIVE_EVERY: Duration = Duration::from_secs(2);

/// The fault that each node would end of: the last one of its present life, or a deadly one before it.
pub(super) type Felt = BTreeMap<usize, Class>;

fn feel(felt: &mut Felt, node: usize, class: Class) {
    let before = felt.entry(node).or_insert(class);
    let is_over = class.begins_a_life() && !before.hides();
    if is_over || !before.is_deadly() {
        *before = class;
    }
}

impl Run<'_> {
    /// One fault after the other until the time is over; a slow machine gets half as much again for those demanded.
    pub(super) fn disturb_by_schedule(&mut self) -> Result<()> {
        let scenario = self.order.scenario;
        let mut schedule = Schedule::new(self.order.seed, scenario.faults);
        let time = Duration::from_secs(scenario.seconds * self.order.factor);
        let (mut over, mut at_last) = (Instant::now() + time, Instant::now() + time * 3 / 2);
        let demanded: usize = scenario.faults.iter().map(|(_, times)| times).sum();
        let mut left = demanded * usize::try_from(self.order.factor)?;
        while Instant::now() < over || (left > 0 && Instant::now() < at_last) {
            let Some(mut step) = schedule.next() else {
                sleep(over.saturating_duration_since(Instant::now()));
                break;
            };
            if step.class.costs_a_disk() {
                let waited = Instant::now();
                self.revive_until_whole()?;
                self.bring_damage_to_light()?;
                over += waited.elapsed();
                at_last += waited.elapsed();
            }
            let began = Instant::now();
            let victim = self.victim(step.on_leader, &mut step.random);
            let id = self.runtime.block_on(self.lookout.id(victim));
            sleep(step.calm.saturating_sub(began.elapsed()));
            let at_us = self.recorder.now();
            let struck = strike(&mut self.cluster, &step, victim)?;
            match struck.evidence {
                Some(evidence) => {
                    left = left.saturating_sub(1);
                    self.recorder.record(Record::Bite(Bite {
                        class: step.class,
                        at_us,
                        on: struck.on.clone(),
                        evidence,
                    }));
                }
                None => schedule.again(step.class),
            }
            for node in &struck.on {
                feel(&mut self.felt, *node, step.class);
            }
            if struck.replaced {
                self.felt.insert(victim, Class::LostDisk);
                let id = id.context("a node was replaced that nobody knew")?;
                self.runtime
                    .block_on(self.lookout.let_go(&id, WHOLE_LIMIT))?;
            }
            self.hidden_damage |= step.class.hides() && !struck.replaced;
            self.revive()?;
        }
        Ok(())
    }

    fn victim(&self, leader: bool, random: &mut Random) -> usize {
        let any = random.index(self.cluster.size());
        let asked = leader.then(|| self.runtime.block_on(self.lookout.leader()));
        asked.flatten().unwrap_or(any)
    }

    /// Starts nodes again that ended by themselves, and writes down that they did, and of what: some take a moment to end.
    /// One that does not trust its disk any more gets an empty one and joins anew, as an operator would have it.
    fn revive(&mut self) -> Result<()> {
        for (node, how) in self.cluster.ended()? {
            let during = self.felt.remove(&node);
            self.recorder
                .record(Record::Ended(Ended { node, how, during }));
            if !self.cluster.distrusts_disk(node)? {
                self.cluster.launch(node)?;
                continue;
            }
            let id = self.cluster.id_on_disk(node)?;
            self.cluster.empty(node)?;
            self.cluster.launch(node)?;
            self.felt.insert(node, Class::LostDisk);
            self.runtime
                .block_on(self.lookout.let_go(&id, WHOLE_LIMIT))?;
        }
        Ok(())
    }

    fn revive_until_whole(&mut self) -> Result<()> {
        let over = Instant::now() + WHOLE_LIMIT;
        loop {
            self.revive()?;
            let whole = self.lookout.whole(REPLICAS, REVIVE_EVERY);
            match self.runtime.block_on(whole) {
                Err(_) if Instant::now() < over => {}
                ended => return ended.with_context(|| format!("waited {WHOLE_LIMIT:?} in vain")),
            }
        }
    }

    /// A changed bit shows when somebody reads that part of the disk. Reads everything on every node, until nobody stumbles.
    pub(super) fn bring_damage_to_light(&mut self) -> Result<()> {
        let over = Instant::now() + WHOLE_LIMIT;
        while self.hidden_damage && Instant::now() < over {
            let read = self.lookout.reads_all(&self.grounds.sessions);
            self.hidden_damage = !self.runtime.block_on(read);
            self.revive_until_whole()?;
        }
        Ok(())
    }

    /// Undoes every fault, also after a run was interrupted in the middle of one.
    pub(super) fn heal(&mut self) -> Result<()> {
        self.cluster.switch.heal()?;
        for node in 0..self.cluster.size() {
            self.cluster.order(node, Orders::default())?;
            if self.cluster.runs(node) {
                self.cluster.resume(node)?;
            } else {
                self.cluster.launch(node)?;
            }
        }
        self.revive()
    }

    /// Lets an agent do one turn after the other and kills the owner of its session in the middle of each, at as many
    /// points as kills are demanded.
    pub(super) fn disturb_turns(
        &mut self,
        token: &str,
        script: aiex_scripted_provider::Script,
    ) -> Result<()> {
        let provider = self.runtime.block_on(turns::provider(script))?;
        let home = self.order.disks.clone();
        let project = mix_project(&home, "shop")?;
        let recorder = self.recorder.clone();
        let kills = self.order.scenario.faults.iter().map(|(_, times)| times);
        let points: usize = kills.sum();
        let time = Duration::from_secs(self.order.scenario.seconds * self.order.factor);
        let at_last = Instant::now() + time;
        for number in 0..points * usize::try_from(self.order.factor)? {
            if Instant::now() > at_last {
                break;
            }
            let addresses = self.cluster.addresses(number % self.cluster.size());
            let person = Person {
                terminal: CommandLine::new(&home, &project, None)?
                    .with_aiex(&self.order.binaries.join("aiex"))
                    .with_endpoint(Some(&addresses))
                    .with_token(Some(token)),
                project: project.clone(),
                recorder: &recorder,
            };
            let turn = person.turn(number, points, &mut |session| self.kill_owner(session))?;
            self.grounds.sessions.push(turn.session.clone());
            self.recorder.record(Record::Turn(turn));
            self.heal()?;
            self.wait_until_healed();
        }
        self.runtime.block_on(provider.stop());
        Ok(())
    }

    pub(super) fn disturb_publication(&mut self, token: &str, forge: &ForgeProject) -> Result<()> {
        let provider = self
            .runtime
            .block_on(turns::provider(publication::script()))?;
        let person = CommandLine::new(&self.order.disks, &forge.checkout, None)?
            .with_aiex(&self.order.binaries.join("aiex"))
            .with_endpoint(Some(&self.cluster.addresses(0)))
            .with_token(Some(token));
        for number in 0..self.order.scenario.faults[0].1 * usize::try_from(self.order.factor)? {
            let task = forge.task(&person, number, |session| self.kill_owner(session))?;
            self.grounds.sessions.push(task.session.clone());
            self.recorder.record(Record::Published(task));
            self.heal()?;
            self.wait_until_healed();
        }
        self.runtime.block_on(provider.stop());
        Ok(())
    }

    fn kill_owner(&mut self, session: &str) -> Result<()> {
        let owner = self.runtime.block_on(async {
            let request = GetSessionRequest {
                session_id: session.to_owned(),
                ..GetSessionRequest::default()
            };
            let detail = self.lookout.client(0).get(request).await?;
            let shard = detail.summary.context("no summary")?.shard;
            // between two leaders nobody owns the session
            for _ in 0..LOOKS_MAX {
                if let Some(owner) = self.lookout.leaders().await.get(&shard) {
                    return anyhow::Ok(*owner);
                }
                tokio::time::sleep(LOOK_AGAIN_AFTER).await;
            }
            anyhow::bail!("shard {shard} finds no leader")
        })?;
        let at_us = self.recorder.now();
        let evidence = self.cluster.kill(owner)?;
        self.recorder.record(Record::Bite(Bite {
            class: Class::Kill,
            at_us,
            on: vec![owner],
            evidence: format!(
                "{evidence}, the owner of {session}, {}",
                Cluster::address(owner)
            ),
        }));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_ends_of_the_deadly_fault_of_its_life() {
        let last = |classes: &[Class]| {
            let mut felt = Felt::new();
            classes.iter().for_each(|class| feel(&mut felt, 0, *class));
            felt[&0]
        };
        assert_eq!(last(&[Class::Pause, Class::Clock]), Class::Clock);
        assert_eq!(last(&[Class::SyncError, Class::Clock]), Class::SyncError);
        assert_eq!(last(&[Class::SyncError, Class::Kill]), Class::Kill);
        assert_eq!(last(&[Class::BitFlip, Class::Kill]), Class::BitFlip);
    }
}
