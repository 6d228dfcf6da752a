//! `aiex share session`, `rename session`, `unarchive session`, `steer turn` and `cancel turn`: one change of a session each.

use crate::args::{SessionId, ShareSession, SharedRole};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, is_session_id};
use crate::present::team_events;
use crate::session_calls::{self, is_running, request_id};
use crate::session_history;
use aiex_contract::{Event, SessionChange, SessionRole};
use serde_json::json;

pub(super) fn share(invocation: &Invocation, args: ShareSession) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    let role = match args.role {
        SharedRole::Watch => Some(SessionRole::Watch),
        SharedRole::Approve => Some(SessionRole::Approve),
        SharedRole::Drive => Some(SessionRole::Drive),
        SharedRole::None => None,
    };
    let event = Event::SessionShared {
        with: args.with.clone(),
        role,
    };
    let told = team_events::line(&event, invocation.output.theme).unwrap_or_default();
    update(
        invocation,
        &session_id,
        &SessionChange::Share {
            with: args.with,
            role,
        },
        &told,
    )?;
    if role.is_some() {
        invocation.output.note(&format!(
            "they can join with: aiex attach session {session_id}"
        ));
    }
    Ok(Exit::Done)
}

pub(super) fn rename(invocation: &Invocation, title: &[String]) -> Result<Exit, Error> {
    let (id, title) = match title {
        [id, rest @ ..] if invocation.global.session.is_none() && is_session_id(id) => {
            (Some(id.as_str()), rest)
        }
        title => (None, title),
    };
    if title.is_empty() {
        return Err(Error::usage(
            "the new title is missing",
            "aiex rename session ID TITLE",
        ));
    }
    let (session_id, title) = (invocation.session_id(id)?, title.join(" "));
    let told = format!("renamed {session_id}");
    update(
        invocation,
        &session_id,
        &SessionChange::Rename { title },
        &told,
    )
}

pub(super) fn unarchive(invocation: &Invocation, args: &SessionId) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.id.as_deref())?;
    let told = format!("unarchived {session_id}");
    update(invocation, &session_id, &SessionChange::Unarchive, &told)
}

pub(super) fn steer(invocation: &Invocation, text: &[String]) -> Result<Exit, Error> {
    let change = SessionChange::Steer {
        request_id: request_id(),
        text: text.join(" "),
    };
    update(
        invocation,
        &invocation.session_id(None)?,
        &change,
        "the model will read it at its next step",
    )
}

pub(super) fn cancel(invocation: &Invocation) -> Result<Exit, Error> {
    let session_id = invocation.session_id(None)?;
    let summary = invocation
        .call(async |client| Ok(session_history::summary(&client, &session_id).await?))?;
    let told = if is_running(&summary) {
        "cancelled"
    } else {
        "no turn is running"
    };
    update(
        invocation,
        &session_id,
        &SessionChange::Cancel {
            turn: summary.turns,
        },
        told,
    )
}

pub(super) fn update(
    invocation: &Invocation,
    session_id: &str,
    change: &SessionChange,
    told: &str,
) -> Result<Exit, Error> {
    let head_seq =
        invocation.call(async |client| session_calls::update(&client, session_id, change).await)?;
    let document = json!({"session_id": session_id, "head_seq": head_seq});
    invocation.output.either(&document, |_| told.to_owned())?;
    Ok(Exit::Done)
}
