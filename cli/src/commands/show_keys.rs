//! `aiex show keys`: the versions of the cluster's key, what is sealed under each, and which keys each node has.

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{pairs, table, time};
use crate::theme::Theme;
use aiex_proto::v1::{ClusterKeyReply, KeyAge, NodeKeysInfo, ShowClusterKeyRequest};
use std::collections::BTreeSet;

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let asked = ShowClusterKeyRequest {};
    let counted = invocation.call(async |client| Ok(client.show_cluster_key(asked).await?))?;
    let document = json_replies::derived(&counted);
    invocation
        .output
        .either(&document, |theme| shown(&counted, theme))?;
    let answering = counted.nodes.iter().filter(|node| node.answers);
    let secrets: BTreeSet<_> = answering.map(|node| &node.cluster_secret).collect();
    if secrets.len() > 1 {
        invocation.output.warn(
            "the nodes have different values of cluster.secret; keep cluster.previous_secret until they agree",
        );
    }
    if let Some(notice) = awaited_nodes(&counted) {
        invocation.output.warn(&notice);
    }
    Ok(Exit::Done)
}

/// Says why a rotation does not end, if nodes are down during it.
pub(super) fn awaited_nodes(counted: &ClusterKeyReply) -> Option<String> {
    let silent = counted.nodes.iter().filter(|node| !node.answers);
    let names = Vec::from_iter(silent.map(|node| format!("n{}", node.node_id)));
    (counted.versions.len() > 1 && !names.is_empty()).then(|| {
        format!(
            "the old key is kept while a replica on {} may need it; start the node, or remove it with: aiex decommission node ID",
            names.join(" or ")
        )
    })
}

fn shown(counted: &ClusterKeyReply, theme: Theme) -> String {
    let (Some(data), Some(audit)) = (counted.data_key, counted.audit_key) else {
        return versions(counted, theme);
    };
    let mut rows = vec![("data key", aged(data)), ("audit key", aged(audit))];
    if counted.versions.len() > 1 {
        rows.push((
            "audit records to re-encrypt",
            counted.records_left.to_string(),
        ));
    }
    [
        versions(counted, theme),
        pairs(&rows, theme),
        nodes(&counted.nodes, theme),
    ]
    .join("\n\n")
}

fn aged(key: KeyAge) -> String {
    match key.since_unix_ms {
        0 => format!("version {}", key.version),
        at => format!("version {}, since {}", key.version, time(at, &time_zone())),
    }
}

fn nodes(nodes: &[NodeKeysInfo], theme: Theme) -> String {
    let row = |node: &NodeKeysInfo| {
        let secret = match (node.cluster_secret.as_str(), node.previous_secret.as_str()) {
            _ if !node.answers => "the node does not answer".to_owned(),
            ("", _) => "none".to_owned(),
            (only, "") => only.to_owned(),
            (new, old) => format!("{new}, still accepts {old}"),
        };
        let version = |version: u32| match version {
            0 => "-".to_owned(),
            known => known.to_string(),
        };
        [
            node.node_id.to_string(),
            version(node.data_key),
            version(node.audit_key),
            secret,
        ]
    };
    let rows: Vec<_> = nodes.iter().map(row).collect();
    table(
        ["NODE", "DATA KEY", "AUDIT KEY", "CLUSTER SECRET"],
        &rows,
        "no node",
        theme,
    )
}

fn versions(counted: &ClusterKeyReply, theme: Theme) -> String {
    let (zone, newest) = (time_zone(), counted.versions.last());
    let rows: Vec<[String; 6]> = counted
        .versions
        .iter()
        .map(|version| {
            let created = match version.created_unix_ms {
                0 => "at cluster creation".to_owned(),
                at => time(at, &zone),
            };
            let state = match newest {
                Some(newest) if newest.version == version.version => "in use",
                _ => "being replaced",
            };
            [
                version.version.to_string(),
                version.id.clone(),
                created,
                version.sessions.to_string(),
                version.keys.to_string(),
                state.to_owned(),
            ]
        })
        .collect();
    let headings = ["VERSION", "ID", "CREATED", "SESSIONS", "KEYS", "STATE"];
    table(headings, &rows, "no key", theme)
}
