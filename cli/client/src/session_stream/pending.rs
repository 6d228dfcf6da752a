//! What this client said and the cluster has not yet committed, and which calls it has in hand.

use aiex_proto::v1::SessionEvent;
use aiex_proto::v1::client_frame::Frame;
use serde_json::Value;
use std::collections::{BTreeMap, HashSet};

/// How a question of the server relates to what this client already knows.
#[derive(Debug)]
pub(super) enum RequestStatus {
    /// Never seen: hand it over.
    New,
    /// Handed over, not answered yet.
    InHand,
    /// Answered, but the answer may be lost: say it again.
    Answered(Frame),
}

/// Frames to repeat after a re-attach, in the order they were first said. A frame ends with the committed event
/// that proves it arrived.
#[derive(Debug, Default)]
pub(super) struct Pending {
    next_order: u64,
    frames: BTreeMap<u64, Frame>,
    tools_in_hand: HashSet<String>,
    approvals_in_hand: HashSet<String>,
}

impl Pending {
    pub(super) fn new() -> Self {
        Self::default()
    }

    /// Remembers a frame; an answer given twice replaces the first. False when nobody waits for it any more, as for an
    /// approval whose turn has ended meanwhile. What became of a call is wanted all the same: an undo needs to know.
    pub(super) fn keep(&mut self, frame: Frame) -> bool {
        let waited_for = answered(&frame).is_none_or(|id| self.approvals_in_hand.contains(id));
        if !waited_for {
            return false;
        }
        let order = self
            .find(|known| same_subject(known, &frame))
            .unwrap_or(self.next_order);
        self.next_order = self.next_order.max(order + 1);
        self.frames.insert(order, frame);
        true
    }

    /// Everything still open, oldest first.
    pub(super) fn frames(&self) -> Vec<Frame> {
        self.frames.values().cloned().collect()
    }

    /// Notes a call the server asks for.
    pub(super) fn tool_asked(&mut self, call_id: &str) -> RequestStatus {
        let answered = self
            .answer(|frame| matches!(frame, Frame::ToolResult(known) if known.call_id == call_id));
        match answered {
            Some(frame) => RequestStatus::Answered(frame),
            None if self.tools_in_hand.insert(call_id.to_owned()) => RequestStatus::New,
            None => RequestStatus::InHand,
        }
    }

    /// Notes an approval the server asks for.
    pub(super) fn approval_asked(&mut self, call_id: &str) -> RequestStatus {
        let answered = self.answer(|frame| answered(frame) == Some(call_id));
        match answered {
            Some(frame) => RequestStatus::Answered(frame),
            None if self.approvals_in_hand.insert(call_id.to_owned()) => RequestStatus::New,
            None => RequestStatus::InHand,
        }
    }

    /// Forgets what a committed event proves. An event that cannot be read proves nothing.
    pub(super) fn settle(&mut self, event: &SessionEvent, payload: &Value) {
        let field = |name: &str| payload[name].as_str().unwrap_or_default();
        let (request_id, call_id) = (field("request_id"), field("call_id"));
        match event.r#type.as_str() {
            "turn_started" => {
                self.drop_where(|frame| matches!(frame, Frame::Prompt(prompt) if prompt.request_id == request_id));
            }
            "tool_call_finished" => {
                self.tools_in_hand.remove(call_id);
                self.drop_where(
                    |frame| matches!(frame, Frame::ToolResult(result) if result.call_id == call_id),
                );
            }
            "approval_decided" => {
                self.approvals_in_hand.remove(call_id);
                self.drop_where(|frame| answered(frame) == Some(call_id));
            }
            "call_planned" => {
                self.tools_in_hand.remove(call_id);
                self.approvals_in_hand.remove(call_id);
                self.drop_where(|frame| match frame {
                    Frame::PlanOffer(offer) => offer.call_id == call_id,
                    // a no holds for every plan
                    Frame::ApprovalAnswer(answer) if !answer.granted => false,
                    other => answered(other) == Some(call_id),
                });
            }
            "turn_finished" => {
                // No question of a finished turn can be answered any more; a later prompt and results stay open.
                self.tools_in_hand.clear();
                self.approvals_in_hand.clear();
                self.drop_where(|frame| !matches!(frame, Frame::Prompt(_) | Frame::ToolResult(_)));
            }
            _ => {}
        }
    }

    fn answer(&self, matches: impl Fn(&Frame) -> bool) -> Option<Frame> {
        self.frames.values().find(|frame| matches(frame)).cloned()
    }

    fn find(&self, matches: impl Fn(&Frame) -> bool) -> Option<u64> {
        self.frames
            .iter()
            .find(|(_, frame)| matches(frame))
            .map(|(order, _)| *order)
    }

    fn drop_where(&mut self, matches: impl Fn(&Frame) -> bool) {
        self.frames.retain(|_, frame| !matches(frame));
    }
}

/// The call whose question a frame answers.
fn answered(frame: &Frame) -> Option<&str> {
    match frame {
        Frame::ApprovalAnswer(answer) => Some(&answer.call_id),
        Frame::PlanApproval(approval) => Some(&approval.call_id),
        _ => None,
    }
}

fn same_subject(a: &Frame, b: &Frame) -> bool {
    match (a, b) {
        (Frame::Prompt(a), Frame::Prompt(b)) => a.request_id == b.request_id,
        (Frame::ToolResult(a), Frame::ToolResult(b)) => a.call_id == b.call_id,
        (Frame::PlanOffer(a), Frame::PlanOffer(b)) => a.call_id == b.call_id,
        (Frame::CancelTurn(_), Frame::CancelTurn(_)) => true,
        _ => answered(a).is_some() && answered(a) == answered(b),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::ToolResult;
    use serde_json::json;

    fn event(kind: &str) -> SessionEvent {
        SessionEvent {
            r#type: kind.to_owned(),

            ..Default::default()
        }
    }

    #[test]
    fn what_became_of_a_call_is_told_after_the_end_of_its_turn_too() {
        let mut pending = Pending::new();
        assert!(matches!(pending.tool_asked("c"), RequestStatus::New));
        pending.settle(&event("turn_finished"), &json!({"turn": 1}));
        let result = Frame::ToolResult(ToolResult {
            call_id: "c".to_owned(),
            ..Default::default()
        });
        assert!(pending.keep(result.clone()));
        assert_eq!(pending.frames(), [result]);
        pending.settle(&event("tool_call_finished"), &json!({"call_id": "c"}));
        assert_eq!(pending.frames(), []);
    }
}
