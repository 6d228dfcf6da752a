//! `aiex erase session`, and the legal holds that prevent it: `aiex create hold`, `aiex remove hold`.

use crate::approval::confirm;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::session_history;
use aiex_client::Client;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    EraseSessionRequest, FindSessionsRequest, Hold, SessionSummary, SetHoldRequest, WhoAmIRequest,
};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// The sessions that keep a copy of an erased one's conversation.
struct RemainingForks {
    /// Its forks, and their forks.
    certain: Vec<String>,
    /// Later sessions whose ancestry ends at an erased one, which may have been its fork.
    possible: Vec<String>,
}

pub(super) fn erase(
    invocation: &Invocation,
    id: &str,
    reason: String,
    yes: bool,
) -> Result<Exit, Error> {
    let id = invocation.session_id(Some(id))?;
    // who may erase need not be allowed to read; the erasure says what else is wrong
    let remaining =
        invocation.call(async |client| Ok(forks_of(&client, &id).await.ok().flatten()))?;
    let (forks, possible) = remaining
        .map(|forks| (forks.certain, forks.possible))
        .unzip();
    let mut kept = match forks.as_deref() {
        None => {
            "\nit may have forks: the search for them failed, or you lack the role lead, which lists all sessions"
                .to_owned()
        }
        Some([]) => String::new(),
        Some(forks) => format!(
            "\nthese forks and rewinds keep their copy of the earlier conversation:\n  {}",
            forks.join("\n  ")
        ),
    };
    if let Some(possible) = possible.as_ref().filter(|ids| !ids.is_empty()) {
        kept += "\nthese descend from an erased session, and keep a copy if that was a fork of this one:\n  ";
        kept += &possible.join("\n  ");
    }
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
    let document =
        json!({"session_id": id, "erased": true, "forks": forks, "possible_forks": possible});
    invocation.output.either(&document, |_| {
        format!("session {id} is erased; its forks, exports and earlier backups are not{kept}")
    })?;
    Ok(Exit::Done)
}

/// Searches the session's project; `None` when the list would lack sessions.
async fn forks_of(client: &Client, id: &str) -> Result<Option<RemainingForks>, Error> {
    // a list does not say that it leaves out other people's sessions
    let actions = client.who_am_i(WhoAmIRequest {}).await?.actions;
    if actions.get("session.list").map(String::as_str) != Some("any") {
        return Ok(None);
    }
    let erased = session_history::summary(client, id).await?;
    let mut wanted = FindSessionsRequest {
        projects: vec![erased.project.clone()],
        include_archived: true,
        ..Default::default()
    };
    let mut sessions = Vec::new();
    loop {
        let (page, true) = session_history::find(client, wanted.clone()).await? else {
            return Ok(None);
        };
        sessions.extend(page.sessions);
        if page.next_cursor.is_empty() {
            break;
        }
        wanted.cursor = page.next_cursor;
    }
    Ok(Some(forks_among(&sessions, &erased)))
}

fn forks_among(sessions: &[SessionSummary], erased: &SessionSummary) -> RemainingForks {
    let mut by_parent: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut listed = BTreeSet::new();
    for session in sessions {
        let forks = by_parent
            .entry(session.parent_session_id.as_str())
            .or_default();
        forks.push(session.session_id.as_str());
        listed.insert(session.session_id.as_str());
    }
    let mut certain = take_descendants(&mut by_parent, &erased.session_id);
    let mut possible = Vec::new();
    for session in sessions {
        let parent = session.parent_session_id.as_str();
        let is_orphan = !parent.is_empty() && !listed.contains(parent);
        if is_orphan && session.created_unix_ms >= erased.created_unix_ms {
            let family = take_descendants(&mut by_parent, parent);
            // its own ancestor cannot have been its fork
            if !family.contains(&erased.session_id) {
                possible.extend(family);
            }
        }
    }
    certain.sort();
    possible.sort();
    RemainingForks { certain, possible }
}

fn take_descendants<'a>(
    by_parent: &mut BTreeMap<&'a str, Vec<&'a str>>,
    id: &'a str,
) -> Vec<String> {
    let mut found = Vec::new();
    let mut open = vec![id];
    while let Some(parent) = open.pop() {
        for fork in by_parent.remove(parent).into_iter().flatten() {
            found.push(fork.to_owned());
            open.push(fork);
        }
    }
    found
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forks_of_an_erased_fork_are_named_as_possible() {
        let sessions = [
            ("target", "erased-parent", 2),
            ("sibling", "erased-parent", 3),
            ("child", "target", 3),
            ("grandchild", "child", 4),
            ("orphan", "erased-fork", 4),
            ("orphans-child", "orphan", 5),
            ("older", "erased-stranger", 1),
            ("unrelated", "", 6),
        ]
        .map(|(id, parent, created_unix_ms)| SessionSummary {
            session_id: id.to_owned(),
            parent_session_id: parent.to_owned(),
            created_unix_ms,
            ..Default::default()
        });
        let forks = forks_among(&sessions, &sessions[0]);
        assert_eq!(forks.certain, ["child", "grandchild"]);
        assert_eq!(forks.possible, ["orphan", "orphans-child"]);
    }
}
