//! Generated requests of every dialect, from their bytes to their cost, against a provider's own bill.

use super::test_provider::{self as provider, Dice};
use super::*;
use aiex_dialect::{Dialect, Glance};
use aiex_llm::Outcome;
use serde_json::{Value, json};

const RUNS: u64 = 10_000;

/// The priced fields of a dialect, each with the values to choose from.
fn priced_fields(dialect: Dialect) -> Value {
    let tiers = json!([
        "auto",
        "flex",
        "scale",
        "priority",
        "fast",
        "ultrafast",
        "turbo"
    ]);
    let text = match dialect {
        Dialect::OpenaiChat => {
            r#"{"max_tokens": [1, 900, 7e4, -1], "max_completion_tokens": [5, 30000],
            "n": [1, 3, 16.0, "5"], "best_of": [20], "web_search_options": [{}], "cache_control": [{"ttl": "1h"}],
            "prediction": [{"content": "def total(cart), do: Enum.sum(cart.prices) + cart.shipping - cart.discount"}],
            "modalities": [["text"], ["text", "audio"]], "audio": [{"voice": "v"}], "models": [["b"]],
            "plugins": [[{"id": "web"}]]}"#
        }
        Dialect::OpenaiResponses => {
            r#"{"max_output_tokens": [16, 50000], "background": [true], "max_tool_calls": [2, 40],
            "previous_response_id": ["r"], "conversation": ["c"], "prompt": [{"id": "p"}], "input": [[{"file_id": "f"}]],
            "prompt_cache_options": [{"ttl": "30m"}, {"ttl": "12h"}], "reasoning": [{"mode": "pro"}, {"effort": "high"}],
            "tools": [[{"type": "web_search"}], [{"type": "mcp"}], [{"type": "code_interpreter"}], [{"type": "file_search"}],
                [{"type": "image_generation"}], [{"type": "shell", "environment": {"type": "container_auto"}}]]}"#
        }
        Dialect::Anthropic => {
            r#"{"max_tokens": [1, 64000], "speed": ["fast", "standard"], "inference_geo": ["us", "global"],
            "system": [[{"cache_control": {"ttl": "1h"}}], [{"cache_control": {"ttl": "5m"}}]],
            "context_management": [{"edits": [{"type": "compact_20260112"}]}], "fallbacks": [[{"model": "b"}]],
            "container": ["c"], "thread": [{"id": "t"}], "mcp_servers": [[{"name": "s"}]],
            "tools": [[{"type": "web_search_20250305", "max_uses": 25}], [{"type": "web_fetch_20250910"}],
                [{"type": "advisor_20260301"}], [{"name": "grep"}]]}"#
        }
        Dialect::Gemini => {
            r#"{"serviceTier": ["flex", "PRIORITY"], "cached_content": ["c"], "continuationToken": ["t"],
            "contents": [[{"fileData": {"fileUri": "u"}}]],
            "generationConfig": [{"candidateCount": 8}, {"candidateCount": "2", "maxOutputTokens": 70}, {"maxOutputTokens": 0},
                {"responseModalities": ["IMAGE"]}, {"speechConfig": {}}, {"routingConfig": {}}],
            "generation_config": [{"candidate_count": 4}, {"candidate_count": 6, "max_output_tokens": 60000}],
            "tools": [[{"googleSearch": {}}], {"googleSearch": {}}, [{"urlContext": {}}], [{"google_maps": {}}]]}"#
        }
        Dialect::Ollama => {
            r#"{"options": [{"num_predict": -1}, {"num_predict": 0}, {"num_predict": 300}]}"#
        }
    };
    let mut fields: Value = serde_json::from_str(text).unwrap();
    if matches!(dialect, Dialect::OpenaiChat | Dialect::OpenaiResponses) {
        fields["service_tier"] = tiers;
    }
    fields
}

fn request(fields: &Value, dice: &mut Dice) -> String {
    let mut body = json!({"model": "m", "messages": "a b ".repeat(dice.below(400) as usize)});
    for (name, values) in fields.as_object().unwrap() {
        let is_second_spelling =
            name.starts_with("generation") && body.to_string().contains("generation");
        if dice.below(4) == 0 && !is_second_spelling {
            let values = values.as_array().unwrap();
            body[name] = values[dice.below(values.len() as u64) as usize].clone();
        }
    }
    body.to_string()
}

/// The provider's prices as a lead has entered them, with some optional parts left out.
fn price(dice: &mut Dice) -> Price {
    let mut is_known = || dice.below(4) > 0;
    let [rates, long] = provider::RATES.map(|rates| {
        let [input, cache_read, cache_write, long, output] = rates.map(|it| it * MILLION);
        Rates {
            input,
            cache_read,
            cache_write,
            cache_write_long: is_known().then_some(long),
            output,
        }
    });
    let tiers = provider::PERCENT.into_iter().filter(|_| is_known());
    Price {
        rates,
        long_context: [(provider::LONG_PROMPT_TOKENS, long)].into(),
        tiers: tiers
            .map(|(name, percent)| (name.to_owned(), percent * 10_000))
            .collect(),
        search: is_known().then_some(provider::SEARCH),
    }
}

#[test]
fn no_field_passes_a_reservation_and_usage_is_the_bill_or_an_estimate() {
    let dialects = Dialect::ALL.map(|dialect| (dialect, priced_fields(dialect)));
    let (mut bounded, mut exact) = (0, 0);
    for (seed, (dialect, fields)) in (0..RUNS).zip(dialects.iter().cycle()) {
        let mut dice = Dice(seed);
        let body = request(fields, &mut dice);
        let glance = Glance::of(*dialect, body.as_bytes()).unwrap();
        let intent = Intent {
            // the provider counts the bytes of an added limit too
            input_tokens: glance.input.tokens() + 12,
            output_tokens_max: glance.output_tokens_max,
            cost_factors: glance.cost_factors,
            route_window_tokens: Some(provider::WINDOW_TOKENS),
            ..Intent::default()
        };
        let quote = Quote::new(Arc::new(price(&mut dice)), &intent);
        let limit = quote.output_limits(1 << (16 + dice.below(14)))[0]
            .filter(|_| intent.output_tokens_max.is_none());
        let limited =
            limit.map(|tokens| dialect.with_output_limit(body.as_bytes(), tokens).unwrap());
        let body = limited.map_or(body, |it| String::from_utf8(it.to_vec()).unwrap());
        let (answer, billed) = provider::serve(*dialect, &body, &mut dice);
        let usage = dialect
            .parse_reply(answer.to_string().as_bytes(), "s")
            .unwrap()
            .usage;
        let reserved = quote.most(limit);
        let figures = quote.figures(
            &Bill {
                usage,
                outcome: Outcome::Answered,
            },
            reserved,
        );
        // a money budget refuses the others
        if quote.gap().is_none() {
            bounded += 1;
            assert!(
                (billed..=reserved).contains(&figures.micro_usd),
                "seed {seed}: billed {billed}, reserved {reserved}, {figures:?}: {body}"
            );
        }
        if figures.uncertain_calls == 0 {
            exact += 1;
            assert_eq!(figures.micro_usd, billed, "seed {seed}: {body}");
        }
    }
    println!("{bounded} of {RUNS} have a bound, {exact} are exact");
    assert!(bounded > RUNS / 2 && exact > RUNS / 2);
}

#[test]
fn what_no_provider_confirmed_is_told_apart() {
    let quote = Quote::new(Arc::new(price(&mut Dice(0))), &Intent::default());
    let usage = Usage {
        input: 5,
        ..Usage::default()
    };
    let figures = |outcome| quote.figures(&Bill { usage, outcome }, 50);
    let whole = figures(Outcome::Answered);
    assert_eq!((whole.micro_usd, whole.margin_micro_usd), (20, 0));
    let broken = figures(Outcome::Abandoned);
    assert_eq!((broken.micro_usd, broken.uncertain_micro_usd), (20, 20));
    assert_eq!((broken.uncertain_calls, broken.margin_micro_usd), (1, 30));
}
