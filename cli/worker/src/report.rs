//! A task's result: the whole suite, the project's checks and the required commands, on exactly the stored tree.

use crate::elixir_version::note_difference;
use crate::worker::WorkerRun;
use aiex_checkpoints::ObjectId;
use aiex_contract::Verdict;
use aiex_contract::background::{
    BackgroundStatus, DeliveredFile, TaskReport, TaskResult, TurnStory, WorkerNews,
};
use aiex_executor::Error;
use aiex_executor::tool_host::{ExecutorLocation, Limits};
use aiex_tool_calls::{Verify, edit::unified_diff};

const FILES_NAMED_MAX: usize = 200;
const DIFF_BYTES_MAX: usize = 4 << 20;
const FILE_DIFF_BYTES_MAX: usize = 512 << 10;
const DETAIL_CHARS_MAX: usize = 4_000;

impl WorkerRun {
    pub(crate) async fn report(
        &self,
        place: &ExecutorLocation,
        status: &BackgroundStatus,
    ) -> Result<ObjectId, Error> {
        let work = status.work().cloned().unwrap_or_default();
        let trees = self.link.download(&mut self.store()?, status).await?;
        let (files, must_pass) = (self.diff(trees)?, work.request.terms.must_pass);
        let mut report = TaskReport {
            tree: work.tree,
            asks: work.stories.last().is_some_and(TurnStory::asks),
            files: files
                .iter()
                .take(FILES_NAMED_MAX)
                .map(|it| it.path.clone())
                .collect(),
            file_count: files.len(),
            must_pass,
            ..TaskReport::default()
        };
        let settings = self.limits()?;
        let limits = Limits {
            dry_run: false,
            is_plan: false,
            read_only: settings.read_only,
            denied_tools: settings.deny_tools,
        };
        let earlier = work.report.map(|it| it.1).filter(|it| {
            (&it.tree, &it.must_pass, it.checks)
                == (&report.tree, &report.must_pass, TaskResult::Passed)
        });
        if files.is_empty() && (report.must_pass.is_empty() || report.asks) {
            report.checks = TaskResult::Unchanged;
        } else if let Some(earlier) = earlier {
            (report.checks, report.verdict) = (earlier.checks, earlier.verdict);
        } else if let Some(refusal) = status
            .check_refusal
            .clone()
            .or_else(|| limits.refusal(Verify::NAME))
            .or_else(|| self.edited_dependency())
        {
            report.reason = refusal;
        } else {
            report.verdict = self.check(place, status, trees, &report.must_pass).await?;
            (report.checks, report.reason) = TaskResult::of(&report.verdict);
            let failed = report.verdict.failed_step();
            // a required command is often meant to fail before the task
            if !files.is_empty() && failed.is_some_and(|it| !report.must_pass.contains(&it.name)) {
                report.reason += &self.state_of_base(place, status, trees).await?;
            }
            if files.is_empty() && report.checks == TaskResult::Passed {
                report.checks = TaskResult::Unchanged;
            }
        }
        self.link
            .tell(WorkerNews::Checked {
                turn: status.turns,
                report: report.into(),
                diff: serde_json::json!(files).to_string(),
            })
            .await?;
        Ok(trees[1])
    }

    /// Words for a failure's reason, if the same checks fail without the task's changes.
    async fn state_of_base(
        &self,
        place: &ExecutorLocation,
        status: &BackgroundStatus,
        [base, tree]: [ObjectId; 2],
    ) -> Result<String, Error> {
        let verdict = self.check(place, status, [base, base], &[]).await;
        self.reset_to(tree)?;
        Ok(match TaskResult::of(&verdict?) {
            (TaskResult::Failed, why) => {
                format!("; the base is red, too: without the task's changes, {why}")
            }
            _ => String::new(),
        })
    }

    fn edited_dependency(&self) -> Option<String> {
        let mut now = crate::dependencies::source_hashes(&self.trees.root).into_iter();
        let ((_, path), _) =
            now.find(|(key, hash)| self.dependencies.get(key).is_some_and(|it| it != hash))?;
        Some(format!(
            "{} was edited on the worker, and is not part of the task's files",
            path.display()
        ))
    }

    async fn check(
        &self,
        place: &ExecutorLocation,
        status: &BackgroundStatus,
        [base, tree]: [ObjectId; 2],
        must_pass: &[String],
    ) -> Result<Verdict, Error> {
        place.background.stop_all();
        self.reset_to(tree)?;
        let files = self.store()?.files(tree)?;
        let projects = aiex_tools::suite_projects(files.iter().filter_map(|file| file.to_str()));
        let base = self.store()?.base_at(base)?;
        let host = self.leftovers.start_tools(place).await?;
        let rules = aiex_contract::Restrictions {
            hosts: Vec::new(),
            ..status.restrictions.clone()
        };
        let mut verdict = host
            .executor
            .verify_delivery(base, projects, must_pass, &rules);
        note_difference(&mut verdict, &self.trees.root, &host.executor, &rules);
        self.leftovers.check_running()?;
        drop(host);
        // what the tests wrote is not the next turn's work
        self.reset_to(tree)?;

        for step in &mut verdict.steps {
            for text in step
                .obstacle
                .iter_mut()
                .map(|it| &mut it.cause)
                .chain([&mut step.detail])
            {
                *text = format!("{:.DETAIL_CHARS_MAX$}", self.without_variables(text));
            }
        }
        Ok(verdict)
    }

    /// Leaves the files that a new worker would have.
    fn reset_to(&self, tree: ObjectId) -> Result<(), Error> {
        let mut store = self.store()?;
        store.follow_disk(tree, &Default::default(), &|_| true)?;
        for path in store
            .ignored_beside(tree)?
            .iter()
            .filter(|it| !self.built.contains(*it))
            .map(|it| self.trees.root.join(it))
        {
            std::fs::remove_file(&path)
                .or_else(|_| std::fs::remove_dir_all(&path))
                .map_err(|error| Error::file("remove", &path, error))?;
        }
        Ok(())
    }

    fn diff(&self, [base, tree]: [ObjectId; 2]) -> Result<Vec<DeliveredFile>, Error> {
        let (store, mut room, mut files) = (self.store()?, DIFF_BYTES_MAX, Vec::new());
        for it in store
            .changes(base, tree)?
            .iter()
            .filter(|it| !it.is_of_directory())
        {
            let mut sides = store.describe(it)?;
            let mut hunks = unified_diff("", sides.before.as_deref(), sides.after.as_deref())
                .splitn(3, '\n')
                .nth(2)
                .unwrap_or_default()
                .to_owned();
            if hunks.len() > room.min(FILE_DIFF_BYTES_MAX) {
                hunks.clear();
                sides.detail += "(too large to show; see: aiex take session --dry-run)";
            }
            room -= hunks.len();
            let verb = match (&it.before, &it.after) {
                (None, _) => "created",
                (_, None) => "deleted",
                _ => "changed",
            };
            files.push(DeliveredFile {
                path: it.path.display().to_string(),
                change: format!("{verb} {}", sides.detail).trim_end().to_owned(),
                hunks,
            });
        }
        Ok(files)
    }
}
