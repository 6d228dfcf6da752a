//! `aiex list sessions`

use super::incomplete::MissingShards;
use super::json_replies;
use crate::args::ListSessions;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::invocation::default_session;
use crate::output::printable;
use crate::present::table::{table, time};
use crate::project::Project;
use crate::session_history;
use aiex_proto::v1::FindSessionsRequest;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &ListSessions) -> Result<Exit, Error> {
    let project = match args.everywhere {
        true => None,
        false => Some(Project::find(&invocation.environment)?),
    };
    let of_project = project
        .as_ref()
        .map(|it| default_session::of_project(it, args.limit));
    let wanted = FindSessionsRequest {
        words: args.search.clone(),
        include_archived: args.archived,
        limit: args.limit,
        allow_incomplete: true,
        by_cost: args.by_cost,
        cost_day: args.day.clone().unwrap_or_default(),
        cursor: args.after.clone().unwrap_or_default(),
        ..of_project.unwrap_or_default()
    };
    let (page, is_complete) =
        invocation.call(async |client| session_history::find(&client, wanted).await)?;
    let sessions = page.sessions;
    let mut document =
        json!({"sessions": sessions.iter().map(json_replies::derived).collect::<Vec<_>>()});
    if !page.next_cursor.is_empty() {
        document["next_cursor"] = page.next_cursor.clone().into();
    }
    let missing = MissingShards(&page.missing);
    invocation
        .output
        .either(&missing.marked(document), |theme| {
            if args.by_cost || args.day.is_some() {
                return costs(&sessions, args.day.as_ref(), theme);
            }

            let empty = match &project {
                _ if !page.missing.is_empty() => "no sessions on the available shards".to_owned(),
                _ if !args.search.is_empty() => "no session matches these words".to_owned(),
                Some(project) => format!("no sessions of {}", project.name),
                None => "no sessions".to_owned(),
            };
            table(
                ["SESSION", "STATE", "TURNS", "CHANGED", "TITLE"],
                &rows(&sessions),
                &empty,
                theme,
            )
        })?;
    if !page.next_cursor.is_empty() {
        let cursor = page.next_cursor;
        invocation.output.note(&printable(&format!(
            "there are more; for the next page add: --after {cursor}"
        )));
    } else if !is_complete {
        invocation.output.note("there may be more: nodes older than 0.3.0 have no paging and search only their newest 1,000 sessions");
    }
    Ok(missing.tell(invocation, "list"))
}

fn rows(sessions: &[aiex_proto::v1::SessionSummary]) -> Vec<[String; 5]> {
    let zone = time_zone();
    sessions
        .iter()
        .map(|session| {
            [
                session.session_id.clone(),
                session.shown_state().to_owned(),
                session.turns.to_string(),
                time(session.updated_unix_ms, &zone),
                match session.preview.as_str() {
                    last if last.is_empty() || last == session.title => session.title.clone(),
                    last => format!("{} · {last}", session.title),
                },
            ]
        })
        .collect()
}

fn costs(
    sessions: &[aiex_proto::v1::SessionSummary],
    day: Option<&String>,
    theme: crate::theme::Theme,
) -> String {
    let rows = sessions.iter().map(|session| {
        let cost = session
            .cost
            .as_ref()
            .and_then(|it| day.map_or(Some(&it.micro_usd), |day| it.days.get(day)));
        [
            session.session_id.clone(),
            crate::cost::amount(cost.copied()),
            session.owner.clone(),
            session.title.clone(),
        ]
    });
    table(
        ["SESSION", "COST", "OWNER", "TITLE"],
        &Vec::from_iter(rows),
        "no session has a recorded cost",
        theme,
    )
}
