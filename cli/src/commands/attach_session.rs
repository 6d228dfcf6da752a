//! `aiex attach session [ID]`

use crate::args::AttachSession;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::{chat, turn};

pub(super) fn run(invocation: &Invocation, args: &AttachSession) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    if args.tail.is_none() && chat::has_terminal(invocation) {
        return chat::open(invocation, Some(session_id), None, false);
    }
    turn::follow(invocation, &session_id, args.tail.unwrap_or(u64::MAX))
}
