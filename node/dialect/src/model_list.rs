//! The body of `GET /v1/models`: one object that clients of OpenAI, Anthropic and Codex all accept. Google's clients have a list
//! of their own.

use crate::http_dates::to_rfc3339;
use crate::json_writer::JsonText;

/// A model as a client may choose it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ModelCard {
    pub id: String,
    pub display_name: String,
    pub owned_by: String,
    /// Seconds since 1970.
    pub created_s: u64,
    /// How much the model reads at once, where that is known.
    pub window_tokens: Option<u64>,
    /// How much it says at most.
    pub output_tokens: Option<u64>,
}

/// Writes the list in the order given.
#[must_use]
pub fn model_list(cards: &[ModelCard]) -> Vec<u8> {
    let mut out = JsonText::object();
    out.put("object", "list").key("data").open_list();
    for card in cards {
        out.open().put("id", &card.id);
        out.put("object", "model").put("type", "model");
        out.put("display_name", &card.display_name);
        out.put("created", card.created_s);
        out.put("created_at", to_rfc3339(card.created_s));
        out.put("owned_by", &card.owned_by);
        // OpenRouter's and Anthropic's names: clients shorten their conversations by them
        out.put_some("context_length", card.window_tokens);
        out.put_some("max_input_tokens", card.window_tokens);
        out.put_some("max_tokens", card.output_tokens);
        out.put("lifecycle", "active").close();
    }
    out.close_list().put("has_more", false);
    out.put("first_id", cards.first().map(|card| &card.id));
    out.put("last_id", cards.last().map(|card| &card.id));
    // Codex wants this list; an entry would replace the instructions it has for a model, so there is none
    out.key("models").raw("[]");
    out.finish()
}

/// Writes the list for Google's clients.
#[must_use]
pub fn gemini_model_list(cards: &[ModelCard]) -> Vec<u8> {
    let mut out = JsonText::object();
    out.key("models").open_list();
    for card in cards {
        out.open().put("name", format!("models/{}", card.id));
        out.put("displayName", &card.display_name);
        out.put_some("inputTokenLimit", card.window_tokens);
        out.put_some("outputTokenLimit", card.output_tokens);
        let methods = ["generateContent", "countTokens"];
        out.put("supportedGenerationMethods", methods).close();
    }
    out.close_list();
    out.finish()
}
