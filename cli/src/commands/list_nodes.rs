//! `aiex list nodes`

use super::json_replies;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{duration, table};
use crate::theme::Theme;
use aiex_proto::v1::{ListNodesRequest, NodeStatus};
use serde_json::json;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let nodes = invocation
        .call(async |client| Ok(client.list_nodes(ListNodesRequest {}).await?))?
        .nodes;
    let document = json!({"nodes": nodes.iter().map(json_replies::derived).collect::<Vec<_>>()});
    invocation
        .output
        .either(&document, |theme| node_table(&nodes, theme))?;
    Ok(Exit::Done)
}

/// The nodes, one per line.
pub(super) fn node_table(nodes: &[NodeStatus], theme: Theme) -> String {
    let rows: Vec<[String; 9]> = nodes
        .iter()
        .map(|node| {
            [
                node.node_id.clone(),
                node.state.clone(),
                node.client_address.clone(),
                node.zone.clone(),
                node.shards_led.to_string(),
                node.shards_total.to_string(),
                node.lag.to_string(),
                uptime(node),
                node.version.clone(),
            ]
        })
        .collect();
    table(
        [
            "NODE", "STATE", "ADDRESS", "ZONE", "LEADS", "HOLDS", "LAG", "UP", "VERSION",
        ],
        &rows,
        "no nodes",
        theme,
    )
}

/// How long a node has been up; a node that did not answer cannot say.
pub(super) fn uptime(node: &NodeStatus) -> String {
    match node.uptime_ms {
        0 => "?".to_owned(),
        ms => duration(ms),
    }
}
