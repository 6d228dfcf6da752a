//! `aiex resume session [ID]`

use super::show_session;
use crate::args::{ChangeOptions, ResumeSession};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::session_calls::is_running;
use crate::session_history;
use crate::turn;

/// Finishes the turn that runs, with this project's tools; prints the conversation when none does.
pub(super) fn run(invocation: &Invocation, args: &ResumeSession) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    resume(invocation, &session_id, args.change)
}

pub(super) fn resume(
    invocation: &Invocation,
    session_id: &str,
    change: ChangeOptions,
) -> Result<Exit, Error> {
    let recent = invocation
        .call(async |client| session_history::since_turn(&client, session_id, None).await)?;
    if is_running(&recent.summary) {
        return turn::resume(invocation, recent.summary, recent.received, change);
    }
    let summary = recent.summary;
    show_session::print(invocation, session_id, 0, false)?;
    // Only a session of this project becomes the one that --continue and undo mean.
    let workplace = invocation.workplace()?;
    if workplace.project.is_called(&summary.project) {
        workplace.state.remember_session(session_id)?;
        if summary.state != "archived" {
            invocation
                .output
                .note("no turn is running; continue with: aiex ask --continue TEXT");
        }
    }
    Ok(Exit::Done)
}
