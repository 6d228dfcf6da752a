//! `aiex decommission node ID`

use super::drain_node::cluster_and_id;
use crate::args::DecommissionNode;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::Output;
use aiex_client::Client;
use aiex_proto::v1::{DecommissionNodeRequest, ShowNodeRequest};
use serde_json::json;
use std::time::Duration;
use tokio::time::Instant;

/// How often the node is looked at while its data moves.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How often the other nodes are, which takes a second when one is down.
const OBSTACLE_EVERY: Duration = Duration::from_secs(5);
/// How long the cluster may stay silent before the wait is given up; the node goes on leaving.
const SILENCE_MAX: Duration = Duration::from_secs(60);

pub(super) fn run(invocation: &Invocation, args: DecommissionNode) -> Result<Exit, Error> {
    let DecommissionNode { id, wait } = args;
    let request = DecommissionNodeRequest {
        node_id: id.clone(),
    };
    invocation.call(async |client| {
        client.decommission_node(request).await?;
        let seen = cluster_and_id(&client, &id).await;
        if let Some((cluster, node_id)) = &seen
            && let Some(warning) = cluster.removal_warning(node_id)
        {
            invocation.output.warn(&warning);
        }
        let node_id = seen.map_or_else(|| id.clone(), |(_, node_id)| node_id);
        match wait {
            true => gone(&client, &node_id, &invocation.output).await,
            false => Ok(()),
        }
    })?;
    let state = if wait { "gone" } else { "leaving" };
    let document = json!({"node_id": id, "state": state});
    invocation.output.either(&document, |_| match wait {
        true => format!("{id} has left the cluster; its process ends by itself"),
        false => format!(
            "{id} is leaving the cluster; keep it running until 'aiex show node {id}' shows the state 'gone'"
        ),
    })?;
    if wait {
        invocation.output.note(&format!(
            "the data directory of {id} still holds encrypted data and the master key; delete it once the process has ended"
        ));
    }
    Ok(Exit::Done)
}

/// Waits until the node holds nothing and its id has ended.
async fn gone(client: &Client, id: &str, output: &Output) -> Result<(), Error> {
    let mut heard = Instant::now();
    let mut looked_for_obstacle = Instant::now();
    let mut obstacle = None;
    loop {
        let request = ShowNodeRequest {
            node_id: id.to_owned(),
        };
        match client.show_node(request).await {
            Ok(node) if node.state == "gone" => return Ok(()),
            Ok(node) => {
                heard = Instant::now();
                output.progress(&format!("{id} still has {} shards", node.shards_total));
            }
            Err(error) if error.retryable && heard.elapsed() < SILENCE_MAX => {
                output.progress(&error.message);
            }
            Err(error) => return Err(error.into()),
        }
        if looked_for_obstacle.elapsed() >= OBSTACLE_EVERY
            && let Ok(cluster) = client.show_cluster(Default::default()).await
        {
            looked_for_obstacle = Instant::now();
            let told = std::mem::replace(&mut obstacle, cluster.removal_obstacle(id));
            if let Some(new) = obstacle.as_ref().filter(|_| obstacle != told) {
                output.warn(new);
            }
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}
