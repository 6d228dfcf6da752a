//! What is served as a file: a session's export, one whole event, usage as CSV.

use super::event_window::recorded;
use super::{changes, spend, usage};
use crate::heavy_work::{heavy, heavy_read};
use crate::problem::{Fetched, PageError};
use crate::routes::PageUrl;
use crate::viewer::Viewer;
use aiex_contract::{Event, text_of};
use aiex_proto::v1;
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use futures_util::TryStreamExt as _;

/// `None` for the address of a page.
pub(crate) async fn serve(viewer: &Viewer, url: &PageUrl) -> Option<Fetched<Response>> {
    let (name, media_type, body) = match url.segments()[..] {
        ["sessions", id, "export"] => {
            let chunks = viewer
                .export(v1::ExportSessionRequest {
                    session_id: id.to_owned(),
                })
                .await;
            (
                "session.ndjson",
                "application/x-ndjson",
                chunks.map(|it| Body::from_stream(it.map_ok(|chunk| chunk.data))),
            )
        }
        ["sessions", id, "events", seq] => (
            "event.txt",
            "text/plain",
            event(viewer, id, seq).await.map(Body::from),
        ),
        ["usage", "csv"] => (
            "usage.csv",
            "text/csv",
            spend::read(viewer)
                .await
                .map(|it| csv(&usage::in_period(&it, url).rows).into()),
        ),
        _ => return None,
    };
    let headers = [
        ("content-type", format!("{media_type}; charset=utf-8")),
        (
            "content-disposition",
            format!("attachment; filename={name}"),
        ),
    ];
    Some(body.map(|body| (headers, body).into_response()))
}

async fn event(viewer: &Viewer, id: &str, seq: &str) -> Fetched<String> {
    let until_seq = seq.parse().map_err(|_| PageError::not_found())?;
    let wanted = v1::ReadEventsRequest {
        session_id: id.to_owned(),
        after_seq: 0,
        until_seq,
        last: Some(1),
    };
    let mut reply = heavy_read(viewer.read_events(wanted)).await?;
    Ok(
        match reply
            .events
            .pop()
            .and_then(recorded)
            .ok_or_else(PageError::not_found)?
            .event
        {
            Event::ToolCallFinished {
                output, changes, ..
            } => {
                heavy(|| {
                    changes.iter().fold(output.shown(), |text, it| {
                        text + "\n\n" + &it.path + "\n" + &changes::hunks(it)
                    })
                })
                .await
            }
            Event::ModelReplied { content, .. } => text_of(&content),
            Event::TurnStarted { task, .. } => task.asked(),
            other => format!("{:#}", serde_json::json!(other)),
        },
    )
}

fn csv(rows: &[v1::UsageRow]) -> String {
    let mut text = "\u{feff}day_utc,user,team,model,target,calls,input_tokens,cached_tokens,output_tokens,usd,estimated_usd\r\n".to_owned();
    for it in rows {
        let names = [&it.day, &it.user, &it.team, &it.model, &it.target].map(|it| cell(it));
        let counts = [
            it.calls,
            it.input_tokens,
            it.cached_tokens,
            it.output_tokens,
        ]
        .map(|it| it.to_string());
        let money = [it.micro_usd, it.uncertain_micro_usd]
            .map(|it| format!("{}.{:06}", it / 1_000_000, it % 1_000_000));
        text += &([&names[..], &counts, &money].concat().join(",") + "\r\n");
    }
    text
}

/// A spreadsheet must not take a name for a formula.
fn cell(text: &str) -> String {
    let guard = if text.trim_start().starts_with(['=', '+', '-', '@']) {
        "'"
    } else {
        ""
    };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_name_is_never_a_formula() {
        assert_eq!(
            ["a,b", "=X(\"y\")"].map(super::cell),
            ["\"a,b\"", "\"'=X(\"\"y\"\")\""]
        );
    }
}
