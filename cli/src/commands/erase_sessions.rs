//! `aiex erase sessions --user NAME`

use super::unknown_names;
use crate::approval::confirm;
use crate::args::EraseSessions;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{EraseSessionRequest, ListOwnedSessionsRequest};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &EraseSessions) -> Result<Exit, Error> {
    let user = printable(&args.user);
    let request = ListOwnedSessionsRequest {
        user: args.user.clone(),
    };
    let owned = invocation.call(async |client| Ok(client.list_owned_sessions(request).await?))?;
    let count = owned.session_ids.len();
    if count == 0 {
        unknown_names::warn(invocation, vec![format!("user:{user}")]);
        let document = json!({"user": args.user, "erased": [], "unknown_user": owned.unknown_user});
        invocation.output.either(&document, |_| {
            if owned.unknown_user {
                format!("the cluster knows no user {user}; nothing was erased")
            } else {
                format!("{user} owns no sessions")
            }
        })?;
        // a misspelt name must not pass for a completed erasure
        return Ok(if owned.unknown_user {
            Exit::Failed
        } else {
            Exit::Done
        });
    }
    let preview = format!("All sessions of {user} ({count}) will be permanently unreadable.");
    if !args.yes && !confirm(invocation, "erase", &preview)? {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was erased",
            "an erasure cannot be undone; confirm with --yes",
        ));
    }
    let mut erased = 0;
    invocation.call(async |client| {
        for id in &owned.session_ids {
            let request = EraseSessionRequest {
                session_id: id.clone(),
                reason: args.reason.clone(),
            };
            match client.erase_session(request).await.map_err(Error::from) {
                Ok(_) => erased += 1,
                Err(held) if held.code() == ErrorCode::Conflict.as_str() => invocation
                    .output
                    .warn(&printable(&format!("session {id} is not erased: {held}"))),
                Err(error) => {
                    invocation.output.warn(&format!(
                        "stopped after erasing {erased} of {count} sessions"
                    ));
                    return Err(error);
                }
            }
        }
        Ok(())
    })?;
    if let Some(hint) = hint_for_rest(count, erased, owned.partial) {
        return Err(Error::refused(
            ErrorCode::Conflict,
            format!("some sessions of {user} remain; erased: {erased}"),
            hint,
        ));
    }
    let document = json!({"user": args.user, "erased": owned.session_ids});
    invocation.output.either(&document, |_| format!("all sessions of {user} ({count}) are erased; other people's sessions and forks, exports and earlier backups are not"))?;
    Ok(Exit::Done)
}

/// Why sessions remain and what to do; `None` when none does.
fn hint_for_rest(listed: usize, erased: usize, has_more: bool) -> Option<String> {
    let capped = format!("one run erases at most {listed} sessions; run this again");
    let held = "when no legal hold protects them; see: aiex show audit";
    match (has_more, erased < listed) {
        (false, false) => None,
        (false, true) => Some(format!("run this again {held}")),
        (true, false) => Some(capped),
        (true, true) => Some(format!("{capped}, and for the held ones {held}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_names_the_true_cause() {
        for (erased, has_more) in [(9, true), (8, true), (8, false)] {
            let hint = hint_for_rest(9, erased, has_more).unwrap();
            assert_eq!(hint.contains("at most 9"), has_more, "{hint}");
            assert_eq!(hint.contains("legal hold"), erased < 9, "{hint}");
        }
        assert_eq!(hint_for_rest(9, 9, false), None);
    }
}
