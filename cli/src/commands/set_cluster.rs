//! `aiex set cluster --moves on|off --feature-level N --replicas 3|5`

use crate::args::{SetCluster, Switch};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::v1::SetClusterRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: SetCluster) -> Result<Exit, Error> {
    let paused = args.moves.map(|moves| moves == Switch::Off);
    let feature_level = args.feature_level;
    let request = SetClusterRequest {
        paused,
        feature_level,
        replicas: args.replicas,
    };
    let reply = invocation.call(async |client| Ok(client.set_cluster(request).await?))?;
    if args.replicas.is_some_and(|count| count != reply.replicas) {
        return Err(Error::refused(
            aiex_proto::code::ErrorCode::Conflict,
            "this node is older than 0.5.0, and cannot change the number of replicas",
            "upgrade every node; see docs/upgrading.md",
        ));
    }
    let document =
        json!({"paused": paused, "feature_level": feature_level, "replicas": args.replicas});
    invocation.output.either(&document, |_| {
        let level = feature_level.map(|level| format!("the cluster runs at feature level {level}"));
        let moves = paused.map(|paused| match paused {
            true => "data moves between nodes are paused; resume with: aiex set cluster --moves on",
            false => "data moves between nodes are resumed",
        });
        let replicas = args.replicas.map(|count| {
            format!(
                "each shard gets {count} replicas, as far as there are nodes; \
                 follow it with: aiex show cluster"
            )
        });
        let said = [level, replicas, moves.map(str::to_owned)];
        said.into_iter().flatten().collect::<Vec<_>>().join("\n")
    })?;
    Ok(Exit::Done)
}
