//! `aiex list audit`

use super::incomplete::MissingShards;
use crate::args::ListAudit;
use crate::environment::{now_unix_ms, time_zone};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{table, time};
use crate::theme::Theme;
use aiex_audit::AuditRecord;
use aiex_proto::v1::ListAuditRequest;
use serde::Serialize;
use serde_json::json;

/// A record with its `LOG/INDEX`.
#[derive(Serialize)]
pub(super) struct NumberedRecord {
    pub(super) id: String,
    #[serde(flatten)]
    pub(super) record: AuditRecord,
}

pub(super) fn run(invocation: &Invocation, args: ListAudit) -> Result<Exit, Error> {
    let request = ListAuditRequest {
        user: args.user.unwrap_or_default(),
        action: args.action.unwrap_or_default(),
        session_id: invocation.named_session()?.unwrap_or_default(),
        since_unix_ms: args
            .since
            .map_or(0, |ms| now_unix_ms().saturating_sub_unsigned(ms)),
        failed: args.failed,
        limit: args.limit,
        allow_incomplete: true,
    };
    let listed = invocation.call(async |client| Ok(client.list_audit(request).await?))?;
    let records = listed.entries.into_iter().map(|entry| {
        Ok(NumberedRecord {
            record: AuditRecord::decode(entry.body())?,
            id: entry.id,
        })
    });
    let records: Vec<_> = records.collect::<Result<_, Error>>()?;
    let missing = MissingShards(&listed.missing);
    let is_partial = listed.partial || !listed.missing.is_empty();
    invocation.output.either(
        &missing.marked(json!({"records": records, "partial": is_partial})),
        |theme| shown(&records, theme),
    )?;
    if listed.partial {
        invocation.output.warn("the search timed out, so older records may be missing; for all of them: aiex export audit");
    }
    Ok(missing.tell(invocation, "list"))
}

pub(super) fn shown(records: &[NumberedRecord], theme: Theme) -> String {
    let zone = time_zone();
    let rows = records.iter().map(|NumberedRecord { id, record }| {
        let call = record
            .details
            .get("call")
            .and_then(|call| call.as_str())
            .unwrap_or_default();
        let about = [&record.resource, &record.session, call]
            .into_iter()
            .find(|text| !text.is_empty())
            .unwrap_or_default();
        [
            id,
            &time(record.at_unix_ms, &zone),
            &record.user,
            &record.action,
            &record.outcome,
            about,
        ]
        .map(str::to_owned)
    });
    table(
        ["RECORD", "TIME", "USER", "ACTION", "OUTCOME", "ABOUT"],
        &rows.collect::<Vec<_>>(),
        "no records",
        theme,
    )
}
