//! `aiex verify changes`: the verdict on the working tree, without a model or a node.

mod saves;
mod test_options;

use std::{collections::BTreeSet, path::Path, sync::Arc};

use aiex_contract::{ErrorCode, Verdict, VerdictOutcome};
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;
use aiex_tools::{Echo, Executor, ProjectError, Requested, VerdictPurpose};
use serde::Serialize;

use crate::{
    args::VerifyChanges,
    error::Error,
    exit_code::Exit,
    invocation::Invocation,
    output::printable,
    present::{plan::one_line, verification_line::ladder},
    runtime::to_end,
    single_calls::with_offers,
    theme::Theme,
};

/// Pieces of ExUnit's output that may wait to be printed.
const ECHOED_MAX: usize = 256;

#[derive(Debug, Serialize)]
struct VerifiedChanges {
    scope: String,
    files: Vec<String>,
    /// Their staged content differs from the working tree, and was not verified.
    partly_staged: Vec<String>,
    /// One of them is as in the last commit in the working tree.
    #[serde(skip)]
    has_only_staged_change: bool,
    /// Paths and options for `mix test`; with any, the verdict may not be about the whole suite.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    test_arguments: Vec<String>,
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
            .or(verify(invocation, &mut host, args, &workplace))
            .await;
        host.cancel();
        match exit {
            Ok(Exit::NotChecked) if settings.allow_unchecked => Ok(Exit::Done),
            // the usual end of a watch; a program that reads JSON still gets its last object
            Err(Error::Interrupted) if args.watch && !invocation.output.json => {
                invocation.output.rest();
                Ok(Exit::Interrupted)
            }
            other => other,
        }
    })
}

async fn verify(
    invocation: &Invocation,
    host: &mut ToolHost,
    args: &VerifyChanges,
    workplace: &crate::invocation::Workplace,
) -> Result<Exit, Error> {
    let root = &workplace.project.root;
    let output = &invocation.output;
    let tests = test_options::test_options(args, &invocation.environment.cwd, root)?;
    let mut saves = saves::Saves::new(host.executor.file_hashes());
    loop {
        let mut requested = Requested::new(VerdictPurpose::Request, Default::default());
        if !tests.paths.is_empty() {
            requested.purpose = VerdictPurpose::WholeSuite;
            requested.paths = tests
                .paths
                .iter()
                .map(|(path, _)| directory_of(path, root))
                .collect();
        } else if args.all {
            requested.purpose = VerdictPurpose::WholeSuite;
            requested.paths = aiex_tools::suite_projects(saves.files.keys().map(String::as_str));
        }
        requested.tests = tests.clone();
        if !args.watch && tests.paths.is_empty() {
            requested.test_changes = workplace.settings.test_changes();
        }
        let report = once(invocation, host, args, requested).await?;
        output.rest();
        if let Some(obstacle) = report.verdict.as_ref().and_then(Verdict::obstacle)
            && !args.arguments.is_empty()
            && aiex_tools::is_refused_option(obstacle)
        {
            return Err(Error::usage(&obstacle.cause, &obstacle.remedy));
        }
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
            match output.either(&report, |theme| report.text(theme)) {
                Err(Error::BrokenPipe) => return Ok(report.exit()),
                printed => printed?,
            }
        }
        if !args.watch {
            return Ok(report.exit());
        }
        output.progress("waiting for changes; Ctrl-C stops");
        saves.next(&host.executor, root, output).await?;
    }
}

/// It stands for its Mix project; a named file would also have to be formatted.
fn directory_of(path: &aiex_tools::WorkspacePath, root: &Path) -> String {
    let path = Path::new(path.as_str());
    let directory = path
        .ancestors()
        .find(|place| *place != Path::new("") && root.join(place).is_dir());
    directory.map_or_else(|| ".".to_owned(), |place| place.display().to_string())
}

async fn once(
    invocation: &Invocation,
    host: &mut ToolHost,
    args: &VerifyChanges,
    mut requested: Requested,
) -> Result<VerifiedChanges, Error> {
    let is_absolute = requested.purpose.is_absolute();
    invocation.output.progress("reading the changes");
    // the verdict does not wait for it
    let executor = Arc::clone(&host.executor);
    let staged = tokio::task::spawn_blocking(move || partly_staged(&executor));
    let base = match host
        .executor
        .git()
        .base_since(args.since.as_deref().unwrap_or("HEAD"))
    {
        Err(aiex_tools::Error::Project(ProjectError::NoRepository)) if is_absolute => {
            Default::default()
        }
        found => found.map_err(|error| {
            let hint = match error {
                aiex_tools::Error::Project(ProjectError::NoRepository) => {
                    "without Git, run all tests: --all"
                }
                aiex_tools::Error::Project(ProjectError::Git { .. }) => {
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
        test_arguments: [&args.paths[..], &args.arguments].concat(),
        verdict: None,
        partly_staged: Vec::new(),
        has_only_staged_change: false,
    };
    if is_absolute && requested.paths.is_empty() {
        return Err(Error::refused(
            ErrorCode::NotFound,
            "there is no mix.exs here",
            "change to a Mix project",
        ));
    }
    if !is_absolute && !base.is_whole {
        // What the base lacks may be a change that is not among the files, and it may affect any project.
        requested.paths =
            aiex_tools::suite_projects(host.executor.file_hashes().keys().map(String::as_str));
    }
    if is_absolute || !base.is_working_tree() {
        report.verdict = Some(verdict(invocation, host, Requested { base, ..requested }).await?);
    }
    (report.partly_staged, report.has_only_staged_change) = staged
        .await
        .map_err(|_| Error::internal("reading the staged changes was interrupted"))??;
    Ok(report)
}

/// Shows a person ExUnit's output meanwhile.
async fn verdict(
    invocation: &Invocation,
    host: &mut ToolHost,
    mut requested: Requested,
) -> Result<Verdict, Error> {
    let output = &invocation.output;
    let (tell, mut printed) = tokio::sync::mpsc::channel(ECHOED_MAX);
    let echo = Echo(Arc::new(move |text| {
        tell.blocking_send(text.to_owned()).ok();
    }));
    requested.tests.echo = (!output.json && !invocation.global.quiet).then_some(echo);
    let answered = host.verify(requested)?;
    // ends when the request is dropped
    let shown = async {
        while let Some(text) = printed.recv().await {
            output.rest();
            // a reader that goes away, as `head` does, must not end the run with 0
            output.piece(text.as_bytes()).ok();
        }
        output.end_line().ok();
    };
    let (verdict, ()) = tokio::join!(with_offers(host, invocation, answered), shown);
    verdict?.map_err(|error| Error::refused(ErrorCode::Internal, error.to_string(), error.hint()))
}

/// The files whose staged version is not the working tree's, and whether one of them has no other change.
fn partly_staged(executor: &Executor) -> Result<(Vec<String>, bool), Error> {
    let failed =
        |it: aiex_tools::Error| Error::refused(ErrorCode::Internal, it.to_string(), it.hint());
    let files = match executor.git().partly_staged() {
        Err(aiex_tools::Error::Project(ProjectError::NoRepository)) => Vec::new(),
        found => found.map_err(failed)?,
    };
    if files.is_empty() {
        return Ok((files, false));
    }
    let uncommitted = executor.git().base_since("HEAD").map_err(failed)?;
    let changed: BTreeSet<&String> = uncommitted.paths().collect();
    let has_only_staged_change = files.iter().any(|file| !changed.contains(file));
    Ok((files, has_only_staged_change))
}

impl VerifiedChanges {
    fn exit(&self) -> Exit {
        let verdict = &self.verdict.clone().unwrap_or_default();
        match verdict.outcome() {
            VerdictOutcome::Passed | VerdictOutcome::NothingToCheck
                if self.has_only_staged_change =>
            {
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
            0 if !self.test_arguments.is_empty() => "the chosen tests".to_owned(),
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
