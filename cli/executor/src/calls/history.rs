//! What the session's log says of the calls that are open.

use aiex_contract::{CallPlan, Event};
use std::collections::{HashMap, HashSet};

#[derive(Debug, Default)]
pub(super) struct CallHistory {
    /// With their digests; a plan of a later version cannot be read.
    plans: HashMap<String, (String, Option<CallPlan>)>,
    /// Decided while this run was attached, so no earlier run was handed them.
    decided_live: HashSet<String>,
    /// Decided before that, so an earlier run may have carried them out.
    pub(super) decided_earlier: HashSet<String>,
}

impl CallHistory {
    pub(super) fn apply(&mut self, event: &Event, is_live: bool) {
        match event {
            Event::CallPlanned {
                call_id,
                digest,
                plan,
                ..
            } => {
                let plan = serde_json::from_str(&plan.shown()).ok();
                self.plans.insert(call_id.clone(), (digest.clone(), plan));
            }
            // also after a yes that came before any plan, the policy is to see one
            Event::ToolCallIntended {
                call_id,
                awaits_plan: true,
                ..
            } => {
                self.plans.insert(call_id.clone(), Default::default());
            }
            Event::ApprovalDecided { call_id, .. } if is_live => {
                self.decided_live.insert(call_id.clone());
            }
            Event::ApprovalDecided { call_id, .. } => {
                self.decided_earlier.insert(call_id.clone());
            }
            Event::ToolCallFinished { call_id, .. } => {
                self.plans.remove(call_id);
                self.decided_live.remove(call_id);
            }
            Event::TurnFinished { .. } => *self = Self::default(),
            _ => {}
        }
    }

    pub(super) fn digest(&self, call_id: &str) -> Option<&str> {
        self.plans.get(call_id).map(|(digest, _)| digest.as_str())
    }

    pub(super) fn plan(&self, call_id: &str) -> Option<&CallPlan> {
        self.plans.get(call_id)?.1.as_ref()
    }

    /// The cluster then takes no other answer.
    pub(super) fn is_decided(&self, call_id: &str) -> bool {
        self.was_decided_live(call_id) || self.decided_earlier.contains(call_id)
    }

    pub(super) fn was_decided_live(&self, call_id: &str) -> bool {
        self.decided_live.contains(call_id)
    }
}
