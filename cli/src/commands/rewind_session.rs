//! `aiex rewind session`: files by their checkpoints, the conversation by a fork.

use super::restore_checkpoint::TakeBack;
use super::take_session::undo::warn_of_unrecorded;
use super::undo::session_work;
use crate::args::{RewindSession, Rewound};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::take_back::Telling;
use crate::session_calls::{is_running, leave_note, request_id};
use crate::session_history::{RecentEvents, since_turn, summary};
use crate::turn::check_project;
use aiex_checkpoints::TakeBackScope;
use aiex_contract::Event;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::ForkSessionRequest;
use serde::{Deserialize, Serialize};
use serde_json::json;

const LAST_REWIND: &str = "rewind.json";

/// What `--undo` goes back to.
#[derive(Serialize, Deserialize)]
struct LastRewind {
    from_session: String,
    to_session: String,
    checkpoint: Option<u64>,
}

struct RewindPlan {
    from_session: String,
    /// Where the conversation goes on, or the parent of that.
    to_session: String,
    fork_at: Option<u64>,
    files: TakeBack,
    /// "before turn 3".
    moment: String,
    /// What that turn was asked.
    asked: String,
}

pub(super) fn run(invocation: &Invocation, args: &RewindSession) -> Result<Exit, Error> {
    let scope = match (args.whole_tree, args.also_unknown) {
        (true, _) => TakeBackScope::WholeTree,
        (false, true) => TakeBackScope::AlsoUnknown,
        (false, false) => TakeBackScope::Own,
    };
    let mut plan = if args.undo {
        plan_undo(invocation, scope)?
    } else {
        plan_rewind(invocation, args, scope)?
    };
    plan.files.ask(invocation, args.change)?;
    let dry_run = args.change.dry_run;
    let session_id = if dry_run {
        plan.from_session.clone()
    } else {
        carry_out(invocation, &mut plan)?
    };
    let view = &plan.files.view;
    let document =
        view.document(json!({"session_id": session_id, "asked": plan.asked, "dry_run": dry_run}));
    invocation.output.either(&document, |theme| {
        if dry_run {
            let files = view.text(Telling::AheadWithPatches, theme);
            return format!("{files}\na dry run: nothing was changed");
        }
        let but = if view.leaves_any() {
            ", except for the changes that were kept"
        } else {
            ""
        };
        format!(
            "{}\nback {}{but}; undo this with: aiex rewind session --undo",
            view.text(Telling::Done, theme),
            plan.moment
        )
    })?;
    Ok(Exit::Done)
}

fn plan_rewind(
    invocation: &Invocation,
    args: &RewindSession,
    scope: TakeBackScope,
) -> Result<RewindPlan, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    let RecentEvents {
        summary, events, ..
    } = invocation.call(async |client| since_turn(&client, &session_id, args.turn).await)?;
    check_project(&summary, &invocation.workplace()?)?;
    if is_running(&summary) {
        return Err(Error::refused(
            ErrorCode::Conflict,
            "a turn is still running",
            "cancel it with: aiex cancel turn",
        ));
    }
    let wanted = args.turn.unwrap_or(summary.turns);
    let start = events
        .iter()
        .enumerate()
        .find_map(|(at, (seq, event))| match event {
            Event::TurnStarted { turn, task, .. } if *turn == wanted => {
                Some((at, *seq, task.asked()))
            }
            _ => None,
        });
    let (at, seq, asked) = start.ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            format!("the session has no turn {wanted}"),
            "see: aiex show session",
        )
    })?;
    let mut files = if args.only == Some(Rewound::Conversation) {
        TakeBack::default()
    } else if invocation
        .workplace()?
        .project
        .is_home(&invocation.environment)
    {
        refuse_changes_at_home(&events[at..])?
    } else {
        let work = session_work(invocation, &events)?;
        let files = TakeBack::plan(invocation, |store| store.plan_rewind(&work, wanted, scope))?;
        warn_of_unrecorded(invocation, &session_id, &events, wanted, &files.plan)?;
        files
    };
    let only = if args.only.is_some() {
        " --only code"
    } else {
        ""
    };
    files.view.offer =
        format!("aiex rewind session {session_id} --turn {wanted}{only} --also-unknown");
    let forks = args.only != Some(Rewound::Code);
    if forks && !summary.members.is_empty() {
        invocation
            .output
            .note("the conversation continues in a fork, which is not shared yet");
    }
    Ok(RewindPlan {
        from_session: session_id.clone(),
        to_session: session_id,
        fork_at: forks.then_some(seq - 1),
        files,
        moment: format!("before turn {wanted}"),
        asked,
    })
}

fn refuse_changes_at_home(events: &[(u64, Event)]) -> Result<TakeBack, Error> {
    let changed = events.iter().rev().find_map(|(_, event)| match event {
        Event::ToolCallFinished { changes, turn, .. } if !changes.is_empty() => Some(turn),
        _ => None,
    });
    changed.map_or(Ok(TakeBack::default()), |turn| {
        Err(Error::refused(
            ErrorCode::NotFound,
            "checkpoints are not kept for the home directory",
            format!("aiex undo --turn {turn} works without checkpoints; --only conversation leaves the files unchanged"),
        ))
    })
}

fn plan_undo(invocation: &Invocation, scope: TakeBackScope) -> Result<RewindPlan, Error> {
    let last: Option<LastRewind> = invocation.workplace()?.state.read(LAST_REWIND);
    let last = last.ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            "this project has no completed rewind to undo",
            "for the files from before an interrupted rewind, see: aiex list checkpoints",
        )
    })?;
    invocation.call(
        async |client| match summary(&client, &last.from_session).await {
            Err(error) if error.code == ErrorCode::NotFound => Err(Error::refused(
                error.code,
                format!(
                    "the session before the rewind, {}, is gone",
                    last.from_session
                ),
                "the files from before the rewind are in: aiex list checkpoints",
            )),
            other => Ok(other?),
        },
    )?;
    let files = last.checkpoint.map(|number| {
        TakeBack::plan(invocation, |store| {
            store.plan_return(&store.find(&number.to_string())?, scope)
        })
    });
    Ok(RewindPlan {
        from_session: last.to_session,
        to_session: last.from_session,
        fork_at: None,
        files: files.transpose()?.unwrap_or_default(),
        moment: "before the last rewind".to_owned(),
        asked: String::new(),
    })
}

/// Gives the session to go on in. The cluster comes first: when it refuses, no file has changed.
fn carry_out(invocation: &Invocation, plan: &mut RewindPlan) -> Result<String, Error> {
    let to_session = invocation.call(async |client| {
        let session_id = plan.to_session.clone();
        if let Some(at_seq) = plan.fork_at {
            let request = ForkSessionRequest {
                request_id: request_id(),
                session_id,
                at_seq,
                title: String::new(),
            };
            return Ok(client.fork(request).await?.session_id);
        }
        if !plan.files.plan.changes.is_empty() && session_id == plan.from_session {
            leave_note(
                &client,
                &session_id,
                format!("I took the changes to the files back, to {}.", plan.moment),
            )
            .await?;
        }
        Ok(session_id)
    })?;
    let state = invocation.workplace()?.state;
    // after a restore that breaks off, `--undo` must not mean an older one
    state.write(LAST_REWIND, &())?;
    let label = format!("rewind to {}", plan.moment);
    let checkpoint = plan.files.carry_out(invocation, &label)?;
    let done = LastRewind {
        from_session: plan.from_session.clone(),
        to_session,
        checkpoint,
    };
    state.write(LAST_REWIND, &done)?;
    state.remember_session(&done.to_session)?;
    Ok(done.to_session)
}
