//! Changes whose program ended before it told the session what became of them. The project's own records know: they are
//! reported before an undo, so that it knows every change that was made.

use crate::error::Error;
use crate::tool_host::changes_files;
use crate::{Driver, Frontend};
use aiex_client::event_of;
use aiex_contract::Event;
use aiex_proto::v1::SessionDetail;
use aiex_tools::ToolCall;
use std::time::Duration;

/// How long the session may take to record them.
const RECORD_WAIT: Duration = Duration::from_secs(10);

/// Calls of a session that change files and have no outcome, and whether their turn still waits for it.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct EarlierCalls {
    pub calls: Vec<ToolCall>,
    pub turn_runs: bool,
}

impl EarlierCalls {
    pub fn of(detail: &SessionDetail) -> Self {
        let state = detail.summary.as_ref().map(|summary| &*summary.state);
        let mut earlier = Self {
            calls: Vec::new(),
            turn_runs: matches!(state, Some("running" | "waiting")),
        };
        for event in &detail.events {
            match event_of(event) {
                Some(Event::ToolCallIntended {
                    call_id,
                    name,
                    arguments,
                    ..
                }) if changes_files(&name) => earlier.calls.push(ToolCall {
                    call_id,
                    name,
                    arguments,
                }),
                Some(Event::ToolCallFinished { call_id, .. }) => {
                    earlier.calls.retain(|call| call.call_id != call_id);
                }
                _ => {}
            }
        }
        earlier
    }
}

impl<F: Frontend> Driver<F> {
    /// Tells the session what became of them, as far as it is known here.
    ///
    /// # Errors
    /// As [`Driver::run`].
    pub async fn report(&mut self, earlier: EarlierCalls) -> Result<(), F::Error> {
        let mut turn_runs = earlier.turn_runs;
        for call in earlier.calls {
            let call_id = call.call_id.clone();
            let Some(outcome) = self.host.recall(self.calls.as_approved(call)).await? else {
                continue;
            };
            if std::mem::take(&mut turn_runs) {
                // whoever worked on it is gone, and nobody resumed it
                self.stream
                    .cancel_turn("the aiex process running the turn exited");
            }
            self.calls.reply(&call_id, outcome);
        }
        self.act().await?;
        let recorded = async {
            while !self.is_recorded() {
                let item = self.stream.next().await.map_err(Error::from)?;
                self.item(item).await?;
            }
            Ok(())
        };
        // what is recorded later is known to the next undo
        tokio::time::timeout(RECORD_WAIT, recorded)
            .await
            .unwrap_or(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::{SessionEvent, SessionSummary};
    use serde_json::json;

    #[test]
    fn finds_changes_without_an_outcome() {
        let intended = |id: &str, name: &str| json!({"type": "tool_call_intended", "turn": 1, "call_id": id, "name": name, "arguments": "{}"});
        let events = [
            intended("a", "edit_files"),
            intended("b", "read_file"),
            intended("c", "write_file"),
            json!({"type": "tool_call_finished", "turn": 1, "call_id": "a", "status": "ok", "output": {"inline": ""}, "accesses": [], "changes": []}),
            json!({"type": "turn_finished", "turn": 1, "end": {"end": "cancelled", "reason": ""}}),
        ];
        let event = |payload: &serde_json::Value| SessionEvent {
            payload_json: payload.to_string(),
            ..Default::default()
        };
        let found = EarlierCalls::of(&SessionDetail {
            summary: Some(SessionSummary {
                state: "idle".into(),
                ..Default::default()
            }),
            events: events.iter().map(event).collect(),
            ..Default::default()
        });
        let ids: Vec<&str> = found.calls.iter().map(|call| &*call.call_id).collect();
        assert_eq!((ids, found.turn_runs), (vec!["c"], false));
    }
}
