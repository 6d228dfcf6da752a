//! Values by which a client asks for nothing: what a field holds when it is left out.
//!
//! SDKs and programs between them write out fields that nobody chose. Such a field is never a reason to refuse a request.

use serde_json::Value;

/// Fields with a value that their dialect documents as the default. Null, false, 0, an empty text and an empty list ask for
/// nothing anywhere and stand not here; an empty object may switch something on (`"googleSearch": {}`), so it does.
const DEFAULTS: &[(&str, &str)] = &[
    // OpenAI's chat completions and responses
    ("logit_bias", "{}"),
    ("modalities", r#"["text"]"#),
    ("function_call", r#""none""#),
    ("function_call", r#""auto""#),
    ("truncation", r#""disabled""#),
    // programs that hand on what their own SDK was given
    ("extra_body", "{}"),
    ("extra_headers", "{}"),
    ("extra_query", "{}"),
    ("provider", "{}"),
    ("reasoning", "{}"),
    ("thinking", "{}"),
    ("thinking", r#"{"type":"disabled"}"#),
    // servers that resemble OpenAI: vLLM, SGLang, llama.cpp
    ("top_k", "-1"),
    ("min_p", "0"),
    ("typical_p", "1"),
    ("tfs_z", "1"),
    ("repetition_penalty", "1"),
    ("length_penalty", "1"),
    ("best_of", "1"),
    ("num_beams", "1"),
    ("skip_special_tokens", "true"),
    ("spaces_between_special_tokens", "true"),
    ("add_generation_prompt", "true"),
    ("chat_template_kwargs", "{}"),
    // Anthropic
    ("inference_geo", r#""global""#),
    // Gemini
    ("responseModalities", r#"["TEXT"]"#),
    // Ollama
    ("truncate", "true"),
    ("shift", "true"),
    ("repeat_penalty", "1"),
    ("repeat_penalty", "1.1"),
    ("repeat_last_n", "64"),
    ("mirostat_eta", "0.1"),
    ("mirostat_tau", "5"),
    ("penalize_newline", "true"),
];

/// True when the field `name` with this value asks for nothing.
pub(crate) fn asks_nothing(name: &str, raw: &str) -> bool {
    if is_empty(raw) {
        return true;
    }
    let mut defaults = DEFAULTS.iter().filter(|(field, _)| *field == name);
    defaults.any(|(_, default)| is_same(raw, default))
}

/// What asks for nothing whatever the field.
fn is_empty(raw: &str) -> bool {
    match raw.as_bytes() {
        b"null" | b"false" | b"\"\"" => true,
        [b'[', inside @ .., b']'] => inside.iter().all(u8::is_ascii_whitespace),
        // the first of every enumeration that Google defines
        [b'"', .., b'"'] => raw.ends_with("_UNSPECIFIED\""),
        _ => raw.parse::<f64>() == Ok(0.0),
    }
}

/// Compares values, not texts: 1 is 1.0, and white space is free.
fn is_same(raw: &str, default: &str) -> bool {
    let (Ok(one), Ok(other)) = (
        serde_json::from_str::<Value>(raw),
        serde_json::from_str::<Value>(default),
    ) else {
        return false;
    };
    match (one.as_f64(), other.as_f64()) {
        (Some(one), Some(other)) => one == other,
        _ => one == other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_default_asks_for_nothing_however_it_is_written() {
        for (name, raw, expected) in [
            ("any", "0.0", true),
            ("any", "-0", true),
            ("any", "[ ]", true),
            ("any", "{}", false),
            ("any", "1", false),
            ("mediaResolution", r#""MEDIA_RESOLUTION_UNSPECIFIED""#, true),
            ("googleSearch", "{}", false),
            ("logit_bias", "{ }", true),
            ("logit_bias", r#"{"5":1}"#, false),
            ("repetition_penalty", "1.00", true),
            ("repetition_penalty", "1.05", false),
            ("modalities", r#"[ "text" ]"#, true),
            ("modalities", r#"["text","audio"]"#, false),
            ("thinking", r#"{ "type": "disabled" }"#, true),
            ("thinking", r#"{"type":"enabled"}"#, false),
        ] {
            assert_eq!(asks_nothing(name, raw), expected, "{name} {raw}");
        }
    }

    #[test]
    fn every_default_is_json() {
        for (name, default) in DEFAULTS {
            assert!(asks_nothing(name, default), "{name} {default}");
        }
    }
}
