//! Follows a session across its turns and says what happens. It carries no tools and changes nothing.

use super::view::View;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::local_node::LocalNode;
use crate::present::plan::plan_or_preview;
use crate::present::transcript::Transcriber;
use aiex_client::{OpenSession, SessionStream, StreamItem, StreamUpdate};
use aiex_contract::{CallPlan, ToolCall};
use aiex_proto::v1::{ApprovalRequest, Presence};
use serde_json::{Value, json};

/// A laptop may sleep over a holiday.
const AWAY_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;

/// Begins with the last `tail` events, and ends only by an interruption or a refusal.
pub(crate) fn follow(invocation: &Invocation, session_id: &str, tail: u64) -> Result<Exit, Error> {
    let route = invocation.route_as_it_is(&invocation.settings(None)?)?;
    let output = &invocation.output;
    invocation.block_on(async {
        let client = route.connect().await?;
        // attaching beyond the end tells where that is, and replays nothing
        let end = OpenSession::new(session_id, u64::MAX);
        let skipped = match SessionStream::open(&client, end).await?.next().await? {
            StreamItem::Attached { head_seq, .. } => head_seq.saturating_sub(tail),
            _ => 0,
        };
        let open = OpenSession {
            reconnect_deadline_ms: AWAY_MS_MAX,
            ..OpenSession::new(session_id, skipped)
        };
        let mut stream = SessionStream::open_with_presence(&client, open).await?;
        let (mut view, mut transcriber) = (View::new(output), Transcriber::new(output.theme));
        loop {
            let item = match stream.next_update().await? {
                StreamUpdate::Item(item) => item,
                StreamUpdate::Presence(presence) => {
                    view.line(|| presence_line(&presence))?;
                    continue;
                }
            };
            match item {
                StreamItem::Event(event) if output.json => {
                    view.recorded(&event, stream.take_payload(&event))?;
                }
                StreamItem::Event(event) => {
                    output.result(&transcriber.text(&event).unwrap_or_default())?;
                }
                StreamItem::Delta(delta) if output.json => view.delta(&delta)?,
                StreamItem::Delta(_) | StreamItem::ToolCall(_) => {}
                StreamItem::AnswerRestarted { turn } => view.answer_restarted(turn)?,
                StreamItem::ApprovalRequest(request) => tell_question(invocation, &request)?,
                StreamItem::Attached { node_id, again, .. } => view.attached(&node_id, again)?,
                StreamItem::CaughtUp { seq } => {
                    view.line(|| json!({"type": "caught_up", "seq": seq}))?;
                }
                StreamItem::Reconnecting {
                    attempt,
                    waited_ms,
                    reason,
                } => {
                    view.reconnecting(attempt, waited_ms, &reason)?;
                    if let Some(record) = route.local.as_ref().and_then(LocalNode::running) {
                        client
                            .replace_endpoints(LocalNode::endpoints(&record)?)
                            .await;
                    }
                }
            }
        }
    })
}

fn tell_question(invocation: &Invocation, request: &ApprovalRequest) -> Result<(), Error> {
    let output = &invocation.output;
    let call = ToolCall {
        call_id: request.call_id.clone(),
        name: request.name.clone(),
        arguments: request.arguments_json.clone(),
    };
    let plan = serde_json::from_str::<CallPlan>(&request.plan_json)
        .ok()
        .map(|it| it.effect);
    let preview = plan_or_preview(plan.as_ref(), &call, output.theme);
    if output.json {
        return output.line(&json!({
            "type": "question", "call_id": call.call_id, "name": call.name, "reason": request.reason,
            "preview": preview, "plan": request.plan_digest, "effect": plan,
        }));
    }
    let command = crate::present::plan::approve_command(&call.call_id, &request.plan_digest);
    output.result(&format!("{preview}\nwaiting for approval: {command}"))
}

fn presence_line(presence: &Presence) -> Value {
    let clients = presence
        .clients
        .iter()
        .map(|it| json!({"user": it.user, "role": it.role, "has_tools": it.has_tools}));
    json!({
        "type": "presence", "title": presence.title, "project": presence.project, "driver": presence.driver,
        "running_turn": presence.running_turn, "you": presence.you, "clients": clients.collect::<Value>(),
    })
}
