//! Which session a command means when none is named: the last one of this directory that the cluster has, else the newest of its project.

use crate::environment::time_zone;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::table::time;
use crate::project::Project;
use crate::session_history;
use aiex_client::Client;
use aiex_executor::recent_sessions::RecentSessions;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::find_sessions_request::Relation;
use aiex_proto::v1::{FindSessionsRequest, SessionSummary};

/// Names of a project that a list takes at most.
const NAMES_MAX: usize = 16;

/// Asks for the open sessions of a project, with those that are stored under its earlier names.
pub(crate) fn of_project(project: &Project, limit: u32) -> FindSessionsRequest {
    let names = std::iter::once(&project.name).chain(&project.earlier_names);
    FindSessionsRequest {
        projects: names.take(NAMES_MAX).cloned().collect(),
        limit,
        ..Default::default()
    }
}

/// The session that this directory used last; in a moved or fresh one the person's newest of the project, which is told.
///
/// # Errors
/// `Usage` when the project has none; whatever kept the cluster from being asked.
pub(crate) fn last(invocation: &Invocation) -> Result<String, Error> {
    let workplace = invocation.workplace()?;
    if let Some(session_id) = remembered(invocation, &workplace)? {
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
            "start one with: aiex ask TEXT; or name one, see: aiex list sessions --everywhere",
        ));
    };
    invocation.output.note(&printable(&format!(
        "this cluster has no session from this directory; using the newest of {}: {} \"{}\", {}",
        session.project,
        session.session_id,
        session.title,
        time(session.updated_unix_ms, &time_zone()),
    )));
    Ok(session.session_id)
}

/// The session that this directory used last in this cluster. The cluster is asked only after a change of endpoint.
///
/// # Errors
/// Whatever kept the cluster from being asked.
pub(crate) fn remembered(
    invocation: &Invocation,
    workplace: &Workplace,
) -> Result<Option<String>, Error> {
    let recent = workplace.state.recent_sessions();
    if let Some(session_id) = recent.newest_here() {
        return Ok(Some(session_id));
    }
    if recent.ids().is_empty() || !invocation.has_cluster()? {
        return Ok(None);
    }
    invocation.call(async |client| Ok(among(&client, &recent).await))
}

/// The same for a caller that is connected.
pub(crate) async fn among(client: &Client, recent: &RecentSessions) -> Option<String> {
    if let Some(session_id) = recent.newest_here() {
        return Some(session_id);
    }
    for session_id in recent.ids() {
        // After any other failure the session may be here, and an older one must not take its place.
        let summary = session_history::summary(client, &session_id).await;
        if !summary.is_err_and(|error| error.code == ErrorCode::NotFound) {
            return Some(session_id);
        }
    }
    None
}

async fn newest_of_caller(
    client: &Client,
    workplace: &Workplace,
) -> Result<Option<SessionSummary>, Error> {
    let wanted = FindSessionsRequest {
        relation: Relation::Owned.into(),
        ..of_project(&workplace.project, 1)
    };
    Ok(session_history::find(client, wanted)
        .await?
        .0
        .sessions
        .pop())
}
