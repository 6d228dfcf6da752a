//! `aiex set cluster --moves on|off --feature-level N`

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
    };
    invocation.call(async |client| Ok(client.set_cluster(request).await?))?;
    let document = json!({"paused": paused, "feature_level": feature_level});
    invocation.output.either(&document, |_| {
        let level = feature_level.map(|level| format!("the cluster runs at feature level {level}"));
        let moves = paused.map(|paused| match paused {
            true => "data moves between nodes are paused; resume with: aiex set cluster --moves on",
            false => "data moves between nodes are resumed",
        });
        let said = [level, moves.map(str::to_owned)];
        said.into_iter().flatten().collect::<Vec<_>>().join("\n")
    })?;
    Ok(Exit::Done)
}
