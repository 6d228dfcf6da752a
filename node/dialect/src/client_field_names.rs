//! Errors of a writer in the words of the client: it knows its own fields, not those of the provider or ours.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::request::Request;

/// Fields that writers refuse, as chat completions call them, and their names in responses, Anthropic's dialect, Gemini's and
/// Ollama's.
const FIELDS: [(&str, [&str; 4]); 6] = [
    (
        "stop",
        [
            "stop",
            "stop_sequences",
            "generationConfig.stopSequences",
            "options.stop",
        ],
    ),
    (
        "top_k",
        ["top_k", "top_k", "generationConfig.topK", "options.top_k"],
    ),
    (
        "presence_penalty",
        [
            "presence_penalty",
            "presence_penalty",
            "generationConfig.presencePenalty",
            "options.presence_penalty",
        ],
    ),
    (
        "frequency_penalty",
        [
            "frequency_penalty",
            "frequency_penalty",
            "generationConfig.frequencyPenalty",
            "options.frequency_penalty",
        ],
    ),
    (
        "response_format",
        [
            "text.format",
            "output_config.format",
            "generationConfig.responseMimeType",
            "format",
        ],
    ),
    (
        "tool_choice",
        [
            "tool_choice",
            "tool_choice",
            "toolConfig.functionCallingConfig",
            "tool_choice",
        ],
    ),
];

/// Names the field of an error as the client of `request` calls it.
pub(crate) fn in_words_of_client(mut error: Error, request: &Request) -> Error {
    if let (Some(client), Error::Unsupported { field, .. } | Error::Invalid { field, .. }) =
        (request.client, &mut error)
    {
        *field = translated(field, client, request.system_apart);
    }
    error
}

fn translated(field: &str, client: Dialect, system_apart: bool) -> String {
    let place = match client {
        Dialect::OpenaiChat => None,
        Dialect::OpenaiResponses => Some(0),
        Dialect::Anthropic => Some(1),
        Dialect::Gemini => Some(2),
        Dialect::Ollama => Some(3),
    };
    let known = FIELDS.iter().find(|(name, _)| *name == field);
    if let (Some((_, names)), Some(place)) = (known, place) {
        return names[place].to_owned();
    }
    let (messages, system, content) = match client {
        Dialect::OpenaiResponses => ("input", "instructions", ".content"),
        Dialect::Gemini => ("contents", "systemInstruction", ".parts"),
        _ => ("messages", "system", ".content"),
    };
    let message = field.strip_prefix("messages[");
    let Some((number, inside)) = message.and_then(|rest| rest.split_once(']')) else {
        return field.to_owned();
    };
    let inside = inside.replace(".content", content);
    let number: usize = number.parse().unwrap_or_default();
    match number.checked_sub(usize::from(system_apart)) {
        Some(number) => format!("{messages}[{number}]{inside}"),
        None => format!(
            "{system}{}",
            inside.strip_prefix(content).unwrap_or(&inside)
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_reads_its_own_fields() {
        for (field, client, system_apart, expected) in [
            ("stop", Dialect::OpenaiChat, false, "stop"),
            ("stop", Dialect::Anthropic, false, "stop_sequences"),
            ("top_k", Dialect::Gemini, false, "generationConfig.topK"),
            ("logit_bias", Dialect::OpenaiChat, false, "logit_bias"),
            (
                "messages[2].content[1]",
                Dialect::Anthropic,
                true,
                "messages[1].content[1]",
            ),
            (
                "messages[2].content[1]",
                Dialect::OpenaiChat,
                false,
                "messages[2].content[1]",
            ),
            (
                "messages[0].content[1]",
                Dialect::Anthropic,
                true,
                "system[1]",
            ),
            (
                "messages[1].content[0]",
                Dialect::Gemini,
                true,
                "contents[0].parts[0]",
            ),
            (
                "messages[3].content[0]",
                Dialect::OpenaiResponses,
                false,
                "input[3].content[0]",
            ),
        ] {
            assert_eq!(translated(field, client, system_apart), expected);
        }
    }
}
