//! A ledger that knows only what callers are told comes to the same sum as the bill, to the micro-dollar.

use crate::caller::{Caller, Dialect};
use aiex_scripted_provider::{Fault, Outcome, Price, Script, Step};
use serde_json::Value;

const PRICE: (u64, u64, u64, u64) = (3_000_000, 300_000, 3_750_000, 15_000_000);

/// What an answer costs by its own usage: each dialect counts the cache and the thoughts elsewhere.
fn cost_micro_usd(dialect: Dialect, answer: &Value) -> u64 {
    let count = |path: &str| answer.pointer(path).and_then(Value::as_u64).unwrap_or(0);
    let (fresh, read, written, output) = match dialect {
        Dialect::Chat => {
            let read = count("/usage/prompt_tokens_details/cached_tokens");
            let written = count("/usage/prompt_tokens_details/cache_write_tokens");
            (
                count("/usage/prompt_tokens") - read - written,
                read,
                written,
                count("/usage/completion_tokens"),
            )
        }
        Dialect::Responses => {
            let read = count("/usage/input_tokens_details/cached_tokens");
            let written = count("/usage/input_tokens_details/cache_write_tokens");
            (
                count("/usage/input_tokens") - read - written,
                read,
                written,
                count("/usage/output_tokens"),
            )
        }
        Dialect::Anthropic => (
            count("/usage/input_tokens"),
            count("/usage/cache_read_input_tokens"),
            count("/usage/cache_creation_input_tokens"),
            count("/usage/output_tokens"),
        ),
        Dialect::Gemini | Dialect::GeminiArray => {
            let read = count("/usageMetadata/cachedContentTokenCount");
            let thoughts = count("/usageMetadata/thoughtsTokenCount");
            let output = count("/usageMetadata/candidatesTokenCount") + thoughts;
            (
                count("/usageMetadata/promptTokenCount") - read,
                read,
                0,
                output,
            )
        }
        Dialect::Ollama => (count("/prompt_eval_count"), 0, 0, count("/eval_count")),
    };
    let (input_price, read_price, write_price, output_price) = PRICE;
    let cost =
        fresh * input_price + read * read_price + written * write_price + output * output_price;
    cost.div_ceil(1_000_000)
}

fn script(dialect: Dialect) -> Script {
    let (input, cache_read, cache_write, output) = PRICE;
    // Gemini says nothing of writing to the cache, Ollama nothing of the cache: there it is plain input
    let plain = matches!(
        dialect,
        Dialect::Gemini | Dialect::GeminiArray | Dialect::Ollama
    );
    let price = Price {
        model: None,
        input,
        cache_read: if dialect == Dialect::Ollama {
            input
        } else {
            cache_read
        },
        cache_write: if plain { input } else { cache_write },
        output,
    };
    let step = Step::default()
        .and_thinking("Let me see.")
        .and_text("A text.")
        .fault(Fault::status(500))
        .fault(Fault::Pass);
    Script {
        prices: vec![price],
        cache_tokens_min: Some(10),
        ..Script::of_steps([step])
    }
}

#[tokio::test]
async fn what_callers_are_told_is_what_they_pay() {
    for dialect in Dialect::ALL {
        let mut caller = Caller::of(script(dialect)).await;
        caller.system = "You are a test, and this prefix is cached. ".repeat(9);
        let mut ledger = 0;
        for question in 0..8 {
            for _attempt in 0..2 {
                let answer = caller
                    .ask(dialect, &format!("question {question}"), false)
                    .await;
                if answer.status == 200 {
                    ledger += cost_micro_usd(dialect, &answer.json());
                }
            }
        }
        let totals = caller.provider.totals();
        assert_eq!((totals.len(), totals[0].attempts), (1, 16));
        assert_eq!(totals[0].cost_micro_usd, ledger, "{dialect:?}");
        assert!(ledger > 0 && totals[0].cache_read_tokens > totals[0].cache_write_tokens);
        let told = caller
            .send("GET", "/_scripted/bill?from=15", "")
            .await
            .json();
        assert_eq!(told["cost_micro_usd"], ledger);
        assert_eq!(told["attempts"].as_array().map(Vec::len), Some(2));
    }
}

#[tokio::test]
async fn a_cancelled_stream_costs_what_was_sent() {
    for dialect in Dialect::ALL {
        let step = Step {
            delay_ms: 2,
            ..Step::text("a very long text ".repeat(4_000))
        };
        let script = Script {
            prices: script(dialect).prices,
            ..Script::of_steps([step])
        };
        let caller = Caller::of(script).await;
        caller.ask_and_leave(dialect).await;
        let line = caller.last_attempt();
        assert_eq!(line.outcome, Outcome::Cancelled, "{dialect:?}");
        assert!(
            line.output_tokens > 0 && line.output_tokens < 17_000,
            "{line:?}"
        );
        let (input, .., output) = PRICE;
        let expected = line.input_tokens * input + line.output_tokens * output;
        assert_eq!(line.cost_micro_usd, expected.div_ceil(1_000_000));
    }
}
