//! Drives one turn: tells the frontend what comes, has calls planned, asked about and run, cancels when interrupted.
//!
//! It does not leave a call half done: before it ends, calls that run are brought to an outcome, and the session has it.

mod actions;
mod conflicts;
mod subtasks;
mod working_tree;

use crate::calls::Calls;
use crate::left_turns::TurnMark;
use crate::project_state::ProjectState;
use crate::radar_link::RadarLink;
use crate::tool_host::{GrantOffer, HostEvent, Limits, ToolHost};
use crate::turn_state::{Follow, Progress};
use crate::{Approver, Asking, Error, Frontend, Notice, PersonInput};
use aiex_client::{Client, OpenSession, SessionStream, StreamItem, event_of};
use aiex_contract::background::BackgroundEvent;
use aiex_contract::{Event, GRANTS_TERM, PLANS_TERM, RESTRICTIONS_TERM, Task};
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::{ConflictReport, Executor, Prompt, SessionEvent};
use aiex_tools::ToolCall;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
pub use subtasks::{SUBTASK_TITLE, SubtaskTree, subtask_session};
use tokio::time::Instant;

/// How long a cancelled turn may take to end before this program leaves it to the cluster.
const CANCEL_WAIT: Duration = Duration::from_secs(10);

/// What a run needs to know.
#[derive(Debug, Clone)]
pub struct Config {
    pub session_id: String,
    pub beginning: Beginning,
    /// When the conversation began. `None` where nobody else writes the files, so that a write needs no base.
    pub began_unix_ms: Option<i64>,
    /// Names this working tree of this user on this machine.
    pub executor_id: String,
    pub workspace_id: String,
    pub reconnect_deadline_ms: Option<u64>,
    pub state: ProjectState,
    pub limits: Limits,
    pub approver: Approver,
    /// A yes from another terminal is not enough.
    pub approve_here: bool,
    /// Somebody would answer a question about grants.
    pub asks_for_grants: bool,
    pub allow_unchecked: bool,
    /// Without it there are no subtasks.
    pub tree: Option<SubtaskTree>,
}

/// Which turn a run follows.
#[derive(Debug, Clone)]
pub enum Beginning {
    /// The one that a prompt with this id will start, after the event `last_seq`.
    Request { request_id: String, last_seq: u64 },
    /// The one that runs after these events.
    Resume(Vec<SessionEvent>),
}

/// Why a run is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// The turn has ended, or the frontend has detached.
    InGoodOrder,
    /// The person did not wait for the end of a cancelled turn, or it did not come.
    Abandoned,
}

/// An attached executor. Ends with [`Driver::run`].
pub struct Driver<F> {
    pub frontend: F,
    /// For the one call of an undo that was planned against the files as they are. The node knows only its record.
    pub undo_arguments: Option<String>,
    pub(crate) client: Client,
    pub(crate) stream: SessionStream,
    pub(crate) host: ToolHost,
    pub(crate) calls: Calls,
    progress: Progress,
    mark: TurnMark,
    radar: Option<RadarLink>,
    /// The first one is open.
    questions: VecDeque<Asking>,
    /// The check that waits for grants, by the id of its question.
    offer: Option<(String, GrantOffer)>,
    /// Without its beginning.
    config: Config,
    /// Calls of `run_subtask` that wait until nothing else is in hand.
    subtasks: VecDeque<ToolCall>,
    /// What happened while a subtask ran.
    postponed: VecDeque<DriverEvent>,
    /// Answers that may still be refused because somebody else's came first.
    answers_in_doubt: usize,
    /// True from a detach on: nothing new is begun.
    is_leaving: bool,
    /// Calls whose outcome was sent, and those whose outcome the session has.
    answered: BTreeSet<String>,
    recorded: BTreeSet<String>,
}

/// What happened next.
enum DriverEvent {
    Item(Result<StreamItem, aiex_client::Error>),
    Tool(Option<HostEvent>),
    Input(PersonInput),
    Radar(Result<ConflictReport, String>),
    Progress,
    Output,
    CancelTimeout,
}

impl DriverEvent {
    const fn is_only_shown(&self) -> bool {
        matches!(
            self,
            Self::Progress | Self::Output | Self::Item(Ok(StreamItem::Delta(_)))
        )
    }
}

impl<F: Frontend> Driver<F> {
    /// Attaches to a session with these tools.
    ///
    /// # Errors
    /// What the cluster refused; a state directory that cannot be written.
    pub async fn attach(
        client: Client,
        host: ToolHost,
        frontend: F,
        mut config: Config,
    ) -> Result<Self, Error> {
        working_tree::follow_session(&host, &config)?;
        let mut calls = Calls::new(
            config.approver.clone(),
            config.limits.clone(),
            config.approve_here,
            config.state.name()?,
        );
        let (progress, last_seq) =
            match std::mem::replace(&mut config.beginning, Beginning::Resume(Vec::new())) {
                Beginning::Request {
                    request_id,
                    last_seq,
                } => (Progress::new(Follow::Request(request_id)), last_seq),
                Beginning::Resume(events) => {
                    let mut progress = Progress::new(Follow::Latest);
                    for event in events.iter().filter_map(event_of) {
                        progress.apply(&event);
                        calls.earlier(&event);
                        working_tree::note_turn(&host, &config, &event, false)?;
                        working_tree::note_prompt(&host, &event, false);
                    }
                    (progress, events.last().map_or(0, |last| last.seq))
                }
            };
        let mut open = OpenSession::new(config.session_id.clone(), last_seq);
        open.reconnect_deadline_ms = config
            .reconnect_deadline_ms
            .unwrap_or(open.reconnect_deadline_ms);

        open.executor = Some(Executor {
            executor_id: config.executor_id.clone(),
            tools: host.capabilities.tools.clone(),
            workspace_id: config.workspace_id.clone(),
            elixir_available: host.capabilities.elixir_available,
            sandbox_tier: host.capabilities.sandbox_tier.clone(),
            terms: terms(&config.limits, &host.location.grants),
        });
        let driver = Self {
            stream: SessionStream::open(&client, open).await?,
            mark: TurnMark::hold(&config.state, &config.session_id)?,
            progress: progress.allowing_unchecked(config.allow_unchecked),
            radar: RadarLink::open(&client, &host, &config, config.tree.as_ref()),
            subtasks: VecDeque::new(),
            postponed: VecDeque::new(),
            questions: VecDeque::new(),
            offer: None,
            undo_arguments: None,
            answers_in_doubt: 0,
            is_leaving: false,
            answered: BTreeSet::new(),
            recorded: BTreeSet::new(),
            frontend,
            client,
            host,
            calls,
            config,
        };
        if last_seq > 1 && driver.config.tree.is_some() {
            driver.inherit_work().await?;
        }
        Ok(driver)
    }

    /// Asks for the turn. A free request is told the situation here.
    pub async fn prompt(&mut self, mut prompt: Prompt) {
        if let Ok(Task::Ask { text, mut options }) = serde_json::from_str(&prompt.task_json) {
            self.complete(&mut options).await;
            self.progress.asked.1 = options.lasting();
            prompt.task_json = serde_json::json!(Task::Ask { text, options }).to_string();
        }
        self.stream.prompt(prompt);
    }

    /// Files that an earlier run changed and did not come to verify; each change is told once.
    ///
    /// # Errors
    /// When the thread for tools is gone.
    pub async fn left_unverified(&self) -> Result<Vec<String>, Error> {
        self.host.left_unverified().await
    }

    /// The connection that it uses.
    pub const fn client(&self) -> &Client {
        &self.client
    }

    /// The turn so far.
    pub const fn progress(&self) -> &Progress {
        &self.progress
    }

    /// What the person said in place of a yes, when that ended the turn.
    pub fn instead(&self) -> Option<&str> {
        self.calls.instead.as_deref()
    }

    /// Goes on until the turn has ended and the session knows what became of its calls.
    ///
    /// # Errors
    /// A refusal of the cluster, the loss of the session beyond the deadline, a failure of the frontend.
    pub async fn run(&mut self) -> Result<Stop, F::Error> {
        let mut ended = self.drive().await;
        while matches!(ended, Ok(Stop::InGoodOrder)) && !self.is_over() {
            ended = match self.run_subtask().await {
                Ok(Stop::InGoodOrder) => self.drive().await,
                other => other,
            };
        }
        self.close(ended).await
    }

    async fn close(&mut self, ended: Result<Stop, F::Error>) -> Result<Stop, F::Error> {
        match ended {
            Ok(Stop::InGoodOrder) => {
                self.mark.remove();
                self.tell_unchecked_work().await?;
                self.settle_radar().await?;
            }
            Ok(Stop::Abandoned) => {}
            Err(_) => {
                // the session or the terminal is lost, the files are not
                self.host.cancel();
                let _too_slow = tokio::time::timeout(CANCEL_WAIT, self.host.idle()).await;
            }
        }
        ended
    }

    /// Also returns, in good order, when a subtask is due.
    async fn drive(&mut self) -> Result<Stop, F::Error> {
        let mut cancelled: Option<Instant> = None;
        if self.progress.end().is_none() {
            self.frontend.show(Notice::Waiting)?;
        }
        let (mut progress, mut output) = (self.host.progress.clone(), self.host.output.clone());
        while !self.is_over() && (cancelled.is_some() || !self.is_subtask_due()) {
            if self.progress.end().is_some() && cancelled.is_none() {
                // a limit, a denial or another client ended it while a call runs here
                cancelled = Some(Instant::now());
                self.host.cancel();
            }
            let cancel_deadline = cancelled.map(|since| since + CANCEL_WAIT);
            let next = match self.postponed.pop_front() {
                Some(event) => event,
                None => tokio::select! {
                    item = self.stream.next() => DriverEvent::Item(item),
                    event = self.host.next() => DriverEvent::Tool(event),
                    input = self.frontend.next() => DriverEvent::Input(input),
                    Some(answer) = RadarLink::next(self.radar.as_mut()) => DriverEvent::Radar(answer),
                    Ok(()) = progress.changed() => DriverEvent::Progress,
                    Ok(()) = output.changed() => DriverEvent::Output,
                    () = until(cancel_deadline) => DriverEvent::CancelTimeout,
                },
            };
            if !next.is_only_shown() {
                self.look_at_head()?;
            }
            match next {
                DriverEvent::Item(Err(refusal))
                    if self.answers_in_doubt > 0
                        && matches!(refusal.code, ErrorCode::Conflict | ErrorCode::NotFound) =>
                {
                    self.answers_in_doubt -= 1;
                }
                DriverEvent::Progress => {
                    let line = progress.borrow().clone();
                    self.frontend.show(Notice::Progress(&line))?;
                }
                DriverEvent::Output => {
                    let lines = output.borrow().clone();
                    self.frontend.show(Notice::Output(&lines))?;
                }
                DriverEvent::Input(PersonInput::Steer(text)) => self.steer(text).await,
                DriverEvent::Item(item) => self.item(item.map_err(Error::from)?).await?,
                DriverEvent::Tool(Some(mut event)) => {
                    self.consult_radar(&mut event).await?;
                    self.host_event(event)?;
                }
                DriverEvent::Radar(answer) => self.tell_conflicts(answer)?,
                DriverEvent::Tool(None) => {
                    let cause = "the thread that runs tool calls exited unexpectedly";
                    return Err(Error::internal(cause).into());
                }
                DriverEvent::Input(PersonInput::Answer(choice)) => self.chosen(choice)?,
                DriverEvent::Input(PersonInput::Detach) => self.is_leaving = cancelled.is_none(),
                DriverEvent::Input(PersonInput::Cancel) if cancelled.is_none() => {
                    cancelled = Some(Instant::now());
                    self.frontend.show(Notice::Cancelling)?;
                    self.stream.cancel_turn("interrupted by the person");
                    self.host.cancel();
                }
                DriverEvent::Input(PersonInput::Cancel) | DriverEvent::CancelTimeout => {
                    return Ok(Stop::Abandoned);
                }
            }
            self.act().await?;
        }
        Ok(Stop::InGoodOrder)
    }

    fn leave_to_worker(&mut self) -> Result<(), F::Error> {
        if self.progress.has_begun() && self.progress.end().is_none() {
            (self.is_leaving, self.progress.is_sent) = (true, true);
            self.frontend.show(Notice::Remark("the turn continues in the background; get its changes with: aiex take session --wait"))?;
        }
        Ok(())
    }

    /// Makes this a worker's driver. `changes` are those since the tree was sent, which stands in for Git's `HEAD`.
    ///
    /// # Errors
    /// When the tree's `exclude` cannot be read.
    pub fn on_worker(
        &mut self,
        tree: SubtaskTree,
        changes: Vec<aiex_tools::FileChange>,
    ) -> Result<(), Error> {
        aiex_contract::background::WORKER.clone_into(&mut self.calls.own_name);

        let known = crate::footprint::UnmergedChanges::of(&tree.root, &tree.exclude, changes);
        // all workers of a session have one footprint
        let config = Config {
            executor_id: self.config.session_id.clone(),
            ..self.config.clone()
        };
        self.radar = Some(RadarLink::knowing(
            &self.client,
            &self.host,
            &config,
            tree,
            Some(known),
        ));
        Ok(())
    }

    fn arguments(&self, of_node: String) -> String {
        let planned = self.undo_arguments.clone();
        planned
            .filter(|_| self.progress.has_begun())
            .unwrap_or(of_node)
    }

    fn is_over(&self) -> bool {
        (self.is_leaving || self.progress.end().is_some())
            && !self.host.is_running()
            && self.postponed.is_empty()
            && (self.is_recorded() || self.progress.is_sent)
    }

    /// True when the session has every outcome that was sent.
    pub(crate) fn is_recorded(&self) -> bool {
        self.answered.is_subset(&self.recorded)
    }

    pub(crate) async fn item(&mut self, item: StreamItem) -> Result<(), F::Error> {
        match item {
            StreamItem::Event(recorded) => {
                let payload = self.stream.take_payload(&recorded);
                let event = Event::received(&payload);
                self.frontend.show(Notice::Recorded(&recorded, payload))?;
                let Some(event) = event else { return Ok(()) };
                if let Event::ToolCallFinished { call_id, .. } = &event {
                    self.recorded.insert(call_id.clone());
                    self.subtasks.retain(|call| call.call_id != *call_id);
                }
                if self.progress.apply(&event) {
                    self.follow_with_radar(&event);
                    working_tree::note_turn(&self.host, &self.config, &event, true)?;
                    self.frontend.show(Notice::Event(&event, &self.progress))?;
                }
                working_tree::note_prompt(&self.host, &event, true);
                self.calls.event(&event)?;
                if let Event::Background(BackgroundEvent::WorkerRequested { .. }) = event {
                    self.leave_to_worker()?;
                }
            }
            // before its own turn has begun, these are of another one, which this run's `--yes` is not about
            StreamItem::ToolCall(_) | StreamItem::ApprovalRequest(_)
                if self.is_leaving || !self.progress.has_begun() => {}
            StreamItem::Delta(delta) => self.frontend.show(Notice::Delta(&delta))?,
            StreamItem::ToolCall(handed) => {
                let call = ToolCall {
                    call_id: handed.call_id,
                    name: handed.name,
                    arguments: self.arguments(handed.arguments_json),
                };
                if let Some(call) = self.unless_subtask(call) {
                    if self.host.executor.has_guards_for(&call) {
                        self.calls.expect_guards(&call.call_id);
                    }
                    self.calls.called(call, &handed.restrictions_json)?;
                }
            }
            StreamItem::ApprovalRequest(mut request) => {
                request.arguments_json = self.arguments(request.arguments_json);
                self.calls.requested(request)?;
            }
            StreamItem::AnswerRestarted { turn } => {
                self.frontend.show(Notice::AnswerRestarted { turn })?;
            }
            StreamItem::Attached { node_id, again, .. } => {
                self.frontend.show(Notice::Attached {
                    node_id: &node_id,
                    again,
                })?;
            }
            StreamItem::CaughtUp { .. } => {}
            StreamItem::Reconnecting {
                attempt,
                waited_ms,
                reason,
            } => {
                self.frontend.show(Notice::Reconnecting {
                    attempt,
                    waited_ms,
                    reason: &reason,
                })?;
                self.frontend.before_reconnecting(&self.client).await;
            }
        }
        Ok(())
    }
}

fn terms(limits: &Limits, grants: &[aiex_tools::Grant]) -> Vec<String> {
    let own = [
        RESTRICTIONS_TERM,
        GRANTS_TERM,
        PLANS_TERM,
        aiex_contract::OWN_ANSWERS_TERM,
    ];
    // joined edits have lost the names of their tools
    let joins = !limits
        .denied_tools
        .iter()
        .any(|it| crate::tool_host::changes_files(it));
    let has_services = grants
        .iter()
        .any(|it| matches!(it, aiex_tools::Grant::Service(_)));
    aiex_tool_calls::TERMS
        .into_iter()
        .chain(own)
        .chain(has_services.then_some(aiex_contract::SERVICES_TERM))
        .chain(joins.then_some(aiex_contract::JOINED_EDITS_TERM))
        .map(str::to_owned)
        .collect()
}

async fn until(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => tokio::time::sleep_until(deadline).await,
        None => std::future::pending().await,
    }
}
