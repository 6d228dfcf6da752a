//! `aiex show conflicts`

use super::json_replies;
use crate::args::ShowConflicts;
use crate::environment::time_zone;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace, default_session};
use crate::present::diff::painted;
use crate::present::table::time;
use crate::theme::Theme;
use crate::{session_history, turn};
use aiex_client::Client;
use aiex_display::one_line;
use aiex_executor::footprint::{
    UnmergedChanges, is_in_repository, or_unsupported, partial_histories,
};
use aiex_executor::tool_host;
use aiex_proto::v1::{
    ConflictReport, ReportFootprintRequest, ShowConflictsRequest, TreeConflict, WhoAmIRequest,
};
use std::sync::Arc;

pub(super) fn run(invocation: &Invocation, args: &ShowConflicts) -> Result<Exit, Error> {
    let named = invocation.named_session()?;
    let report = invocation.call(async |client| {
        if let Some(session_id) = named
            && last_here(invocation, &client).await.as_ref() != Some(&session_id)
        {
            return of_session(&client, session_id).await;
        }
        of_this_tree(invocation, &client).await
    })?;
    invocation
        .output
        .either(&json_replies::derived(&report), |theme| {
            text(&report, args.callers, theme)
        })?;
    Ok(Exit::Done)
}

/// Reports this tree after a change outside of a turn. The radar never fails a command.
pub(super) fn warn(invocation: &Invocation, workplace: &Workplace) {
    if workplace.project.name.contains('@') {
        return;
    }
    match invocation.call(async |client| of_this_tree(invocation, &client).await) {
        Ok(report) if report.conflicts.is_empty() => {}
        Ok(_) => invocation
            .output
            .warn("your files conflict with another session's; see: aiex show conflicts"),
        Err(error) => invocation.output.note(&one_line(&format!(
            "not checked for conflicts with other sessions: {error}"
        ))),
    }
}

async fn last_here(invocation: &Invocation, client: &Client) -> Option<String> {
    let recent = invocation.workplace().ok()?.state.recent_sessions();
    default_session::among(client, &recent).await
}

async fn of_session(client: &Client, session_id: String) -> Result<ConflictReport, Error> {
    Ok(or_unsupported(
        client
            .show_conflicts(ShowConflictsRequest { session_id })
            .await,
    )?)
}

/// Also renews the footprint of the last session here.
async fn of_this_tree(invocation: &Invocation, client: &Client) -> Result<ConflictReport, Error> {
    let workplace = invocation.workplace()?;
    let project = &workplace.project;
    if !is_in_repository(&project.root) {
        return Ok(ConflictReport {
            not_checked: "this directory is not in a Git repository".to_owned(),
            ..Default::default()
        });
    }
    if project.name.contains('@') {
        invocation.output.warn("this repository has no network remote, so its other clones are not checked for conflicts; add one with: git remote add origin URL");
    }
    let mut session_id = String::new();
    let recent = workplace.state.recent_sessions();
    if let Some(last) = default_session::among(client, &recent).await
        && let Ok(session) = session_history::summary(client, &last).await
    {
        // only the program that drives a turn knows the edit that waits for approval
        if ["running", "waiting"].contains(&&*session.state) {
            let report = of_session(client, last).await?;
            if report.not_checked.is_empty() {
                return Ok(match unmerged_changes(invocation, &workplace).await {
                    Ok(changes) => changes.with_omissions(report),
                    Err(error) => {
                        invocation.output.warn(&one_line(&format!(
                            "the files that were not compared cannot be listed: {error}"
                        )));
                        report
                    }
                });
            }
        } else if session.state == "idle"
            && session.owner == client.who_am_i(WhoAmIRequest {}).await?.user
        {
            session_id = last;
        }
    }
    let changes = unmerged_changes(invocation, &workplace).await?;
    let request = ReportFootprintRequest {
        session_id,
        project: project.name.clone(),
        executor_id: project.executor_id.clone(),
        workspace_id: turn::send_sources(client, &workplace, &invocation.output)
            .await?
            .0,
        with_details: true,
        is_kept: true,
        shows_name: workplace.settings.radar_names,
        ..Default::default()
    };
    Ok(changes.report(client, request, Default::default()).await?)
}

/// Warns of each file that is left out.
async fn unmerged_changes(
    invocation: &Invocation,
    workplace: &Workplace,
) -> Result<UnmergedChanges, Error> {
    let executor = tool_host::open(invocation.tools_place(workplace, &invocation.settings(None)?))?;
    let excluded = workplace.excluded()?;
    let changes =
        UnmergedChanges::read(Arc::new(executor), &workplace.project.root, &excluded).await?;
    for path in &changes.skipped {
        invocation.output.warn(&one_line(&format!(
            "{path} was not compared: it is too large, is of another type, is not UTF-8 text, or only its permissions changed"
        )));
    }
    Ok(changes)
}

fn text(report: &ConflictReport, with_callers: bool, theme: Theme) -> String {
    let callers = if with_callers {
        &report.callers[..]
    } else {
        &[]
    };
    let lists = [
        (theme.bad("conflict"), &report.conflicts[..]),
        (theme.warning("overlap"), &report.overlaps),
        (theme.faint("caller"), callers),
    ];
    let mut parts = Vec::from_iter(
        lists
            .iter()
            .flat_map(|(label, list)| list.iter().map(move |it| entry(label, it, theme))),
    );
    let mut end = one_line(&report.summary());
    if let Some(remark) = partial_histories(report) {
        end += &format!("\nNote: {}.", one_line(&remark));
    }
    if callers.len() < report.callers.len() {
        end += &format!(
            "\n--callers lists {} more, where one side changes what the other calls.",
            report.callers.len()
        );
    }
    if lists
        .iter()
        .flat_map(|it| it.1)
        .any(|it| it.other.is_none() && it.user.is_empty())
    {
        end += "\nThe other user's name and changes are hidden until they share their session with you (aiex share session).";
    }
    parts.push(end);
    parts.join("\n\n")
}

fn entry(label: &str, it: &TreeConflict, theme: Theme) -> String {
    let place = theme.place(&one_line(&format!("{}:{}", it.path, it.line)));
    let mut lines = vec![
        format!("{label} in {place}"),
        one_line(&(it.message.clone() + &it.provenance())),
    ];
    if let Some(other) = &it.other {
        lines.push(one_line(&format!("{}: {}", other.user, other.title)));
        let when = time(other.reported_unix_ms, &time_zone());
        lines.push(theme.faint(&one_line(&format!(
            "session {}, {when}, {}",
            other.session_id, other.path
        ))));
        lines.extend(painted(&other.diff, theme).lines().map(str::to_owned));
    }
    lines.join("\n  ")
}
