//! Asks a provider what one of its models takes.

use super::HttpProvider;
use super::embeddings_and_counts::{PATIENCE_MS, whole};
use super::model_quirks::lock;
use aiex_dialect::Dialect;
use aiex_session::ModelDescription;
use reqwest::RequestBuilder;
use serde_json::{Value, json};
use std::time::Duration;

/// Ollama allocates the window that a request needs, mostly on a developer's own machine.
const OLLAMA_WINDOW_MAX: u32 = 64 << 10;

impl HttpProvider {
    pub(super) fn described(&self, model: &str) -> ModelDescription {
        let mut told = lock(&self.learned.descriptions)
            .get(model)
            .copied()
            .unwrap_or_default();
        told.tools = self.lacks_tools(model).then_some(false);
        told.or_known(model)
    }

    /// `None` when it may answer later, and null when it does not tell.
    async fn ask_about(&self, model: &str, request: RequestBuilder) -> Option<Value> {
        let request = request
            .headers(self.headers().ok()?)
            .timeout(Duration::from_millis(PATIENCE_MS));
        match whole(&self.attempt(model, ""), request, PATIENCE_MS).await {
            Ok(answer) => Some(serde_json::from_slice(&answer).unwrap_or_default()),
            Err(error) => (!error.retryable()).then_some(Value::Null),
        }
    }
}

pub(super) async fn learn(provider: HttpProvider, model: String) {
    if let Some(description) = asked(&provider, &model).await {
        lock(&provider.learned.descriptions).insert(model, description);
    }
}

async fn asked(provider: &HttpProvider, model: &str) -> Option<ModelDescription> {
    if lock(&provider.learned.descriptions).contains_key(model) {
        return None;
    }
    let (client, base_url) = (&provider.client, &provider.options.base_url);
    if provider.dialect != Dialect::Ollama {
        let url = provider.dialect.model_url(base_url, model)?;
        return Some(of_model_card(
            &provider.ask_about(model, client.get(url)).await?,
        ));
    }

    let chat = provider.dialect.url(base_url, model, false);
    let api = chat.strip_suffix("chat")?;
    let show = client
        .post(format!("{api}show"))
        .body(json!({"model": model}).to_string());
    Some(of_ollama(&provider.ask_about(model, show).await?))
}

fn tokens(value: &Value) -> Option<u32> {
    u32::try_from(value.as_u64()?).ok().filter(|it| *it > 0)
}

/// Anthropic's, or Gemini's.
fn of_model_card(card: &Value) -> ModelDescription {
    let can = &card["capabilities"];
    ModelDescription {
        window_tokens: tokens(&card["max_input_tokens"]).or(tokens(&card["inputTokenLimit"])),
        output_tokens: tokens(&card["max_tokens"]).or(tokens(&card["outputTokenLimit"])),
        thinks: can["thinking"]["types"]["adaptive"]["supported"]
            .as_bool()
            .or(card["thinking"].as_bool()),
        images: can["image_input"]["supported"].as_bool(),
        ..ModelDescription::default()
    }
}

fn of_ollama(shown: &Value) -> ModelDescription {
    let can = |what: &str| {
        Some(
            shown["capabilities"]
                .as_array()?
                .iter()
                .any(|it| it == what),
        )
    };
    let info = &shown["model_info"];
    let window = format!(
        "{}.context_length",
        info["general.architecture"].as_str().unwrap_or_default()
    );
    ModelDescription {
        window_tokens: tokens(&info[window]).map(|it| it.min(OLLAMA_WINDOW_MAX)),
        thinks: can("thinking"),
        images: can("vision"),
        ..ModelDescription::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_provider_tells_goes_before_the_table() {
        let card = of_model_card(&json!({"max_input_tokens": 200_000, "max_tokens": 0}))
            .or_known("claude-opus-5-6");
        assert_eq!(
            (card.window_tokens, card.output_tokens),
            (Some(200_000), Some(128_000))
        );
        assert_eq!(
            of_model_card(&json!({"inputTokenLimit": 9})).window_tokens,
            Some(9)
        );
        let other = of_ollama(
            &json!({"model_info": {"general.architecture": "q", "q.context_length": 8192}, "capabilities": ["completion"]}),
        );
        assert_eq!(
            (other.window_tokens, other.images),
            (Some(8192), Some(false))
        );
    }
}
