//! `aiex show node [ID]`

use super::json_replies;
use super::list_nodes::uptime;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{bytes, pairs};
use aiex_proto::v1::ShowNodeRequest;

pub(super) fn run(invocation: &Invocation, id: Option<String>) -> Result<Exit, Error> {
    let request = ShowNodeRequest {
        node_id: id.unwrap_or_default(),
    };
    let node = invocation.call(async |client| Ok(client.show_node(request).await?))?;
    invocation
        .output
        .either(&json_replies::derived(&node), |theme| {
            let mut rows = vec![
                ("node", node.node_id.clone()),
                ("cluster", node.cluster_id.clone()),
                ("state", node.state.clone()),
                ("version", node.version.clone()),
                ("address", node.client_address.clone()),
            ];
            for (name, value) in [("peers", &node.peer_address), ("zone", &node.zone)] {
                if !value.is_empty() {
                    rows.push((name, value.clone()));
                }
            }
            let (led, held) = (node.shards_led, node.shards_total);
            rows.push(("up", uptime(&node)));
            rows.push(("shards", format!("leads {led} of the {held} that it hosts")));
            rows.push(("lag", format!("{} entries", node.lag)));
            if node.rss_bytes > 0 {
                rows.push(("memory", bytes(node.rss_bytes)));
            }
            pairs(&rows, theme)
        })?;
    Ok(Exit::Done)
}
