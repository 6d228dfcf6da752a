//! Fields that a request does not need. Data: what a next model refuses is a line here.

use crate::dialect::Dialect;

/// What takes the place of a refused field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Substitute {
    /// Nothing, whatever its value.
    Hint,
    /// The nearest effort that is accepted.
    Effort,
    /// The most that is accepted.
    Limit,
    /// The model's own choice among tools.
    ToolChoice,
    /// Thinking as the model finds right.
    Thinking,
    /// The least thinking that is accepted.
    Budget,
}

/// An optional field: who has it, where it stands, and how refusals call it.
pub(super) type Optional = (
    Dialect,
    &'static [&'static str],
    &'static [&'static str],
    Substitute,
);

const CHAT: Dialect = Dialect::OpenaiChat;
const RESPONSES: Dialect = Dialect::OpenaiResponses;
const CLAUDE: Dialect = Dialect::Anthropic;
const GEMINI: Dialect = Dialect::Gemini;
const OLLAMA: Dialect = Dialect::Ollama;

/// Of two fields that a refusal names, the one it names first is meant; of two names at one place, the first here.
pub(super) const OPTIONAL: &[Optional] = &[
    (
        CHAT,
        &["reasoning_effort"],
        &["reasoning_effort"],
        Substitute::Effort,
    ),
    (
        CHAT,
        &["max_completion_tokens"],
        &["max_completion_tokens", "max_tokens"],
        Substitute::Limit,
    ),
    (CHAT, &["max_tokens"], &["max_tokens"], Substitute::Limit),
    (CHAT, &["temperature"], &["temperature"], Substitute::Hint),
    (CHAT, &["top_p"], &["top_p"], Substitute::Hint),
    (
        CHAT,
        &["presence_penalty"],
        &["presence_penalty"],
        Substitute::Hint,
    ),
    (
        CHAT,
        &["frequency_penalty"],
        &["frequency_penalty"],
        Substitute::Hint,
    ),
    (CHAT, &["seed"], &["'seed'"], Substitute::Hint),
    (
        CHAT,
        &["parallel_tool_calls"],
        &["parallel_tool_calls"],
        Substitute::Hint,
    ),
    (
        CHAT,
        &["tool_choice"],
        &["tool_choice"],
        Substitute::ToolChoice,
    ),
    (
        CHAT,
        &["stream_options"],
        &["stream_options"],
        Substitute::Hint,
    ),
    (CHAT, &["store"], &["'store'"], Substitute::Hint),
    (CHAT, &["verbosity"], &["verbosity"], Substitute::Hint),
    (CHAT, &["service_tier"], &["service_tier"], Substitute::Hint),
    (
        CHAT,
        &["prompt_cache_key"],
        &["prompt_cache_key"],
        Substitute::Hint,
    ),
    (
        CHAT,
        &["user"],
        &["'user'", "\"user\"", "`user`"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["reasoning", "effort"],
        &["reasoning.effort", "reasoning_effort"],
        Substitute::Effort,
    ),
    (
        RESPONSES,
        &["reasoning", "summary"],
        &["reasoning.summary", "reasoning summar"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["max_output_tokens"],
        &["max_output_tokens", "max_tokens"],
        Substitute::Limit,
    ),
    (
        RESPONSES,
        &["temperature"],
        &["temperature"],
        Substitute::Hint,
    ),
    (RESPONSES, &["top_p"], &["top_p"], Substitute::Hint),
    (
        RESPONSES,
        &["parallel_tool_calls"],
        &["parallel_tool_calls"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["tool_choice"],
        &["tool_choice"],
        Substitute::ToolChoice,
    ),
    (
        RESPONSES,
        &["include"],
        &["'include'", "ncrypted content is not supported"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["service_tier"],
        &["service_tier"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["prompt_cache_key"],
        &["prompt_cache_key"],
        Substitute::Hint,
    ),
    (
        RESPONSES,
        &["text", "verbosity"],
        &["text.verbosity", "verbosity"],
        Substitute::Hint,
    ),
    (
        CLAUDE,
        &["thinking", "display"],
        &[
            "thinking.adaptive.display",
            "thinking.enabled.display",
            "thinking.display",
        ],
        Substitute::Hint,
    ),
    (
        CLAUDE,
        &["thinking"],
        &["thinking.type", "adaptive thinking"],
        Substitute::Thinking,
    ),
    (
        CLAUDE,
        &["output_config", "effort"],
        &["output_config.effort", "effort parameter", "output_config"],
        Substitute::Effort,
    ),
    (CLAUDE, &["max_tokens"], &["max_tokens"], Substitute::Limit),
    (CLAUDE, &["temperature"], &["temperature"], Substitute::Hint),
    (CLAUDE, &["top_p"], &["top_p"], Substitute::Hint),
    (CLAUDE, &["top_k"], &["top_k"], Substitute::Hint),
    (
        CLAUDE,
        &["tool_choice"],
        &["tool_choice"],
        Substitute::ToolChoice,
    ),
    (
        CLAUDE,
        &["service_tier"],
        &["service_tier"],
        Substitute::Hint,
    ),
    (
        CLAUDE,
        &["context_management"],
        &["context_management"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "thinkingConfig", "thinkingLevel"],
        &[
            "hinking level",
            "thinking_level",
            "thinkingLevel",
            "THINKING_LEVEL",
        ],
        Substitute::Effort,
    ),
    (
        GEMINI,
        &["generationConfig", "thinkingConfig", "thinkingBudget"],
        &[
            "Budget ",
            "thinking budget",
            "thinking_budget",
            "thinkingBudget",
        ],
        Substitute::Budget,
    ),
    (
        GEMINI,
        &["generationConfig", "thinkingConfig"],
        &[
            "thinking_config",
            "thinkingConfig",
            "hinking is not",
            "include_thoughts",
        ],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "maxOutputTokens"],
        &["max_output_tokens", "maxOutputTokens"],
        Substitute::Limit,
    ),
    (
        GEMINI,
        &["generationConfig", "presencePenalty"],
        &["presence_penalty", "presencePenalty", "Penalty is not"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "frequencyPenalty"],
        &["frequency_penalty", "frequencyPenalty", "Penalty is not"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "temperature"],
        &["temperature"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "topP"],
        &["top_p", "topP"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "topK"],
        &["top_k", "topK"],
        Substitute::Hint,
    ),
    (
        GEMINI,
        &["generationConfig", "seed"],
        &["'seed'", "generation_config.seed"],
        Substitute::Hint,
    ),
    (
        OLLAMA,
        &["think"],
        &["does not support thinking", "think value", "'think'"],
        Substitute::Hint,
    ),
];
