//! Which session a command means when none is named: the last one of this directory, else the newest of its project.

use crate::environment::time_zone;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::table::time;
use crate::project::Project;
use aiex_client::Client;
use aiex_proto::v1::{ListSessionsRequest, SessionSummary, WhoAmIRequest};

/// Sessions that are looked at for the newest one of a person.
const NEWEST_AMONG_MAX: u32 = 1_000;

/// Lists the sessions of a project, newest first, with those that are stored under its earlier names.
pub(crate) async fn list(
    client: &Client,
    project: &Project,
    include_archived: bool,
    limit: u32,
) -> Result<Vec<SessionSummary>, Error> {
    let mut found = Vec::new();
    for name in std::iter::once(&project.name).chain(&project.earlier_names) {
        let request = ListSessionsRequest {
            include_archived,
            limit,
            project: name.clone(),
        };
        found.extend(client.list(request).await?.sessions);
    }
    found.sort_by_key(|session| std::cmp::Reverse(session.updated_unix_ms));
    found.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
    Ok(found)
}

/// The session that this directory used last; in a moved or fresh one the person's newest of the project, which is told.
///
/// # Errors
/// `Usage` when the project has none; whatever kept the cluster from being asked.
pub(crate) fn last(invocation: &Invocation) -> Result<String, Error> {
    let workplace = invocation.workplace()?;
    if let Some(session_id) = workplace.state.last_session() {
        return Ok(session_id);
    }
    let newest = if invocation.has_cluster()? {
        invocation.call(async |client| newest_of_caller(&client, &workplace).await)?
    } else {
        None
    };
    let Some(session) = newest else {
        return Err(Error::usage(
            "this project has no session yet",
            "begin one with: aiex ask TEXT; or name one, see: aiex list sessions --everywhere",
        ));
    };
    invocation.output.note(&printable(&format!(
        "no session was begun in this directory; taking the newest of {}: {} \"{}\", {}",
        session.project,
        session.session_id,
        session.title,
        time(session.updated_unix_ms, &time_zone()),
    )));
    Ok(session.session_id)
}

async fn newest_of_caller(
    client: &Client,
    workplace: &Workplace,
) -> Result<Option<SessionSummary>, Error> {
    let user = client.who_am_i(WhoAmIRequest {}).await?.user;
    let sessions = list(client, &workplace.project, false, NEWEST_AMONG_MAX).await?;
    Ok(sessions.into_iter().find(|session| session.owner == user))
}
