//! `aiex version [--check]`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::v1::ListNodesRequest;
use serde_json::{Value, json};
use std::env::consts::{ARCH, OS};

/// The version of the contract this program speaks.
const CONTRACT: &str = "aiex.v1";
const VERSION: &str = env!("CARGO_PKG_VERSION");

pub(super) fn document() -> Value {
    json!({"version": VERSION, "contract": CONTRACT, "os": OS, "arch": ARCH})
}

pub(super) fn run(invocation: &Invocation, check: bool) -> Result<Exit, Error> {
    let (mut document, mut exit) = (document(), Exit::Done);
    let mut lines = vec![format!("aiex {VERSION} ({CONTRACT}, {OS}-{ARCH})")];
    if check {
        let nodes = invocation
            .call(async |client| Ok(client.list_nodes(ListNodesRequest {}).await?))?
            .nodes;
        let versions: Vec<_> = nodes
            .iter()
            .map(|node| node.version.as_str())
            .chain([VERSION])
            .collect();
        let is_supported = work_together(&versions);
        document["supported"] = json!(is_supported);
        document["nodes"] = nodes
            .iter()
            .map(|node| json!({"node_id": node.node_id, "version": node.version}))
            .collect();
        lines.extend(nodes.iter().map(|node| {
            printable(&format!("node {} {}", node.node_id, node.version)).into_owned()
        }));
        let verdict = if is_supported {
            "these versions are compatible"
        } else {
            exit = Exit::Failed;
            "these versions are more than one release apart: upgrade the oldest"
        };
        lines.push(verdict.to_owned());
    }
    invocation.output.either(&document, |_| lines.join("\n"))?;
    Ok(exit)
}

/// Releases are tested with the one before: the same major number, and minor numbers at most one apart.
fn work_together(versions: &[&str]) -> bool {
    let release = |version: &&str| {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        Some((numbers.next()??, numbers.next()??))
    };
    let releases = versions.iter().map(release);
    match (releases.clone().min().flatten(), releases.max().flatten()) {
        (Some(oldest), Some(newest)) => oldest.0 == newest.0 && newest.1 - oldest.1 <= 1,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighbouring_releases_work_together() {
        assert!(work_together(&["0.10.0", "0.9.7", "0.10.1-rc.1"]));
        assert!(!work_together(&["0.2.0", "0.1.0", "0.3.0"]));
        assert!(!work_together(&["1.2.0", "2.2.0"]));
        assert!(!work_together(&["0.2.0", ""]));
    }
}
