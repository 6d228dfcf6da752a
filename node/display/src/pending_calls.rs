//! The calls of a session that wait for a yes or a no.

use aiex_contract::{CallPlan, Event, OpenApproval, PlannedEffect, SessionAccess, ToolCall};
use aiex_tool_calls::needs_approval;
use serde::Serialize;
use std::collections::{HashMap, HashSet};

/// A call that can be answered now.
#[derive(Debug, Clone)]
pub struct PendingCall {
    pub call: ToolCall,
    /// What it needs beyond the first yes.
    pub approval: Option<OpenApproval>,
    pub plan: Option<ShownPlan>,
}

/// A call's latest plan.
#[derive(Debug, Clone, Serialize)]
pub struct ShownPlan {
    #[serde(rename = "plan")]
    pub digest: String,
    /// `None` for one of a later version.
    pub effect: Option<PlannedEffect>,
}

/// Also returns who may answer them. `events` must reach back to the model's last reply. `members` come from the session's
/// summary, because it may have been shared long before.
pub fn pending_calls(
    owner: &str,
    members: &HashMap<String, String>,
    events: impl Iterator<Item = Event>,
) -> (Vec<PendingCall>, SessionAccess) {
    let mut access = SessionAccess::default();
    // with whether a plan is still to come
    let mut calls: Vec<(ToolCall, bool)> = Vec::new();
    let (mut plans, mut decided) = (HashMap::new(), HashSet::new());
    for event in events {
        access.apply(owner, &event);
        match event {
            Event::ToolCallIntended {
                call_id,
                name,
                arguments,
                awaits_plan,
                ..
            } => calls.push((
                ToolCall {
                    call_id,
                    name,
                    arguments,
                },
                awaits_plan,
            )),
            Event::CallPlanned {
                call_id,
                digest,
                plan,
                ..
            } => {
                let effect = serde_json::from_str::<CallPlan>(&plan.shown())
                    .ok()
                    .map(|it| it.effect);
                decided.remove(&call_id);
                plans.insert(call_id, ShownPlan { digest, effect });
            }
            Event::ApprovalDecided { call_id, .. } => drop(decided.insert(call_id)),
            Event::ToolCallFinished { call_id, .. } => {
                calls.retain(|(call, _)| call.call_id != call_id);
            }
            Event::TurnFinished { .. } => calls.clear(),
            _ => {}
        }
    }
    let member = |(subject, role): (&String, &String)| {
        Some((
            subject.clone(),
            serde_json::from_value(role.as_str().into()).ok()?,
        ))
    };
    access.members = members.iter().filter_map(member).collect();
    let pending = calls.into_iter().filter_map(|(call, awaits_plan)| {
        let plan = plans.remove(&call.call_id);
        let approval = access.approvals.get(&call.call_id).cloned();
        let is_asked =
            (needs_approval(&call.name) || approval.is_some()) && !decided.contains(&call.call_id);
        let is_ready = plan.is_some() || !awaits_plan;
        (is_asked && is_ready).then_some(PendingCall {
            call,
            approval,
            plan,
        })
    });
    (pending.collect(), access)
}
