//! `aiex erase session`, and the legal holds that prevent it: `aiex create hold`, `aiex remove hold`.

use crate::approval::confirm;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{EraseSessionRequest, Hold, SetHoldRequest};
use serde_json::json;

pub(super) fn erase(
    invocation: &Invocation,
    id: &str,
    reason: String,
    yes: bool,
) -> Result<Exit, Error> {
    let id = invocation.session_id(Some(id))?;
    if !yes
        && !confirm(
            invocation,
            "erase",
            &format!("Nobody will be able to read session {id} again."),
        )?
    {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was erased",
            "an erasure cannot be undone; --yes agrees to it",
        ));
    }
    let request = EraseSessionRequest {
        session_id: id.clone(),
        reason,
    };
    invocation.call(async |client| Ok(client.erase_session(request).await?))?;
    invocation
        .output
        .either(&json!({"session_id": id, "erased": true}), |_| {
            format!("session {id} is erased; its forks, exports and earlier backups are not")
        })?;
    Ok(Exit::Done)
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
            true => format!("the hold {name} is lifted"),
            false => {
                format!("the hold {name} stands: {kept} be erased, and no audit record expires")
            }
        })?;
    Ok(Exit::Done)
}
