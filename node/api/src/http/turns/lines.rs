//! From the frames of a session to the lines of an answer: those of `aiex serve stdio`, without an id.

use aiex_governance::Refusal;
use aiex_proto::code::ErrorCode;
use aiex_proto::v1::client_frame::Frame as Reply;
use aiex_proto::v1::delta::Kind;
use aiex_proto::v1::server_frame::Frame;
use aiex_proto::v1::{ApprovalAnswer, Delta, ServerFrame, ToolResult};
use aiex_session::{ContentBlock, Event, StopReason, TurnEnd, Usage};
use serde_json::{Value, json};

/// Why no tool runs.
const NO_TOOLS: &str = "there are no tools here: answer from what you were given";

/// An answer so far.
pub(super) struct AnswerLines {
    session_id: String,
    text: String,
    usage: Usage,
    ended: bool,
}

/// What a frame comes to.
pub(super) enum Heard {
    Line(String),
    Reply(Reply),
    Nothing,
}

impl AnswerLines {
    pub(super) fn new(session_id: String) -> Self {
        Self {
            session_id,
            text: String::new(),
            usage: Usage::default(),
            ended: false,
        }
    }

    /// True after the last line.
    pub(super) const fn has_ended(&self) -> bool {
        self.ended
    }

    pub(super) fn hear(&mut self, frame: ServerFrame) -> Heard {
        match frame.frame {
            Some(Frame::Event(event)) => {
                // an event of a later version is not the end, which every version knows
                let event = serde_json::from_str(&event.payload_json);
                event.map_or(Heard::Nothing, |event| self.event(event))
            }
            Some(Frame::Delta(delta)) => told(&delta),
            Some(Frame::AnswerRestarted(_)) => {
                event_line(&json!({"type": "progress", "text": "restarting the model's answer"}))
            }
            Some(Frame::ToolCall(call)) => {
                let outcome =
                    json!({"status": "denied", "output": NO_TOOLS, "accesses": [], "changes": []});
                Heard::Reply(Reply::ToolResult(ToolResult {
                    call_id: call.call_id,
                    outcome_json: outcome.to_string(),
                }))
            }
            Some(Frame::ApprovalRequest(request)) => {
                Heard::Reply(Reply::ApprovalAnswer(ApprovalAnswer {
                    call_id: request.call_id,
                    granted: false,
                    reason: NO_TOOLS.to_owned(),
                }))
            }
            Some(Frame::Error(error)) => {
                let code = ErrorCode::parse(&error.code).unwrap_or(ErrorCode::Internal);
                let refusal = Refusal::new(code, error.message, error.hint);
                Heard::Line(self.broken(&refusal))
            }
            Some(Frame::Opened(_) | Frame::CaughtUp(_) | Frame::Presence(_)) | None => {
                Heard::Nothing
            }
        }
    }

    /// The last line of an answer that broke off.
    pub(super) fn broken(&mut self, refusal: &Refusal) -> String {
        self.ended = true;
        refused(refusal)
    }

    fn event(&mut self, event: Event) -> Heard {
        match event {
            Event::ModelReplied {
                content,
                stop,
                usage,
                ..
            } => {
                self.usage.input_tokens += usage.input_tokens;
                self.usage.output_tokens += usage.output_tokens;
                let texts = content.iter().filter_map(|block| match block {
                    ContentBlock::Text { text } => Some(text.as_str()),
                    _ => None,
                });
                let text = texts.collect::<Vec<_>>().join("\n");
                // What is said before a tool call is the way, not the answer.
                if !text.is_empty() && stop != StopReason::ToolUse {
                    self.text = text;
                }
                Heard::Nothing
            }
            Event::TurnFinished { end, .. } => {
                self.ended = true;
                Heard::Line(self.end(&end))
            }
            _ => Heard::Nothing,
        }
    }

    fn end(&self, end: &TurnEnd) -> String {
        let result = json!({
            "type": "result", "end": end, "text": self.text, "session_id": self.session_id,
            "usage": {"input_tokens": self.usage.input_tokens, "output_tokens": self.usage.output_tokens},
        });
        let refusal = match end {
            TurnEnd::Completed => {
                return line(&json!({"result": result, "text": self.text, "exit_code": 0}));
            }
            TurnEnd::Failed {
                code,
                message,
                hint,
            } => Refusal::new(*code, message, hint),
            TurnEnd::Cancelled { reason } => Refusal::new(
                ErrorCode::Conflict,
                format!("the turn was cancelled: {reason}"),
                "ask again",
            ),
            TurnEnd::LimitReached { limit } => Refusal::new(
                ErrorCode::LimitReached,
                format!("the turn reached its limit of {limit}"),
                "send a smaller request",
            ),
        };
        let mut last = error(&refusal);
        last["result"] = result;
        line(&last)
    }
}

/// The line of a refusal, also of a request that never became a turn.
pub(super) fn refused(refusal: &Refusal) -> String {
    line(&error(refusal))
}

fn error(refusal: &Refusal) -> Value {
    let (message, hint) = (&refusal.message, &refusal.hint);
    let told = json!({"code": refusal.code.as_str(), "message": message, "hint": hint});
    json!({"error": told, "exit_code": refusal.code.exit_code()})
}

fn told(delta: &Delta) -> Heard {
    match delta.kind() {
        Kind::Progress => event_line(&json!({"type": "progress", "text": delta.text})),
        Kind::Text => event_line(&json!({"type": "delta", "kind": "text", "text": delta.text})),
        Kind::Thinking | Kind::Unspecified => Heard::Nothing,
    }
}

fn event_line(event: &Value) -> Heard {
    Heard::Line(line(&json!({"event": event})))
}

fn line(value: &Value) -> String {
    format!("{value}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use aiex_proto::v1::{SessionEvent, ToolCall};

    fn event(json: &str) -> ServerFrame {
        let event = SessionEvent {
            payload_json: json.to_owned(),
            ..SessionEvent::default()
        };
        ServerFrame {
            frame: Some(Frame::Event(event)),
        }
    }

    fn replied(text: &str, stop: &str) -> ServerFrame {
        event(&format!(
            r#"{{"type":"model_replied","turn":1,"call_id":"c","provider":"p","stop":"{stop}",
                "content":[{{"type":"text","text":"{text}"}}],"usage":{{"input_tokens":3,"output_tokens":2}}}}"#
        ))
    }

    fn last(answer: &mut AnswerLines, end: &str) -> Value {
        let end = event(&format!(
            r#"{{"type":"turn_finished","turn":1,"end":{end}}}"#
        ));
        let Heard::Line(line) = answer.hear(end) else {
            panic!("no last line");
        };
        assert!(answer.has_ended());
        serde_json::from_str(&line).expect("JSON")
    }

    #[test]
    fn the_last_reply_is_the_answer() {
        let mut answer = AnswerLines::new("s".to_owned());
        answer.hear(replied("let me look", "tool_use"));
        answer.hear(replied("it adds", "end_turn"));
        assert!(matches!(
            answer.hear(event(r#"{"type":"of_later"}"#)),
            Heard::Nothing
        ));
        assert!(!answer.has_ended());
        let last = last(&mut answer, r#"{"end":"completed"}"#);
        assert_eq!(last["text"], "it adds");
        assert_eq!(last["exit_code"], 0);
        assert_eq!(last["result"]["usage"]["input_tokens"], 6);
    }

    #[test]
    fn a_failure_tells_code_hint_and_exit_code() {
        let mut answer = AnswerLines::new("s".to_owned());
        let end = r#"{"end":"failed","code":"not_found","message":"no such module","hint":"look"}"#;
        let last = last(&mut answer, end);
        assert_eq!(last["error"]["code"], "not_found");
        assert_eq!(last["error"]["hint"], "look");
        assert_eq!(last["exit_code"], 1);
    }

    #[test]
    fn tools_are_refused() {
        let call = Frame::ToolCall(ToolCall {
            call_id: "c".to_owned(),
            ..ToolCall::default()
        });
        let heard = AnswerLines::new("s".to_owned()).hear(ServerFrame { frame: Some(call) });
        let Heard::Reply(Reply::ToolResult(result)) = heard else {
            panic!("no answer to the call");
        };
        assert!(result.outcome_json.contains("denied"));
    }
}
