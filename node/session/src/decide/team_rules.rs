//! Several people in one session: who may share, steer and approve, and when enough have agreed.

use super::life_cycle_rules::{compact, unarchive};
use super::{
    NOTE_BYTES_MAX, check_id, check_name, check_open, plan_rules, retitle, running, turn_rules,
};
use crate::command::{Actor, Rejection};
use crate::state::State;
use aiex_contract::{
    ApprovalTerms, EXTERNAL_TOOL_PREFIX, ErrorCode, Event, ExternalTool, Participant,
    SessionChange, SessionRole, Task, TurnEnd,
};

const MEMBERS_MAX: usize = 64;
const STEERINGS_PER_TURN_MAX: usize = 64;
const EXTERNAL_TOOLS_MAX: usize = 100;

/// Decides what a person wants changed: the events that then happen, none when they already did.
///
/// # Errors
/// A [`Rejection`] when it is not theirs to change, does not fit the state, or is over a limit.
pub fn decide_change(
    state: &State,
    change: SessionChange,
    person: &Participant,
    now_unix_ms: i64,
) -> Result<Vec<Event>, Rejection> {
    need_role(state, person, SessionRole::Watch)?;
    // access to an archived session can still be given and taken
    if !matches!(
        change,
        SessionChange::Share { .. } | SessionChange::Unarchive
    ) {
        check_open(state)?;
    }
    let drives = || need_role(state, person, SessionRole::Drive);
    let owns_or_drives = || {
        if person.user == state.owner {
            Ok(())
        } else {
            drives()
        }
    };
    match change {
        SessionChange::Rename { title } => owns_or_drives().and_then(|()| retitle(state, title)),
        SessionChange::Share { with, role } => share(state, with, role, person),
        SessionChange::Unarchive => unarchive(state, person),
        SessionChange::Compact { strategy } => drives().and_then(|()| compact(state, strategy)),
        SessionChange::Steer { request_id, text } => {
            drives().and_then(|()| steer(state, request_id, text))
        }
        SessionChange::Cancel { turn } => {
            owns_or_drives()?;
            let end = TurnEnd::Cancelled {
                reason: format!("stopped by {}", person.user),
            };
            let runs = state.turn.as_ref().is_some_and(|it| it.number == turn);
            Ok(Vec::from_iter(
                runs.then_some(Event::TurnFinished { turn, end }),
            ))
        }
        SessionChange::RequestApproval {
            call_id,
            from,
            within_ms,
        } => {
            owns_or_drives()?;
            let terms = ApprovalTerms {
                reason: format!("{} requested approval", person.user),
                people: 1,
                from,
                expires_unix_ms: now_unix_ms.saturating_add_unsigned(within_ms),
            };
            request_approval(state, call_id, terms, person)
        }
        SessionChange::Decide {
            call_id,
            granted,
            reason,
        } => answer(state, call_id, granted.then_some(None), reason, person),
        SessionChange::ApprovePlan {
            call_id,
            plan,
            reason,
        } => answer(state, call_id, Some(Some(&plan)), reason, person),
        SessionChange::OfferTools { tools } => drives().and_then(|()| offer_tools(state, tools)),
    }
}

/// Checks that a person has at least this role.
///
/// # Errors
/// `permission_denied`, with the way to get it. A stranger learns nothing of the session.
pub fn need_role(
    state: &State,
    person: &Participant,
    needed: SessionRole,
) -> Result<(), Rejection> {
    let message = match state.access.role_of(&state.owner, person) {
        Some(role) if role >= needed => return Ok(()),
        Some(role) => format!(
            "you may {} in this session, not {}; {} controls the session",
            role.as_str(),
            needed.as_str(),
            state.access.driver(&state.owner)
        ),
        None => "the session is not your own, and not shared with you".to_owned(),
    };
    let hint = format!(
        "the session's owner can give you access with: aiex share session --with {} --role {}",
        person.user,
        needed.as_str()
    );
    Err(Rejection::new(ErrorCode::PermissionDenied, message, hint))
}

fn share(
    state: &State,
    with: String,
    role: Option<SessionRole>,
    person: &Participant,
) -> Result<Vec<Event>, Rejection> {
    check_subject(&with)?;
    let is_owner = with.strip_prefix("user:") == Some(&state.owner);
    let hands_over = role == Some(SessionRole::Drive);
    if hands_over && !with.starts_with("user:") {
        return Err(Rejection::invalid(
            "control of a session can be handed only to a user, not to a role",
            "name a user",
        ));
    }
    if is_owner && !hands_over {
        return Err(Rejection::invalid(
            "the session's owner can always watch and approve",
            "name somebody else",
        ));
    }
    let event = Event::SessionShared { with, role };
    let mut after = state.access.clone();
    after.apply(&state.owner, &event);
    if after == state.access {
        return Ok(Vec::new());
    }
    let hands_back = is_owner && state.access.driver(&state.owner) == person.user;
    if !hands_back {
        need_owner(state, person)?;
    }
    if after.driver(&state.owner) != state.access.driver(&state.owner) {
        super::check_not_sent(state)?;
    }
    // it would run again on the next driver's machine
    let mut open = state.turn.iter().flat_map(|turn| &turn.open_tool_calls);
    if after.driver(&state.owner) != state.access.driver(&state.owner)
        && open.any(|call| call.approval.is_some())
    {
        return Err(Rejection::conflict(
            "an approved tool call is running on the machine of the user who controls the session",
            "wait for it to finish, or cancel it with: aiex cancel turn",
        ));
    }
    check_count("members", after.members.len(), MEMBERS_MAX)?;
    Ok(vec![event])
}

fn need_owner(state: &State, person: &Participant) -> Result<(), Rejection> {
    if person.user == state.owner {
        return Ok(());
    }
    let hint = format!("ask {}", state.owner);
    Err(Rejection::new(
        ErrorCode::PermissionDenied,
        "only its owner can share a session",
        hint,
    ))
}

fn steer(state: &State, request_id: String, text: String) -> Result<Vec<Event>, Rejection> {
    check_id("request id", &request_id)?;
    if state.steered_by.contains(&request_id) {
        return Ok(Vec::new());
    }
    let turn = running(state)?;
    if !matches!(turn.task, Task::Ask { .. }) {
        return Err(Rejection::conflict(
            "instructions can be added only to a turn started by a question (ask or chat)",
            "ask when the turn has ended",
        ));
    }
    if text.trim().is_empty() {
        return Err(Rejection::invalid("the text is empty", "provide some text"));
    }
    check_count("bytes of added instructions", text.len(), NOTE_BYTES_MAX)?;
    check_count(
        "instructions added to one turn",
        state.steered_by.len() + 1,
        STEERINGS_PER_TURN_MAX,
    )?;
    Ok(vec![Event::TurnSteered {
        turn: turn.number,
        request_id,
        text,
    }])
}

fn request_approval(
    state: &State,
    call_id: String,
    terms: ApprovalTerms,
    person: &Participant,
) -> Result<Vec<Event>, Rejection> {
    check_count("approvers", terms.from.len(), MEMBERS_MAX)?;
    for subject in &terms.from {
        check_subject(subject)?;
        // who is asked sees the session
        if !state.access.members.contains_key(subject)
            && subject.strip_prefix("user:") != Some(&state.owner)
        {
            need_owner(state, person)?;
        }
    }
    let turn = running(state)?;
    let mut calls = turn.open_tool_calls.iter();
    if !calls.any(|call| call.call_id == call_id && call.approval.is_none()) {
        return Err(Rejection::conflict(
            format!("{call_id} is not waiting for approval"),
            "see: aiex list approvals",
        ));
    }
    match state.access.approvals.get(&call_id) {
        None => Ok(vec![Event::ApprovalRequested {
            turn: turn.number,
            call_id,
            terms,
        }]),
        Some(open) if open.terms.from == terms.from => Ok(Vec::new()),
        Some(open) => Err(Rejection::conflict(
            format!(
                "the approvers of this tool call are already set and cannot be changed: {}",
                open.terms.reason
            ),
            "let more people approve with: aiex share session --with USER --role approve",
        )),
    }
}

/// One no decides; a yes does when it completes the terms. A yes comes with the plan that it names, if any.
fn answer(
    state: &State,
    call_id: String,
    yes: Option<Option<&str>>,
    reason: String,
    person: &Participant,
) -> Result<Vec<Event>, Rejection> {
    let was_asked = state.access.asks(&call_id, person);
    if !was_asked {
        need_role(state, person, SessionRole::Approve)?;
    }
    let granted = yes.is_some();
    if let Some(named) = yes {
        plan_rules::check_named(state, &call_id, named)?;
    }
    let actor = Actor::User(person.user.clone());
    if let Some(open) = state.access.approvals.get(&call_id).filter(|_| granted) {
        let by = actor.to_string();
        if open.grants.contains_key(&by) {
            return Ok(Vec::new());
        }
        let are_enough = open.grants.len() + 1 >= open.terms.people as usize;
        let has_named =
            open.terms.from.is_empty() || was_asked || open.grants.values().any(|asked| *asked);
        if !(are_enough && has_named) {
            return Ok(vec![Event::ApprovalGiven {
                turn: state.turns,
                plan: plan_rules::digest(state, &call_id),
                call_id,
                by,
                was_asked,
                reason,
            }]);
        }
    }
    turn_rules::decide_approval(state, call_id, granted, reason, &actor)
}

fn offer_tools(state: &State, tools: Vec<ExternalTool>) -> Result<Vec<Event>, Rejection> {
    check_count("tools of MCP servers", tools.len(), EXTERNAL_TOOLS_MAX)?;
    if let Some(tool) = tools
        .iter()
        .find(|tool| !tool.name.starts_with(EXTERNAL_TOOL_PREFIX))
    {
        let hint = format!("it must begin with {EXTERNAL_TOOL_PREFIX}");
        return Err(Rejection::invalid(
            format!("{:?} is not a valid external tool name", tool.name),
            hint,
        ));
    }
    let differs = tools != state.external_tools;
    Ok(Vec::from_iter(
        differs.then_some(Event::ToolsOffered { tools }),
    ))
}

fn check_subject(subject: &str) -> Result<(), Rejection> {
    match subject.split_once(':') {
        Some(("user" | "role" | "team", name)) if !name.is_empty() => check_name("name", name),
        _ => Err(Rejection::invalid(
            format!("{subject:?} is not a user, a team or a role"),
            "write user:NAME, team:NAME or role:NAME",
        )),
    }
}

fn check_count(what: &str, count: usize, limit: usize) -> Result<(), Rejection> {
    if count <= limit {
        return Ok(());
    }
    let message = format!("{count} {what} are over the limit of {limit}");
    Err(Rejection::new(
        ErrorCode::LimitReached,
        message,
        "use fewer",
    ))
}
