//! `aiex list sessions`

use super::json_replies;
use crate::args::ListSessions;
use crate::default_session;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::table::{table, time};
use crate::project::Project;
use aiex_proto::v1::ListSessionsRequest;
use serde_json::json;

/// The newest sessions that a search looks at.
const SEARCHED_MAX: u32 = 1_000;

pub(super) fn run(invocation: &Invocation, args: &ListSessions) -> Result<Exit, Error> {
    let project = match args.everywhere {
        true => None,
        false => Some(Project::find(&invocation.environment)?),
    };
    let limit = if args.search.is_empty() {
        args.limit
    } else {
        SEARCHED_MAX
    };
    let mut sessions = invocation.call(async |client| match &project {
        Some(project) => default_session::list(&client, project, args.archived, limit).await,
        None => {
            let request = ListSessionsRequest {
                include_archived: args.archived,
                limit,
                project: String::new(),
            };
            Ok(client.list(request).await?.sessions)
        }
    })?;
    sessions.retain(|it| {
        let text =
            format!("{} {} {} {}", it.title, it.preview, it.owner, it.project).to_lowercase();
        args.search
            .iter()
            .all(|word| text.contains(&word.to_lowercase()))
    });
    sessions.truncate(args.limit as usize);
    let document =
        json!({"sessions": sessions.iter().map(json_replies::session).collect::<Vec<_>>()});
    invocation.output.either(&document, |theme| {
        let zone = time_zone();
        let rows: Vec<[String; 5]> = sessions
            .iter()
            .map(|session| {
                [
                    session.session_id.clone(),
                    session.state.clone(),
                    session.turns.to_string(),
                    time(session.updated_unix_ms, &zone),
                    match session.preview.as_str() {
                        last if last.is_empty() || last == session.title => session.title.clone(),
                        last => format!("{} · {last}", session.title),
                    },
                ]
            })
            .collect();
        let empty = match &project {
            _ if !args.search.is_empty() => "no session has these words".to_owned(),
            Some(project) => format!("no sessions of {}", project.name),
            None => "no sessions".to_owned(),
        };
        table(
            ["SESSION", "STATE", "TURNS", "CHANGED", "TITLE"],
            &rows,
            &empty,
            theme,
        )
    })?;
    Ok(Exit::Done)
}
