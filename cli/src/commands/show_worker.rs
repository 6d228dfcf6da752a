//! `aiex show worker [ID]` and `aiex publish session [ID]`

use crate::args::workers::{PublishSession, ShowWorker};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::{Output, printable};
use crate::present::verification_line::ladder;
use crate::session_hints::naming;
use aiex_contract::background::{
    BackgroundChange, BackgroundPhase as Phase, BackgroundStatus, NextAction, PublishTerms,
    TaskResult,
};
use aiex_worker::WorkerLink;
use std::time::{Duration, Instant};

/// Each look leaves an audit record, so a long wait looks less often.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const FILES_NAMED_MAX: usize = 20;
const PAUSE_MAX: Duration = Duration::from_secs(3);

pub(super) fn run(invocation: &Invocation, args: &ShowWorker) -> Result<Exit, Error> {
    let id = invocation.session_id(args.session.id.as_deref())?;
    let status = invocation.call(async |client| {
        look(
            &invocation.output,
            &WorkerLink::new(client, id.clone()),
            args.wait,
        )
        .await
    })?;
    print(&invocation.output, &id, &status).and_then(|exit| {
        let is_allowed = exit == Exit::NotChecked && invocation.settings(None)?.allow_unchecked;
        Ok(if args.wait && !is_allowed {
            exit
        } else {
            Exit::Done
        })
    })
}

pub(super) fn publish(invocation: &Invocation, args: &PublishSession) -> Result<Exit, Error> {
    let id = invocation.session_id(args.session.id.as_deref())?;
    let status = invocation.call(async |client| {
        let link = WorkerLink::new(client, id.clone());
        let earlier = link
            .status()
            .await?
            .work()
            .and_then(|it| it.request.publish);
        let terms = PublishTerms {
            pull_request: args.pull_request || earlier.is_some_and(|it| it.pull_request),
            allows_ci_changes: args.allow_ci_changes,
        };
        link.change(BackgroundChange::Publish { terms }).await?;
        look(&invocation.output, &link, true).await
    })?;
    print(&invocation.output, &id, &status)?;
    Ok(if status.work().is_some_and(|it| it.failure.is_none()) {
        Exit::Done
    } else {
        Exit::Failed
    })
}

/// With `waits`, says each change until the session is at rest.
pub(super) async fn look(
    output: &Output,
    link: &WorkerLink,
    waits: bool,
) -> Result<BackgroundStatus, Error> {
    let (began, mut told) = (Instant::now(), String::new());
    loop {
        let status = link.status().await?;
        if !waits || status.phase.is_at_rest() {
            return Ok(status);
        }
        let now = text(&link.session_id, &status, output.side_theme);
        if std::mem::replace(&mut told, now) != told {
            output.note(&told);
        }
        tokio::time::sleep((began.elapsed() / 20).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }
}

fn print(output: &Output, id: &str, status: &BackgroundStatus) -> Result<Exit, Error> {
    output.either(&status.document(id), |theme| text(id, status, theme))?;
    Ok(match (status.phase, status.result()) {
        (Phase::Failed | Phase::Cancelled, _) => Exit::Failed,
        (_, Some(TaskResult::Failed)) => Exit::VerificationFailed,
        (_, Some(TaskResult::Unchecked)) => Exit::NotChecked,
        (_, Some(TaskResult::NeedsAnswer)) => Exit::NeedsAnswer,
        (_, Some(TaskResult::Passed | TaskResult::Unchanged) | None) => Exit::Done,
    })
}

pub(super) fn headline(status: &BackgroundStatus) -> String {
    let state = match status.phase {
        Phase::Local => "not on a worker",
        Phase::Queued => "queued",
        Phase::Starting => "starting",
        Phase::Working => "working",
        Phase::WaitingForApproval => "waiting",
        Phase::Publishing => "publishing",
        Phase::Recalled => "stopped",
        Phase::Done if status.result() == Some(TaskResult::Passed) => "done, passed",
        Phase::Done if status.result() == Some(TaskResult::Failed) => "done, failed",
        Phase::Done if status.result() == Some(TaskResult::Unchecked) => "done, unchecked",
        Phase::Done if status.result() == Some(TaskResult::NeedsAnswer) => "done, needs an answer",
        Phase::Done if status.work().is_some_and(|it| it.tree == it.base()) => {
            "done, without changes"
        }
        Phase::Done => "done",
        Phase::Failed => "failed",
        Phase::Cancelled => "cancelled",
    };
    if status.reason.is_empty() {
        state.to_owned()
    } else if status.reason.starts_with(state) {
        printable(&status.reason).into_owned()
    } else {
        format!("{state}: {}", printable(&status.reason))
    }
}

fn text(id: &str, status: &BackgroundStatus, theme: crate::theme::Theme) -> String {
    let mut lines = vec![headline(status)];
    if let Some(work) = status.work().filter(|_| status.phase.is_at_rest()) {
        if let Some((_, report)) = work.present_report() {
            lines.extend(
                report
                    .verdict
                    .applies()
                    .then(|| ladder(&report.verdict, theme)),
            );
            let more = report.file_count - report.files.len().min(FILES_NAMED_MAX);
            lines.extend(
                report
                    .files
                    .iter()
                    .take(FILES_NAMED_MAX)
                    .map(|it| format!("  changed {}", it.escape_debug())),
            );
            lines.extend((more > 0).then(|| format!("  and {more} more")));
        }
        lines.extend(
            (!work.answer().is_empty()).then(|| format!("\n{}\n", printable(work.answer().trim()))),
        );
        let earlier = if status.phase == Phase::Done {
            ""
        } else {
            "from an earlier turn: "
        };
        lines.extend(
            work.publication
                .iter()
                .map(|it| format!("{earlier}{}", printable(&it.line()))),
        );
        lines.extend(
            status
                .pull()
                .filter(|it| !it.words().is_empty())
                .map(|it| it.line()),
        );
        lines.extend(status.remarks().iter().map(|it| printable(it).into_owned()));
    }
    let hint = match status.next_action() {
        Some(NextAction::CheckWithBase) => {
            "merge the base and check again, without a model: aiex publish session".to_owned()
        }
        next => next.and_then(NextAction::request).map_or_else(
            || status.hint.clone(),
            |it| status.hint.replace("TEXT", &format!("{it:?}")),
        ),
    };
    lines.extend(
        (!hint.is_empty()).then(|| naming(&printable(&hint), id).replace("; or ", "\nor ")),
    );
    lines.join("\n")
}
