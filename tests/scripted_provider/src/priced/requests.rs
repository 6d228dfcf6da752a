//! Generates requests from the priced fields of a dialect.

use super::{Dialect, Dice};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The priced fields of a dialect, each with the values to choose from.
fn priced_fields(dialect: Dialect) -> serde_json::Result<BTreeMap<String, Vec<Value>>> {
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
        Dialect::OpenAi => {
            r#"{"max_tokens": [1, 900, 7e4, -1], "max_completion_tokens": [5, 30000],
            "n": [1, 3, 16.0, "5"], "best_of": [20], "web_search_options": [{}], "cache_control": [{"ttl": "1h"}],
            "prediction": [{"content": "def total(cart), do: Enum.sum(cart.prices) + cart.shipping - cart.discount"}],
            "modalities": [["text"], ["text", "audio"]], "audio": [{"voice": "v"}], "models": [["b"]],
            "plugins": [[{"id": "web"}]]}"#
        }
        Dialect::Responses => {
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
    let mut fields: Value = serde_json::from_str(text)?;
    if matches!(dialect, Dialect::OpenAi | Dialect::Responses) {
        fields["service_tier"] = tiers;
    }
    serde_json::from_value(fields)
}

/// A body that has about a quarter of them.
pub fn request(dialect: Dialect, model: &str, dice: &mut Dice) -> serde_json::Result<String> {
    let mut body = json!({"model": model, "messages": "a b ".repeat(dice.below(400) as usize)});
    for (name, values) in priced_fields(dialect)? {
        let is_second_spelling =
            name.starts_with("generation") && body.to_string().contains("generation");
        if dice.below(4) == 0 && !is_second_spelling {
            body[name] = values[dice.below(values.len() as u64) as usize].clone();
        }
    }
    Ok(body.to_string())
}
