//! `aiex show worker [ID]` and `aiex publish session [ID]`

use crate::args::workers::{PublishSession, ShowWorker};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::{Output, printable};
use crate::session_hints::naming;
use aiex_contract::background::{
    BackgroundChange, BackgroundPhase as Phase, BackgroundStatus, PublishTerms,
};
use aiex_worker::WorkerLink;
use std::time::{Duration, Instant};

/// Each look leaves an audit record, so a long wait looks less often.
const PAUSE_MIN: Duration = Duration::from_millis(200);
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
    print(&invocation.output, &id, &status).map(|exit| if args.wait { exit } else { Exit::Done })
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
        let now = text(&link.session_id, &status);
        if std::mem::replace(&mut told, now) != told {
            output.note(&told);
        }
        tokio::time::sleep((began.elapsed() / 20).clamp(PAUSE_MIN, PAUSE_MAX)).await;
    }
}

fn print(output: &Output, id: &str, status: &BackgroundStatus) -> Result<Exit, Error> {
    output.either(&status.document(id), |_| text(id, status))?;
    Ok(
        if matches!(status.phase, Phase::Failed | Phase::Cancelled) {
            Exit::Failed
        } else {
            Exit::Done
        },
    )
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
        Phase::Done if status.work().is_some_and(|it| it.tree == it.request.tree) => {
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

fn text(id: &str, status: &BackgroundStatus) -> String {
    let mut lines = vec![headline(status)];
    lines.extend(
        status
            .work()
            .and_then(|it| it.publication.as_ref())
            .map(|it| it.line()),
    );
    lines.extend(
        (!status.hint.is_empty()).then(|| naming(&status.hint, id).replace("; or ", "\nor ")),
    );
    printable(&lines.join("\n")).into_owned()
}
