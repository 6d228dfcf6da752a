//! `aiex list shards`

use super::json_replies;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::table;
use aiex_proto::v1::{ListShardsRequest, ShardStatus};
use serde_json::json;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let shards = invocation
        .call(async |client| Ok(client.list_shards(ListShardsRequest {}).await?))?
        .shards;
    let document = json!({"shards": shards.iter().map(json_replies::derived).collect::<Vec<_>>()});
    invocation.output.either(&document, |theme| {
        let rows: Vec<[String; 7]> = shards.iter().map(row).collect();
        table(
            [
                "SHARD", "LEADER", "REPLICAS", "LAG", "LOG", "TERM", "REMARKS",
            ],
            &rows,
            "no shards",
            theme,
        )
    })?;
    Ok(Exit::Done)
}

fn row(shard: &ShardStatus) -> [String; 7] {
    let leader = match shard.leader_node.as_str() {
        "" => "-",
        leader => leader,
    };
    [
        shard.shard.to_string(),
        leader.to_owned(),
        shard.replicas.join(","),
        shard.lag.to_string(),
        shard.last_log_index.to_string(),
        shard.term.to_string(),
        remarks(shard),
    ]
}

/// What is not as it should be, in the words of a person.
fn remarks(shard: &ShardStatus) -> String {
    let mut remarks = Vec::new();
    if shard.leader_node.is_empty() {
        remarks.push("no leader".to_owned());
    }
    if shard.under_replicated {
        remarks.push("under-replicated".to_owned());
    }
    let (from, to) = (shard.moving_from.join(","), shard.moving_to.join(","));
    match (from.is_empty(), to.is_empty()) {
        (true, true) => {}
        (true, false) => remarks.push(format!("copying to {to}")),
        (false, true) => remarks.push(format!("leaving {from}")),
        (false, false) => remarks.push(format!("moving {from} -> {to}")),
    }
    remarks.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_say_what_is_not_as_it_should_be() {
        let nodes = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let mut shard = ShardStatus {
            leader_node: "n1".to_owned(),
            wanted: nodes(&["n1", "n2", "n3"]),
            ..ShardStatus::default()
        };
        assert_eq!(remarks(&shard), "");
        shard.moving_to = nodes(&["n4"]);
        assert_eq!(remarks(&shard), "copying to n4");
        shard.moving_from = nodes(&["n2"]);
        assert_eq!(remarks(&shard), "moving n2 -> n4");
        shard.moving_to.clear();
        shard.leader_node.clear();
        shard.under_replicated = true;
        assert_eq!(remarks(&shard), "no leader, under-replicated, leaving n2");
    }
}
