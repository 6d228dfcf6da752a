//! One turn, from the order on the command line to the exit code.
//!
//! Prepares (project, tools, connection, files), then drives: events are shown, tools run here, approvals are
//! asked for, and a lost node is followed to wherever the session goes on.

mod closed_sources;
mod follower;
mod preparation;
mod step_lines;
mod stop_hooks;
mod terminal;
#[cfg(test)]
mod tests;
mod view;

use crate::approval::{LIMIT_QUESTION, confirm};
use crate::args::ChangeOptions;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::{Invocation, Where, Workplace, default_session};
use crate::output::{Output, printable};
use crate::person::Person;
use crate::route::Route;
use crate::runtime::to_end;
use crate::session_calls;
use crate::session_history;
use aiex_client::Client;
use aiex_contract::{AskOptions, ClosedFiles, SessionChange, Task};
use aiex_executor::project_state::ProjectState;
use aiex_executor::recent_sessions::RecentSessions;
use aiex_executor::tool_host::{Limits, ToolHost};
use aiex_executor::upload_sources::{self, WorkingTree};
use aiex_executor::{Approver, Beginning, Driver, EarlierCalls, Ending, Notice, Stop};
use aiex_executor::{PersonalPlaces, RulesFor};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{
    ArchiveSessionRequest, CreateSessionRequest, Prompt, SessionEvent, SessionSummary,
};
pub(crate) use follower::follow;
use preparation::{attendance, prepare};
pub(crate) use step_lines::{activity, step, step_lines};
use terminal::TerminalFrontend;
use uuid::Uuid;

/// How long the calls before a turn wait for a node that went away.
const RESTART_PATIENCE: std::time::Duration = std::time::Duration::from_secs(15);

/// What a turn is asked that goes on where a limit ended the one before.
pub(crate) const GO_ON: &str = "Go on where you stopped.";

/// What is to be done.
#[derive(Debug)]
pub(crate) struct Order {
    pub(crate) task: Task,
    pub(crate) place: Where,
    pub(crate) model: Option<String>,
    pub(crate) change: ChangeOptions,
    /// Left in the session before the turn.
    pub(crate) notes: Vec<String>,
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
    mode: aiex_executor::SharedMode,
    /// The tools of MCP servers, from the very list that the executor has.
    external_tools: Option<Vec<aiex_contract::ExternalTool>>,
    allow_unchecked: bool,
    approve_here: bool,
}

/// How a turn ended, and what may follow it in its session.
struct TurnResult {
    exit: Exit,
    session_id: String,
    /// What the person said in place of a yes.
    instead: Option<String>,
    options: AskOptions,
    /// It reached a limit, and the person can be asked whether to go on.
    may_go_on: bool,
    /// A free request that came to its end.
    is_answered: bool,
}

/// Runs a turn, and those that the person lets follow; returns how the last one ended.
///
/// # Errors
/// Whatever kept the turn from ending: no cluster, a refusal, an interruption.
pub(crate) fn run(invocation: &Invocation, order: Order) -> Result<Exit, Error> {
    let ended = run_one(invocation, &order, None)?;
    go_on(invocation, ended, order.model, order.change)
}

/// Runs an undo whose call has `arguments` in the place of the node's. Also gives whether that call was carried out.
///
/// # Errors
/// As [`run`].
pub(crate) fn run_undo(
    invocation: &Invocation,
    order: Order,
    arguments: String,
) -> Result<(Exit, bool), Error> {
    let ended = run_one(invocation, &order, Some(arguments))?;
    let is_carried_out = ended.exit == Exit::Done && !order.change.dry_run;
    Ok((
        go_on(invocation, ended, order.model, order.change)?,
        is_carried_out,
    ))
}

/// Each further turn takes an answer of the person, but for one after the objection of a hook.
fn go_on(
    invocation: &Invocation,
    mut ended: TurnResult,
    model: Option<String>,
    change: ChangeOptions,
) -> Result<Exit, Error> {
    let mut has_objected = false;
    loop {
        let text = match ended.instead {
            Some(text) => text,
            None if ended.is_answered
                && !change.dry_run
                && let Some(text) =
                    stop_hooks::objection(invocation, &ended.session_id, has_objected)? =>
            {
                if std::mem::replace(&mut has_objected, true) {
                    return Ok(Exit::Failed);
                }
                text
            }
            None if ended.may_go_on && !change.yes && confirm(invocation, LIMIT_QUESTION, "")? => {
                GO_ON.to_owned()
            }
            None => return Ok(ended.exit),
        };
        let order = Order {
            notes: Vec::new(),
            task: Task::Ask {
                text,
                options: ended.options,
            },
            place: Where::Session(ended.session_id),
            model: model.clone(),
            change,
        };
        ended = run_one(invocation, &order, None)?;
    }
}

fn through_restarts(client: &aiex_client::Client) -> aiex_client::Client {
    client
        .retrying_for(RESTART_PATIENCE)
        .unless_quorum_is_lost()
}

fn prompt_of(task: &Task, model: &str, workspace_id: &str) -> Result<Prompt, Error> {
    Ok(Prompt {
        request_id: Uuid::now_v7().hyphenated().to_string(),
        task_json: serde_json::to_string(task)
            .map_err(|error| Error::internal(error.to_string()))?,
        model: model.to_owned(),
        workspace_id: workspace_id.to_owned(),
    })
}

fn run_one(
    invocation: &Invocation,
    order: &Order,
    undo_arguments: Option<String>,
) -> Result<TurnResult, Error> {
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
        let patient = through_restarts(&client);
        let workspace_id = invocation
            .interrupt
            .or(prepared.send_sources_for(&patient, &order.task))
            .await?;
        let state = prepared.workplace.state.clone();
        let before = state.recent_sessions();
        let (summary, earlier) = invocation
            .interrupt
            .or(prepared.choose_session(&patient, order))
            .await?;
        let session_id = summary.session_id.clone();
        let prepared = match invocation.interrupt.or(prepared.with_tools()).await {
            Ok(prepared) => prepared,
            Err(error) => {
                if order.place == Where::New {
                    put_away(&client, session_id, &state, &before).await?;
                }
                return Err(error);
            }
        };
        let prompt = prompt_of(&order.task, &prepared.model, &workspace_id)?;
        let request_id = prompt.request_id.clone();
        let last_seq = if order.place == Where::New {
            0
        } else {
            summary.head_seq
        };
        let beginning = Beginning::Request {
            request_id,
            last_seq,
        };
        let mut driver = invocation
            .interrupt
            .or(prepared.attach(client.clone(), summary, workspace_id, beginning))
            .await?;
        driver.report(earlier).await?;
        if !matches!(order.task, Task::Undo { .. }) {
            let files = driver.left_unverified().await?;
            if !files.is_empty()
                && let Some(session) = default_session::among(&client, &before).await
            {
                driver.frontend.view.left_unverified(&files, &session);
            }
        }
        driver.undo_arguments = undo_arguments;
        driver.frontend.view.sent = order.task.ask_options().cloned().unwrap_or_default();
        driver.prompt(prompt).await;
        let ended = finish(invocation, &mut driver, &session_id).await;
        if !driver.progress().has_begun() && is_refusal(&ended) {
            aiex_executor::forget_left_turn(&state, &session_id);
            if order.place == Where::New {
                put_away(&client, session_id, &state, &before).await?;
            }
        }
        ended
    })
}

async fn finish(
    invocation: &Invocation,
    driver: &mut Driver<TerminalFrontend<'_>>,
    session_id: &str,
) -> Result<TurnResult, Error> {
    if driver.run().await? == Stop::Abandoned {
        return Err(Error::Interrupted);
    }
    let progress = driver.progress().clone();
    let instead = driver.instead().map(str::to_owned);
    if instead.is_none() {
        let cost = driver.frontend.view.cost(driver.client(), &progress).await;
        driver.frontend.view.ended(&progress, cost)?;
    }
    let can_ask =
        matches!(invocation.person, Person::Terminal) && !driver.frontend.questioner.is_reading();
    Ok(TurnResult {
        exit: Exit::from(&progress.ending()),
        session_id: session_id.to_owned(),
        may_go_on: can_ask && progress.ending() == Ending::LimitReached,
        options: progress.options().clone(),
        is_answered: progress.is_answered(),
        instead,
    })
}

/// Sends the sources that the cluster lacks, and returns the name of the snapshot.
pub(crate) async fn send_sources(
    client: &Client,
    workplace: &Workplace,
    output: &Output,
) -> Result<(String, ClosedFiles), Error> {
    send_sources_with(RulesFor::ThisMachine, client, workplace, output).await
}

pub(crate) async fn send_sources_with(
    purpose: RulesFor,
    client: &Client,
    workplace: &Workplace,
    output: &Output,
) -> Result<(String, ClosedFiles), Error> {
    let tree = WorkingTree {
        project: &workplace.project.name,
        root: &workplace.project.root,
        exclude: &workplace.excluded()?,
        state: &workplace.state,
        person: &PersonalPlaces {
            purpose,
            ..workplace.person.clone()
        },
    };
    let tell = |notice: Notice<'_>| match notice {
        Notice::Progress(line) => output.progress(line),
        Notice::Warning(text) => output.warn(text),
        _ => {}
    };
    Ok(upload_sources::send_sources(client, tree, &tell).await?)
}

/// True when the cluster said no, and not when its answer was lost.
fn is_refusal(ended: &Result<TurnResult, Error>) -> bool {
    matches!(ended, Err(Error::Refused { code, .. }) if *code != ErrorCode::Unavailable)
}

/// Nothing was said in the session, so nobody should find it as the last one.
async fn put_away(
    client: &Client,
    session_id: String,
    state: &ProjectState,
    before: &RecentSessions,
) -> Result<(), Error> {
    let request = ArchiveSessionRequest {
        request_id: Uuid::now_v7().hyphenated().to_string(),
        session_id,
    };
    let _stays_empty = client.archive(request).await;
    Ok(state.restore_sessions(before)?)
}

/// Goes on with a turn that is already running; `detail` holds the events so far.
///
/// # Errors
/// As [`run`]; also when the session belongs to another project.
pub(crate) fn resume(
    invocation: &Invocation,
    summary: SessionSummary,
    events: Vec<SessionEvent>,
    change: ChangeOptions,
) -> Result<Exit, Error> {
    let workplace = invocation.workplace()?;
    check_project(&summary, &workplace)?;
    let prepared = prepare(invocation, workplace, None, change, true)?;
    let ended = to_end(async move {
        let client = invocation.interrupt.or(prepared.route.connect()).await?;
        let workspace_id = invocation
            .interrupt
            .or(prepared.send_sources(&client))
            .await?;
        let prepared = invocation.interrupt.or(prepared.with_tools()).await?;
        let session_id = summary.session_id.clone();
        let attached = prepared.attach(client, summary, workspace_id, Beginning::Resume(events));
        let mut driver = invocation.interrupt.or(attached).await?;
        finish(invocation, &mut driver, &session_id).await
    })?;
    go_on(invocation, ended, None, change)
}

impl<Tools> PreparedTurn<'_, Tools> {
    async fn send_sources(&self, client: &Client) -> Result<String, Error> {
        Ok(
            send_sources(client, &self.workplace, &self.invocation.output)
                .await?
                .0,
        )
    }

    /// Also refuses a task that needs files which the policy keeps from the cluster.
    async fn send_sources_for(&self, client: &Client, task: &Task) -> Result<String, Error> {
        let (workplace, output) = (&self.workplace, &self.invocation.output);
        let (workspace_id, closed) = send_sources(client, workplace, output).await?;
        closed_sources::check(client, workplace, output, task, &closed).await?;
        Ok(workspace_id)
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
                let summary;
                (summary, earlier) =
                    session_history::before_turn(client, session_id, &order.task).await?;
                check_project(&summary, &self.workplace)?;
                summary
            }
        };
        self.workplace.state.remember_session(&summary.session_id)?;
        for note in &order.notes {
            session_calls::leave_note(client, &summary.session_id, note.clone()).await?;
        }
        // a fork has its parent's tools, whose servers may be on another machine
        let tools = self
            .external_tools
            .clone()
            .or_else(|| (!summary.parent_session_id.is_empty()).then(Vec::new));
        let has_tools = tools.as_ref().is_some_and(|it| !it.is_empty());
        if let (Task::Ask { .. }, Some(tools)) = (&order.task, tools)
            && let Err(error) = session_calls::update(
                client,
                &summary.session_id,
                &SessionChange::OfferTools { tools },
            )
            .await
            // a node that refuses the withdrawal has no such tools, or refuses the turn, too
            && (has_tools || error.exit() == Exit::Unreachable)
        {
            self.invocation.output.warn(&printable(&format!(
                "the tools of MCP servers are unavailable: {error}; {}",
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
        workspace_id: String,
        beginning: Beginning,
    ) -> Result<Driver<TerminalFrontend<'a>>, Error> {
        let exclude = self.workplace.excluded()?;
        let (state, person) = (self.workplace.state, &self.invocation.person);
        let config = aiex_executor::Config {
            session_id: summary.session_id.clone(),
            // a fork knows files from any time before it
            began_unix_ms: Some(if summary.parent_session_id.is_empty() {
                summary.created_unix_ms
            } else {
                0
            }),
            executor_id: self.workplace.project.executor_id,
            reconnect_deadline_ms: self.reconnect_deadline_ms,
            approver: Approver::new(state.clone(), self.yes, !matches!(person, Person::Nobody))
                .in_mode(self.mode),
            tree: Some(aiex_executor::SubtaskTree {
                project: self.workplace.project.name,
                root: self.workplace.project.root.clone(),
                exclude,
                person: self.workplace.person,
                radar_names: self.workplace.settings.radar_names,
            }),
            approve_here: self.approve_here,
            asks_for_grants: attendance(person, self.yes) != aiex_tools::Attendance::Nobody,
            allow_unchecked: self.allow_unchecked,
            limits: self.limits,
            beginning,
            workspace_id,
            state,
        };
        self.invocation.output.progress("attaching");
        let root = self.workplace.project.root;
        let frontend = TerminalFrontend::new(self.invocation, root, self.route.local);
        let mut driver = Driver::attach(client, self.tools, frontend, config).await?;
        driver.frontend.view.session(&summary)?;
        Ok(driver)
    }
}

pub(crate) fn check_project(summary: &SessionSummary, workplace: &Workplace) -> Result<(), Error> {
    if summary.project.is_empty() || workplace.project.is_called(&summary.project) {
        return Ok(());
    }
    Err(Error::refused(
        ErrorCode::Conflict,
        format!(
            "the session belongs to the project {}, but the current project is {}",
            summary.project, workplace.project.name
        ),
        "change to that project's directory, or fork the session there",
    ))
}
