//! `aiex drain node ID`

use crate::args::DrainNode;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_client::Client;
use aiex_proto::v1::{ClusterStatus, DrainNodeRequest, ShowNodeRequest};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: DrainNode) -> Result<Exit, Error> {
    let DrainNode { id, off } = args;
    let request = DrainNodeRequest {
        node_id: id.clone(),
        off,
    };
    let seen = invocation.call(async |client| {
        client.drain_node(request).await?;
        Ok(cluster_and_id(&client, &id).await)
    })?;
    let mut is_only_node = false;
    if !off && let Some((cluster, node_id)) = seen {
        is_only_node = cluster.is_only_node(&node_id);
        if let Some(warning) = cluster.stop_warning(&node_id) {
            invocation.output.warn(&warning);
        }
    }
    let document = json!({"node_id": id, "draining": !off});
    invocation.output.either(&document, |_| {
        if off {
            format!("{id} may lead shards again")
        } else if is_only_node {
            format!("{id} is marked as draining; afterwards: aiex drain node {id} --off")
        } else {
            format!("{id} is handing over its shards; afterwards: aiex drain node {id} --off")
        }
    })?;
    Ok(Exit::Done)
}

/// The cluster, and its id for a node that may be named by number or host. `None` if the cluster does not say.
pub(super) async fn cluster_and_id(client: &Client, name: &str) -> Option<(ClusterStatus, String)> {
    let cluster = client.show_cluster(Default::default()).await.ok()?;
    if cluster.nodes.iter().any(|node| node.node_id == name) {
        return Some((cluster, name.to_owned()));
    }
    let request = ShowNodeRequest {
        node_id: name.to_owned(),
    };
    let node = client.show_node(request).await.ok()?;
    Some((cluster, node.node_id))
}
