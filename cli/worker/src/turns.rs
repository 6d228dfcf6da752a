//! The job that runs a session's tools: the terminal program's executor, with a frontend that stores the tree.

use crate::tasks;
use crate::worker::WorkerRun;
use aiex_checkpoints::ObjectId;
use aiex_contract::background::{BackgroundStatus, WorkerJob, WorkerNews};
use aiex_contract::{ErrorCode, Event, ToolOutcome};
use aiex_executor::tool_host::{ExecutorLocation, Limits};
use aiex_executor::{
    Approver, Asking, Beginning, Driver, Error, Frontend, Notice, PersonInput, Stop, SubtaskTree,
};
use aiex_proto::v1::SessionEvent;
use aiex_tools::Grant;
use std::net::TcpStream;
use std::path::Path;
use std::time::Duration;

const ON_A_WORKER: &str = "\n[This runs on a new worker. The project's files are as you left them. Git can only read, and ignored files and background commands from before are gone.]\n";
const IN_A_POD: &str = "[A database on localhost is new, too, and has no rows from before.]\n";
/// A network plugin may need a moment to apply the policy to a new pod.
const CLOSED_PORT_TRIES: u32 = 10;
const CLOSED_PORT_PAUSE: Duration = Duration::from_millis(300);
const LOST_NAMED_MAX: usize = 100;

struct WorkerFrontend<'r> {
    run: &'r WorkerRun,
    tree: ObjectId,
    is_announced: bool,
    /// Paths whose loss the person has been told of.
    lost: std::collections::BTreeSet<std::path::PathBuf>,
}

impl WorkerRun {
    pub(crate) async fn run_turns(&mut self) -> Result<(), Error> {
        self.check_network()?;
        let [base, tree] = self.link.download(&mut self.store()?, &self.status).await?;
        let sent = self
            .link
            .download_trees(
                &mut self.store()?,
                &self.status,
                [&self.work.request.tree, &self.work.tree],
            )
            .await?;
        let (seed, place) = (self.restore(sent).await?, self.location()?);
        self.receive_history().await?;
        let host = self.leftovers.start_tools(&place).await?;
        self.compile(&host.executor, &seed).await?;
        let built = self.store()?.ignored_beside(tree)?;
        (self.built, self.dependencies) =
            (built, crate::dependencies::source_hashes(&self.trees.root));
        self.serve_turns(host, &place, [base, tree]).await
    }

    async fn serve_turns(
        &self,
        host: aiex_executor::tool_host::ToolHost,
        place: &ExecutorLocation,
        [base, tree]: [ObjectId; 2],
    ) -> Result<(), Error> {
        let mut warm = Some(host);
        let has_work = |it: &BackgroundStatus| {
            it.needs == Some(WorkerJob::Tools) || it.is_turn_running && it.needs.is_none()
        };
        let (mut frontend, mut latest) = (
            WorkerFrontend {
                run: self,
                tree,
                is_announced: false,
                lost: Default::default(),
            },
            self.latest.clone(),
        );
        loop {
            latest.mark_unchanged();
            let status = self.link.tell(WorkerNews::Ready).await?;
            if !has_work(&status) {
                while latest
                    .changed()
                    .await
                    .map_err(|it| Error::internal(it.to_string()))
                    .map(|()| !has_work(&latest.borrow()))?
                {}
                continue;
            }
            if !status.is_turn_running {
                warm = None;
                frontend.tree = self.report(place, &status).await?;
                continue;
            }
            let host = match warm.take() {
                Some(host) => host,
                None => self.leftovers.start_tools(place).await?,
            };
            host.executor.compare_with(self.trees.clone(), base);
            let changes = self.store()?.changed_texts(base, frontend.tree)?;
            let mut driver = Driver::attach(
                self.link.client.clone(),
                host,
                frontend,
                self.config(&status)?,
            )
            .await?;
            driver.on_worker(
                SubtaskTree {
                    project: status.project,
                    root: self.trees.root.clone(),
                    exclude: self.excluded()?,
                    person: self.person(&status.restrictions),
                    radar_names: self.limits()?.radar_names,
                },
                changes,
            )?;
            if driver.run().await? == Stop::Abandoned {
                return Err(Error::internal("a cancelled tool call did not stop"));
            }
            frontend = { driver }.frontend;
            self.link
                .tell(WorkerNews::Synced {
                    workspace_id: self.sync().await?,
                })
                .await?;
        }
    }

    fn check_network(&self) -> Result<(), Error> {
        let Some(address) = self.launch.closed_address else {
            return Ok(());
        };
        for _ in 0..CLOSED_PORT_TRIES {
            if TcpStream::connect_timeout(&address, CLOSED_PORT_PAUSE).is_err() {
                return Ok(());
            }
            std::thread::sleep(CLOSED_PORT_PAUSE);
        }
        Err(Error::refused(
            ErrorCode::Conflict,
            format!("the worker can reach {address}, so its NetworkPolicy is not enforced"),
            "an operator must use a network plugin that enforces policies; get the files with: aiex take session",
        ))
    }

    fn location(&self) -> Result<ExecutorLocation, Error> {
        let mut grants: Vec<Grant> =
            serde_json::from_value(self.work.request.grants.clone()).unwrap_or_default();
        grants.retain(|it| {
            matches!(it, Grant::Check(_) | Grant::Skip(_))
                || self.launch.is_private && matches!(it, Grant::Service(_) | Grant::Variable(_))
        });
        // they run nothing that the project's tests could not, and a program's task has nobody to ask
        if !self.launch.is_private {
            grants.extend(self.limits()?.checks.into_iter().map(Grant::Check));
        }
        grants.extend(self.launch.services.iter().copied().map(Grant::Service));
        grants.extend(self.launch.variables.iter().cloned().map(Grant::Variable));
        let setup = aiex_executor::agent_setup::AgentSetup::of_tree(&self.trees.root);
        Ok(ExecutorLocation {
            search_path: self.variables.0.get("PATH").map(Into::into),
            variables: self.variables.clone(),
            strict_migrations: self.limits()?.strict_migrations,
            proposed_checks: self.limits()?.checks,
            tunnel: self.launch.is_pod.then(|| tasks::tunnel(self.link.clone())),
            warms_up: true,
            deny_list: setup.deny_list,
            ask_list: setup.ask_list,
            worker: Some(self.executor_id.clone()),
            database_numbers: self.database_numbers.clone(),
            grants,
            ..ExecutorLocation::new(self.trees.root.clone(), self.state.clone())
        })
    }

    fn config(&self, status: &BackgroundStatus) -> Result<aiex_executor::Config, Error> {
        let events = status.open_turn.iter().map(|event| SessionEvent {
            seq: status.head_seq,
            r#type: event.event_type().to_owned(),
            payload_json: serde_json::json!(event).to_string(),
            ..Default::default()
        });
        let is_plan = matches!(status.open_turn.first(), Some(Event::TurnStarted { task, .. }) if task.ask_options().is_some_and(|it| it.plan));
        let limits = self.limits()?;
        Ok(aiex_executor::Config {
            session_id: self.link.session_id.clone(),
            beginning: Beginning::Resume(events.collect()),
            executor_id: self.executor_id.clone(),
            workspace_id: self.work.request.workspace_id.clone(),
            reconnect_deadline_ms: None,
            began_unix_ms: None,
            state: self.state.clone(),
            limits: Limits {
                dry_run: is_plan,
                is_plan,
                read_only: limits.read_only,
                denied_tools: limits.deny_tools,
            },
            // the node hands over only what has been approved
            approver: Approver::new(self.state.clone(), true, false),
            approve_here: false,
            asks_for_grants: false,
            allow_unchecked: false,
            tree: None,
        })
    }
}

impl Frontend for WorkerFrontend<'_> {
    type Error = Error;

    fn show(&mut self, _: Notice<'_>) -> Result<(), Error> {
        Ok(())
    }

    fn ask(&mut self, _: &Asking) -> Result<(), Error> {
        Err(Error::internal(
            "a background worker cannot prompt a user for approval",
        ))
    }

    fn withdraw(&mut self) {}

    async fn next(&mut self) -> PersonInput {
        std::future::pending().await
    }

    async fn before_outcome(&mut self, outcome: &mut ToolOutcome) -> Result<Option<String>, Error> {
        self.run.leftovers.check_running()?;
        let may_have_written = !outcome.changes.is_empty()
            || outcome.accesses.iter().any(|it| it.operation == "execute");
        // not in a file that was read, which the model may write back
        if may_have_written || outcome.accesses.is_empty() {
            let steps = outcome.verdict.iter_mut().flat_map(|it| &mut it.steps);
            for text in steps.map(|it| &mut it.detail).chain([&mut outcome.output]) {
                *text = self.run.without_variables(text);
            }
        }
        crate::history::note_cut(outcome);
        if !may_have_written {
            return Ok(None);
        }
        let (mut store, rules) = (
            self.run.store()?,
            self.run.latest.borrow().restrictions.clone(),
        );
        let is_forbidden = |path: &Path| {
            rules
                .unreadable
                .iter()
                .chain(&rules.unwritable)
                .any(|rule| rule.covers(&path.to_string_lossy()))
        };
        let (tree, lost) = store.follow_disk(
            self.tree,
            &outcome
                .changes
                .iter()
                .map(|it| it.path.clone().into())
                .collect(),
            &is_forbidden,
        )?;
        self.run.link.upload(&store, Some(self.tree), tree).await?;
        self.tree = tree;
        outcome
            .changes
            .retain(|change| !lost.iter().any(|it| *it == Path::new(&change.path)));
        let mut remarks = String::new();
        for path in lost.into_iter().take(LOST_NAMED_MAX) {
            let line = format!("{}{}", crate::NOT_KEPT, path.display());
            remarks += &format!("\n[{line}]\n");
            if self.lost.insert(path) {
                self.run.link.doing(&line).await?;
            }
        }
        let mut ignored = store.ignored_beside(tree)?;
        ignored.retain(|it| !self.lost.contains(it));
        for path in ignored.into_iter().take(LOST_NAMED_MAX) {
            let line = format!("{}{}", crate::IGNORED, path.display());
            remarks += &format!("\n[{line}]\n");
            self.run.link.doing(&line).await?;
            self.lost.insert(path);
        }
        // a test report is read as JSON
        if !outcome.output.starts_with('{') {
            outcome.output += &remarks;
            if !std::mem::replace(&mut self.is_announced, true) {
                outcome.output += ON_A_WORKER;
                if self.run.launch.is_pod {
                    outcome.output += IN_A_POD;
                }
            }
        }
        Ok(Some(tree.into()))
    }
}
