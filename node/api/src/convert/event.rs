//! Events and frames, to and from the wire.

use aiex_agent::{DeltaKind, ExecutorInfo, Incoming, Outgoing, Presence, Prompt};
use aiex_contract::background::BackgroundEvent::{Checked, PackStored};
use aiex_governance::Refusal;
use aiex_proto::v1;
use aiex_session::{Content, Event, Recorded, Task};

/// One committed event.
pub(crate) fn event_to_wire(recorded: &Recorded) -> Result<v1::SessionEvent, Refusal> {
    let payload = match &recorded.event {
        // only a worker and `take` need the files, and ask for them
        event @ Event::Background(PackStored { pack }) => {
            let pack = Content::Blob {
                hash: pack.hash(),
                size_bytes: event.text_bytes() as u64,
            };
            serde_json::to_string(&Event::Background(PackStored { pack }))
        }
        event @ Event::Background(Checked { report, diff }) => {
            let diff = aiex_contract::Content::Blob {
                hash: diff.hash(),
                size_bytes: event.text_bytes() as u64,
            };
            serde_json::to_string(&Event::Background(Checked {
                report: report.clone(),
                diff,
            }))
        }
        event => serde_json::to_string(event),
    }
    .map_err(unencodable)?;
    Ok(v1::SessionEvent {
        seq: recorded.seq,
        at_unix_ms: recorded.at_unix_ms,
        actor: recorded.actor.clone(),
        schema_version: recorded.event.schema_version(),
        r#type: recorded.event.event_type().to_owned(),
        payload_json: payload,
    })
}

fn unencodable(error: serde_json::Error) -> Refusal {
    tracing::error!(%error, "could not serialize a session event");
    Refusal::new(
        aiex_proto::code::ErrorCode::Internal,
        "could not serialize a session event",
        "see the node's log",
    )
}

/// A frame for the client.
pub(crate) fn outgoing_to_wire(outgoing: Outgoing) -> Result<v1::ServerFrame, Refusal> {
    use v1::server_frame::Frame;
    let frame = match outgoing {
        Outgoing::Event(recorded) => Frame::Event(event_to_wire(&recorded)?),
        Outgoing::Delta { turn, kind, text } => Frame::Delta(v1::Delta {
            turn,
            kind: delta_kind(kind).into(),
            text,
        }),
        Outgoing::ToolCall {
            restrictions,
            call_id,
            name,
            arguments,
            deadline_ms,
        } => Frame::ToolCall(v1::ToolCall {
            restrictions_json: restrictions_to_wire(&restrictions)?,
            call_id,
            name,
            arguments_json: arguments,
            deadline_ms,
        }),
        Outgoing::ApprovalRequest {
            call_id,
            name,
            arguments,
            reason,
            plan,
            planning,
        } => Frame::ApprovalRequest(v1::ApprovalRequest {
            call_id,
            name,
            arguments_json: arguments,
            reason,
            plan_json: plan.as_ref().map(|it| it.text.shown()).unwrap_or_default(),
            plan_digest: plan.map(|it| it.digest).unwrap_or_default(),
            is_for_planner: planning.is_some(),
            records_plans: planning.as_ref().is_some_and(|it| it.is_recorded),
            restrictions_json: restrictions_to_wire(&planning.unwrap_or_default().restrictions)?,
        }),
        Outgoing::Presence(presence) => Frame::Presence(presence_to_wire(presence)),
        Outgoing::CaughtUp { seq } => Frame::CaughtUp(v1::CaughtUp { seq }),
        Outgoing::AnswerRestarted { turn } => Frame::AnswerRestarted(v1::AnswerRestarted { turn }),
        Outgoing::Refused {
            code,
            message,
            hint,
            retryable,
        } => Frame::Error(v1::StreamError {
            code: code.to_string(),
            message,
            hint,
            retryable,
        }),
    };
    Ok(v1::ServerFrame { frame: Some(frame) })
}

fn presence_to_wire(presence: Presence) -> v1::Presence {
    let clients = presence
        .clients
        .into_iter()
        .map(|client| v1::PresentClient {
            user: client.user,
            role: client.role.as_str().to_owned(),
            has_tools: client.has_tools,
        });
    v1::Presence {
        title: presence.title,
        project: presence.project,
        driver: presence.driver,
        running_turn: presence.running_turn,
        you: presence.you,
        clients: clients.collect(),
    }
}

const fn delta_kind(kind: DeltaKind) -> v1::delta::Kind {
    match kind {
        DeltaKind::Text => v1::delta::Kind::Text,
        DeltaKind::Thinking => v1::delta::Kind::Thinking,
        DeltaKind::Progress => v1::delta::Kind::Progress,
    }
}

/// A refusal inside a stream that stays open.
pub(crate) fn refusal_to_wire(refusal: Refusal) -> v1::ServerFrame {
    v1::ServerFrame {
        frame: Some(v1::server_frame::Frame::Error(stream_error(refusal))),
    }
}

/// A refusal that does not end its stream.
pub(crate) fn stream_error(refusal: Refusal) -> v1::StreamError {
    v1::StreamError {
        code: refusal.code.as_str().to_owned(),
        retryable: refusal.retryable(),
        message: refusal.message,
        hint: refusal.hint,
    }
}

fn restrictions_to_wire(restrictions: &aiex_session::Restrictions) -> Result<String, Refusal> {
    if *restrictions == Default::default() {
        return Ok(String::new());
    }
    serde_json::to_string(restrictions).map_err(Refusal::internal)
}

/// A client's frame after the first.
pub(crate) fn incoming_from_wire(frame: v1::ClientFrame) -> Result<Incoming, Refusal> {
    use v1::client_frame::Frame;
    match frame.frame {
        Some(Frame::Prompt(prompt)) => Ok(Incoming::Prompt(prompt_from_wire(prompt)?)),
        Some(Frame::ToolResult(result)) => Ok(Incoming::ToolResult {
            call_id: result.call_id,
            outcome: result.outcome_json,
        }),
        Some(Frame::ApprovalAnswer(answer)) => Ok(Incoming::ApprovalAnswer {
            call_id: answer.call_id,
            granted: answer.granted,
            reason: answer.reason,
        }),
        Some(Frame::PlanOffer(offer)) => Ok(Incoming::PlanOffer {
            call_id: offer.call_id,
            plan: offer.plan_json,
        }),
        Some(Frame::PlanApproval(yes)) => Ok(Incoming::PlanApproval {
            call_id: yes.call_id,
            plan: yes.plan_digest,
            reason: yes.reason,
        }),
        Some(Frame::CancelTurn(cancel)) => Ok(Incoming::CancelTurn {
            reason: cancel.reason,
        }),
        Some(Frame::Open(_)) => Err(Refusal::invalid(
            "the session's gRPC stream is already open",
            "send the Open message only once, at the start of the gRPC stream",
        )),
        None => Err(Refusal::invalid(
            "the client sent an empty or unknown message on the session's stream",
            "the client may be newer than the node; upgrade the node",
        )),
    }
}

fn prompt_from_wire(prompt: v1::Prompt) -> Result<Prompt, Refusal> {
    let task: Task = serde_json::from_str(&prompt.task_json).map_err(|error| {
        Refusal::invalid(
            format!("the task in the request cannot be parsed: {error}"),
            "the client may be newer than the node; upgrade the node",
        )
    })?;
    Ok(Prompt {
        request_id: prompt.request_id,
        task,
        model: prompt.model,
        workspace_id: prompt.workspace_id,
    })
}

/// The executor a client brings along.
pub(crate) fn executor_from_wire(executor: v1::Executor) -> ExecutorInfo {
    ExecutorInfo {
        executor_id: executor.executor_id,
        tools: executor.tools,
        workspace_id: executor.workspace_id,
        elixir_available: executor.elixir_available,
        sandbox_tier: executor.sandbox_tier,
        terms: executor.terms,
    }
}
