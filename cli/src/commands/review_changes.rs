//! `aiex review changes`: a diff with what the code graph, the tests and a model say of it.

pub(super) mod checks;
mod markdown;
mod remarks;
mod report;
mod text;

use std::{collections::BTreeMap, path::Path};

use aiex_contract::Event;
use aiex_executor::tool_host;
use aiex_proto::code::ErrorCode;
use aiex_tools::{BaseTree, FileChange, ProjectError};

use super::analyze_code::Sources;
use crate::{
    args::ReviewChanges,
    error::Error,
    exit_code::Exit,
    invocation::{Invocation, Workplace},
    session_history::{known, recent, whole},
    turn::check_project,
};
use report::ChangesReport;

/// What is reviewed.
struct Reviewed {
    /// To follow "changes".
    scope: String,
    changes: Vec<FileChange>,
    not_text: Vec<String>,
    base: BaseTree,
}

pub(super) fn run(invocation: &Invocation, args: &ReviewChanges) -> Result<Exit, Error> {
    let (workplace, output) = (invocation.workplace()?, &invocation.output);
    output.progress("reading the changes");
    let reviewed = if args.is_of_session() {
        of_session(invocation, &workplace, args.turn)?
    } else {
        of_git(invocation, &workplace, args.since.as_deref())?
    };
    let present = Sources::read(Path::new("."), &workplace.project.root).map(|it| it.files);
    // a project without Elixir still has a diff
    let present = if workplace.project.has_mix() {
        present?
    } else {
        present.unwrap_or_default()
    };
    let mut report = ChangesReport::new(&reviewed, &present);
    if !reviewed.changes.is_empty() || !reviewed.not_text.is_empty() {
        if args.no_tests {
            report.not_done.push("no tests were run".to_owned());
        } else {
            checks::run(
                invocation,
                &workplace,
                &reviewed.changes,
                &present,
                reviewed.base.clone(),
                &mut report,
            )?;
        }
        if !args.no_model && !reviewed.changes.is_empty() {
            remarks::ask(invocation, args, &reviewed, &mut report)?;
        }
    }

    output.rest();
    output.either(&report, |theme| {
        if args.markdown {
            markdown::whole(
                &report,
                aiex_project_files::Head::of(&workplace.project.root).and_then(|it| it.commit),
            )
        } else {
            text::whole(&report, theme)
        }
    })?;
    // for the job's log, not for the pull request
    if args.markdown
        && let Some(obstacle) = report.verdict.as_ref().and_then(|it| it.obstacle())
    {
        output.note(&format!(
            "hint: {}",
            crate::output::printable(&obstacle.remedy)
        ));
    }
    Ok(report.exit())
}

fn of_git(
    invocation: &Invocation,
    workplace: &Workplace,
    since: Option<&str>,
) -> Result<Reviewed, Error> {
    let executor = tool_host::open(invocation.tools_place(workplace, &invocation.settings(None)?))?;
    let git = executor.git();
    let revision = since.unwrap_or("HEAD");
    let ((changes, not_text), base) = git
        .changes_since(revision, |_| true)
        .and_then(|changes| Ok((changes, git.base_since(revision)?)))
        .map_err(|error| {
            let hint = match error {
                aiex_tools::Error::Project(ProjectError::NoRepository) => {
                    "without Git, review a session: --turn or --whole-session"
                }
                aiex_tools::Error::Project(ProjectError::Git { .. }) => {
                    "check the revision; `git branch --all` lists the branches"
                }
                _ => error.hint(),
            };
            Error::refused(ErrorCode::NotFound, error.to_string(), hint)
        })?;
    Ok(Reviewed {
        scope: since.map_or_else(
            || "that are not committed".to_owned(),
            |it| format!("since {it}"),
        ),
        changes,
        not_text,
        base,
    })
}

/// `Some(0)` is the last turn that changed files.
fn of_session(
    invocation: &Invocation,
    workplace: &Workplace,
    wanted: Option<u32>,
) -> Result<Reviewed, Error> {
    let session_id = invocation.session_id(None)?;
    let turn_of = |events: &[(u64, Event)]| {
        let last = events.iter().rev().find_map(|(_, event)| match event {
            Event::ToolCallFinished { turn, changes, .. } if !changes.is_empty() => Some(*turn),
            _ => None,
        });
        wanted.filter(|it| *it > 0).or(last)
    };
    let (summary, events) = invocation.call(async |client| {
        if wanted.is_none() {
            let (summary, events) = whole(&client, &session_id, 0).await?;
            return Ok((summary, known(&events)));
        }
        let are_enough = |events: &[(u64, Event)]| {
            Ok(turn_of(events).is_some_and(|it| crate::session_history::holds_turn(events, it)))
        };
        let read = recent(&client, &session_id, are_enough).await?;
        Ok((read.summary, read.events))
    })?;
    check_project(&summary, workplace)?;
    let only = wanted.and_then(|_| turn_of(&events));
    if let Some(turn) = only.filter(|it| *it > summary.turns) {
        return Err(Error::refused(
            ErrorCode::NotFound,
            format!("the session has no turn {turn}"),
            "see: aiex show session",
        ));
    }
    let changes = texts_of(&events, only);
    let work = aiex_checkpoints::SessionWork::of(events.iter().map(|(_, event)| event));
    let stored = || {
        super::checkpoints::with_store(invocation, |store| Ok(store.base_of_turns(&work, only)?))
            .ok()
    };
    // a home directory and a very large project have no checkpoints
    let is_project = !workplace.project.is_home(&invocation.environment);
    let base = is_project
        .then(stored)
        .flatten()
        .unwrap_or_else(|| BaseTree {
            is_whole: false,
            ..BaseTree::before(&changes)
        });
    let own = base
        .without_work
        .first()
        .into_iter()
        .flat_map(|tree| tree.keys());
    let not_text = own
        .filter(|path| changes.iter().all(|change| change.path != **path))
        .cloned()
        .collect();
    Ok(Reviewed {
        scope: only.map_or_else(
            || "of the session".to_owned(),
            |turn| format!("of turn {turn}"),
        ),
        changes,
        not_text,
        base,
    })
}

/// Each file as the work left it, and without the work. What others wrote in between is on both sides.
fn texts_of(events: &[(u64, Event)], only: Option<u32>) -> Vec<FileChange> {
    let mut files: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (_, event) in events {
        if let Event::ToolCallFinished { turn, changes, .. } = event
            && only.is_none_or(|only| only == *turn)
        {
            for change in changes.iter().map(aiex_contract::FileChange::shown) {
                files
                    .entry(change.path)
                    .or_default()
                    .push([change.before, change.after]);
            }
        }
    }
    let changes = files.into_iter().map(|(path, edits)| {
        let after = edits.last().and_then(|[_, after]| after.clone());
        FileChange {
            path,
            before: aiex_checkpoints::without_edits(&edits, after.clone()),
            after,
        }
    });
    changes
        .filter(|change| change.before != change.after)
        .collect()
}
