//! What may be left out when a request goes from one dialect to another. Everything else is refused.
//!
//! Left out, because without it the answer is the same or only costs more:
//!
//! * the fields in [`HINTS`], and every field that asks for nothing (see `defaults.rs`);
//! * cache marks, where providers cache by themselves (all but Claude);
//! * the wish to see reasoning (`reasoning.summary`, `includeThoughts`), where a dialect cannot ask for that;
//! * `reasoning.context`: every provider sees the reasoning that is sent to it;
//! * Claude's `eager_input_streaming` and `defer_loading` of a tool;
//! * reasoning that another dialect's model wrote: it means nothing to this one;
//! * `top_k` at OpenAI, beside the temperature and `top_p` that the Gemini CLI sends with every question;
//! * `seed` at Anthropic and responses, which never promised to honour it;
//! * `strict` tools at Gemini and Ollama: the client checks arguments anyway;
//! * `parallel_tool_calls: false` at Gemini and Ollama: a client that answers one call of several is served too;
//! * a temperature beside thinking at Anthropic, which knows only one there;
//! * thinking at Anthropic while a tool runs that was called without signed thinking: it cannot begin there;
//! * the schema of what a function gives back, which Gemini alone asks for;
//! * the description of a namespace: its functions have their own;
//! * how closely to look at an image, where a dialect does not ask;
//! * what stands beside the content of an earlier answer that a client sends back: ids, states, phases.
//!
//! In replies: signatures towards clients whose dialect has no place for them (chat, Gemini, Ollama), and
//! the citations of a text.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::request::{Extra, Request};

/// Fields only one dialect knows that another provider does not need, and why.
const HINTS: &[(&str, &str)] = &[
    ("user", "names the end user for abuse reports"),
    ("name", "tells speakers apart; what they say does it, too"),
    ("id", "names a message in the client's own records"),
    (
        "provider_specific_fields",
        "what a program between client and model noted of an answer",
    ),
    ("safety_identifier", "as user"),
    ("metadata", "labels for the provider's own records"),
    ("labels", "as metadata"),
    ("service_tier", "a price and speed of one provider"),
    ("speed", "as service_tier"),
    ("prompt_cache_key", "steers one provider's cache"),
    ("prompt_cache_retention", "as prompt_cache_key"),
    ("prompt_cache_options", "as prompt_cache_key"),
    ("cache_control", "as prompt_cache_key"),
    ("cacheControl", "as prompt_cache_key"),
    (
        "context_management",
        "lets the provider shorten an old conversation; whole, it says more",
    ),
    ("diagnostics", "asks for figures about the call"),
    (
        "include",
        "asks for parts of the reply that only its provider has",
    ),
    ("client_metadata", "as metadata"),
    ("stream_options", "padding of frames"),
    ("verbosity", "a wish for length"),
    ("prediction", "speeds up, changes nothing"),
    ("keep_alive", "how long a model stays loaded"),
    ("safetySettings", "filters of one provider"),
];

/// True for a field that may be left out, on the request or anywhere in it.
pub(crate) fn is_hint(name: &str) -> bool {
    HINTS.iter().any(|(hint, _)| *hint == name)
}

/// Writes the fields of this dialect and refuses those of others that are no hints.
pub(crate) fn put_extra(
    request: &Request,
    dialect: Dialect,
    out: &mut JsonText,
) -> Result<(), Error> {
    for Extra {
        dialect: home,
        name,
        value,
    } in &request.extra
    {
        if *home == dialect {
            out.key(name).raw(value.as_str());
        } else if !is_hint(name) {
            return Err(Error::peculiar(name, *home));
        }
    }
    Ok(())
}

/// Refuses a figure a dialect has no field for, unless it asks for nothing.
pub(crate) fn refuse(
    field: &'static str,
    asked: bool,
    dialect: Dialect,
    hint: &'static str,
) -> Result<(), Error> {
    if asked {
        return Err(Error::unsupported(field, dialect, hint));
    }
    Ok(())
}

/// Refuses penalties, for dialects that have none.
pub(crate) fn refuse_penalties(
    request: &Request,
    dialect: Dialect,
    hint: &'static str,
) -> Result<(), Error> {
    let asked = |penalty: Option<f64>| penalty.is_some_and(|penalty| penalty != 0.0);
    let (presence, frequency) = (request.presence_penalty, request.frequency_penalty);
    refuse("presence_penalty", asked(presence), dialect, hint)?;
    refuse("frequency_penalty", asked(frequency), dialect, hint)
}
