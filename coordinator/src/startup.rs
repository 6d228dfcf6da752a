//! Startup: from a data directory, empty or not, to a node whose replicas run.
//!
//! An empty directory is filled by joining a cluster, when members are named, or by founding one. A crash on the way is
//! harmless: the next start finds what is there and goes on.

mod peer_port;

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use aiex_consensus::StateMachine;
use aiex_membership::{
    AuthenticatedUdp, Environment, Readiness, Service, SystemClock, Timing, UdpTransport,
};
use aiex_placement::{
    NodeEntry, NodeFacts, NodeId, NodeState, NodeView, PlacementTable, ShardId, assign_shards_v1,
    shard_count,
};
use aiex_storage::{DataDir, Marker};
use futures_util::future::try_join_all;
use tokio::sync::watch;
use uuid::Uuid;

use crate::{
    Config, Error, PeerSettings, ShardSplit,
    coordinator::blocking,
    gossip_seeds::{MEMBERS, Members},
    group_factory::{Bootstrap, DiskFailure, GroupFactory, METADATA},
    join,
    local_node::{LocalNode, Peers},
    metadata::read_table,
    peer_protocol::JoinResponse,
    restore::{self, CheckedBackup},
};

pub(crate) use peer_port::PeerPort;

/// The id of the node that founds a cluster.
pub const FOUNDER: NodeId = NodeId(1);
/// The newest kind of entry and request that this program knows. Raised by the first change of a release
/// that older ones cannot read, and never by two: the next two releases must get into a cluster of this one.
pub const FEATURE_LEVEL: u32 = 6;
/// From this feature level on, nodes answer queries, keep removed nodes out, and follow the count of replicas.
pub const LARGER_CLUSTER_LEVEL: u32 = 6;
/// From this feature level on, every node authenticates its gossip, is named by its certificate and applies records of changes.
pub const SECURITY_LEVEL: u32 = 3;
/// Longest that a founder waits for the groups that it has just made.
const FOUND_TIMEOUT: Duration = Duration::from_secs(60);

type Tables = watch::Receiver<Arc<PlacementTable>>;

/// A start in progress.
pub(crate) struct Startup<'a> {
    config: &'a Config,
    facts: NodeFacts,
    peer_port: Option<PeerPort>,
    /// What the cluster told a node that has just joined it.
    admitted: Option<JoinResponse>,
    /// The backup that fills an empty directory, checked, and what becomes of its shards.
    restored: Option<(CheckedBackup, ShardSplit)>,
}

impl<'a> Startup<'a> {
    /// Lets a node with an empty directory be admitted, if there are members to ask.
    pub(crate) async fn begin(
        config: &'a Config,
        peer_port: Option<PeerPort>,
    ) -> Result<Self, Error> {
        let facts = NodeFacts {
            zone: config.zone.clone(),
            peer_address: peer_port
                .as_ref()
                .map(|h| h.address.clone())
                .unwrap_or_default(),
            gossip_address: String::new(),
            client_address: config.client_address.clone(),
            version: config.version.clone(),
            feature_level: FEATURE_LEVEL,
        };
        let mut opening = Self {
            config,
            facts,
            peer_port,
            admitted: None,
            restored: None,
        };
        let path = config.data_dir.clone();
        let found_cluster = move || (DataDir::is_marked(&path), restore::is_unfinished(&path));
        match blocking(found_cluster).await? {
            (true, false) => {}
            // Of an earlier restore nothing is there yet, and it is asked for again.
            (false, interrupted) if !interrupted || config.restore.is_some() => {
                opening.fill_empty().await?;
            }
            _ => {
                let reason =
                    "an earlier restore was interrupted; give the node an empty data directory"
                        .to_owned();
                return Err(Error::Backup { reason });
            }
        }
        Ok(opening)
    }

    /// Finds out what an empty directory becomes: a member, a restored cluster or a new one.
    async fn fill_empty(&mut self) -> Result<(), Error> {
        let directory = self.config.data_dir.clone();
        self.admitted = match &self.peer_port {
            Some(port) if port.settings.founder.is_some() => {
                port.join_or_found(&directory, &self.facts).await?
            }
            Some(port) if !port.settings.join.is_empty() && self.config.restore.is_none() => {
                join::ask(&port.settings, &directory, &self.facts).await?
            }
            _ => None,
        };
        if self.admitted.is_none() && self.config.restore.is_none() {
            if let Some(sign) = self.config.sign_of_earlier_cluster.clone() {
                return Err(Error::ClusterExists { sign });
            }
            if let Some(port) = &self.peer_port {
                port.listen_for_members().await?;
            }
        }
        if self.admitted.is_some() && self.config.restore.is_some() {
            tracing::warn!(
                "a node under --join still has a cluster, which this node joins, so --restore is ignored; to restore the backup, stop those nodes first"
            );
        }
        if let (None, Some(restore)) = (&self.admitted, self.config.restore.clone()) {
            let planned_nodes = self.config.planned_nodes;
            let checked = blocking(move || {
                let restore = restore.check()?;
                let split = ShardSplit::new(restore.shards, planned_nodes);
                restore::begin(&directory)?;
                Ok::<_, Error>((restore, split))
            });
            self.restored = Some(checked.await??);
        }
        Ok(())
    }

    /// Returns the shards that the backup lacks; none without a restore.
    pub(crate) fn unrestored_shards(&self) -> Vec<u16> {
        self.restored
            .as_ref()
            .map_or_else(Vec::new, |(backup, _)| backup.missing_shards.clone())
    }

    /// Returns what an empty directory is marked with.
    pub(crate) fn first_marker(&self) -> Marker {
        let (cluster_uuid, node) = match &self.admitted {
            Some(admitted) => (admitted.cluster, admitted.node),
            None => (*Uuid::new_v4().as_bytes(), FOUNDER),
        };
        Marker {
            cluster_uuid,
            node_id: node.0,
            storage_epoch: 1,
        }
    }

    /// Starts the replicas that belong on this node, and makes the groups of a new cluster.
    pub(crate) async fn finish(
        mut self,
        data: &DataDir,
        machine: Arc<dyn StateMachine>,
    ) -> Result<(LocalNode, Option<Service>), Error> {
        let node = NodeId(data.marker.node_id);
        let group_factory = self.group_factory(data, machine);
        if let Some((restore, split)) = self.restored.clone() {
            self.restore(restore, split, data).await?;
        }
        // the table is in a group that needs the link
        let later_tables = Arc::new(OnceLock::new());
        let link = match self.peer_port.take() {
            None => None,
            Some(peer_port) => Some(peer_port.link(data, Arc::clone(&later_tables))?),
        };
        let first_voter: Bootstrap = BTreeMap::from([(node, self.facts.peer_address.clone())]);
        let founds = (node == FOUNDER).then(|| first_voter.clone());
        let others = link.as_ref().map(|(link, _)| link);
        let metadata = group_factory.start(METADATA, node, others, founds).await?;
        let stored = metadata.read_local(read_table).await??;
        let is_new = stored.is_none() && node == FOUNDER;
        let table = match stored {
            Some(table) => table,
            None if is_new => self.first_table(data)?,
            None => {
                self.table_from_members(link.as_ref().map(|(_, settings)| settings))
                    .await?
            }
        };
        if let Some((link, _)) = &link {
            crate::clone_watch::check_old_address(link, &table, &self.facts.peer_address).await?;
        }
        if let Some(trouble) = self.config_warning(&table, is_new) {
            tracing::warn!("{trouble}");
        }
        let (table, tables) = watch::channel(Arc::new(table));
        later_tables.get_or_init(|| tables.clone());
        let (peers, service) = match link {
            None => (None, None),
            Some((link, settings)) => {
                let service = self.gossip(data, &settings, tables).await?;
                let gossip = service.handle();
                self.facts.gossip_address = gossip.gossip_address().to_string();
                (Some(Peers { link, gossip }), Some(service))
            }
        };
        let cluster = Uuid::from_bytes(data.marker.cluster_uuid);
        let local = LocalNode::new(
            (node, cluster),
            self.facts,
            group_factory,
            metadata,
            peers,
            table,
            crate::ClusterClock::open(self.config).await?,
        );
        local.learn_addresses();
        start_shards(&local, is_new.then_some(first_voter)).await?;
        if is_new {
            found_cluster(&local).await?;
        }
        if self.restored.is_some() {
            let directory = self.config.data_dir.clone();
            blocking(move || restore::end(&directory)).await??;
        }
        Ok((local, service))
    }

    /// Returns a warning about settings that have no effect with this data directory.
    fn config_warning(&self, table: &PlacementTable, is_new: bool) -> Option<&'static str> {
        let present = table.nodes().iter();
        let present = present.filter(|node| node.state != NodeState::Tombstoned);
        let is_alone = present.count() <= 1;
        match &self.config.peers {
            Some(settings)
                if !is_new
                    && is_alone
                    && !settings.join.is_empty()
                    && settings.founder.is_none() =>
            {
                Some(
                    "the data directory belongs to a single-node cluster, so cluster.join has no effect; to join another cluster, use an empty directory",
                )
            }
            None if !is_alone => Some(
                "the data directory belongs to a cluster member, which needs cluster.secret to reach the other nodes",
            ),
            _ => None,
        }
    }

    async fn restore(
        &self,
        backup: CheckedBackup,
        split: ShardSplit,
        data: &DataDir,
    ) -> Result<(), Error> {
        let stores = restore::Stores {
            log: Arc::clone(&data.log),
            state: Arc::clone(&data.state),
            blobs: Arc::clone(&data.blobs),
        };
        let address = self.facts.peer_address.clone();
        tracing::info!(file = %backup.restore.file.display(), shards = split.shards(), "restoring a backup");
        blocking(move || backup.import_into(&stores, split, FOUNDER, &address)).await?
    }

    fn group_factory(&self, data: &DataDir, machine: Arc<dyn StateMachine>) -> GroupFactory {
        let failure = DiskFailure::default();
        let note = || {
            let noted = failure.clone();
            Box::new(move |reason: aiex_storage::Error| noted.record(reason.into()))
        };
        data.log.on_failure(note());
        data.state.on_damage(note());
        GroupFactory {
            log: Arc::clone(&data.log),
            state: Arc::clone(&data.state),
            blobs: Arc::clone(&data.blobs),
            machine,
            shard_settings: self.config.shard_settings,
            metadata_settings: self.config.metadata_settings,
            failure,
            runtime: tokio::runtime::Handle::current(),
        }
    }

    /// The table that came with the admission. A node that stopped before it heard from the metadata group asks again.
    async fn table_from_members(
        &mut self,
        settings: Option<&PeerSettings>,
    ) -> Result<PlacementTable, Error> {
        match (self.admitted.take(), settings) {
            (Some(admitted), _) => Ok(admitted.table),
            (None, Some(settings)) if !settings.join.is_empty() => {
                let again = join::ask(settings, &self.config.data_dir, &self.facts).await?;
                again.map(|admitted| admitted.table).ok_or(Error::NoWayBack)
            }
            (None, _) => Err(Error::NoWayBack),
        }
    }

    async fn gossip(
        &self,
        data: &DataDir,
        settings: &PeerSettings,
        tables: Tables,
    ) -> Result<Service, Error> {
        let config = aiex_membership::Config {
            listen: settings.gossip_listen,
            advertise: settings.gossip_advertise,
            cluster_id: Uuid::from_bytes(data.marker.cluster_uuid),
            node_id: NodeId(data.marker.node_id),
            seeds: vec![MEMBERS.to_owned()],
            generation_file: self.config.data_dir.join("GENERATION"),
            // Gossip takes no member without one; whoever wants to know looks into the table.
            client_address: match self.facts.client_address.as_str() {
                "" => self.facts.peer_address.clone(),
                known => known.to_owned(),
            },
            peer_address: self.facts.peer_address.clone(),
            zone: self.facts.zone.clone(),
            version: self.facts.version.clone(),
            storage_epoch: data.marker.storage_epoch,
            timing: Timing::default().stretched(self.config.shard_settings.factor),
        };
        let resolver = Arc::new(Members(tables.clone()));
        let rim = match self.config.simulated.clone() {
            None => Environment {
                clock: Arc::new(SystemClock),
                resolver,
                transport: match settings.gossip_keys.clone() {
                    Some(keys) => {
                        Arc::new(AuthenticatedUdp::new(keys, move || is_secured(&tables)))
                    }
                    None => Arc::new(UdpTransport),
                },
            },
            Some(simulated) => Environment {
                clock: simulated.clock,
                resolver,
                transport: simulated.gossip,
            },
        };
        let started = Service::start_over(config, rim).await;
        let service = started.map_err(|e| Error::Port {
            address: settings.gossip_listen.to_string(),
            reason: e.to_string(),
        })?;
        let _ = service.handle().set_readiness(Readiness::Ready).await;
        Ok(service)
    }

    fn first_table(&self, data: &DataDir) -> Result<PlacementTable, Error> {
        let id = NodeId(data.marker.node_id);
        let view = NodeView {
            id,
            zone: self.facts.zone.clone(),
            weight: 1,
            state: NodeState::Up,
            is_disk_full: false,
        };
        let entry = NodeEntry {
            id,
            instance: data.marker.cluster_uuid,
            facts: self.facts.clone(),
            state: NodeState::Up,
        };
        let restored = self.restored.as_ref().map(|(_, split)| split.shards());
        let shards = restored.unwrap_or_else(|| shard_count(self.config.planned_nodes));
        let plan = assign_shards_v1(&[view], shards);
        debug_assert!(plan.iter().all(|a| a.shard < ShardId(METADATA.0)));
        Ok(PlacementTable::initial(vec![entry], &plan)?)
    }
}

/// Starts the replicas that belong here; `bootstrap` makes the groups, which happens once in the life of a cluster.
async fn start_shards(local: &LocalNode, bootstrap: Option<Bootstrap>) -> Result<(), Error> {
    crate::removal::check_at_start(local).await?;
    let table = local.table();
    let here = table.shards().filter(|(_, entry)| {
        entry.replicas.contains(&local.node) || entry.holders.contains(&local.node)
    });
    let started = here.map(|(shard, _)| local.start_shard(shard, bootstrap.clone()));
    try_join_all(started).await.map(|_| ())
}

/// Commits the first table once every group of the new cluster works: until then a crash begins anew.
async fn found_cluster(local: &LocalNode) -> Result<(), Error> {
    let groups = local.shards().into_iter().map(|(_, group)| group);
    let ready = groups.chain([Arc::clone(&local.metadata)]);
    try_join_all(ready.map(|group| async move { group.ready(FOUND_TIMEOUT).await })).await?;
    match local
        .commit_table(PlacementTable::clone(&local.table()))
        .await?
    {
        true => Ok(()),
        false => Err(Error::Unavailable {
            reason: "could not store the new cluster's first shard placement table".to_owned(),
        }),
    }
}

fn is_secured(tables: &Tables) -> bool {
    tables.borrow().feature_level >= SECURITY_LEVEL
}
