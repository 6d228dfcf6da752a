//! Limits as the real servers have them: who is refused, and what everybody is told.

use crate::caller::{Caller, Dialect};
use aiex_scripted_provider::{Limit, Outcome, Rate, Script, Step};

const fn rate(per_minute: u64, burst: u64) -> Option<Rate> {
    Some(Rate {
        per_minute,
        burst: Some(burst),
    })
}

async fn limited(limit: Limit) -> Caller {
    let script = Script {
        limits: vec![limit],
        keys: vec!["k".into(), "other".into()],
        ..Script::of_steps([Step::text("yes")])
    };
    Caller::of(script).await
}

#[tokio::test]
async fn the_request_beyond_the_bucket_is_refused_in_every_dialect() {
    for dialect in Dialect::ALL {
        // it never fills again, so it does not matter how long the test takes
        let limit = Limit {
            requests: rate(0, 2),
            ..Limit::default()
        };
        let mut caller = limited(limit).await;
        for _ in 0..2 {
            assert_eq!(caller.ask(dialect, "x", true).await.status, 200);
        }
        let refused = caller.ask(dialect, "x", true).await;
        assert_eq!(refused.status, 429, "{dialect:?}");
        assert_eq!(caller.last_attempt().outcome, Outcome::Refused);
        let error = refused.json();
        match dialect {
            Dialect::Chat | Dialect::Responses => {
                assert_eq!(error["error"]["code"], "rate_limit_exceeded");
                assert_eq!(refused.header("x-ratelimit-remaining-requests"), Some("0"));
                assert_eq!(refused.header("x-ratelimit-limit-requests"), Some("2"));
            }
            Dialect::Anthropic => {
                assert_eq!(error["error"]["type"], "rate_limit_error");
                assert_eq!(
                    refused.header("anthropic-ratelimit-requests-remaining"),
                    Some("0")
                );
            }
            Dialect::Gemini | Dialect::GeminiArray => {
                assert_eq!(error["error"]["status"], "RESOURCE_EXHAUSTED");
                assert!(!refused.head.contains("ratelimit"), "{}", refused.head);
            }
            Dialect::Ollama => assert!(error["error"].is_string()),
        }
        caller.key = "other";
        assert_eq!(
            caller.ask(dialect, "x", true).await.status,
            200,
            "its own bucket"
        );
    }
}

#[tokio::test]
async fn a_refusal_names_the_wait_in_the_dialects_own_place() {
    let limit = Limit {
        requests: rate(1, 1),
        ..Limit::default()
    };
    for dialect in Dialect::ALL {
        let caller = limited(limit.clone()).await;
        caller.ask(dialect, "x", false).await;
        let refused = caller.ask(dialect, "x", false).await;
        assert_eq!(refused.status, 429);
        match dialect {
            Dialect::Chat | Dialect::Responses | Dialect::Anthropic => {
                let wait_ms: u64 = refused.header("retry-after-ms").unwrap().parse().unwrap();
                assert!((1..=60_000).contains(&wait_ms), "{wait_ms}");
                let seconds: u64 = refused.header("retry-after").unwrap().parse().unwrap();
                assert_eq!(seconds, wait_ms.div_ceil(1_000));
            }
            Dialect::Gemini | Dialect::GeminiArray => {
                let error = refused.json();
                let delay = error["error"]["details"][1]["retryDelay"].as_str().unwrap();
                let seconds: f64 = delay.strip_suffix('s').unwrap().parse().unwrap();
                assert!(seconds > 0.0 && seconds <= 60.0, "{delay}");
            }
            Dialect::Ollama => assert_eq!(refused.header("retry-after"), None),
        }
    }
}

#[tokio::test]
async fn tokens_are_limited_and_told_as_anthropic_does() {
    let limit = Limit {
        input_tokens: rate(0, 10),
        output_tokens: rate(0, 150),
        reserve_output: true,
        ..Limit::default()
    };
    let caller = limited(limit).await;
    let remaining = "anthropic-ratelimit-output-tokens-remaining";
    let first = caller.ask(Dialect::Anthropic, "x", false).await;
    assert_eq!(
        first.header(remaining),
        Some("50"),
        "max_tokens are reserved"
    );
    let narrowest = "anthropic-ratelimit-tokens-remaining";
    assert_eq!(first.header(narrowest), Some("9"), "that of the input");
    let second = caller.ask(Dialect::Anthropic, "x", false).await;
    assert_eq!(
        second.header(remaining),
        Some("49"),
        "one token was used, the rest given back"
    );
    let long = "a long question ".repeat(4);
    let refused = caller.ask(Dialect::Anthropic, &long, false).await;
    let message = refused.json()["error"]["message"].to_string();
    assert!(message.contains("input tokens per minute"), "{message}");
    assert_eq!(refused.header("retry-after"), None, "it never fits");
}

#[tokio::test]
async fn more_at_once_than_allowed_is_overload() {
    for dialect in Dialect::ALL {
        let script = Script {
            requests_at_once_max: Some(0),
            ..Script::of_steps([Step::text("yes")])
        };
        let refused = Caller::of(script).await.ask(dialect, "x", false).await;
        let expected = if dialect == Dialect::Anthropic {
            529
        } else {
            503
        };
        assert_eq!(refused.status, expected);
    }
}
