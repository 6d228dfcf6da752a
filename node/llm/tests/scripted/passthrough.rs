//! Calls of people's own tools: untouched where the dialect is the same, and never two providers in one answer.

use crate::harness::*;
use aiex_llm::{ClientAnswer, ClientBody, ClientCall, Error, ErrorKind};
use aiex_scripted_provider::{Fault, Outcome, Script, Step};
use bytes::Bytes;
use futures_util::StreamExt;
use http::HeaderMap;
use serde_json::Value;

pub(crate) const CHAT: aiex_dialect::Dialect = aiex_dialect::Dialect::OpenaiChat;
pub(crate) const MESSAGES: aiex_dialect::Dialect = aiex_dialect::Dialect::Anthropic;

impl Dialect {
    pub(crate) const fn client(self) -> aiex_dialect::Dialect {
        match self {
            Self::OpenAi => CHAT,
            Self::Anthropic => MESSAGES,
            Self::Responses => aiex_dialect::Dialect::OpenaiResponses,
            Self::Gemini => aiex_dialect::Dialect::Gemini,
            Self::Ollama => aiex_dialect::Dialect::Ollama,
        }
    }
}

fn call(dialect: aiex_dialect::Dialect, more: &str) -> ClientCall {
    let body = format!(
        "{{ \"max_tokens\":99, \"model\" : \"large\",{more} \"messages\":[{{\"role\":\"user\",\"content\":\"Hi\"}}]}}"
    );
    let body = Bytes::from(body);
    ClientCall::new(dialect, body, &HeaderMap::new(), "call-1".into(), 7).unwrap()
}

/// Every byte the client gets, and how the answer ended.
pub(crate) async fn received(answer: ClientAnswer) -> (String, Result<aiex_dialect::Usage, Error>) {
    let (mut all, mut ended) = (Vec::new(), None);
    match answer.body {
        ClientBody::Whole { bytes, usage } => (all, ended) = (bytes.to_vec(), Some(Ok(usage))),
        ClientBody::Stream(mut chunks) => {
            while let Some(chunk) = chunks.next().await {
                assert!(ended.is_none(), "something came behind the end");
                all.extend_from_slice(&chunk.bytes);
                ended = chunk.end;
            }
        }
    }
    match ended {
        Some(ended) => (String::from_utf8_lossy(&all).into_owned(), ended),
        None => panic!("an answer ends"),
    }
}

#[tokio::test]
async fn the_same_dialect_passes_byte_for_byte() {
    let usage = "\"stream\":true,\"stream_options\":{\"include_usage\":true},";
    for (dialect, more) in [
        (Dialect::OpenAi, ""),
        (Dialect::OpenAi, usage),
        (Dialect::Anthropic, ""),
        (Dialect::Anthropic, "\"stream\":true,"),
    ] {
        let script = Script::of_steps([Step::text("Hello")]);
        let world = World::of(dialect, script).start().await;
        let asked = call(dialect.client(), more);
        let answer = world.gateway.pass(asked).await.unwrap();
        assert_eq!(answer.target, "p/scripted");
        let (text, ended) = received(answer).await;
        let (usage, bill) = (ended.unwrap(), &world.provider.bill()[0]);
        assert_eq!(
            (usage.input, usage.output),
            (bill.input_tokens, bill.output_tokens)
        );
        assert_eq!(bill.bytes_sent, text.len() as u64, "{text}");
        let request = &world.provider.requests()[0];
        assert_eq!(request["model"], "scripted");
    }
}

#[tokio::test]
async fn before_the_first_output_the_next_target_answers() {
    let faults = [
        Fault::status(500),
        Fault::status(401),
        Fault::status(404),
        Fault::Status {
            status: 400,
            retry_after_ms: None,
            kind: None,
            message: Some("You have reached your specified API usage limits.".into()),
        },
        Fault::Cut { after_bytes: 120 },
        Fault::ErrorEvent {
            after_frames: 1,
            kind: "server_error".into(),
        },
    ];
    for dialect in Dialect::ALL {
        for client in [CHAT, MESSAGES] {
            for fault in &faults {
                let step = Step {
                    always: Some(fault.clone()),
                    ..Step::text("never")
                };
                let world = World::of(dialect, Script::of_steps([step]))
                    .with_spare()
                    .start()
                    .await;
                let answer = world.gateway.pass(call(client, "\"stream\":true,")).await;
                let answer = answer.unwrap();
                assert_eq!(answer.target, "spare/scripted", "{fault:?}");
                let (text, ended) = received(answer).await;
                assert!(text.contains("from") && !text.contains("never"), "{text}");
                assert!(ended.is_ok());
            }
        }
    }
}

#[tokio::test]
async fn a_whole_answer_that_does_not_come_is_asked_of_the_next_target() {
    let step = Step::text("never").fault(Fault::StallBeforeHeaders { ms: 60_000 });
    let world = World::of(Dialect::OpenAi, Script::of_steps([step]))
        .timeouts(|timeouts| timeouts.first_output_ms = 150)
        .with_spare()
        .start()
        .await;
    let answer = world.gateway.pass(call(CHAT, "")).await.unwrap();
    assert_eq!(answer.target, "spare/scripted");
}

#[tokio::test]
async fn a_slow_whole_answer_is_not_given_up_for_a_paused_target() {
    let always = |fault| {
        Script::of_steps([Step {
            always: Some(fault),
            ..Step::text("late")
        }])
    };
    let world = World::of(Dialect::OpenAi, always(Fault::rate_limit(600_000)))
        .timeouts(|timeouts| (timeouts.first_output_ms, timeouts.first_byte_ms) = (2_000, 20_000))
        .with_spare_of(always(Fault::DelayFirstByte { ms: 2_500 }))
        .attempts(2)
        .start()
        .await;
    // the first call pauses the first target
    for _ in 0..2 {
        let answer = world.gateway.pass(call(CHAT, "")).await.unwrap();
        assert_eq!(answer.target, "spare/scripted");
    }
    assert_eq!(world.spare_bill(), 2, "each call is paid once");
}

#[tokio::test]
async fn behind_it_the_answer_ends_with_an_error_of_the_clients_dialect() {
    let faults = [
        (Fault::Cut { after_bytes: 1_500 }, ErrorKind::Cut),
        (Fault::EndEarly { after_bytes: 1_500 }, ErrorKind::Cut),
        (
            Fault::ErrorEvent {
                after_frames: 8,
                kind: "server_error".into(),
            },
            ErrorKind::Server,
        ),
    ];
    for dialect in Dialect::ALL {
        for client in [CHAT, MESSAGES] {
            for (fault, expected) in &faults {
                let step = Step::text("a long text, ".repeat(20)).fault(fault.clone());
                let world = World::of(dialect, Script::of_steps([step]))
                    .with_spare()
                    .start()
                    .await;
                let answer = world.gateway.pass(call(client, "\"stream\":true,")).await;
                let (text, ended) = received(answer.unwrap()).await;
                assert_eq!(&ended.unwrap_err().kind, expected, "{dialect:?} {fault:?}");
                let last = text.trim_end().rsplit("data: ").next().unwrap();
                let last: Value = serde_json::from_str(last).unwrap();
                assert!(last["error"]["message"].is_string(), "{text}");
                assert_eq!(world.spare_bill(), 0, "no other provider goes on");
            }
        }
    }
}

#[tokio::test]
async fn a_client_that_leaves_ends_the_providers_call() {
    for dialect in Dialect::ALL {
        let slow = Step {
            delay_ms: 5,
            ..Step::text("a long text ".repeat(1_000))
        };
        let world = World::of(dialect, Script::of_steps([slow])).start().await;
        let answer = world
            .gateway
            .pass(call(CHAT, "\"stream\":true,"))
            .await
            .unwrap();
        let ClientBody::Stream(mut chunks) = answer.body else {
            panic!("not streamed")
        };
        chunks.next().await.unwrap();
        drop(chunks);
        let patience = tokio::time::Duration::from_secs(10);
        let noticed = tokio::time::timeout(patience, async {
            while world.provider.bill()[0].outcome == Outcome::Open {
                tokio::task::yield_now().await;
            }
        });
        noticed.await.expect("the provider notices");
        assert_eq!(world.provider.bill()[0].outcome, Outcome::Cancelled);
    }
}

#[tokio::test]
async fn what_no_target_can_carry_is_refused_with_its_field() {
    let world = World::of(Dialect::Anthropic, Script::of_steps([Step::text("x")]))
        .start()
        .await;
    let refused = world
        .gateway
        .pass(call(CHAT, "\"logit_bias\":{\"1\":2},"))
        .await;
    let refusal = aiex_dialect::Refusal::from(&refused.err().unwrap());
    assert_eq!(refusal.field.as_deref(), Some("logit_bias"));
    assert!(!refusal.retryable);
    assert!(world.provider.bill().is_empty());
}
