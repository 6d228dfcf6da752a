//! `aiex show audit`

use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::table::pairs;
use aiex_audit::TreeHead;
use aiex_proto::v1::ShowAuditRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, only_keys: bool) -> Result<Exit, Error> {
    let shown =
        invocation.call(async |client| Ok(client.show_audit(ShowAuditRequest {}).await?))?;
    super::export_audit::warn_of_absent_nodes(invocation, &shown);
    let records: u64 = shown
        .checkpoints
        .iter()
        .filter_map(|note| Some(TreeHead::parse(note)?.size))
        .sum();
    let holds: Vec<_> = shown
        .holds
        .iter()
        .map(|hold| json!({"name": hold.name, "session_id": hold.session_id}))
        .collect();
    let document = json!({"records": records, "checkpoints": shown.checkpoints, "keys": shown.verifier_keys, "replaced_keys": shown.replaced_keys, "absent_nodes": shown.absent_nodes, "holds": holds});
    invocation.output.either(&document, |theme| {
        if only_keys {
            return printable(&super::export_audit::key_file(&shown)).into_owned();
        }
        let mut rows = vec![(
            "records",
            format!("{records} in {} logs", shown.checkpoints.len()),
        )];
        rows.extend(shown.verifier_keys.iter().map(|key| ("key", key.clone())));
        rows.extend(
            shown
                .holds
                .iter()
                .map(|hold| match hold.session_id.as_str() {
                    "" => ("hold", format!("{}, on every session", hold.name)),
                    session => ("hold", format!("{}, on {session}", hold.name)),
                }),
        );
        pairs(&rows, theme)
    })?;
    Ok(Exit::Done)
}
