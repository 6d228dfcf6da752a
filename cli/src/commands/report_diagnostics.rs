//! `aiex report diagnostics [FILE]`

use super::{json_replies, new_file, version};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::{Output, printable};
use aiex_client::Client;
use aiex_proto::v1::{InspectNodeRequest, ListShardsRequest, ShowClusterRequest};
use serde_json::{Value, json};
use std::path::PathBuf;

pub(super) fn run(invocation: &Invocation, file: Option<PathBuf>) -> Result<Exit, Error> {
    let named = || format!("aiex-diagnostics-{}.json", new_file::timestamp()).into();
    let path = invocation.environment.cwd.join(file.unwrap_or_else(named));
    let size_bytes = new_file::write(&path, |write| {
        let report = invocation.call(async |client| collect(&client, &invocation.output).await)?;
        write(format!("{report:#}\n").as_bytes())
    })?;
    let document = json!({"file": path.to_string_lossy(), "size_bytes": size_bytes});
    invocation
        .output
        .either(&document, |_| path.display().to_string())?;
    invocation.output.note(
        "it contains your node addresses and model names, but no code, conversations, users or secrets",
    );
    Ok(Exit::Done)
}

/// A node that does not answer is a finding, and no reason to stop.
async fn collect(client: &Client, output: &Output) -> Result<Value, Error> {
    let cluster = client.show_cluster(ShowClusterRequest {}).await?;
    let shards = client.list_shards(ListShardsRequest {}).await?.shards;
    let mut nodes = Vec::new();
    for id in cluster.nodes.iter().map(|node| &node.node_id) {
        output.progress(&printable(&format!("asking {id}")));
        let request = InspectNodeRequest {
            node_id: id.clone(),
            cpu_seconds: 0,
        };
        nodes.push(match client.inspect_node(request).await {
            Ok(node) => {
                let mut document = json_replies::inspection(&node);
                let is_figure = |line: &&str| !line.is_empty() && !line.starts_with('#');
                document["metrics"] = node.metrics.lines().filter(is_figure).collect();
                document
            }
            Err(error) => {
                output.warn(&printable(&format!("skipped {id}: {}", error.message)));
                json!({"node_id": id, "error": error.code.as_str()})
            }
        });
    }
    Ok(json!({
        "taken": jiff::Timestamp::now().to_string(), "client": version::document(), "nodes": nodes,
        "cluster": json_replies::derived(&cluster), "shards": shards.iter().map(json_replies::derived).collect::<Value>(),
    }))
}
