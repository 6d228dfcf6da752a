//! Sending a session to a worker and taking it back. Only the worker of the newest epoch is heard.

mod news;

use super::{check_id, check_name, check_open, need_role, turn_rules};
use crate::command::Rejection;
use crate::state::State;
use aiex_contract::background::{
    BackgroundChange, BackgroundEvent as Step, BackgroundPrompt, SentWork, WorkerJob, WorkerRequest,
};
use aiex_contract::{
    Content, ErrorCode, Event, Obstacle, Participant, Seq, SessionRole, Task, TurnEnd,
};

/// Of all packs between a send and a take.
const PACKS_MAX: usize = 10_000;
const PACKS_MIB_MAX: u64 = 512;
const REASON_CHARS_MAX: usize = 2_000;
const EFFECT_UNKNOWN: &str = "not run again: its executor ended while this call may have been running; its effect is unknown\nhint: look at the state of the project, then call again with a new id";

type Decided = Result<Vec<Event>, Rejection>;

/// Decides a change that a person or a worker asks for; `None` is the node.
///
/// # Errors
/// When it is not theirs to ask, does not fit the state, or is over a limit.
pub fn decide_background(
    state: &State,
    change: BackgroundChange,
    by: Option<&Participant>,
) -> Decided {
    use BackgroundChange as Change;
    if change == Change::Look {
        return Ok(Vec::new());
    }
    let mut picked_up = Vec::new();
    if let Some(person) = by {
        picked_up = pick_up(state, person, &change)?;
        if person.is_worker() != matches!(change, Change::Claim { .. } | Change::News { .. }) {
            return Err(Rejection::new(
                ErrorCode::PermissionDenied,
                "this token cannot make that change",
                "only a user can move a session to or from a worker, and only that worker can report its progress",
            ));
        }
        check_open(state)?;
    }
    let mut events = decide_allowed(state, change, by)?;
    if !events.is_empty() {
        picked_up.retain(|it| !is_release(it) || !events.iter().any(is_release));
        events.splice(..0, picked_up);
    }
    Ok(events)
}

const fn is_release(event: &Event) -> bool {
    matches!(event, Event::Background(Step::ExecutorReleased { .. }))
}

/// A member of a task's team may cancel it, and becomes its driver by continuing, publishing or taking it.
fn pick_up(state: &State, person: &Participant, change: &BackgroundChange) -> Decided {
    use BackgroundChange::{Ask, Cancel, Publish, Take};
    let Err(refusal) = need_role(state, person, SessionRole::Drive) else {
        return Ok(Vec::new());
    };
    match change {
        _ if !state.may_pick_up().iter().any(|it| person.is(it)) => Err(refusal),
        Cancel => Ok(Vec::new()),
        Ask { .. } | Publish { .. } | Take { .. }
            if state.turn.is_none() && state.needed_job().is_none() =>
        {
            let shared = Event::SessionShared {
                with: format!("user:{}", person.user),
                role: Some(SessionRole::Drive),
            };
            Ok([
                release(state, "another person has picked up the task"),
                vec![shared],
            ]
            .concat())
        }
        _ => Err(Rejection::conflict(
            "a task can be picked up only after it has ended",
            "wait for it with: aiex show worker --wait",
        )),
    }
}

fn decide_allowed(state: &State, change: BackgroundChange, by: Option<&Participant>) -> Decided {
    use BackgroundChange as Change;
    match change {
        Change::Look => Ok(Vec::new()),
        Change::Hold { .. } => check_not_sent(state).map(|()| Vec::new()),
        Change::StorePack { pack } => check_not_sent(state).and_then(|()| store(state, pack)),
        Change::Send { request, read_at } => {
            if let Some((person, team)) = by.zip(request.terms.team.as_ref()) {
                check_may_share(state, person, team)?;
            }
            send(state, request, read_at)
        }
        Change::Ask { prompt } if state.turn_requests.contains_key(&prompt.request_id) => {
            start(state, prompt, "")
        }
        Change::Ask { prompt } => start(state, prompt, &ready(state)?.request.workspace_id),
        Change::Publish { .. } if sent(state)?.is_publish_due => Ok(Vec::new()),
        Change::Publish { terms } => ready(state)
            .and_then(|_| check_idle(state))
            .map(|()| one(Step::PublishRequested { terms })),
        Change::Cancel => sent(state).map(|_| cancel(state)),
        Change::Recall if sent(state)?.is_recalled => Ok(Vec::new()),
        Change::Recall => Ok([
            release(state, "the session is being taken back"),
            one(Step::Recalled),
        ]
        .concat()),
        Change::Take { .. } if state.background.work.is_none() => Ok(Vec::new()),
        Change::Take { tree } if tree != sent(state)?.tree => Err(Rejection::conflict(
            "the worker has changed more files meanwhile",
            "run aiex take session again",
        )),
        Change::Take { tree } => Ok([
            release(state, "the session was taken back from its worker"),
            one(Step::SessionTaken { tree }),
        ]
        .concat()),
        Change::Claim {
            gives_results: false,
            ..
        } if sent(state)?.request.terms.has_result => Ok(give_up(
            state,
            &Obstacle {
                cause:
                    "the worker's aiex is older than 0.4.0, and the cluster is at feature level 5"
                        .to_owned(),
                remedy: "an operator must upgrade the worker's image".to_owned(),
            },
        )),
        Change::Claim {
            executor_id, job, ..
        } => claim(state, executor_id, job),
        // a worker runs the project's code, and does not speak for the forge
        Change::News {
            news: aiex_contract::background::WorkerNews::PullSeen { .. },
            ..
        } if by.is_some() => Err(replaced()),
        Change::News { epoch, news } => {
            let work = sent(state)?;
            if epoch != state.background.epoch || by.is_some() && work.executor.is_none() {
                return Err(replaced());
            }
            news::hear(state, work, news)
        }
    }
}

/// Refuses tools and prompts from the driver's machine while the session is on a worker.
///
/// # Errors
/// `conflict`, with the ways to go on.
pub fn check_not_sent(state: &State) -> Result<(), Rejection> {
    match state.background.work {
        None => Ok(()),
        Some(_) => Err(Rejection::conflict(
            "the session is on a worker",
            "bring it back with: aiex take session; or continue on the worker with: aiex ask --background --continue TEXT",
        )),
    }
}

/// Refuses every executor but the assigned worker.
///
/// # Errors
/// `conflict`.
pub fn check_assigned(state: &State, executor_id: &str) -> Result<(), Rejection> {
    match &sent(state)?.executor {
        Some((assigned, WorkerJob::Tools)) if assigned == executor_id => Ok(()),
        _ => Err(replaced()),
    }
}

/// Puts the task of an imported session to rest, as no worker follows it here. Its files stay. Its turn must have ended.
pub(crate) fn end_imported_task(state: &State) -> Vec<Event> {
    let mut events = release(state, "it belongs to the exported session");
    events.extend(cancel(state).into_iter().filter(|event| !is_release(event)));
    events
}

/// A team's task is shared with that team, which a driver may not decide for the owner.
fn check_may_share(state: &State, person: &Participant, team: &str) -> Result<(), Rejection> {
    let shared = state.access.members.get(&format!("team:{team}"));
    if person.user == state.owner || shared == Some(&SessionRole::Approve) {
        return Ok(());
    }
    Err(Rejection::new(
        ErrorCode::PermissionDenied,
        "only its owner can share a session with a team",
        format!(
            "ask {} to run: aiex share session --with team:{team} --role approve",
            state.owner
        ),
    ))
}

fn send(state: &State, mut request: Box<WorkerRequest>, read_at: Seq) -> Decided {
    check_id("request id", &request.request_id)?;
    if let Some(work) = state
        .background
        .work
        .as_ref()
        .filter(|it| it.request.request_id == request.request_id)
    {
        return match work.request.body_digest == request.body_digest {
            true => Ok(Vec::new()),
            false => Err(Rejection::conflict(
                "this idempotency key was used for another task",
                "use a new key for a new task",
            )),
        };
    }
    if request
        .prompt
        .as_ref()
        .is_some_and(|it| state.turn_requests.contains_key(&it.request_id))
    {
        return Ok(Vec::new());
    }
    check_not_sent(state)?;
    if state.finished_calls.values().any(|(seq, _)| *seq > read_at) {
        return Err(Rejection::conflict(
            "a tool call finished after the files were read for the worker, so they may be out of date",
            aiex_contract::background::SEND_AGAIN,
        ));
    }
    if request.tree.is_empty() && (request.remote.is_none() || state.turns > 0) {
        return Err(Rejection::invalid(
            "the request for a background worker includes no project files",
            "send the project's files, or name a repository for a new session",
        ));
    }
    let started = request
        .prompt
        .take_if(|_| !request.tree.is_empty())
        .map(|prompt| start(state, prompt, &request.workspace_id));
    let open = state.turn.iter().flat_map(|turn| &turn.open_tool_calls);
    let approved = open.filter(|call| call.approval.as_ref().is_some_and(|it| it.granted));
    let mut events = Vec::from_iter(approved.map(|call| effect_unknown(state, &call.call_id)));
    if !state.external_tools.is_empty() {
        events.push(Event::ToolsOffered { tools: Vec::new() });
    }
    if let Some(turn) = &state.turn {
        request.terms.is_in_turn = true;
        request.terms.must_pass = turn
            .task
            .ask_options()
            .map(|it| it.must_pass.clone())
            .unwrap_or_default();
    }
    events.extend(request.terms.team.iter().map(|it| Event::SessionShared {
        with: format!("team:{it}"),
        role: Some(SessionRole::Approve),
    }));
    events.push(Event::Background(Step::WorkerRequested { request }));
    events.extend(started.transpose()?.unwrap_or_default());
    Ok(events)
}

fn start(state: &State, prompt: BackgroundPrompt, workspace_id: &str) -> Decided {
    if !matches!(prompt.task, Task::Ask { .. }) {
        return Err(Rejection::invalid(
            "a background worker can run only `aiex ask` requests",
            "first move the session back from its worker: aiex take session",
        ));
    }
    turn_rules::start_turn(
        state,
        prompt.request_id,
        prompt.task,
        prompt.model,
        workspace_id.to_owned(),
    )
}

fn claim(state: &State, executor_id: String, job: WorkerJob) -> Decided {
    check_id("executor id", &executor_id)?;
    let work = sent(state)?;
    if work.executor.as_ref().is_some_and(|it| it.0 == executor_id) {
        return Ok(Vec::new());
    }
    if work.known_executors.contains(&executor_id) || state.needed_job() != Some(job) {
        return Err(replaced());
    }
    let epoch = state.background.epoch + 1;
    Ok([
        release(state, "another worker has taken its place"),
        one(Step::ExecutorAssigned {
            epoch,
            executor_id,
            job,
        }),
    ]
    .concat())
}

fn cancel(state: &State) -> Vec<Event> {
    let reason = aiex_contract::background::CANCELLED.to_owned();
    match &state.turn {
        Some(turn) => vec![Event::TurnFinished {
            turn: turn.number,
            end: TurnEnd::Cancelled { reason },
        }],
        None => give_up(
            state,
            &Obstacle {
                cause: reason,
                remedy:
                    "create a new task, or continue with: aiex ask --background --continue TEXT"
                        .to_owned(),
            },
        ),
    }
}

fn give_up(state: &State, failure: &Obstacle) -> Vec<Event> {
    let (cause, remedy) = (cut(&failure.cause), cut(&failure.remedy));
    let mut events = release(state, "it could not continue");
    match &state.turn {
        Some(turn) => events.push(Event::TurnFinished {
            turn: turn.number,
            end: TurnEnd::Failed {
                code: ErrorCode::Conflict,
                message: cause,
                hint: remedy,
            },
        }),
        None if state.needed_job().is_some() => events.push(Event::Background(Step::Failed {
            failure: Obstacle { cause, remedy },
        })),
        None => {}
    }
    events
}

/// Other open calls left nothing that outlasts the worker's disk, so the next executor runs them.
fn release(state: &State, reason: &str) -> Vec<Event> {
    let Some(work) = state
        .background
        .work
        .as_ref()
        .filter(|it| it.executor.is_some())
    else {
        return Vec::new();
    };
    let mut events = one(Step::ExecutorReleased {
        epoch: state.background.epoch,
        reason: cut(reason),
    });
    events.extend(
        work.started_call
            .iter()
            .map(|call_id| effect_unknown(state, call_id)),
    );
    events
}

fn effect_unknown(state: &State, call_id: &str) -> Event {
    Event::ToolCallFinished {
        turn: state.turns,
        call_id: call_id.to_owned(),
        status: "failed".to_owned(),
        output: Content::Inline(EFFECT_UNKNOWN.to_owned()),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: None,
    }
}

fn store(state: &State, pack: String) -> Decided {
    let stored = &state.background;
    if stored.packs.len() >= PACKS_MAX
        || stored.pack_bytes + pack.len() as u64 > PACKS_MIB_MAX << 20
    {
        let message = format!(
            "the session's stored files are over the limit of {PACKS_MIB_MAX} MiB or {PACKS_MAX} changes"
        );
        return Err(Rejection::new(
            ErrorCode::LimitReached,
            message,
            "run aiex take session, add generated files to .gitignore, then run aiex send session",
        ));
    }
    Ok(one(Step::PackStored {
        pack: Content::Inline(pack),
    }))
}

fn sent(state: &State) -> Result<&SentWork, Rejection> {
    state.background.work.as_deref().ok_or_else(|| {
        Rejection::conflict(
            "the session is not on a worker",
            "send it with: aiex send session",
        )
    })
}

/// For new work.
fn ready(state: &State) -> Result<&SentWork, Rejection> {
    match sent(state)? {
        work if work.is_recalled => Err(Rejection::conflict(
            "the session is being taken back from its worker",
            "finish that with: aiex take session",
        )),
        work if work.tree.is_empty() => Err(Rejection::conflict(
            "the worker has not fetched the repository yet",
            "see why with: aiex show worker",
        )),
        work if work.is_publish_due => Err(Rejection::conflict(
            "the session is being published to a Git branch",
            "wait for it with: aiex show worker --wait",
        )),
        work => Ok(work),
    }
}

fn check_idle(state: &State) -> Result<(), Rejection> {
    state.turn.as_ref().map_or(Ok(()), |turn| {
        Err(Rejection::conflict(
            format!("turn {} is still running", turn.number),
            "wait for it with: aiex show worker --wait",
        ))
    })
}

fn replaced() -> Rejection {
    Rejection::conflict(
        "this worker was replaced, or is no longer needed",
        "the node starts another worker when one is needed",
    )
}

fn one(step: Step) -> Vec<Event> {
    vec![Event::Background(step)]
}

fn cut(reason: &str) -> String {
    format!("{reason:.REASON_CHARS_MAX$}")
}
