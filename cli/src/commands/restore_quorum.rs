//! `aiex restore quorum --lost ID,ID`

use crate::approval::confirm;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{RestoreQuorumRequest, SurvivingReplica};
use serde_json::json;

const RISK: &str = "Acknowledged writes that only the lost nodes had are gone: events, audit records and erasures.\n\
That is usually the last moments before the failure, and more if the survivor was down or behind.";

pub(super) fn run(invocation: &Invocation, lost: &[String], yes: bool) -> Result<Exit, Error> {
    let call = |confirmed| {
        let request = RestoreQuorumRequest {
            lost_nodes: lost.to_vec(),
            confirmed,
        };
        invocation.call(async |client| Ok(client.restore_quorum(request).await?.survivors))
    };
    let names = printable(&lost.join(", ")).into_owned();
    if !yes {
        let preview = format!(
            "{names} will be removed from the cluster permanently.\n{}{RISK}",
            lines(&call(false)?)
        );
        if !confirm(invocation, crate::approval::LIMIT_QUESTION, &preview)? {
            if matches!(invocation.person, crate::person::Person::Nobody) {
                invocation.output.note(&preview);
            }
            return Err(Error::refused(
                ErrorCode::ApprovalDenied,
                "nothing was changed",
                "this cannot be undone; confirm with --yes",
            ));
        }
    }
    let survivors = call(true)?;
    invocation
        .output
        .either(&json!({"removed": lost, "survivors": survivors}), |_| {
            format!(
                "Removed {names}.\n{}{RISK}\nThe next steps are in docs/runbooks/lost-quorum.md.",
                lines(&survivors)
            )
        })?;
    Ok(Exit::Done)
}

fn lines(survivors: &[SurvivingReplica]) -> String {
    let line = |survivor: &SurvivingReplica| {
        format!(
            "Shard {} continues from its replica on {}, whose log ends at entry {}.\n",
            survivor.shard,
            printable(&survivor.node_id),
            survivor.last_log_index
        )
    };
    survivors.iter().map(line).collect()
}
