//! One turn, from the order on the command line to the exit code.
//!
//! Prepares (project, tools, connection, files), then drives: events are shown, tools run here, approvals are
//! asked for, and a lost node is followed to wherever the session goes on.

mod driver;
mod follower;
mod interrupted_calls;
#[cfg(test)]
mod tests;
mod turn_state;
mod upload_sources;
mod view;

use crate::approval::Approver;
use crate::args::ChangeOptions;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Route, Workplace, to_end};
use crate::output::printable;
use crate::project_state::ProjectState;
use crate::tool_host::{ExecutorLocation, Limits, Starting, ToolHost};
use crate::{mcp_servers, session_calls};
use aiex_client::{Client, OpenSession, SessionStream, event_of};
use aiex_contract::{SessionChange, Task};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    ArchiveSessionRequest, CreateSessionRequest, Executor, GetSessionRequest, Prompt,
    SessionDetail, SessionSummary,
};
use aiex_tool_calls::EditFile;
use driver::Driver;
pub(crate) use follower::follow;
use interrupted_calls::EarlierCalls;
use std::collections::BTreeSet;
pub(crate) use turn_state::ToolUse;
use turn_state::{Follow, Progress};
pub(crate) use upload_sources::send_sources;
use uuid::Uuid;
use view::View;
pub(crate) use view::{activity, step};

/// Which session a turn runs in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Where {
    New,
    Session(String),
}

/// What is to be done.
#[derive(Debug)]
pub(crate) struct Order {
    pub(crate) task: Task,
    pub(crate) place: Where,
    pub(crate) model: Option<String>,
    pub(crate) change: ChangeOptions,
}

/// What a turn needs before anything travels.
struct PreparedTurn<'a, Tools> {
    invocation: &'a Invocation,
    workplace: Workplace,
    route: Route,
    tools: Tools,
    limits: Limits,
    model: String,
    reconnect_deadline_ms: Option<u64>,
    yes: bool,
    allow_unchecked: bool,
    approve_here: bool,
}

/// Runs a turn and returns how it ended.
///
/// # Errors
/// Whatever kept the turn from ending: no cluster, a refusal, an interruption.
pub(crate) fn run(invocation: &Invocation, order: Order) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    let prepared = prepare(
        invocation,
        workplace,
        order.model.as_deref(),
        order.change,
        matches!(order.task, Task::Ask { .. }),
    )?;
    to_end(async move {
        let client = invocation.interrupt.or(prepared.route.connect()).await?;
        let workspace_id = invocation
            .interrupt
            .or(prepared.send_sources(&client))
            .await?;
        let state = prepared.workplace.state.clone();
        let before = state.last_session();
        let (summary, earlier) = invocation
            .interrupt
            .or(prepared.choose_session(&client, &order))
            .await?;
        let session_id = summary.session_id.clone();
        // After the session: its stream waits for a node that is away meanwhile, single calls do not.
        let prepared = match invocation.interrupt.or(prepared.with_tools()).await {
            Ok(prepared) => prepared,
            Err(error) => {
                if order.place == Where::New {
                    put_away(&client, session_id, &state, before.as_deref()).await?;
                }
                return Err(error);
            }
        };
        let request_id = Uuid::now_v7().hyphenated().to_string();
        let prompt = Prompt {
            request_id: request_id.clone(),
            task_json: serde_json::to_string(&order.task)
                .map_err(|error| Error::internal(error.to_string()))?,
            model: prepared.model.clone(),
            workspace_id: workspace_id.clone(),
        };
        let last_seq = if order.place == Where::New {
            0
        } else {
            summary.head_seq
        };
        let progress = Progress::new(Follow::Request(request_id));
        let mut driver = invocation
            .interrupt
            .or(prepared.attach(client, summary, last_seq, workspace_id, progress))
            .await?;
        driver.report(earlier).await?;
        if !matches!(order.task, Task::Undo { .. }) {
            driver.tell_left_unverified(before.as_deref()).await?;
        }
        driver.prompt(prompt);
        let ended = driver.run().await;
        if order.place == Where::New && !driver.progress.has_begun() && is_refusal(&ended) {
            put_away(&driver.client, session_id, &state, before.as_deref()).await?;
        }
        ended
    })
}

/// True when the cluster said no, and not when its answer was lost.
fn is_refusal(ended: &Result<Exit, Error>) -> bool {
    matches!(ended, Err(Error::Refused { code, .. }) if *code != ErrorCode::Unavailable)
}

/// Nothing was said in the session, so nobody should find it as the last one.
async fn put_away(
    client: &Client,
    session_id: String,
    state: &ProjectState,
    before: Option<&str>,
) -> Result<(), Error> {
    let request = ArchiveSessionRequest {
        request_id: Uuid::now_v7().hyphenated().to_string(),
        session_id,
    };
    let _stays_empty = client.archive(request).await;
    state.replace_session(before)
}

/// Goes on with a turn that is already running; `detail` holds the events so far.
///
/// # Errors
/// As [`run`]; also when the session belongs to another project.
pub(crate) fn resume(
    invocation: &Invocation,
    detail: SessionDetail,
    change: ChangeOptions,
) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    let summary = detail.summary.unwrap_or_default();
    check_project(&summary, &workplace)?;
    let prepared = prepare(invocation, workplace, None, change, true)?;
    to_end(async move {
        let client = invocation.interrupt.or(prepared.route.connect()).await?;
        let workspace_id = invocation
            .interrupt
            .or(prepared.send_sources(&client))
            .await?;
        let prepared = invocation.interrupt.or(prepared.with_tools()).await?;
        let mut progress = Progress::new(Follow::Latest);
        let mut last_seq = 0;
        for event in &detail.events {
            if let Some(event) = event_of(event) {
                progress.apply(&event);
            }
            last_seq = event.seq;
        }
        let mut driver = invocation
            .interrupt
            .or(prepared.attach(client, summary, last_seq, workspace_id, progress))
            .await?;
        driver.run().await
    })
}

fn prepare<'a>(
    invocation: &'a Invocation,
    workplace: Workplace,
    model: Option<&str>,
    change: ChangeOptions,
    is_conversation: bool,
) -> Result<PreparedTurn<'a, Starting>, Error> {
    if change.dry_run && change.yes {
        invocation
            .output
            .note("--yes has no effect: a dry run changes nothing");
    }
    let settings = invocation.settings(model)?;
    let limits = Limits {
        dry_run: change.dry_run,
        ..workplace.limits()
    };
    let allow_unchecked = change.allow_unchecked || settings.allow_unchecked;
    // The executor probes the sandbox on its own thread while the node is found.
    let tools = ToolHost::start(ExecutorLocation {
        allow_unchecked,
        warms_up: is_conversation && limits.refusal(EditFile::NAME).is_none(),
        ..invocation.working_tree(&workplace, &settings)
    })?;
    Ok(PreparedTurn {
        route: invocation.route(&settings)?,
        model: settings.model.clone().unwrap_or_default(),
        reconnect_deadline_ms: settings.reconnect_deadline_ms,
        yes: change.yes,
        allow_unchecked,
        approve_here: settings.approve_here,
        invocation,
        workplace,
        tools,
        limits,
    })
}

impl<'a> PreparedTurn<'a, Starting> {
    /// Waits until the tools can work.
    async fn with_tools(self) -> Result<PreparedTurn<'a, ToolHost>, Error> {
        self.invocation.output.progress("getting the tools ready");
        Ok(PreparedTurn {
            tools: self.tools.ready().await?,
            invocation: self.invocation,
            workplace: self.workplace,
            route: self.route,
            limits: self.limits,
            model: self.model,
            reconnect_deadline_ms: self.reconnect_deadline_ms,
            yes: self.yes,
            allow_unchecked: self.allow_unchecked,
            approve_here: self.approve_here,
        })
    }
}

impl<Tools> PreparedTurn<'_, Tools> {
    async fn send_sources(&self, client: &Client) -> Result<String, Error> {
        send_sources(client, &self.workplace, &self.invocation.output).await
    }

    async fn choose_session(
        &self,
        client: &Client,
        order: &Order,
    ) -> Result<(SessionSummary, EarlierCalls), Error> {
        let mut earlier = EarlierCalls::default();
        let summary = match &order.place {
            Where::New => {
                self.workplace.project.keep_name();
                let request = CreateSessionRequest {
                    request_id: Uuid::now_v7().hyphenated().to_string(),
                    title: order.task.headline(),
                    project: self.workplace.project.name.clone(),
                };
                client.create(request).await?
            }
            Where::Session(session_id) => {
                let undoes = matches!(order.task, Task::Undo { .. });
                let request = GetSessionRequest {
                    session_id: session_id.clone(),
                    include_events: undoes,
                    ..Default::default()
                };
                let detail = client.get(request).await?;
                if undoes {
                    earlier = EarlierCalls::of(&detail);
                }
                let summary = detail.summary.unwrap_or_default();
                check_project(&summary, &self.workplace)?;
                summary
            }
        };
        self.workplace.state.remember_session(&summary.session_id)?;
        if let (Task::Ask { .. }, Some(tools)) =
            (&order.task, mcp_servers::offer(&self.workplace.state))
            && let Err(error) = session_calls::update(
                client,
                &summary.session_id,
                &SessionChange::OfferTools { tools },
            )
            .await
        {
            self.invocation.output.warn(&printable(&format!(
                "the tools of MCP servers are not offered: {error}; {}",
                error.hint()
            )));
        }
        Ok((summary, earlier))
    }
}

impl<'a> PreparedTurn<'a, ToolHost> {
    async fn attach(
        self,
        client: Client,
        summary: SessionSummary,
        last_seq: u64,
        workspace_id: String,
        progress: Progress,
    ) -> Result<Driver<'a>, Error> {
        let output = &self.invocation.output;
        let host = self.tools;
        let mut open = OpenSession::new(summary.session_id.clone(), last_seq);
        open.reconnect_deadline_ms = self
            .reconnect_deadline_ms
            .unwrap_or(open.reconnect_deadline_ms);
        open.executor = Some(Executor {
            executor_id: self.workplace.project.executor_id.clone(),
            tools: host.capabilities.tools.clone(),
            workspace_id,
            elixir_available: host.capabilities.elixir_available,
            sandbox_tier: host.capabilities.sandbox_tier.clone(),
            terms: aiex_tool_calls::TERMS
                .into_iter()
                .chain([aiex_contract::RESTRICTIONS_TERM, aiex_contract::GRANTS_TERM])
                .map(str::to_owned)
                .collect(),
        });
        output.progress("attaching");
        let stream = SessionStream::open(&client, open).await?;
        let mut view = View::new(output);
        view.session(&summary)?;
        Ok(Driver {
            approver: Approver::new(
                self.yes,
                self.invocation.person.clone(),
                output,
                self.workplace.state.clone(),
            ),
            root: self.workplace.project.root.clone(),
            local: self.route.local,
            limits: self.limits,
            approve_here: self.approve_here,
            answers_in_doubt: 0,
            is_leaving: false,
            interrupt: self.invocation.interrupt.clone(),
            answered: BTreeSet::new(),
            recorded: BTreeSet::new(),
            client,
            stream,
            host,
            view,
            offer: None,
            progress: progress.allowing_unchecked(self.allow_unchecked),
        })
    }
}

pub(crate) fn check_project(summary: &SessionSummary, workplace: &Workplace) -> Result<(), Error> {
    if summary.project.is_empty() || workplace.project.is_called(&summary.project) {
        return Ok(());
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        format!(
            "the session belongs to the project {}, this is {}",
            summary.project, workplace.project.name
        ),
        "change to that project's directory, or fork the session there",
    ))
}
