//! `aiex test` and `aiex verify changes`: the verdict on the working tree, without a model or a node.

mod report;
mod saves;
mod test_options;

use std::{collections::BTreeSet, path::Path, sync::Arc};

use aiex_contract::{ErrorCode, Verdict};
use aiex_executor::tool_host::ToolHost;
use aiex_tool_calls::Verify;
use aiex_tools::{
    BaseTree, Caller, Echo, Executor, ProjectError, TestOptions, VerdictPurpose, VerdictRequest,
    WorkspacePath,
};

use crate::{
    args::VerifyChanges,
    error::Error,
    exit_code::Exit,
    invocation::{Invocation, Workplace},
    output::printable,
    runtime::to_end,
    single_calls::with_offers,
};
use report::Report;

/// At most this many pieces of ExUnit's output wait to be printed.
const ECHOED_MAX: usize = 256;

/// The two questions that a verdict can answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Question {
    /// Would `mix test` succeed? The answer needs no base.
    IsSuiteGreen,
    /// What did the change do? Without a change, this becomes the first question.
    WhatDidChangeDo,
}

/// One command, which gives a verdict once, or after each save.
struct Verification<'v> {
    invocation: &'v Invocation,
    workplace: &'v Workplace,
    args: &'v VerifyChanges,
    question: Question,
    tests: TestOptions,
}

pub(super) fn run(invocation: &Invocation, args: &VerifyChanges) -> Result<Exit, Error> {
    answer(invocation, args, Question::WhatDidChangeDo)
}

pub(super) fn test(invocation: &Invocation, args: &VerifyChanges) -> Result<Exit, Error> {
    answer(invocation, args, Question::IsSuiteGreen)
}

fn answer(
    invocation: &Invocation,
    args: &VerifyChanges,
    question: Question,
) -> Result<Exit, Error> {
    let (workplace, settings) = (invocation.workplace()?, invocation.settings(None)?);
    if let Some(reason) = workplace.limits().refusal(Verify::NAME) {
        let hint = "change .aiex.toml, or run mix test yourself";
        return Err(Error::refused(ErrorCode::PermissionDenied, reason, hint));
    }

    let (cwd, root) = (&invocation.environment.cwd, &workplace.project.root);
    let verification = Verification {
        invocation,
        workplace: &workplace,
        args,
        question,
        tests: test_options::test_options(args, question, cwd, root)?,
    };

    let starting = ToolHost::start(invocation.tools_place(&workplace, &settings))?;
    to_end(async {
        let mut host = starting.ready().await?;
        let exit = invocation
            .interrupt
            .or(verification.repeat(&mut host))
            .await;
        host.cancel();

        match exit {
            // `aiex test` stands in for `mix test`, so it never succeeds without evidence.
            Ok(Exit::NotChecked)
                if settings.allow_unchecked && question == Question::WhatDidChangeDo =>
            {
                Ok(Exit::Done)
            }
            // This is the usual end of a watch. A program that reads JSON still gets a last object.
            Err(Error::Interrupted) if args.watch && !invocation.output.json => {
                invocation.output.rest();
                Ok(Exit::Interrupted)
            }
            other => other,
        }
    })
}

impl Verification<'_> {
    /// Gives and prints the verdict. Under `--watch`, it does so again after each save.
    async fn repeat(&self, host: &mut ToolHost) -> Result<Exit, Error> {
        let output = &self.invocation.output;
        let mut saves = saves::Saves::new(host.executor.file_hashes());

        loop {
            let projects = aiex_tools::suite_projects(saves.files.keys().map(String::as_str));
            let report = self.verify(host, projects).await?;
            output.rest();

            match self.print(&report) {
                Err(Error::BrokenPipe) if !(self.args.watch && output.json) => {
                    return Ok(report.exit());
                }
                printed => printed?,
            }
            if !self.args.watch {
                return Ok(report.exit());
            }

            output.progress("waiting for changes; Ctrl-C stops");
            saves
                .next(&host.executor, &self.workplace.project.root, output)
                .await?;
        }
    }

    /// Gives one verdict. `projects` are the directories of the tree's Mix projects.
    async fn verify(&self, host: &mut ToolHost, projects: Vec<String>) -> Result<Report, Error> {
        let mut request = VerdictRequest::new(VerdictPurpose::Tests, BaseTree::default());
        let (mut scope, mut staged) = (None, None);

        if self.question == Question::WhatDidChangeDo {
            self.invocation.output.progress("reading the changes");

            // The staged changes are read meanwhile, so that the verdict does not wait for them.
            let executor = Arc::clone(&host.executor);
            staged = Some(tokio::task::spawn_blocking(move || {
                partly_staged(&executor)
            }));

            request = self.request_for_change(self.base(&host.executor)?);
            scope = Some(match &self.args.since {
                Some(revision) => format!("since {revision}"),
                None => "that are not committed".to_owned(),
            });
        }

        request.tests = self.tests.clone();
        request.paths = self.named_projects(&request, projects)?;
        if self.args.watch {
            request.caller = Caller::Watcher;
        }

        let files = request.base.paths().cloned().collect();
        let verdict = verdict(self.invocation, host, request).await?;
        let (partly_staged, has_only_staged_change) = match staged {
            Some(staged) => staged
                .await
                .map_err(|_| Error::internal("reading the staged changes was interrupted"))??,
            None => Default::default(),
        };

        Ok(Report {
            scope,
            files,
            partly_staged,
            has_only_staged_change,
            test_arguments: [&self.args.paths[..], &self.args.arguments].concat(),
            verdict,
        })
    }

    fn base(&self, executor: &Executor) -> Result<BaseTree, Error> {
        let error = match executor
            .git()
            .commit_base_since(self.args.since.as_deref().unwrap_or("HEAD"))
        {
            Ok(base) => {
                if !base.fetch_commands.is_empty() {
                    self.invocation.output.warn(&printable(&format!(
                        "this partial clone lacks files of the base, so every failure counts and changed tests are not compared; to fetch them, run: {}",
                        base.fetch_commands.join(" && ")
                    )));
                }
                return Ok(base.tree);
            }
            Err(error) => error,
        };

        let hint = match error {
            aiex_tools::Error::Project(ProjectError::NoRepository) if self.needs_no_change() => {
                return Ok(BaseTree::default());
            }
            aiex_tools::Error::Project(ProjectError::NoRepository) => "without Git, run: aiex test",
            aiex_tools::Error::Project(ProjectError::Git { .. }) => {
                "check the revision; `git branch --all` lists the branches"
            }
            _ => error.hint(),
        };
        Err(Error::refused(ErrorCode::NotFound, error.to_string(), hint))
    }

    fn needs_no_change(&self) -> bool {
        self.args.all || !self.tests.paths.is_empty()
    }

    fn request_for_change(&self, base: BaseTree) -> VerdictRequest {
        // Without a change there is nothing to compare, so what is left to ask is whether the tree is green.
        let purpose = match self.needs_no_change() || base.is_working_tree() {
            true => VerdictPurpose::Suite,
            false => VerdictPurpose::Request,
        };

        let mut request = VerdictRequest::new(purpose, base);
        if !self.args.watch && self.tests.paths.is_empty() {
            request.test_changes = self.workplace.settings.test_changes();
        }
        request
    }

    /// Returns the directories of the projects that have to be verified whether or not they have a changed file.
    fn named_projects(
        &self,
        request: &VerdictRequest,
        all_projects: Vec<String>,
    ) -> Result<Vec<String>, Error> {
        let root = &self.workplace.project.root;
        let counts_every_failure = request.purpose.counts_every_failure();

        if !self.tests.paths.is_empty() {
            let paths = self.tests.paths.iter();
            return Ok(paths
                .map(|(path, _lines)| directory_of(path, root))
                .collect());
        }
        if let Some(project) = &self.tests.project {
            return Ok(vec![directory_of(project, root)]);
        }
        if counts_every_failure && all_projects.is_empty() {
            return Err(Error::refused(
                ErrorCode::NotFound,
                "there is no mix.exs here",
                "change to a Mix project",
            ));
        }

        // What an incomplete base lacks may be a change that is not among its files, and it may affect any project.
        Ok(match counts_every_failure || !request.base.is_whole {
            true => all_projects,
            false => Vec::new(),
        })
    }

    fn print(&self, report: &Report) -> Result<(), Error> {
        let output = &self.invocation.output;

        if let Some(obstacle) = report.verdict.obstacle()
            && !self.args.arguments.is_empty()
            && aiex_tools::is_refused_option(obstacle)
        {
            return Err(Error::usage(&obstacle.cause, &obstacle.remedy));
        }
        if !report.partly_staged.is_empty() {
            let files = report.partly_staged.join(", ");
            output.warn(&printable(&format!(
                "the staged version of {files} differs from the working tree, and was not verified; use `git add`, or `git stash --keep-index`"
            )));
        }

        if !(self.args.watch && output.json) {
            return output.either(report, |theme| report.text(theme));
        }

        // A served request has only one result, at its end, so the verdicts of a watch are events.
        let mut line = serde_json::json!(report);
        line["type"] = "verdict".into();
        if output.text {
            line["text"] = report.text(output.theme).into();
        }
        output.line(&line)
    }
}

/// Returns the directory of a named path. We pass the directory, because naming a file would also check its format.
fn directory_of(path: &WorkspacePath, root: &Path) -> String {
    let mut places = Path::new(path.as_str()).ancestors();
    let directory = places.find(|place| *place != Path::new("") && root.join(place).is_dir());

    directory.map_or_else(|| ".".to_owned(), |place| place.display().to_string())
}

/// Shows a person ExUnit's output meanwhile.
async fn verdict(
    invocation: &Invocation,
    host: &mut ToolHost,
    mut request: VerdictRequest,
) -> Result<Verdict, Error> {
    let output = &invocation.output;
    let (tell, mut printed) = tokio::sync::mpsc::channel(ECHOED_MAX);
    let echo = Echo(Arc::new(move |text| {
        tell.blocking_send(text.to_owned()).ok();
    }));
    request.tests.echo = (!output.json && !invocation.global.quiet).then_some(echo);
    let answered = host.verify(request)?;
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
