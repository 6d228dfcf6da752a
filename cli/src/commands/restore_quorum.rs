//! `aiex restore quorum --lost ID,ID`

use crate::approval::confirm;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{RestoreQuorumRequest, SurvivingReplica};
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde_json::json;

const RISK: &str = "Acknowledged writes that only the lost nodes had are gone: new sessions, events and audit records.";
const COMPARE: &str = "A backup from after a replica's last write has more of that shard; see docs/runbooks/lost-quorum.md.";

pub(super) fn run(invocation: &Invocation, lost: &[String], yes: bool) -> Result<Exit, Error> {
    let call = |confirmed| {
        let request = RestoreQuorumRequest {
            lost_nodes: lost.to_vec(),
            confirmed,
        };
        invocation.call(async |client| Ok(client.restore_quorum(request).await?))
    };
    let (output, zone) = (&invocation.output, time_zone());
    let names = printable(&lost.join(", ")).into_owned();

    if !yes {
        let preview = format!(
            "{names} will be removed from the cluster permanently.\n\n{}\n{RISK}\n{COMPARE}",
            describe_all(&call(false)?.survivors, &zone)
        );
        if !confirm(invocation, crate::approval::LIMIT_QUESTION, &preview)? {
            if matches!(invocation.person, crate::person::Person::Nobody) {
                output.note(&preview);
            }
            return Err(Error::refused(
                ErrorCode::ApprovalDenied,
                "nothing was changed",
                "this cannot be undone; confirm with --yes",
            ));
        }
    }

    let reply = call(true)?;
    let document =
        json!({"removed": lost, "survivors": reply.survivors, "erasing": reply.is_erasing});
    output.either(&document, |_| {
        format!(
            "Removed {names}.\n\n{}\n{RISK}\nThe next steps are in docs/runbooks/lost-quorum.md.",
            describe_all(&reply.survivors, &zone)
        )
    })?;
    if reply.is_erasing {
        output.warn("some erased sessions may still be readable; the nodes go on erasing them, and `aiex show cluster` reports it if they fail");
    }
    Ok(Exit::Done)
}

fn describe_all(survivors: &[SurvivingReplica], zone: &TimeZone) -> String {
    survivors
        .iter()
        .map(|survivor| describe(survivor, zone))
        .collect()
}

fn describe(survivor: &SurvivingReplica, zone: &TimeZone) -> String {
    let (shard, node) = (survivor.shard, printable(&survivor.node_id));
    let Some(sessions) = survivor.sessions else {
        return format!(
            "Shard {shard} continues from its replica on {node}, whose log ends at entry {}.\n  \
             A node runs a release before 0.6.0, so the time of that entry is unknown, and its keys were not checked.\n  \
             Repeat recent erasures afterwards.\n",
            survivor.last_log_index
        );
    };

    let time = |unix_ms: Option<i64>| {
        let time = Timestamp::from_millisecond(unix_ms?)
            .ok()?
            .to_zoned(zone.clone());
        Some(time.strftime("%Y-%m-%d %H:%M:%S %Z").to_string())
    };
    let from = time(survivor.last_write_unix_ms).map_or_else(
        || "an unknown time".to_owned(),
        |last_write| format!("{last_write} (its last write)"),
    );
    let until = time(survivor.blocked_since_unix_ms).unwrap_or_else(|| "now".to_owned());

    let mut text = format!(
        "Shard {shard} continues from its replica on {node}, with {}.\n  Lost: any writes between {from} and {until}.\n",
        count_of_sessions(sessions)
    );
    if let Some(erased @ 1..) = survivor.erased_sessions {
        text += &format!(
            "  Erased again: {} whose erasure the replica missed.\n",
            count_of_sessions(erased)
        );
    }
    text
}

fn count_of_sessions(count: u64) -> String {
    match count {
        1 => "1 session".to_owned(),
        _ => format!("{count} sessions"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_loss_is_told_with_times_or_called_unknown() {
        let of_older_node = SurvivingReplica {
            shard: 3,
            node_id: "n2".to_owned(),
            last_log_index: 21,
            ..SurvivingReplica::default()
        };
        let known = SurvivingReplica {
            last_write_unix_ms: Some(1_800_000_000_000),
            blocked_since_unix_ms: Some(1_800_000_090_000),
            sessions: Some(12),
            erased_sessions: Some(1),
            ..of_older_node.clone()
        };

        assert_eq!(
            describe(&known, &TimeZone::UTC),
            "Shard 3 continues from its replica on n2, with 12 sessions.\n  \
             Lost: any writes between 2027-01-15 08:00:00 UTC (its last write) and 2027-01-15 08:01:30 UTC.\n  \
             Erased again: 1 session whose erasure the replica missed.\n"
        );
        assert!(describe(&of_older_node, &TimeZone::UTC).contains("time of that entry is unknown"));
    }
}
