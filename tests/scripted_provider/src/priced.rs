//! Answers that obey priced fields, and their cost. It shares no parsing and no arithmetic with the product.

mod requests;

pub use aiex_scripted_dialects::Dialect;
pub use requests::request;

use serde_json::{Value, json};

pub const WINDOW_TOKENS: u64 = 9_000;
pub const LONG_PROMPT_TOKENS: u64 = 300;
/// Millionths of a dollar a token, for short and long prompts: input, cache read, cache write, long cache write, output.
pub const RATES: [[u64; 5]; 2] = [[4, 1, 5, 8, 20], [8, 2, 10, 16, 30]];
pub const PERCENT: [(&str, u64); 6] = [
    ("flex", 50),
    ("scale", 120),
    ("priority", 200),
    ("fast", 500),
    ("ultrafast", 600),
    ("regional", 110),
];
pub const SEARCH: u64 = 10_000;
/// Fields and tools that add a dollar to the bill.
const SURCHARGED: &str = "background audio container fallbacks models plugins pro IMAGE speechConfig routingConfig \
    code_interpreter image_generation file_search advisor_20260301 container_auto google_maps";
const REMOTE: &str = "previous_response_id conversation prompt thread mcp_servers cached_content continuationToken \
    file_id fileUri mcp web_fetch_20250910 urlContext";

/// Seeded chance.
pub struct Dice(pub u64);

impl Dice {
    pub fn below(&mut self, end: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) % end
    }

    /// The most in half of all throws.
    fn up_to(&mut self, most: u64) -> u64 {
        self.below(2 * most + 1).min(most)
    }
}

/// Returns the answer and its cost in millionths of a dollar.
pub fn serve(dialect: Dialect, asked: &Value, dice: &mut Dice) -> (Value, u64) {
    let body = asked.to_string();
    let has = |words: &str| {
        words
            .split(' ')
            .any(|word| body.contains(&format!("\"{word}\"")))
    };
    let field = |names: &str| {
        let places = [
            asked,
            &asked["generationConfig"],
            &asked["generation_config"],
            &asked["options"],
            &asked["tools"][0],
        ];
        let found = names
            .split(' ')
            .find_map(|name| places.iter().find_map(|place| place.get(name)));
        found.map(|value| value.to_string().replace('"', "").to_lowercase())
    };
    let number = |names| {
        field(names)
            .and_then(|it| Some(it.parse::<f64>().ok()? as u64))
            .filter(|it| *it > 0)
    };
    let limit =
        number("max_tokens max_completion_tokens max_output_tokens maxOutputTokens num_predict");
    let rejected = asked["prediction"]["content"]
        .as_str()
        .map_or(0, |it| it.len() as u64 / 4);
    let answers = number("best_of n candidateCount candidate_count").unwrap_or(1);
    let output = (dice.up_to(limit.unwrap_or(128_000)) + rejected) * answers;
    let may_search = has("web_search web_search_20250305 googleSearch");
    let searches =
        u64::from(may_search) * dice.up_to(number("max_uses max_tool_calls").unwrap_or(10));
    let prompt = if has(REMOTE) || searches > 0 {
        WINDOW_TOKENS
    } else {
        body.len() as u64 / 4
    };
    let writes = !matches!(dialect, Dialect::Gemini | Dialect::Ollama);
    let written = u64::from(writes) * dice.up_to(prompt);
    let long = u64::from(has("1h 12h")) * dice.up_to(written);
    let read = u64::from(dialect != Dialect::Ollama) * dice.up_to(prompt - written);
    let mut passes = vec![[prompt - written - read, read, written - long, long, output]];
    if has("compact_20260112") {
        passes.push([prompt, 0, 0, 0, dice.up_to(8_000)]);
    }
    let tier = match field("service_tier serviceTier speed").as_deref() {
        Some("fast") if dialect != Dialect::Anthropic => "priority".to_owned(),
        Some(tier) if dice.below(5) > 0 => tier.to_owned(),
        _ => "standard".to_owned(),
    };
    let percent = |name: &str| {
        PERCENT
            .iter()
            .find(|it| it.0 == name)
            .map_or(100, |it| it.1)
    };
    let rates = RATES[usize::from(prompt > LONG_PROMPT_TOKENS)];
    let tokens: u64 = passes
        .iter()
        .flat_map(|pass| pass.iter().zip(rates))
        .map(|(count, rate)| count * rate)
        .sum();
    let geography = if has("us") { "regional" } else { "" };
    let is_surcharged = has(SURCHARGED) || tier == "turbo";
    let bill = (tokens * percent(&tier) * percent(geography)).div_ceil(10_000)
        + SEARCH * (searches + u64::from(has("web_search_options")))
        + 1_000_000 * u64::from(is_surcharged);
    (answer(dialect, &passes, &tier, searches as usize), bill)
}

fn answer(dialect: Dialect, passes: &[[u64; 5]], tier: &str, searches: usize) -> Value {
    let [plain, read, short, long, output] = passes[0];
    let prompt = plain + read + short + long;
    match dialect {
        Dialect::OpenAi => json!({"choices": [{"finish_reason": "stop"}], "service_tier": tier,
            "usage": {"prompt_tokens": prompt, "completion_tokens": output,
                "prompt_tokens_details": {"cached_tokens": read, "cache_write_tokens": short + long}}}),
        Dialect::Responses => json!({"status": "completed", "service_tier": tier,
            "output": vec![json!({"type": "web_search_call"}); searches],
            "usage": {"input_tokens": prompt, "output_tokens": output, "input_tokens_details": {"cached_tokens": read,
                "cache_write_tokens": short + long, "cache_write_tokens_details": {"ttl_12h_tokens": long}}}}),
        Dialect::Anthropic => {
            let pass = |(it, kind): (&[u64; 5], &str)| {
                json!({"type": kind, "input_tokens": it[0], "output_tokens": it[4],
                "cache_read_input_tokens": it[1], "cache_creation_input_tokens": it[2] + it[3],
                "cache_creation": {"ephemeral_1h_input_tokens": it[3]}})
            };
            let mut usage = pass((&passes[0], "message"));
            usage["iterations"] = passes
                .iter()
                .zip(["message", "compaction"])
                .map(pass)
                .collect();
            usage["speed"] = tier.into();
            usage["server_tool_use"] = json!({"web_search_requests": searches});
            json!({"stop_reason": "end_turn", "usage": usage})
        }
        Dialect::Gemini => json!({
            "candidates": [{"finishReason": "STOP", "groundingMetadata": {"webSearchQueries": vec!["q"; searches]}}],
            "usageMetadata": {"promptTokenCount": prompt, "cachedContentTokenCount": read,
                "candidatesTokenCount": output, "serviceTier": tier}}),
        Dialect::Ollama => {
            json!({"done": true, "done_reason": "stop", "prompt_eval_count": prompt, "eval_count": output})
        }
    }
}
