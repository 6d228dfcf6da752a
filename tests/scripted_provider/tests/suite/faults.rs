//! Every fault at every event of every dialect does what it says, and no more is charged than was sent.

use crate::caller::{Caller, Dialect};
use aiex_scripted_provider::{Fault, Outcome, Script, Step, When};
use serde_json::json;

fn step() -> Step {
    Step::default()
        .and_thinking("First I look around.")
        .and_text("Héllo, wörld: a text of some length.")
        .and_tool("read", json!({"path": "lib/a.ex"}))
}

fn said(text: &str) -> When {
    When {
        last_user_contains: Some(text.to_owned()),
        ..When::default()
    }
}

/// A provider with one rule for each fault; `fault 3.` asks for the fourth.
async fn failing(faults: &[Fault]) -> Caller {
    let mut script = Script::default();
    for (index, fault) in faults.iter().enumerate() {
        let step = Step {
            always: Some(fault.clone()),
            ..step()
        };
        script = script.with_rule(said(&format!("fault {index}.")), step);
    }
    Caller::of(script).await
}

#[tokio::test]
async fn a_stream_breaks_after_any_event() {
    for dialect in Dialect::ALL {
        let caller = failing(&[Fault::Pass]).await;
        assert!(caller.ask(dialect, "fault 0.", true).await.whole);
        let (clean, mut charged) = (caller.last_attempt(), 0);
        let frames = usize::try_from(clean.frames_sent).unwrap();
        assert!(frames > 3, "{dialect:?} {clean:?}");
        let cuts: Vec<Fault> = (0..=frames)
            .map(|after_frames| Fault::CutAfterFrames { after_frames })
            .collect();
        let caller = failing(&cuts).await;
        for after_frames in 0..=frames {
            let answer = caller
                .ask(dialect, &format!("fault {after_frames}."), true)
                .await;
            assert_eq!(
                (answer.status, answer.whole),
                (200, false),
                "{dialect:?} {after_frames}"
            );
            assert_eq!(dialect.frames(&answer.body), after_frames, "{dialect:?}");
            let line = caller.last_attempt();
            assert_eq!(line.outcome, Outcome::Broken);
            assert_eq!(line.bytes_sent, answer.body.len() as u64);
            assert!(
                line.output_tokens >= charged,
                "more events, no fewer tokens"
            );
            charged = line.output_tokens;
        }
        assert_eq!(
            charged, clean.output_tokens,
            "{dialect:?}: all events, all tokens"
        );
    }
}

#[tokio::test]
async fn an_error_may_follow_any_event() {
    for dialect in Dialect::ALL {
        let errors: Vec<Fault> = (0..4)
            .map(|after_frames| Fault::ErrorEvent {
                after_frames,
                kind: "overloaded_error".into(),
            })
            .collect();
        let caller = failing(&errors).await;
        for after_frames in 0..4 {
            let answer = caller
                .ask(dialect, &format!("fault {after_frames}."), true)
                .await;
            let text = String::from_utf8(answer.body).unwrap();
            assert!(answer.whole && answer.status == 200);
            assert!(text.contains("Overloaded"), "{dialect:?} {text}");
            if dialect == Dialect::GeminiArray {
                let array: Vec<serde_json::Value> = serde_json::from_str(&text).unwrap();
                assert_eq!(array.len(), after_frames + 1);
            }
            assert_eq!(caller.last_attempt().frames_sent, after_frames as u64 + 1);
        }
    }
}

#[tokio::test]
async fn bytes_may_come_late_one_by_one_or_broken() {
    let faults = [
        Fault::Trickle { pause_ms: 0 },
        Fault::DelayFirstByte { ms: 20 },
        Fault::BrokenUtf8 { after_frames: 2 },
        Fault::BrokenUtf8 { after_frames: 99 },
        Fault::StallAfterFrames {
            after_frames: 1,
            ms: 5,
        },
        Fault::ErrorBody {
            kind: "server_error".into(),
        },
    ];
    for dialect in Dialect::ALL {
        for stream in [true, false] {
            let caller = failing(&faults).await;
            let mut answers = Vec::new();
            for index in 0..faults.len() {
                answers.push(
                    caller
                        .ask(dialect, &format!("fault {index}."), stream)
                        .await,
                );
            }
            let is_text = |index: usize| std::str::from_utf8(&answers[index].body).is_ok();
            assert!(answers[0].whole && is_text(0), "{dialect:?}");
            assert!(answers[1].whole && is_text(1), "{dialect:?}");
            assert!(answers[2].whole && !is_text(2), "{dialect:?}");
            assert!(answers[3].whole && !is_text(3), "{dialect:?}");
            assert!(!answers[4].whole, "{dialect:?}");
            assert_eq!(answers[5].status, 200);
            assert!(answers[5].json()["error"].is_object() || dialect == Dialect::Ollama);
            let bill = caller.provider.bill();
            assert_eq!(bill[0].output_tokens, bill[1].output_tokens);
            assert!(
                bill[1].at_unix_ms <= bill[2].at_unix_ms - 20,
                "the delay was kept"
            );
            assert_eq!(
                (bill[5].outcome, bill[5].input_tokens),
                (Outcome::Refused, 0)
            );
        }
    }
}

#[tokio::test]
async fn usage_may_be_missing() {
    for dialect in Dialect::ALL
        .into_iter()
        .filter(|it| *it != Dialect::Anthropic)
    {
        for stream in [true, false] {
            let caller = failing(&[Fault::Pass, Fault::WithoutUsage]).await;
            let mut told = Vec::new();
            for question in ["fault 0.", "fault 1."] {
                let answer = caller.ask(dialect, question, stream).await;
                let text = String::from_utf8(answer.body).unwrap();
                let names = ["usage\":{", "usageMetadata", "eval_count"];
                told.push(names.iter().any(|name| text.contains(name)));
            }
            assert_eq!(told, [true, false], "{dialect:?} {stream}");
            let bill = caller.provider.bill();
            assert_eq!(
                bill[0].output_tokens, bill[1].output_tokens,
                "charged all the same"
            );
        }
    }
}
