//! `aiex drain node ID`

use crate::args::DrainNode;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::DrainNodeRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: DrainNode) -> Result<Exit, Error> {
    let DrainNode { id, off } = args;
    let request = DrainNodeRequest {
        node_id: id.clone(),
        off,
    };
    let cluster = invocation.call(async |client| {
        client.drain_node(request).await?;
        Ok(client.show_cluster(Default::default()).await)
    })?;
    if let Some(warning) = cluster
        .ok()
        .filter(|_| !off)
        .and_then(|it| it.stop_warning(&id))
    {
        invocation.output.warn(&warning);
    }
    let document = json!({"node_id": id, "draining": !off});
    invocation.output.either(&document, |_| match off {
        true => format!("{id} may lead shards again"),
        false => format!("{id} is handing over its shards; afterwards: aiex drain node {id} --off"),
    })?;
    Ok(Exit::Done)
}
