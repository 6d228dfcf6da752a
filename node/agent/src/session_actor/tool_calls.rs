//! Tool calls: out to an executor, outcomes in.

use super::SessionActor;
use crate::client_frames::{AttachmentId, Outgoing};
use crate::clock::{Moment, now};
use crate::error::Error;
use crate::metrics;
use crate::tool_outcome::{to_session_outcome, too_large_to_record};
use aiex_session::{Command, GRANTS_TERM, OpenToolCall, Restrictions};
use aiex_tool_calls::{RunSubtask, TERMS};
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

/// What an executor gets beyond a call's own limit before it is taken for stuck.
const OVERDUE_GRACE: Duration = Duration::from_secs(30);

/// The arguments as an executor understands them: one of before would refuse the whole call for a term it does not know.
fn without_unknown_terms(arguments: &str, known: &[String]) -> String {
    let is_unknown = |term: &&str| !known.iter().any(|known| known == term);
    let unknown: Vec<&str> = TERMS.into_iter().filter(is_unknown).collect();
    if !unknown.iter().any(|term| arguments.contains(term)) {
        return arguments.to_owned();
    }
    let Ok(Value::Object(mut given)) = serde_json::from_str(arguments) else {
        return arguments.to_owned();
    };
    given.retain(|name, _| !unknown.contains(&name.as_str()));
    Value::Object(given).to_string()
}

/// A call in an executor's hands.
pub(super) struct Dispatched {
    pub(super) holder: AttachmentId,
    at: Moment,
    /// A subtask has the limits of its own turn instead.
    has_deadline: bool,
}

impl SessionActor {
    /// Hands calls that nobody holds to an executor. Without one they wait.
    pub(super) fn dispatch(&mut self, call_ids: &[String]) {
        for call in self.open_calls(call_ids) {
            // an executor that turns out to be gone is forgotten, and the next one asked
            while !self.dispatched.contains_key(&call.call_id) {
                let Some(holder) = self.executor_for(&call.name) else {
                    break;
                };
                let (arguments, restrictions) = self.as_understood_by(holder, &call);
                if self.cannot_enforce(&call) {
                    break;
                }
                let dispatched = Dispatched {
                    holder,
                    at: now(),
                    has_deadline: call.name != RunSubtask::NAME,
                };
                self.dispatched.insert(call.call_id.clone(), dispatched);
                let frame = Outgoing::ToolCall {
                    call_id: call.call_id.clone(),
                    name: call.name.clone(),
                    arguments,
                    restrictions,
                    deadline_ms: self.dependencies.config.tool_call_ms_max,
                };
                self.send(holder, frame);
            }
        }
    }

    /// A call's arguments and restrictions as one executor understands them.
    pub(super) fn as_understood_by(
        &self,
        holder: AttachmentId,
        call: &OpenToolCall,
    ) -> (String, Restrictions) {
        let client = self.clients.get(&holder);
        let executor = client.and_then(|client| client.executor.as_ref());
        let terms = executor.map(|it| it.terms.as_slice()).unwrap_or_default();
        let ruling = self.rulings.get(&call.call_id);
        let mut restrictions = ruling.map(|it| it.restrictions.clone()).unwrap_or_default();
        if !terms.iter().any(|term| term == GRANTS_TERM) {
            restrictions.ungranted.clear();
        }
        restrictions.covers_needs = terms.iter().any(|term| term == aiex_contract::NEEDS_TERM);
        // an MCP tool may have arguments of the same names
        if aiex_tool_calls::effect_of(&call.name).is_none() {
            return (call.arguments.clone(), restrictions);
        }
        (without_unknown_terms(&call.arguments, terms), restrictions)
    }

    /// Records an executor's outcome; a repeat of the same outcome changes nothing.
    pub(super) async fn tool_answered(
        &mut self,
        call_id: &str,
        outcome: &str,
    ) -> Result<(), Error> {
        let finish = |outcome| Command::FinishToolCall {
            call_id: call_id.to_owned(),
            outcome,
        };
        let dispatched_at = self.dispatched.get(call_id).map(|dispatched| dispatched.at);
        let tree = self.tree_of(outcome);
        let outcome = to_session_outcome(outcome)?;
        match self.record_and_go_on(finish(outcome), tree.clone()).await {
            // the executor would give the same answer for ever, and the turn would wait for another one
            Err(error @ Error::LimitReached { .. }) => {
                let told = too_large_to_record(&error);
                self.record_and_go_on(finish(told), tree).await?;
            }
            other => other?,
        }
        self.dispatched.remove(call_id);
        if let Some(at) = dispatched_at {
            metrics::tool_call(at.elapsed());
        }
        Ok(())
    }

    /// Executors that hold a call for longer than it may take.
    pub(super) fn holders_of_overdue_calls(&self) -> BTreeSet<AttachmentId> {
        let limit = Duration::from_millis(self.dependencies.config.tool_call_ms_max);
        let limit = limit.saturating_add(OVERDUE_GRACE);
        let overdue = self.dispatched.values();
        overdue
            .filter(|dispatched| dispatched.has_deadline && dispatched.at.elapsed() > limit)
            .map(|dispatched| dispatched.holder)
            .collect()
    }

    /// The driver's newest executor that offers the tool; for a tool nobody offers the newest, which will refuse it.
    pub(super) fn executor_for(&self, tool: &str) -> Option<AttachmentId> {
        if self.is_sent() {
            return self.attached_worker();
        }
        let driver = self.state.access.driver(&self.state.owner);
        let newest = |offers: &dyn Fn(&[String]) -> bool| {
            let mut executors = self
                .clients
                .iter()
                .rev()
                .filter(|(_, client)| client.person.user == driver)
                .filter_map(|(attachment, client)| {
                    let executor = client.executor.as_ref()?;
                    Some((*attachment, executor.tools.as_slice()))
                });
            executors.find(|(_, tools)| offers(tools))
        };
        newest(&|tools| tools.is_empty() || tools.iter().any(|offered| offered == tool))
            .or_else(|| newest(&|_| true))
            .map(|(attachment, _)| attachment)
    }

    pub(super) fn open_calls(&self, call_ids: &[String]) -> Vec<OpenToolCall> {
        let open = self
            .state
            .turn
            .iter()
            .flat_map(|turn| &turn.open_tool_calls);
        open.filter(|call| call_ids.contains(&call.call_id))
            .cloned()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_executor_is_not_sent_terms_that_it_does_not_know() {
        const WITH: &str = r#"{"claim":["-def A.b/1"],"files":[],"put_back":true}"#;
        for (arguments, known, expected) in [
            (WITH, vec!["claim", "put_back"], WITH),
            (WITH, vec!["put_back"], r#"{"files":[],"put_back":true}"#),
            (WITH, vec![], r#"{"files":[]}"#),
            (r#"{"path": "claim"}"#, vec![], r#"{"path":"claim"}"#),
            ("no JSON, put_back", vec![], "no JSON, put_back"),
        ] {
            let known: Vec<String> = known.into_iter().map(str::to_owned).collect();
            assert_eq!(without_unknown_terms(arguments, &known), expected);
        }
    }
}
