//! `aiex erase session`, and the legal holds that prevent it: `aiex create hold`, `aiex remove hold`.

use crate::approval::confirm;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::session_history;
use aiex_client::Client;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{EraseSessionRequest, FindSessionsRequest, Hold, SetHoldRequest};
use serde_json::json;
use std::collections::BTreeMap;

pub(super) fn erase(
    invocation: &Invocation,
    id: &str,
    reason: String,
    yes: bool,
) -> Result<Exit, Error> {
    let id = invocation.session_id(Some(id))?;
    // who may erase need not be allowed to read; the erasure says what else is wrong
    let forks = invocation.call(async |client| Ok(forks_of(&client, &id).await.ok().flatten()))?;
    let kept = match forks.as_deref() {
        None => "\nit may have forks: not all sessions could be listed".to_owned(),
        Some([]) => String::new(),
        Some(forks) => format!(
            "\nthese forks and rewinds keep their copy of the earlier conversation:\n  {}",
            forks.join("\n  ")
        ),
    };
    let preview = format!("Session {id} will be permanently unreadable.{kept}");
    if !yes && !confirm(invocation, "erase", &preview)? {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was erased",
            "an erasure cannot be undone; confirm with --yes",
        ));
    }
    let request = EraseSessionRequest {
        session_id: id.clone(),
        reason,
    };
    if forks.as_ref().is_some_and(|forks| !forks.is_empty()) {
        invocation.output.note(
            "copying the shared history into this session's forks first; if this is interrupted, run the command again",
        );
    }
    invocation.call(async |client| Ok(client.erase_session(request).await?))?;
    let document = json!({"session_id": id, "erased": true, "forks": forks});
    invocation.output.either(&document, |_| {
        format!("session {id} is erased; its forks, exports and earlier backups are not{kept}")
    })?;
    Ok(Exit::Done)
}

/// The forks of a session and their forks, as far as none between them was erased; `None` when a node cuts its list.
async fn forks_of(client: &Client, id: &str) -> Result<Option<Vec<String>>, Error> {
    let mut wanted = FindSessionsRequest {
        projects: vec![session_history::summary(client, id).await?.project],
        include_archived: true,
        ..Default::default()
    };
    let mut by_parent: BTreeMap<String, Vec<String>> = BTreeMap::new();
    loop {
        let (page, true) = session_history::find(client, wanted.clone()).await? else {
            return Ok(None);
        };
        for session in page.sessions {
            let forks = by_parent.entry(session.parent_session_id).or_default();
            forks.push(session.session_id);
        }
        if page.next_cursor.is_empty() {
            break;
        }
        wanted.cursor = page.next_cursor;
    }
    let (mut found, mut open) = (Vec::new(), vec![id.to_owned()]);
    while let Some(parent) = open.pop() {
        let forks = by_parent.remove(&parent).unwrap_or_default();
        found.extend_from_slice(&forks);
        open.extend(forks);
    }
    found.sort();
    Ok(Some(found))
}

pub(super) fn set_hold(invocation: &Invocation, name: &str, lift: bool) -> Result<Exit, Error> {
    let session_id = invocation.named_session()?.unwrap_or_default();
    let kept = if session_id.is_empty() {
        "no session can"
    } else {
        "this session cannot"
    };
    let request = SetHoldRequest {
        hold: Some(Hold {
            name: name.to_owned(),
            session_id,
        }),
        lift,
    };
    invocation.call(async |client| Ok(client.set_hold(request).await?))?;
    invocation
        .output
        .either(&json!({"name": name, "held": !lift}), |_| match lift {
            true => format!("the hold {name:?} is lifted"),
            false => {
                format!(
                    "the hold {name:?} is active: {kept} be erased, and no audit record expires"
                )
            }
        })?;
    Ok(Exit::Done)
}
