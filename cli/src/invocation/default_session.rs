//! Which session a command means when none is named: the last one of this directory, else the newest of its project.

use crate::environment::time_zone;
use crate::error::Error;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::table::time;
use crate::project::Project;
use crate::session_history;
use aiex_client::Client;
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
            "start one with: aiex ask TEXT; or name one, see: aiex list sessions --everywhere",
        ));
    };
    invocation.output.note(&printable(&format!(
        "no session was started in this directory; using the newest of {}: {} \"{}\", {}",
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
