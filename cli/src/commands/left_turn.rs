//! Before a command that works in the project: a turn whose program was killed is resumed, undone or ended.

use super::{resume_session, undo};
use crate::approval::drop_typed_text;
use crate::args::{ChangeOptions, Command, Undo};
use crate::chat::slash_commands::runs_a_turn;
use crate::error::Error;
use crate::invocation::Invocation;
use crate::person::Person;
use crate::present::plan::one_line;
use crate::session_calls::{self, is_running};
use crate::session_history;
use aiex_contract::SessionChange;
use aiex_executor::{forget_left_turn, left_turns};
use aiex_proto::v1::SessionSummary;

/// Asks where a person can answer; else says once which commands do it.
pub(super) fn offer(invocation: &Invocation, command: &Command) -> Result<(), Error> {
    let is_chat = matches!(command, Command::Chat(_));
    // whatever is wrong with the project, the command itself says
    let workplace = (is_chat || runs_a_turn(command)).then(|| invocation.workplace().ok());
    let Some(state) = workplace.flatten().map(|it| it.state) else {
        return Ok(());
    };
    for session_id in left_turns(&state) {
        let summary = invocation
            .call(async |client| Ok(session_history::summary(&client, &session_id).await))?;
        // nothing is known of the turn yet, so the next command looks again
        if summary.as_ref().is_err_and(|error| error.retryable) {
            continue;
        }
        // it may be a turn of another cluster, and is offered there
        if summary.is_err() && state.recent_sessions().is_elsewhere(&session_id) {
            continue;
        }
        forget_left_turn(&state, &session_id);
        let Some(summary) = summary.ok().filter(is_running) else {
            continue;
        };
        let is_meant = invocation.session_id(None).is_ok_and(|it| it == session_id);
        let can_ask = is_meant && matches!(invocation.person, Person::Terminal);
        match command {
            Command::Resume(_) if is_meant => {}
            Command::Undo(args) if is_meant && !args.change.dry_run => end(invocation, &summary)?,
            Command::Ask(args) if can_ask && !args.change.yes && !args.change.dry_run => {
                ask(invocation, &summary)?;
            }
            // it resumes the session that it opens
            Command::Chat(args)
                if is_meant && (args.r#continue || invocation.global.session.is_some()) => {}
            Command::Chat(_) if can_ask => ask(invocation, &summary)?,
            _ => tell(invocation, &summary),
        }
    }
    Ok(())
}

fn ask(invocation: &Invocation, summary: &SessionSummary) -> Result<(), Error> {
    let question =
        "[r]esume it, [u]ndo its changes, [e]nd it and keep them, or [L]eave it for now: ";
    drop_typed_text();
    invocation
        .output
        .question(&format!("{}.\n{question}", what_happened(summary)));
    let words = invocation.block_on(async { Ok(invocation.person.clone().words().await) })?;
    let change = ChangeOptions::default();
    match words.as_deref().unwrap_or_default() {
        "r" | "resume" => resume_session::resume(invocation, &summary.session_id, change).map(drop),
        "u" | "undo" => {
            end(invocation, summary)?;
            undo::run(
                invocation,
                &Undo {
                    turn: summary.turns,
                    ..Default::default()
                },
            )
            .map(drop)
        }
        "e" | "end" => end(invocation, summary),
        _ => {
            tell(invocation, summary);
            Ok(())
        }
    }
}

fn end(invocation: &Invocation, summary: &SessionSummary) -> Result<(), Error> {
    let change = SessionChange::Cancel {
        turn: summary.turns,
    };
    invocation.call(async |client| {
        session_calls::update(&client, &summary.session_id, &change)
            .await
            .map(drop)
    })
}

fn tell(invocation: &Invocation, summary: &SessionSummary) {
    let (id, turn) = (&summary.session_id, summary.turns);
    invocation.output.warn(&format!(
        "{}\n  resume it: aiex resume session {id}\n  end it:    aiex cancel turn --session {id}\n  \
         then undo: aiex undo --session {id} --turn {turn}",
        what_happened(summary)
    ));
}

fn what_happened(summary: &SessionSummary) -> String {
    format!(
        "aiex exited during turn {} of \"{}\", which is still unfinished",
        summary.turns,
        one_line(&summary.title)
    )
}
