//! How each field of a request, and each type of tool, affects the price.
//!
//! One table serves all dialects: where two share a name, it has the same effect. Gemini's names are in camel case.

/// The effect of a field or a tool on the price of a call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldClass {
    /// Costs only tokens that the body's size and the output limit cover.
    Plain,
    /// An object whose fields are classed one by one.
    Settings,
    Answers,
    ServiceTier,
    Speed,
    Geography,
    /// Text that is billed as output where the model does not use it.
    Prediction,
    /// May ask for a compaction, which is a second pass over the input.
    ContextManagement,
    /// Makes the provider read input that is not in the body.
    RemoteInput,
    /// May ask for audio or images.
    Modalities,
    /// May ask for a mode that runs the model several times.
    Reasoning,
    Tools,
    /// Has a fee for each use.
    Search,
    /// One search with every call.
    SearchOptions,
    /// May change the bill in a way that the answer does not report.
    Uncertain,
    /// Is billed in a unit that prices do not have, for another model, or after the call has ended.
    Unpriced,
}

#[rustfmt::skip]
pub(super) fn of_field(name: &str) -> Option<FieldClass> {
    Some(match name {
        "generationConfig" => FieldClass::Settings,
        "n" | "best_of" | "candidateCount" => FieldClass::Answers,
        "service_tier" | "serviceTier" => FieldClass::ServiceTier,
        "speed" => FieldClass::Speed,
        "inference_geo" => FieldClass::Geography,
        "prediction" => FieldClass::Prediction,
        "context_management" => FieldClass::ContextManagement,
        "previous_response_id" | "conversation" | "prompt" | "thread" | "mcp_servers"
        | "cachedContent" | "continuationToken" => FieldClass::RemoteInput,
        "modalities" | "responseModalities" => FieldClass::Modalities,
        "reasoning" => FieldClass::Reasoning,
        "tools" => FieldClass::Tools,
        "web_search_options" => FieldClass::SearchOptions,
        "access_programs" | "billing_policy" | "fallback_credit_token" | "moderation" | "provider"
        | "modelArmorConfig" | "outputConfig" | "audioTranscriptionConfig" | "responseFormat"
        | "translationConfig" => FieldClass::Uncertain,
        "background" | "audio" | "container" | "fallbacks" | "models" | "plugins" | "speechConfig"
        | "imageConfig" | "routingConfig" | "modelSelectionConfig" | "modelConfig" => FieldClass::Unpriced,
        // OpenAI
        "model" | "messages" | "input" | "instructions" | "stream" | "stream_options" | "max_tokens"
        | "max_completion_tokens" | "max_output_tokens" | "max_tool_calls" | "temperature" | "top_p"
        | "frequency_penalty" | "presence_penalty" | "logit_bias" | "logprobs" | "top_logprobs" | "seed"
        | "stop" | "function_call" | "functions" | "tool_choice" | "parallel_tool_calls" | "metadata"
        | "client_metadata" | "prompt_cache_key" | "prompt_cache_options" | "prompt_cache_retention"
        | "reasoning_effort" | "response_format" | "safety_identifier" | "store" | "user" | "verbosity"
        | "image" | "include" | "text" | "truncation"
        // servers that resemble OpenAI
        | "top_k" | "min_p" | "repetition_penalty" | "chat_template_kwargs" | "usage"
        // Anthropic
        | "system" | "thinking" | "stop_sequences" | "cache_control" | "compaction" | "diagnostics"
        | "output_config" | "output_format" | "anthropic_version"
        // Gemini
        | "contents" | "systemInstruction" | "safetySettings" | "toolConfig" | "labels" | "topP" | "topK"
        | "maxOutputTokens" | "stopSequences" | "responseLogprobs" | "presencePenalty" | "frequencyPenalty"
        | "responseMimeType" | "responseSchema" | "responseJsonSchema" | "mediaResolution" | "thinkingConfig"
        | "audioTimestamp" | "enableAffectiveDialog" | "enableEnhancedCivicAnswers"
        // Ollama
        | "options" | "format" | "keep_alive" | "think" => FieldClass::Plain,
        _ => return None,
    })
}

/// Classes a tool by the beginning of its type, which a version may follow. An unknown tool is taken to have a fee.
#[rustfmt::skip]
pub(super) fn of_tool(kind: &str) -> FieldClass {
    const PLAIN: [&str; 11] = [
        "function", "custom", "namespace", "apply_patch", "local_shell", "bash_", "text_editor_", "memory_",
        "computer", "browser_toolset", "tool_search",
    ];
    let is = |names: &[&str]| names.iter().any(|name| kind.starts_with(name));
    if is(&PLAIN) {
        FieldClass::Plain
    } else if is(&["web_search", "googleSearch"]) {
        FieldClass::Search
    } else if is(&["mcp", "web_fetch", "urlContext"]) {
        FieldClass::RemoteInput
    } else {
        FieldClass::Unpriced
    }
}
