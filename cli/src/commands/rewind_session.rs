//! `aiex rewind session`: files by their checkpoints, the conversation by a fork.

use super::checkpoints::with_store;
use super::restore_checkpoint::{agreed, restore};
use crate::args::{RewindSession, Rewound};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::checkpoint_diff::text;
use crate::session_calls::{history, is_running, leave_note, request_id};
use crate::turn::check_project;
use aiex_checkpoints::{Checkpoint, ObjectId};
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
    tree: Option<ObjectId>,
    /// "before turn 3".
    moment: String,
    /// What that turn was asked.
    asked: String,
}

pub(super) fn run(invocation: &Invocation, args: &RewindSession) -> Result<Exit, Error> {
    let plan = if args.undo {
        plan_undo(invocation)?
    } else {
        plan_rewind(invocation, args)?
    };
    let changes = plan
        .tree
        .map_or(Ok(Vec::new()), |tree| agreed(invocation, tree, args.change))?;
    let dry_run = args.change.dry_run;
    let session_id = if dry_run {
        plan.from_session.clone()
    } else {
        carry_out(invocation, &plan)?
    };
    let document = json!({"session_id": session_id, "changes": changes, "asked": plan.asked, "dry_run": dry_run});
    invocation.output.either(&document, |theme| {
        let files = plan.tree.map_or("no file is changed".to_owned(), |_| {
            text(&changes, dry_run, theme)
        });
        match dry_run {
            true => format!("{files}\na dry run: nothing was changed"),
            false => format!(
                "{files}\nback {}; take that back with: aiex rewind session --undo",
                plan.moment
            ),
        }
    })?;
    Ok(Exit::Done)
}

fn plan_rewind(invocation: &Invocation, args: &RewindSession) -> Result<RewindPlan, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    let (summary, events) = invocation.call(async |client| history(&client, &session_id).await)?;
    check_project(&summary, &invocation.workplace()?)?;
    if is_running(&summary) {
        return Err(Error::refused(
            ErrorCode::Conflict,
            "a turn still runs",
            "end it with: aiex cancel turn",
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
    let tree = match args.only {
        Some(Rewound::Conversation) => None,
        _ => with_store(invocation, |store| {
            tree_before(&events[at..], &store.list()?)
        })?,
    };
    let forks = args.only != Some(Rewound::Code);
    if forks && !summary.members.is_empty() {
        invocation
            .output
            .note("the conversation goes on in a fork, which is shared with nobody yet");
    }
    Ok(RewindPlan {
        from_session: session_id.clone(),
        to_session: session_id,
        fork_at: forks.then_some(seq - 1),
        tree,
        moment: format!("before turn {wanted}"),
        asked,
    })
}

/// The files before the first of these events changed one; `None` when none did.
fn tree_before(
    events: &[(u64, Event)],
    checkpoints: &[Checkpoint],
) -> Result<Option<ObjectId>, Error> {
    let is_among = |step: &&Checkpoint| {
        events.iter().any(|(_, event)| matches!(event, Event::ToolCallIntended { call_id, .. } if *call_id == step.call_id))
    };
    let first_change = events.iter().find_map(|(_, event)| match event {
        Event::ToolCallFinished {
            call_id,
            changes,
            turn,
            ..
        } if !changes.is_empty() => Some((call_id, turn)),
        _ => None,
    });
    match first_change {
        Some((call_id, turn)) if checkpoints.iter().all(|step| step.call_id != *call_id) => {
            Err(Error::refused(
                ErrorCode::NotFound,
                format!(
                    "no checkpoint here has what turn {turn} changed: it ran elsewhere, long ago, or on ignored files"
                ),
                format!(
                    "aiex undo --turn {turn} works from the session's own record; --only conversation leaves the files"
                ),
            ))
        }
        _ => Ok(checkpoints.iter().find(is_among).map(|step| step.before)),
    }
}

fn plan_undo(invocation: &Invocation) -> Result<RewindPlan, Error> {
    let last: Option<LastRewind> = invocation.workplace()?.state.read(LAST_REWIND);
    let last = last.ok_or_else(|| {
        Error::refused(
            ErrorCode::NotFound,
            "no rewind in this project came to its end",
            "the files from before one that broke off are in: aiex list checkpoints",
        )
    })?;
    let tree = last.checkpoint.map(|number| {
        with_store(invocation, |store| {
            Ok(store.find(&number.to_string())?.before)
        })
    });
    Ok(RewindPlan {
        from_session: last.to_session,
        to_session: last.from_session,
        fork_at: None,
        tree: tree.transpose()?,
        moment: "before the last rewind".to_owned(),
        asked: String::new(),
    })
}

/// Gives the session to go on in. The cluster comes first: when it refuses, no file has changed.
fn carry_out(invocation: &Invocation, plan: &RewindPlan) -> Result<String, Error> {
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
        if plan.tree.is_some() && session_id == plan.from_session {
            leave_note(
                &client,
                &session_id,
                format!("I put the files back to how they were {}.", plan.moment),
            )
            .await?;
        }
        Ok(session_id)
    })?;
    let state = invocation.workplace()?.state;
    // after a restore that breaks off, `--undo` must not mean an older one
    state.write(LAST_REWIND, &())?;
    let checkpoint = plan.tree.map_or(Ok(None), |tree| {
        restore(invocation, tree, &format!("rewind to {}", plan.moment))
    })?;
    let done = LastRewind {
        from_session: plan.from_session.clone(),
        to_session,
        checkpoint,
    };
    state.write(LAST_REWIND, &done)?;
    state.remember_session(&done.to_session)?;
    Ok(done.to_session)
}
