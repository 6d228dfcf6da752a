//! `aiex verify changes`: the verdict on the working tree, without a model or a node.

use crate::args::VerifyChanges;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::output::printable;
use crate::present::{plan::one_line, verification_line::ladder};
use crate::runtime::to_end;
use crate::single_calls::with_offers;
use crate::theme::Theme;
use aiex_contract::{ErrorCode, Verdict, VerdictOutcome};
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;
use aiex_tools::{Requested, VerdictPurpose};
use serde::Serialize;
use std::time::{Duration, Instant};

/// The shortest time between two looks at the tree; a large one is looked at less often.
const WATCH_PAUSE: Duration = Duration::from_millis(150);

#[derive(Debug, Serialize)]
struct VerifiedChanges {
    scope: String,
    files: Vec<String>,
    /// Their staged content differs from the working tree, and was not verified.
    partly_staged: Vec<String>,
    /// `None` when there was nothing to verify.
    verdict: Option<Verdict>,
}

pub(super) fn run(invocation: &Invocation, args: &VerifyChanges) -> Result<Exit, Error> {
    let (workplace, settings) = (invocation.workplace()?, invocation.settings(None)?);
    if let Some(reason) = workplace.limits().refusal(Verify::NAME) {
        return Err(Error::refused(
            ErrorCode::PermissionDenied,
            reason,
            "change .aiex.toml, or run mix test yourself",
        ));
    }
    let starting = ToolHost::start(invocation.tools_place(&workplace, &settings))?;
    to_end(async {
        let mut host = starting.ready().await?;
        let exit = invocation
            .interrupt
            .or(verify(invocation, &mut host, args))
            .await;
        host.cancel();
        exit.map(|it| {
            if it == Exit::NotChecked && settings.allow_unchecked {
                Exit::Done
            } else {
                it
            }
        })
    })
}

async fn verify(
    invocation: &Invocation,
    host: &mut ToolHost,
    args: &VerifyChanges,
) -> Result<Exit, Error> {
    let output = &invocation.output;
    loop {
        let seen = host.executor.file_hashes();
        let projects =
            aiex_tools::suite_projects(seen.keys().map(String::as_str).filter(|_| args.all));
        let report = once(invocation, host, args, projects).await?;
        output.rest();
        if !report.partly_staged.is_empty() {
            output.warn(&printable(&format!("the staged version of {} differs from the working tree, and was not verified; use `git add`, or `git stash --keep-index`", report.partly_staged.join(", "))));
        }
        if args.watch && output.json {
            // a served request has one result, at its end
            let mut line = serde_json::json!(report);
            line["type"] = "verdict".into();
            if output.text {
                line["text"] = report.text(output.theme).into();
            }
            output.line(&line)?;
        } else {
            output.either(&report, |theme| report.text(theme))?;
        }
        if !args.watch {
            return Ok(report.exit());
        }
        output.progress("waiting for changes; Ctrl-C stops");
        let mut began = Instant::now();
        while host.executor.file_hashes() == seen {
            tokio::time::sleep(WATCH_PAUSE.max(began.elapsed() * 10)).await;
            began = Instant::now();
        }
    }
}

async fn once(
    invocation: &Invocation,
    host: &mut ToolHost,
    args: &VerifyChanges,
    projects: Vec<String>,
) -> Result<VerifiedChanges, Error> {
    invocation.output.progress("reading the changes");
    let base = match host
        .executor
        .git()
        .base_since(args.since.as_deref().unwrap_or("HEAD"))
    {
        Err(aiex_tools::Error::NoRepository) if args.all => Default::default(),
        found => found.map_err(|error| {
            let hint = match error {
                aiex_tools::Error::NoRepository => "without Git, run all tests: --all",
                aiex_tools::Error::Git { .. } => {
                    "check the revision; `git branch --all` lists the branches"
                }
                _ => error.hint(),
            };
            Error::refused(ErrorCode::NotFound, error.to_string(), hint)
        })?,
    };
    let mut report = VerifiedChanges {
        scope: args.since.as_ref().map_or_else(
            || "that are not committed".to_owned(),
            |it| format!("since {it}"),
        ),
        files: base.paths().cloned().collect(),
        verdict: None,
        partly_staged: partly_staged(host)?,
    };
    if args.all && projects.is_empty() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "there is no mix.exs here",
            "change to a Mix project",
        ));
    }
    if args.all || !report.files.is_empty() {
        let purpose = if args.all {
            VerdictPurpose::WholeSuite
        } else {
            VerdictPurpose::Request
        };
        let answered = host.verify(Requested {
            paths: projects,
            ..Requested::new(purpose, base)
        })?;
        let verdict = with_offers(host, invocation, answered).await?;
        report.verdict = Some(
            verdict.map_err(|it| Error::refused(ErrorCode::Internal, it.to_string(), it.hint()))?,
        );
    }
    Ok(report)
}

fn partly_staged(host: &ToolHost) -> Result<Vec<String>, Error> {
    match host.executor.git().partly_staged() {
        Err(aiex_tools::Error::NoRepository) => Ok(Vec::new()),
        found => found.map_err(|it| Error::refused(ErrorCode::Internal, it.to_string(), it.hint())),
    }
}

impl VerifiedChanges {
    fn exit(&self) -> Exit {
        let verdict = &self.verdict.clone().unwrap_or_default();
        let is_only_staged = self.partly_staged.iter().any(|it| !self.files.contains(it));
        match verdict.outcome() {
            VerdictOutcome::Passed | VerdictOutcome::NothingToCheck if is_only_staged => {
                Exit::NotChecked
            }
            // Elixir sources that belong to no Mix project
            VerdictOutcome::NothingToCheck if verdict.applies() => Exit::NotChecked,
            outcome => Exit::from(&outcome),
        }
    }

    fn text(&self, theme: Theme) -> String {
        let (scope, count) = (one_line(&self.scope), self.files.len());
        let Some(given) = &self.verdict else {
            return format!(
                "the working tree has no changes {scope}, so nothing was verified; see --since and --all"
            );
        };
        let heading = theme.strong(&match count {
            0 => "the whole project".to_owned(),
            1 => format!("changes {scope}: 1 file"),
            _ => format!("changes {scope}: {count} files"),
        });
        if !given.applies() {
            return format!(
                "{heading}\n  none of them belongs to a Mix project, so nothing was verified"
            );
        }
        let remedy = given
            .obstacle()
            .map(|it| format!("\n    {}", printable(&it.remedy)));
        format!(
            "{heading}\n{}{}",
            ladder(given, theme),
            remedy.unwrap_or_default()
        )
    }
}
