//! The course of the scenario `restores`.
//!
//! In each round one replica of a shard is down while the cluster works on. Then the other two are lost with their disks,
//! and the shard continues from the stale one. The lost nodes come back empty, as new members.

use super::{Run, WHOLE_LIMIT};
use crate::cluster::Cluster;
use crate::cluster_probe;
use crate::faults::Class;
use crate::history::restores::{Contents, RestoreRound};
use crate::history::{Bite, Record};
use crate::seed::Random;
use crate::workloads::restores::operator::Operator;
use crate::workloads::restores::{Author, Exposure};
use aiex_proto::v1::ListShardsRequest;
use anyhow::{Context as _, Result};
use std::thread::sleep;
use std::time::{Duration, UNIX_EPOCH};

/// This scenario is not about timing, and it restores backups beside the five nodes.
pub(super) const NODE_CONFIG: &str = "[cluster]\ntimeout_factor = 3\n";
/// Long enough for a rotation to end, if it wrongly does not wait for the replica that is down.
const ROTATION_CHANCE: Duration = Duration::from_secs(15);
/// Time for the slowest replica to get what the majority has acknowledged.
const REPLICATED_WITHIN: Duration = Duration::from_secs(2);

/// The shard of a round, and the parts that its three nodes play.
struct Victims {
    shard: u32,
    survivor: usize,
    lost: Vec<usize>,
    lost_ids: Vec<String>,
    /// A node without a replica of the shard.
    bystander: usize,
}

struct Rounds<'r, 'o> {
    run: &'r mut Run<'o>,
    token: &'r str,
    author: Author,
    operator: Operator,
    random: Random,
}

pub(super) fn disturb(run: &mut Run<'_>, token: &str) -> Result<()> {
    let (order, addresses) = (run.order, run.cluster.addresses(0));
    let client = run
        .runtime
        .block_on(cluster_probe::reach(&addresses, token, WHOLE_LIMIT))?;
    let operator = Operator::new(
        &order.disks.join("operator"),
        &order.binaries,
        &addresses,
        token,
    )?;

    // The first version of the cluster's key is the master key, which no rotation destroys.
    operator.insist("rotate keys --wait")?;
    operator.back_up()?;

    let mut rounds = Rounds {
        run,
        token,
        author: Author::new(client, order.seed),
        operator,
        random: Random::new(order.seed, "restores"),
    };
    for number in 0..order.scenario.faults[0].1 * usize::try_from(order.factor)? {
        let round = rounds.play(number)?;
        rounds.run.recorder.record(Record::Restore(round));
    }
    Ok(())
}

impl Rounds<'_, '_> {
    fn play(&mut self, number: usize) -> Result<RestoreRound> {
        let runtime = self.run.runtime;
        let victims = self.choose_victims()?;
        let at_survivor = self.operator.through(&Cluster::address(victims.survivor));
        let at_bystander = self.operator.through(&Cluster::address(victims.bystander));

        // All three replicas get this part.
        let kept = runtime.block_on(self.author.create_on(victims.shard))?;
        let doomed = runtime.block_on(self.author.create_on(victims.shard))?;
        let before_last_write = now_unix_ms()?;
        runtime.block_on(self.author.write(&kept, 5, Exposure::Safe));
        sleep(REPLICATED_WITHIN);
        self.run.cluster.kill(victims.survivor)?;
        let after_last_write = now_unix_ms()?;

        // Every other round has no rotation, because a lost key would hide what else is wrong.
        let earlier_export = format!("export-{number}");
        self.work_without_survivor(&victims, [&kept, &doomed], number % 2 == 1)?;
        at_bystander.insist(&format!("export audit {earlier_export}"))?;
        at_bystander.back_up()?;

        // Nodes with and without a replica must both be able to carry the restore out.
        self.lose_majority(&victims)?;
        let restoring = if self.random.chance(50) {
            &at_survivor
        } else {
            &at_bystander
        };
        let told_last_write_unix_ms = restore_quorum(restoring, &victims)?;
        let readable_at_once = runtime.block_on(self.author.readable_erased());

        // The new log has to grow beyond the position that the chain of backups had in the old one.
        runtime.block_on(self.author.write(&kept, 150, Exposure::Safe));
        self.replace_lost_nodes(&victims)?;
        let keys_left = self.operator.keys_left(WHOLE_LIMIT)?;
        let is_backup_incremental = at_survivor.back_up()?;

        let report = format!("report-{number}");
        let reported_erasures = self.operator.reported_erasures(&report);
        let verified = self
            .operator
            .verify_with_loss(&format!("{report}/audit"), &earlier_export);
        let nodes = (0..self.run.cluster.size())
            .map(|node| runtime.block_on(self.author.read_all(self.run.lookout.client(node))));
        Ok(RestoreRound {
            acknowledged: self.author.acknowledged.clone(),
            last_write_between_unix_ms: (before_last_write, after_last_write),
            told_last_write_unix_ms,
            readable_at_once,
            nodes: nodes.collect(),
            backup: self
                .contents_of_backup(victims.survivor)
                .map_err(|error| format!("{error:#}")),
            is_backup_incremental,
            reported_erasures: reported_erasures.map_err(|error| format!("{error:#}")),
            audit_conflict: verified.err().map(|error| format!("{error:#}")),
            keys_left,
        })
    }

    /// Stops the moves of shards, so that the choice holds.
    fn choose_victims(&mut self) -> Result<Victims> {
        let (runtime, lookout) = (self.run.runtime, &self.run.lookout);
        self.operator.insist("set cluster --moves off")?;
        sleep(REPLICATED_WITHIN);
        self.run.wait_until_whole()?;

        let shards = runtime
            .block_on(lookout.client(0).list_shards(ListShardsRequest {}))?
            .shards;
        let shard = &shards[self.random.index(shards.len())];
        let (mut holders, mut others) = (Vec::new(), Vec::new());
        for node in 0..self.run.cluster.size() {
            match shard.replicas.contains(&self.run.cluster.id_on_disk(node)?) {
                true => holders.push(node),
                false => others.push(node),
            }
        }
        self.random.shuffle(&mut holders);

        let survivor = holders.pop().context("a shard without replicas")?;
        let lost_ids = holders
            .iter()
            .map(|node| self.run.cluster.id_on_disk(*node));
        Ok(Victims {
            shard: shard.shard,
            survivor,
            lost_ids: lost_ids.collect::<Result<_>>()?,
            lost: holders,
            bystander: *others.first().context("every node has the shard")?,
        })
    }

    /// Does what the restore will take back: notes, the erasure of an older and of a new session, and a rotation.
    fn work_without_survivor(
        &mut self,
        victims: &Victims,
        [kept, doomed]: [&str; 2],
        rotates: bool,
    ) -> Result<()> {
        let (author, notes) = (&mut self.author, self.random.between(5, 20));
        author.acknowledged.exposed_notes.clear();
        self.run.runtime.block_on(async {
            author.write(kept, notes, Exposure::SurvivorIsDown).await;
            author.erase(doomed).await?;
            let short_lived = author.create_on(victims.shard).await?;
            author.erase(&short_lived).await
        })?;

        if rotates {
            self.operator.insist("rotate keys")?;
            self.operator.keys_left(ROTATION_CHANCE)?;
        }
        Ok(())
    }

    fn lose_majority(&mut self, victims: &Victims) -> Result<()> {
        let at_us = self.run.recorder.now();
        let mut evidence = Vec::new();
        for &node in &victims.lost {
            evidence.push(self.run.cluster.kill(node)?);
            self.run.cluster.empty(node)?;
        }
        self.run.recorder.record(Record::Bite(Bite {
            class: Class::KillTwo,
            at_us,
            on: victims.lost.clone(),
            evidence: evidence.join(", "),
        }));
        self.run.cluster.launch(victims.survivor)
    }

    fn replace_lost_nodes(&mut self, victims: &Victims) -> Result<()> {
        self.operator.insist("set cluster --moves on")?;
        for &node in &victims.lost {
            self.run.cluster.launch(node)?;
        }
        self.run.wait_until_whole()
    }

    fn contents_of_backup(&self, key_holder: usize) -> Result<Contents> {
        let home = tempfile::tempdir_in(&self.run.order.disks)?;
        let master_key = self
            .run
            .cluster
            .data_dir(key_holder)
            .join("keys/master.key");
        let node = self.operator.restore_backup(home.path(), &master_key)?;

        self.run.runtime.block_on(async {
            let client = cluster_probe::reach(&node.address, self.token, WHOLE_LIMIT).await?;
            Ok(self.author.read_all(&client).await)
        })
    }
}

/// Returns the time that the command gives for the last write of the victims' shard.
fn restore_quorum(operator: &Operator, victims: &Victims) -> Result<Option<i64>> {
    let restored = operator.insist(&format!(
        "restore quorum --lost {} --yes",
        victims.lost_ids.join(",")
    ))?;
    let mut survivors = restored["survivors"].as_array().into_iter().flatten();
    let of_shard = survivors.find(|survivor| survivor["shard"] == victims.shard);
    Ok(of_shard.and_then(|survivor| survivor["last_write_unix_ms"].as_i64()))
}

fn now_unix_ms() -> Result<i64> {
    Ok(UNIX_EPOCH.elapsed()?.as_millis().try_into()?)
}
