//! Plans of calls: a new one voids every yes, and a yes counts only for the plan that it names.

use crate::command::Rejection;
use crate::state::{OpenToolCall, State};
use aiex_contract::{ApprovalTerms, Content, Event, names_plan};

/// Records an executor's plan. Nothing for a repeat, or for a call that is over or denied.
pub fn decide_plan(state: &State, call_id: &str, plan: String, now_unix_ms: i64) -> Vec<Event> {
    let plan = Content::Inline(plan);
    let digest = plan.hash();
    let Some(call) = open_call(state, call_id) else {
        return Vec::new();
    };
    let is_known = call.plan.as_ref().is_some_and(|it| it.digest == digest);
    if is_known || call.approval.as_ref().is_some_and(|it| !it.granted) {
        return Vec::new();
    }
    let (turn, call_id) = (state.turns, call_id.to_owned());
    // whoever had to agree to the plan before has to agree to this one
    let met = call.terms.as_ref().filter(|_| call.approval.is_some());
    let again = met.map(|(terms, since_unix_ms)| Event::ApprovalRequested {
        turn,
        call_id: call_id.clone(),
        terms: ApprovalTerms {
            expires_unix_ms: now_unix_ms
                .saturating_add(terms.expires_unix_ms.saturating_sub(*since_unix_ms)),
            ..terms.clone()
        },
    });
    let planned = Event::CallPlanned {
        turn,
        call_id,
        digest,
        plan,
    };
    std::iter::once(planned).chain(again).collect()
}

/// The digest of the call's present plan.
pub(super) fn digest(state: &State, call_id: &str) -> Option<String> {
    Some(open_call(state, call_id)?.plan.as_ref()?.digest.clone())
}

/// A yes that names no plan can mean only one while the call has had no other.
pub(super) fn check_named(
    state: &State,
    call_id: &str,
    named: Option<&str>,
) -> Result<(), Rejection> {
    let Some(call) = open_call(state, call_id) else {
        return Ok(());
    };
    let fits = match (named, &call.plan) {
        (Some(named), Some(plan)) => names_plan(named, &plan.digest),
        (None, Some(plan)) => plan.is_first,
        (named, None) => named.is_none(),
    };
    if fits {
        return Ok(());
    }
    Err(Rejection::conflict(
        format!(
            "the plan of tool call {call_id} has changed, and this approval is not for the new plan"
        ),
        "read it with aiex list approvals (0.3.0 or later), and approve it with --plan",
    ))
}

fn open_call<'s>(state: &'s State, call_id: &str) -> Option<&'s OpenToolCall> {
    let mut calls = state.turn.iter().flat_map(|turn| &turn.open_tool_calls);
    calls.find(|call| call.call_id == call_id)
}
