//! A model's remarks on a change: one turn that can change nothing, in a session of its own.

use super::report::ChangesReport;
use super::{ReviewChanges, Reviewed};
use crate::args::{Ask, ChangeOptions, Global};
use crate::cost;
use crate::error::Error;
use crate::invocation::Invocation;
use crate::output::served_reply::WriteLine;
use crate::served_commands::{Manner, Requests};
use aiex_contract::Usage;
use aiex_proto::v1::ListModelsRequest;
use serde::Deserialize as _;
use serde_json::{Value, json};
use std::sync::Arc;

/// It ends as a question, so the turn is not taken for a request to change something.
const REQUEST: &str = "Files stay as they are. Give at most ten remarks, each with path:line, and no praise; or say that you \
    found nothing. Which bugs, risks and missing tests do you see in these changes?";
/// Of a session's diff in the request.
const DIFF_BYTES_MAX: usize = 100_000;

/// Only an interruption fails the review; any other failure is a line of the report.
pub(super) fn ask(
    invocation: &Invocation,
    args: &ReviewChanges,
    reviewed: &Reviewed,
    report: &mut ChangesReport,
) -> Result<(), Error> {
    match answer(invocation, args, reviewed, report) {
        Ok(Ok(text)) => report.remarks = Some(text),
        Err(Error::Interrupted) => return Err(Error::Interrupted),
        Ok(Err(why)) => report
            .not_done
            .push(format!("not reviewed by a model: {why}")),
        Err(error) => report
            .not_done
            .push(format!("not reviewed by a model: {error}")),
    }
    Ok(())
}

/// What Git has, the model reads itself, so that the policy can keep files from it.
fn request(
    args: &ReviewChanges,
    reviewed: &Reviewed,
    report: &ChangesReport,
    is_closed: Option<&dyn Fn(&str) -> bool>,
) -> String {
    let changes = if args.is_of_session() {
        let mut diff = String::new();
        for file in &report.files {
            if is_closed.is_some_and(|is_closed| is_closed(&file.path)) {
                diff += &format!("[{} has changed, and you may not read it]\n", file.path);
            } else {
                diff += &file.diff;
            }
        }
        if diff.len() > DIFF_BYTES_MAX {
            diff.truncate(diff.floor_char_boundary(DIFF_BYTES_MAX));
            diff.push_str("\n[cut; say so in your answer]");
        }
        diff
    } else {
        let committed = args
            .since
            .as_ref()
            .map(|it| format!(", and with the revision {it}...HEAD"));
        format!(
            "Read them with `read_git`: `diff` without a revision{}. Read untracked files too.",
            committed.unwrap_or_default()
        )
    };
    let evidence = super::markdown::evidence(report, is_closed);
    format!(
        "Review of the changes {}\n\n{changes}\n\nWhat Aiex has run and found:\n{evidence}\n{REQUEST}",
        reviewed.scope
    )
}

fn answer(
    invocation: &Invocation,
    args: &ReviewChanges,
    reviewed: &Reviewed,
    report: &ChangesReport,
) -> Result<Result<String, String>, Error> {
    let named = invocation.settings(args.asked.model.as_deref())?.model;
    if named.is_none()
        && !invocation.has_cluster()?
        && !invocation.environment.config_dir.join("node.toml").exists()
    {
        return Ok(Err("none is configured".to_owned()));
    }
    let default = invocation.call(async |client| {
        Ok(client
            .list_models(ListModelsRequest {})
            .await?
            .default_model)
    })?;
    if named.unwrap_or(default) == "offline" {
        return Ok(Err("none is configured".to_owned()));
    }
    let text = request_without_closed_files(invocation, args, reviewed, report)?;
    invocation
        .output
        .progress("a model is reviewing the changes");
    let state = invocation.workplace()?.state;
    let sessions_before = state.recent_sessions();
    let ask = Ask {
        text: vec![text],
        turn: args.asked.clone(),
        change: ChangeOptions {
            dry_run: true,
            ..ChangeOptions::default()
        },
        ..Ask::default()
    };
    let (tell, mut ended) = tokio::sync::mpsc::channel(1);
    let write: WriteLine = Arc::new(move |line| {
        let line: Value = serde_json::from_str(line).unwrap_or_default();
        let _may_be_interrupted = line.get("exit_code").is_some().then(|| tell.try_send(line));
        Ok(())
    });
    let global = Global {
        session: None,
        ..invocation.global.clone()
    };
    let requests = Requests::new(invocation, global);
    let work = move |invocation: &Invocation| crate::commands::ask::run(invocation, ask);
    requests.start_with(
        json!("review"),
        Global::default(),
        Manner::default(),
        write,
        work,
    )?;
    let last = invocation.block_on(async { Ok(ended.recv().await.unwrap_or_default()) });
    requests.in_flight.finish(|| true);
    // `--continue` and `undo` go on meaning the session that was reviewed
    state.restore_sessions(&sessions_before)?;
    let last = last?;
    if let Ok(usage) = Usage::deserialize(&last["result"]["usage_with_subtasks"])
        && usage != Usage::default()
    {
        invocation.output.note(&cost::line(
            &usage,
            last["result"]["micro_dollars"].as_u64(),
        ));
    }
    let text = last["result"]["text"]
        .as_str()
        .filter(|it| !it.trim().is_empty());
    let why = last["error"]["message"]
        .as_str()
        .unwrap_or("it gave no answer");
    Ok(text.map(str::to_owned).ok_or_else(|| why.to_owned()))
}

/// Returns the request without the files that the policy or a deny list keeps from the model.
fn request_without_closed_files(
    invocation: &Invocation,
    args: &ReviewChanges,
    reviewed: &Reviewed,
    report: &ChangesReport,
) -> Result<String, Error> {
    let workplace = invocation.workplace()?;
    let closed = invocation
        .call(async |client| {
            crate::turn::send_sources(&client, &workplace, &invocation.output).await
        })?
        .1;
    let denied = &workplace.setup.deny_list.unreadable;
    let is_closed = |path: &str| closed.covers(path) || denied.iter().any(|it| it.covers(path));
    let hides = closed != Default::default() || !denied.is_empty();
    Ok(request(args, reviewed, report, hides.then_some(&is_closed)))
}
