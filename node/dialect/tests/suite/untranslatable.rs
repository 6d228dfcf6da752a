//! What a target cannot carry is refused with the field's name, and hints alone are left out.

use aiex_dialect::{Dialect, Error, Quirks};

use Dialect::{Anthropic, Gemini, Ollama, OpenaiChat, OpenaiResponses};

/// A client's body with `field` in it, and the providers that refuse it; all others carry it or need not.
fn check(client: Dialect, field: &str, expected: &[(Dialect, &str)]) {
    let said = match client {
        OpenaiResponses => r#""model":"m","input":[{"role":"user","content":"Hi"}]"#,
        Gemini => r#""contents":[{"parts":[{"text":"Hi"}]}]"#,
        Ollama => r#""model":"m","messages":[{"role":"user","content":"Hi"}]"#,
        _ => r#""model":"m","max_tokens":9,"messages":[{"role":"user","content":"Hi"}]"#,
    };
    // a field of the sample may be given anew
    let name = field.split(':').next().unwrap_or_default();
    let said = if said.contains(name) {
        r#""model":"m","max_tokens":9"#
    } else {
        said
    };
    let body = format!("{{{said},{field}}}");
    let request = match client.parse_request(body.as_bytes()) {
        Ok(request) => request,
        Err(Error::Unsupported { field: named, .. }) => {
            assert_eq!(expected, [(client, named.as_str())], "{client} {field}");
            return;
        }
        Err(other) => panic!("{client} {field}: {other}"),
    };
    let mut refused = Vec::new();
    for provider in Dialect::ALL {
        match provider.write_request(&request, Quirks::default()) {
            Ok(_) => {}
            Err(Error::Unsupported { field, .. }) => refused.push((provider, field)),
            Err(other) => panic!("{client} {field} to {provider}: {other}"),
        }
    }
    let expected: Vec<_> = expected
        .iter()
        .map(|(to, field)| (*to, (*field).to_owned()))
        .collect();
    assert_eq!(refused, expected, "{client} {field}");
}

#[test]
fn fields_of_one_dialect_are_refused_by_all_others() {
    let cases = [
        (OpenaiChat, r#""logit_bias":{"50256":-100}"#, "logit_bias"),
        (OpenaiChat, r#""logprobs":true"#, "logprobs"),
        (
            OpenaiChat,
            r#""web_search_options":{}"#,
            "web_search_options",
        ),
        (
            OpenaiChat,
            r#""tools":[{"type":"custom","custom":{"name":"patch"}}]"#,
            "tools[0]",
        ),
        (Anthropic, r#""container":"c1""#, "container"),
        (Anthropic, r#""inference_geo":"us""#, "inference_geo"),
        (
            Anthropic,
            r#""tools":[{"type":"web_search_20250305","name":"web_search"}]"#,
            "tools[0]",
        ),
        (
            OpenaiResponses,
            r#""previous_response_id":"r1""#,
            "previous_response_id",
        ),
        (OpenaiResponses, r#""store":true"#, "store"),
        (Gemini, r#""cachedContent":"c1""#, "cachedContent"),
        (Gemini, r#""tools":[{"googleSearch":{}}]"#, "tools[0]"),
    ];
    for (home, field, named) in cases {
        let others = Dialect::ALL.into_iter().filter(|dialect| *dialect != home);
        check(
            home,
            field,
            &others.map(|other| (other, named)).collect::<Vec<_>>(),
        );
    }
}

#[test]
fn fields_without_an_equal_are_refused_by_name() {
    check(OpenaiChat, r#""n":2"#, &[(OpenaiChat, "n")]);
    check(
        OpenaiChat,
        r#""stop":["END"]"#,
        &[(OpenaiResponses, "stop")],
    );
    let penalty = "presence_penalty";
    check(
        OpenaiChat,
        r#""presence_penalty":0.5"#,
        &[(OpenaiResponses, penalty), (Anthropic, penalty)],
    );
    let json = r#""response_format":{"type":"json_object"}"#;
    check(OpenaiChat, json, &[(Anthropic, "response_format")]);
    let forced =
        r#""tools":[{"type":"function","function":{"name":"f"}}],"tool_choice":"required""#;
    check(OpenaiChat, forced, &[(Ollama, "tool_choice")]);
    check(Anthropic, r#""top_k":5"#, &[]);
    check(
        Ollama,
        r#""options":{"mirostat":2}"#,
        &[(Ollama, "options.mirostat")],
    );
    check(
        Gemini,
        r#""generationConfig":{"thinkingConfig":{"depth":2}}"#,
        &[(Gemini, "generationConfig.thinkingConfig.depth")],
    );
    check(
        Gemini,
        r#""generationConfig":{"responseMimeType":"text/x.enum"}"#,
        &[(Gemini, "generationConfig.responseMimeType")],
    );
}

#[test]
fn blocks_without_an_equal_are_refused_by_place() {
    let document = r#""messages":[{"role":"user","content":[{"type":"document","source":{"type":"base64","media_type":"application/pdf","data":"JVBE"}}]}]"#;
    check(Anthropic, document, &[(Ollama, "messages[0].content[0]")]);
    let address = r#""messages":[{"role":"user","content":[{"type":"image_url","image_url":{"url":"https://x/y.png"}}]}]"#;
    check(OpenaiChat, address, &[(Ollama, "messages[0].content[0]")]);
    let search = r#""messages":[{"role":"assistant","content":[{"type":"server_tool_use","id":"s","name":"web_search","input":{}}]}]"#;
    let place = "messages[0].content[0]";
    check(
        Anthropic,
        search,
        &[
            (OpenaiChat, place),
            (OpenaiResponses, place),
            (Gemini, place),
            (Ollama, place),
        ],
    );
}

#[test]
fn hints_are_left_out() {
    for field in [
        r#""user":"u""#,
        r#""metadata":{"a":"b"}"#,
        r#""store":false"#,
        r#""seed":7"#,
        r#""n":1"#,
        r#""service_tier":"flex""#,
        r#""prompt_cache_key":"k""#,
        r#""logprobs":false"#,
        r#""parallel_tool_calls":false"#,
        r#""verbosity":"low""#,
        r#""reasoning_effort":"high""#,
    ] {
        check(OpenaiChat, field, &[]);
    }
    check(
        Anthropic,
        r#""thinking":{"type":"enabled","budget_tokens":2048}"#,
        &[],
    );
    check(
        Anthropic,
        r#""context_management":{"edits":[{"type":"clear_thinking_20251015"}]}"#,
        &[],
    );
    check(
        OpenaiResponses,
        r#""include":["reasoning.encrypted_content"],"reasoning":{"effort":"medium","summary":"auto"}"#,
        &[],
    );
}

#[test]
fn what_asks_for_nothing_is_no_reason_to_refuse() {
    for field in [
        r#""logit_bias":{}"#,
        r#""modalities":["text"]"#,
        r#""function_call":"none""#,
        r#""functions":[]"#,
        r#""repetition_penalty":1.0"#,
        r#""top_k":-1"#,
        r#""thinking":{"type":"disabled"}"#,
        r#""response_format":{}"#,
        r#""top_logprobs":0"#,
        r#""stop":"""#,
        r#""max_completion_tokens":-1"#,
        r#""tool_choice":"auto""#,
    ] {
        check(OpenaiChat, field, &[]);
    }
    for label in [
        r#""name":"Ana""#,
        r#""provider_specific_fields":{"x":1}"#,
        r#""metadata":{"x":"y"}"#,
        r#""id":"msg_1""#,
        r#""audio":null"#,
    ] {
        let message = format!(r#""messages":[{{"role":"user","content":"Hi",{label}}}]"#);
        check(OpenaiChat, &message, &[]);
    }
    check(OpenaiResponses, r#""truncation":"disabled""#, &[]);
    check(Anthropic, r#""top_k":0,"stop_sequences":[""]"#, &[]);
    let unspecified = r#""generationConfig":{"candidateCount":1,"responseModalities":["TEXT"],"mediaResolution":"MEDIA_RESOLUTION_UNSPECIFIED"}"#;
    check(Gemini, unspecified, &[]);
    check(
        Ollama,
        r#""options":{"repeat_penalty":1.1,"mirostat":0},"truncate":true"#,
        &[],
    );
}

#[test]
fn mistakes_of_a_client_are_named() {
    let cases = [
        (OpenaiChat, r#"{"messages":[]}"#, "model: missing"),
        (
            OpenaiChat,
            r#"{"model":"m","messages":[{"role":"user","content":"a"},{"role":"king","content":""}]}"#,
            "messages[1].role: neither system, developer, user, assistant nor tool",
        ),
        (
            OpenaiChat,
            r#"{"model":"m","messages":[{"role":"assistant","tool_calls":[{"function":{"name":"f"}}]}]}"#,
            "messages[0].tool_calls[0].id: missing",
        ),
        (
            Anthropic,
            r#"{"model":"m","messages":[{"role":"user","content":[{"type":"image"}]}]}"#,
            "messages[0].content[0].source: missing",
        ),
        (
            Anthropic,
            r#"{"model":"m","messages":[{"role":"user","content":[{"type":"tool_result","tool_use_id":"a","content":[{"type":"text"}]}]}]}"#,
            "messages[0].content[0].content[0].text: missing",
        ),
        (
            OpenaiResponses,
            r#"{"model":"m","input":[{"type":"function_call_output","output":""}]}"#,
            "input[0].call_id: missing",
        ),
        (
            Ollama,
            r#"{"model":"m","messages":[{"role":"tool","content":"x"}]}"#,
            "messages[0].tool_name: the tool result matches no earlier tool call",
        ),
        (
            Gemini,
            r#"{"contents":[{"parts":[{"functionResponse":{"name":"f"}}]}]}"#,
            "contents[0].parts[0].functionResponse: the tool result matches no earlier tool call",
        ),
        (Gemini, "nonsense", "body: not a JSON object"),
    ];
    for (client, body, expected) in cases {
        let error = client.parse_request(body.as_bytes()).unwrap_err();
        assert_eq!(error.to_string(), expected, "{body}");
    }
}
