//! `aiex show keys`: the versions of the cluster's key, and what is sealed under each.

use super::json_replies;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{table, time};
use crate::theme::Theme;
use aiex_proto::v1::{ClusterKeyReply, ShowClusterKeyRequest};

pub(super) fn run(invocation: &Invocation) -> Result<Exit, Error> {
    let asked = ShowClusterKeyRequest {};
    let counted = invocation.call(async |client| Ok(client.show_cluster_key(asked).await?))?;
    let document = json_replies::cluster_key(&counted);
    invocation
        .output
        .either(&document, |theme| shown(&counted, theme))?;
    Ok(Exit::Done)
}

fn shown(counted: &ClusterKeyReply, theme: Theme) -> String {
    let (zone, newest) = (time_zone(), counted.versions.last());
    let rows: Vec<[String; 6]> = counted
        .versions
        .iter()
        .map(|version| {
            let created = match version.created_unix_ms {
                0 => "with the cluster".to_owned(),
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
