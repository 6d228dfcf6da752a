//! `aiex take session [ID]`
//!
//! The files are written before the session is told, so a take that is cut short can be repeated.

mod attempts;
mod merge;
mod sent_work;
pub(super) mod undo;

use super::checkpoints::with_store;
use super::review_changes::checks::verdict;
use super::show_worker::{headline, look};
use crate::approval::confirm;
use crate::args::workers::TakeSession;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::output::printable;
use crate::present::checkpoint_diff;
use crate::present::verification_line::ladder;
use crate::session_calls::leave_note;
use crate::session_history::{recent, summary};
use crate::turn::check_project;
use aiex_checkpoints::Checkpoint;
use aiex_client::Client;
use aiex_contract::background::{
    BackgroundChange, BackgroundEvent, BackgroundPhase, BackgroundStatus, TaskResult,
};
use aiex_contract::{ErrorCode, Event, Verdict};
use aiex_proto::v1::WhoAmIRequest;
use aiex_worker::WorkerLink;
use merge::PlannedMerge;
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &TakeSession) -> Result<Exit, Error> {
    let (named, workplace, output) = (
        invocation.session_id(args.session.id.as_deref())?,
        invocation.workplace()?,
        &invocation.output,
    );
    let (id, status) = invocation
        .call(async |client| choose(invocation, &workplace, client, named, args).await)?;
    let is_repeated = status.phase == BackgroundPhase::Local;
    let merge = PlannedMerge::of(invocation, &id, &status, args)?;
    let not_kept = not_kept(invocation, &id)?;
    let mut document = json!({"session_id": id, "state": status.phase, "reason": status.reason, "changes": merge.diffs, "conflicts": merge.conflicted, "not_kept": not_kept, "missing_sent_work": merge.missing, "dry_run": args.change.dry_run});
    if args.change.dry_run {
        return output
            .either(&document, |theme| {
                checkpoint_diff::text(&merge.diffs, theme)
            })
            .map(|()| Exit::Done);
    }
    agree(invocation, &merge, args)?;
    if !is_repeated {
        check_unchanged(invocation, &id, &merge)?;
    }
    let step = merge.carry_out(invocation, &id)?;
    if !is_repeated {
        tell_session(invocation, &id, &merge)?;
    }
    workplace.state.remember_session(&id)?;
    if output.text {
        output.result(&checkpoint_diff::summary(&merge.diffs))?;
    }
    if step.is_some() {
        output.note("undo this with: aiex undo");
        super::show_conflicts::warn(invocation, &workplace);
    }
    let has_markers = args.markers && !merge.conflicted.is_empty();
    let verdict = verify(
        invocation,
        &workplace,
        step.as_ref().filter(|_| !has_markers),
    )?;
    if output.json {
        (document["checkpoint"], document["verdict"]) =
            (json!(step.map(|it| it.number)), json!(verdict));
        output.document(&document)?;
    }
    if has_markers {
        output.failure(
            "conflict",
            &format!(
                "there are conflicts in {}",
                Vec::from_iter(merge.conflicted).join(", ")
            ),
            "resolve them, then run: aiex review changes",
        );
        return Ok(Exit::Failed);
    }
    conclude(
        invocation,
        &status,
        verdict.as_ref(),
        args.change.allow_unchecked || invocation.settings(None)?.allow_unchecked,
    )
}

fn tell_session(invocation: &Invocation, id: &str, merge: &PlannedMerge) -> Result<(), Error> {
    const NOTE: &str = "I merged the worker's files into my own, which may have changed meanwhile. Tools run on my machine again.";
    invocation.call(async |client| {
        WorkerLink::new(client.clone(), id.to_owned())
            .change(BackgroundChange::Take {
                tree: merge.trees[1].into(),
            })
            .await?;
        leave_note(&client, id, NOTE.to_owned()).await.map(drop)
    })
}

/// Everything for which the session would refuse the take after the files are written.
async fn check_allowed(client: &Client, id: &str, status: &BackgroundStatus) -> Result<(), Error> {
    if summary(client, id).await?.state == "archived" {
        return Err(Error::refused(
            ErrorCode::Conflict,
            "nothing was merged: the session is archived",
            "first run: aiex unarchive session",
        ));
    }
    let me = client.who_am_i(WhoAmIRequest {}).await?;
    if !(me.actions.contains_key("session.write")
        && status.is_open_to(&aiex_contract::Participant {
            user: me.user,
            roles: me.roles,
            teams: me.teams,
        }))
    {
        let team = if status.may_pick_up.is_empty() {
            ""
        } else {
            "; its team can once it has ended"
        };
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            format!(
                "only {} can take this session back from its worker{team}",
                status.driver
            ),
            "see its changes with --dry-run",
        ));
    }
    Ok(())
}

fn agree(invocation: &Invocation, merge: &PlannedMerge, args: &TakeSession) -> Result<(), Error> {
    let output = &invocation.output;
    if !(args.change.yes
        || merge.plan.changes.is_empty()
        || confirm(
            invocation,
            "take",
            &checkpoint_diff::text(&merge.diffs, output.side_theme),
        )?)
    {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was merged, and the worker's changes are kept",
            "preview with --dry-run, confirm with --yes",
        ));
    }
    Ok(())
}

/// The session to take, once its worker changes nothing any more.
async fn choose(
    invocation: &Invocation,
    workplace: &Workplace,
    client: Client,
    id: String,
    args: &TakeSession,
) -> Result<(String, BackgroundStatus), Error> {
    check_project(&summary(&client, &id).await?, workplace)?;
    let link = WorkerLink::new(client, id.clone());
    let mut status = look(&invocation.output, &link, args.wait).await?;
    if let Some(taken) = status.state.taken.take() {
        invocation
            .output
            .note("this task was taken before; its changes are merged again");
        status.state = *taken;
    }
    let work = status.work().ok_or_else(|| {
        Error::refused(
            ErrorCode::Conflict,
            "the session is not on a worker",
            "it was never sent to a background worker, or a node before 0.4.0 has merged its changes; see: aiex list sessions",
        )
    })?;
    if !args.change.dry_run {
        check_allowed(&link.client, &id, &status).await?;
    }
    if !args.change.dry_run && workplace.limits().read_only && work.tree != work.request.tree {
        return Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "nothing was merged",
            "read_only is set in .aiex.toml",
        ));
    }
    if !(work.request.attempts.is_empty()
        || args.this_attempt
        || args.now
        || status.phase == BackgroundPhase::Local)
    {
        let (id, status) = attempts::best(
            &invocation.output,
            &link.client,
            &work.request.attempts,
            args.wait,
        )
        .await?;
        if !args.change.dry_run {
            check_allowed(&link.client, &id, &status).await?;
        }
        return Ok((id, status));
    }
    match status {
        status if status.phase.is_at_rest() || args.change.dry_run => Ok((id, status)),
        _ if args.now => Ok((id, link.change(BackgroundChange::Recall).await?)),
        status => Err(unfinished(&status)),
    }
}

/// Warns of the worker's changes that its tree does not have.
fn not_kept(invocation: &Invocation, id: &str) -> Result<Vec<String>, Error> {
    let is_send = |it: &(u64, Event)| {
        matches!(
            it.1,
            Event::Background(BackgroundEvent::WorkerRequested { .. })
        )
    };
    let events = invocation
        .call(async |client| recent(&client, id, |it| Ok(it.iter().any(is_send))).await)?
        .events;
    let mut paths = Vec::new();
    for (_, event) in events.iter().rev().take_while(|it| !is_send(it)) {
        if let Event::Background(BackgroundEvent::Waiting { reason, .. }) = event
            && let Some(path) = reason
                .strip_prefix(aiex_worker::NOT_KEPT)
                .or_else(|| reason.strip_prefix(aiex_worker::IGNORED))
        {
            invocation.output.warn(&printable(reason));
            paths.push(path.to_owned());
        }
    }
    Ok(paths)
}

fn unfinished(status: &BackgroundStatus) -> Error {
    Error::refused(
        ErrorCode::Conflict,
        format!("the worker has not finished ({})", headline(status)),
        "add --wait, or --now to stop it and merge what it has done so far",
    )
}

/// A clean merge may still not compile.
fn verify(
    invocation: &Invocation,
    workplace: &Workplace,
    step: Option<&Checkpoint>,
) -> Result<Option<Verdict>, Error> {
    let Some(step) = step else { return Ok(None) };
    let base = with_store(invocation, |store| Ok(store.base_at(step.before)?))?;
    if let Some(reason) = workplace
        .limits()
        .refusal(aiex_tool_calls::Verify::NAME)
        .or_else(|| base.is_working_tree().then(|| "no file changed".to_owned()))
    {
        invocation.output.note(&format!("not verified: {reason}"));
        return Ok(None);
    }
    let verdict = verdict(invocation, workplace, base)?;
    invocation
        .output
        .note(&ladder(&verdict, invocation.output.side_theme));
    Ok(Some(verdict))
}

fn conclude(
    invocation: &Invocation,
    status: &BackgroundStatus,
    verdict: Option<&Verdict>,
    allows_unchecked: bool,
) -> Result<Exit, Error> {
    let output = &invocation.output;
    output.note(if status.is_turn_running {
        "the worker's turn is unfinished; continue it here with: aiex resume session"
    } else {
        "read the model's answer with: aiex show session"
    });
    let error = match verdict.and_then(Verdict::obstacle) {
        _ if matches!(
            status.phase,
            BackgroundPhase::Failed | BackgroundPhase::Cancelled
        ) =>
        {
            Error::refused(
                ErrorCode::Conflict,
                format!(
                    "the session was taken back from the worker, but its work was not finished: {}",
                    printable(&status.reason)
                ),
                "continue with: aiex ask --continue TEXT",
            )
        }
        _ if verdict.is_some_and(|it| it.has_failed()) => Error::refused(
            ErrorCode::VerificationFailed,
            "the merged files do not pass verification, and were kept",
            "ask the model to fix the files with: aiex ask --continue TEXT",
        ),
        Some(obstacle) if !allows_unchecked => Error::NotChecked(
            obstacle
                .otherwise("the changes were merged; with --allow-unchecked this is not an error"),
        ),
        _ if status.result() == Some(TaskResult::Failed) => Error::refused(
            ErrorCode::VerificationFailed,
            format!(
                "the changes were merged, but the task's result is failed: {}",
                printable(
                    status
                        .work()
                        .and_then(|it| it.present_report())
                        .map_or("", |it| it.1.why())
                )
            ),
            "continue with: aiex ask --continue TEXT",
        ),
        _ => return Ok(Exit::Done),
    };
    output.failure(error.code(), &error.to_string(), error.hint());
    Ok(error.exit())
}

/// The person may have read the diff for a long time.
fn check_unchanged(invocation: &Invocation, id: &str, merge: &PlannedMerge) -> Result<(), Error> {
    if invocation
        .call(async |client| Ok(WorkerLink::new(client, id.to_owned()).status().await?))?
        .state
        .work
        .is_none_or(|it| it.tree != String::from(merge.trees[1]))
    {
        return Err(Error::refused(
            ErrorCode::Conflict,
            "nothing was merged: the task has changed meanwhile",
            "run aiex take session again",
        ));
    }
    Ok(())
}
