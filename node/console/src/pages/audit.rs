//! The search of the audit log. Not live: each search is recorded itself.

use super::ConsolePage;
use crate::html::format::{now_ms, utc};
use crate::html::widgets::{cells, field, heading, select, table};
use crate::problem::Fetched;
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_audit::AuditRecord;
use aiex_display::one_line;
use aiex_proto::v1;
use maud::{Markup, html};

const RECORDS: u32 = 100;

pub(super) async fn page(viewer: &Viewer, url: &PageUrl) -> Fetched<ConsolePage> {
    let [user, action, session_id] = ["person", "what", "session"].map(|it| url.get(it).to_owned());
    let since_unix_ms = now_ms() - i64::from(url.number::<u16>("days").max(1)) * 86_400_000;
    let found = viewer
        .list_audit(v1::ListAuditRequest {
            user,
            action,
            session_id,
            since_unix_ms,
            failed: url.get("outcome") == "failed",
            limit: RECORDS,
            allow_incomplete: true,
        })
        .await?;
    viewer.note_missing(&found.missing);
    let rows = found.entries.iter().rev().map(row);
    let title = if viewer.may_for_all("audit.read") {
        "Audit log"
    } else {
        "Your audit records"
    };
    let body = html! {
        (heading(title, ""))
        form.filters {
            (field(url, "Person", "person", "text"))
            (field(url, "Action, or its first word", "what", "text"))
            (field(url, "Session id", "session", "text"))
            (select(url, "Outcome", "outcome", &[("", "Any"), ("failed", "Denied or failed")]))
            (select(url, "Period", "days", &[("", "24 hours"), ("7", "7 days"), ("30", "30 days"), ("400", "400 days")]))
            button type="submit" { "Search" }
        }
        @if found.partial { p.notice { "The search timed out before it reached the oldest record. Choose a shorter period." } }
        div.card { (table("Records", ["Time (UTC)", "Person", "Action", "Outcome", "About?"], rows, "No record that was searched matches. Remove a filter.")) }
        @if found.entries.len() >= RECORDS as usize { p.faint { "These are the newest " (RECORDS) ". For more, run " code { "aiex list audit" } "." } }
    };
    Ok(ConsolePage::new(title, body))
}

fn row(entry: &v1::AuditEntry) -> [Markup; 5] {
    let Some(it) = entry
        .body
        .as_ref()
        .and_then(|it| AuditRecord::decode(it).ok())
    else {
        return cells!["", "", "erased or expired", "", entry.id];
    };
    let call = it
        .details
        .get("call")
        .and_then(|it| it.as_str())
        .unwrap_or_default();
    let about = html! { code { (one_line(&[&it.resource, &it.session, call].join(" "))) } " " small { (it.address) " · record " (entry.id) } };
    cells![
        utc(it.at_unix_ms).strftime("%-d %b %H:%M:%S"),
        one_line(&it.user),
        it.action,
        it.outcome,
        about
    ]
}
