//! `aiex review changes`: a diff with what the code graph, the tests and a model say of it.

pub(super) mod checks;
mod markdown;
mod remarks;
mod report;
mod text;

use super::analyze_code::Sources;
use crate::args::ReviewChanges;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Workplace};
use crate::session_history::{known, recent, whole};
use crate::turn::check_project;
use aiex_contract::Event;
use aiex_executor::tool_host;
use aiex_proto::code::ErrorCode;
use aiex_tools::{Baseline, FileChange, Requested};
use report::ChangesReport;
use std::collections::BTreeMap;
use std::path::Path;

/// What is reviewed.
struct Reviewed {
    /// To follow "changes".
    scope: String,
    changes: Vec<FileChange>,
    not_text: Vec<String>,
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
    if !reviewed.changes.is_empty() {
        if args.no_tests {
            report.not_done.push("no tests were run".to_owned());
        } else {
            checks::run(
                invocation,
                &workplace,
                &reviewed.changes,
                &present,
                Requested {
                    baseline: if args.is_of_session() {
                        Baseline::Unknown
                    } else {
                        Baseline::Commit
                    },
                    other_paths: reviewed.not_text.clone(),
                    ..Requested::default()
                },
                &mut report,
            )?;
        }
        if !args.no_model {
            remarks::ask(invocation, args, &reviewed, &mut report)?;
        }
    }
    if reviewed.changes.is_empty() && !reviewed.not_text.is_empty() {
        report.not_done.push("no tests were run".to_owned());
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
    Ok(report.exit())
}

fn of_git(
    invocation: &Invocation,
    workplace: &Workplace,
    since: Option<&str>,
) -> Result<Reviewed, Error> {
    let executor = tool_host::open(invocation.tools_place(workplace, &invocation.settings(None)?))?;
    let (changes, not_text) = executor
        .changes_since(since.unwrap_or("HEAD"), |_| true)
        .map_err(|error| {
            let hint = match error {
                aiex_tools::Error::NoRepository => {
                    "without Git, review a session: --turn or --whole-session"
                }
                aiex_tools::Error::Git { .. } => {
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
    let mut files: BTreeMap<String, FileChange> = BTreeMap::new();
    for (_, event) in &events {
        if let Event::ToolCallFinished { turn, changes, .. } = event
            && only.is_none_or(|only| only == *turn)
        {
            for change in changes.iter().map(aiex_contract::FileChange::shown) {
                let after = change.after.clone();
                files.entry(change.path.clone()).or_insert(change).after = after;
            }
        }
    }
    Ok(Reviewed {
        scope: only.map_or_else(
            || "of the session".to_owned(),
            |turn| format!("of turn {turn}"),
        ),
        changes: files
            .into_values()
            .filter(|it| it.before != it.after)
            .collect(),
        not_text: Vec::new(),
    })
}
