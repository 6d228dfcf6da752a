//! What the real server checks in a request, and what it means here.

use super::fields::{self, check, check_schema, field};
use super::thought_signature;
use crate::names;
use crate::refusal::Refusal;
use crate::request_summary::{Asked, Speaker, Thoughts, Turn};
use http::Uri;
use serde_json::Value;

/// What clients send that have no signature of ours, as Google documents it.
const SIGNATURE_SKIPPED: &str = "skip_thought_signature_validator";
const PAIRS: &str = "Please ensure that the number of function response parts is equal to the number of function call parts of the function call turn.";
const RESPONSE_PLACE: &str =
    "Please ensure that function response turn comes immediately after a function call turn.";

/// Reads a request; the path names the model and the method.
pub(crate) fn read(body: &Value, uri: &Uri) -> Result<Asked, Refusal> {
    let call = uri.path().rsplit('/').next().unwrap_or_default();
    let (model, method) = call.rsplit_once(':').unwrap_or((call, ""));
    let stream = match method {
        "generateContent" => false,
        "streamGenerateContent" => true,
        _ => return Err(Refusal::new(404, "Requested entity was not found.")),
    };
    check(body, fields::REQUEST, "")?;
    let contents = body["contents"].as_array().filter(|it| !it.is_empty());
    let contents = contents.ok_or_else(|| {
        Refusal::new(
            400,
            "* GenerateContentRequest.contents: contents is not specified",
        )
    })?;
    check_tools(body)?;
    let config = field(body, "generationConfig");
    check_config(config)?;
    let mut asked = Asked {
        model: model.to_owned(),
        stream,
        include_usage: true,
        system: said(field(body, "systemInstruction")),
        tools: body.get("tools").map(Value::to_string).unwrap_or_default(),
        output_tokens_max: field(config, "maxOutputTokens").as_u64(),
        thoughts: thoughts(field(config, "thinkingConfig")),
        json_array: stream
            && !uri
                .query()
                .unwrap_or_default()
                .split('&')
                .any(|it| it == "alt=sse"),
        ..Asked::default()
    };
    let mut calls = Vec::new();
    // signatures are demanded since the user last said something
    let is_question = |content: &Value| parts(content).iter().any(|part| part["text"].is_string());
    let current = contents
        .iter()
        .rposition(|it| it["role"] != "model" && is_question(it));
    for (index, content) in contents.iter().enumerate() {
        let signed =
            current.is_some_and(|current| index > current) && !model.starts_with("gemini-2");
        calls = read_content(content, index, &calls, signed, &mut asked)?;
    }
    if !calls.is_empty() {
        return Err(Refusal::new(400, PAIRS));
    }
    // Vertex, from 3.6 on (deepnoodle-ai/dive#287)
    let has_result = |content: &Value| {
        parts(content)
            .iter()
            .any(|it| field(it, "functionResponse").is_object())
    };
    if model.starts_with("gemini-3.8")
        && contents
            .last()
            .is_some_and(|it| is_question(it) && has_result(it))
    {
        return Err(Refusal::new(
            400,
            "Requests ending with a model turn are not supported.",
        ));
    }
    Ok(asked)
}

fn thoughts(config: &Value) -> Thoughts {
    if field(config, "thinkingBudget") == 0 {
        return Thoughts::Off;
    }
    match field(config, "includeThoughts") {
        Value::Bool(true) => Thoughts::Shown,
        _ => Thoughts::Hidden,
    }
}

fn check_config(config: &Value) -> Result<(), Refusal> {
    let (open, own) = (
        field(config, "responseJsonSchema"),
        field(config, "responseSchema"),
    );
    let json = field(config, "responseMimeType") == "application/json";
    if !(json || open.is_null() && own.is_null()) {
        let message = "* GenerateContentRequest.generation_config.response_schema: only allowed when response_mime_type is 'application/json'";
        return Err(Refusal::new(400, message));
    }
    check_schema(own, "generation_config.response_schema")
}

fn check_tools(body: &Value) -> Result<(), Refusal> {
    for (index, tool) in body["tools"].as_array().into_iter().flatten().enumerate() {
        let declarations = field(tool, "functionDeclarations")
            .as_array()
            .into_iter()
            .flatten();
        for (place, declaration) in declarations.enumerate() {
            let at = format!("tools[{index}].function_declarations[{place}]");
            check(declaration, fields::DECLARATION, &at)?;
            if declaration["name"].as_str().is_none_or(str::is_empty) {
                return Err(Refusal::new(
                    400,
                    format!("* GenerateContentRequest.{at}.name: [FIELD_INVALID]"),
                ));
            }
            names::check_gemini(declaration, &at)?;
            check_schema(&declaration["parameters"], &format!("{at}.parameters"))?;
        }
    }
    Ok(())
}

fn parts(content: &Value) -> &[Value] {
    content["parts"].as_array().map_or(&[], Vec::as_slice)
}

fn said(content: &Value) -> String {
    let texts = parts(content)
        .iter()
        .filter_map(|part| part["text"].as_str());
    texts.collect()
}

/// Reads one content; gives the names of the calls that the next must answer.
fn read_content(
    content: &Value,
    index: usize,
    calls: &[String],
    signed: bool,
    asked: &mut Asked,
) -> Result<Vec<String>, Refusal> {
    let at = format!("contents[{index}]");
    check(content, fields::CONTENT, &at)?;
    let by_model = match content["role"].as_str() {
        None | Some("user" | "function") => false,
        Some("model") => true,
        Some(_) => return Err(Refusal::new(400, "Please use a valid role: user, model.")),
    };
    if parts(content).is_empty() {
        let message =
            format!("* GenerateContentRequest.{at}.parts: contents.parts must not be empty.");
        return Err(Refusal::new(400, message));
    }
    let (mut text, mut made, mut answered) = (String::new(), Vec::new(), 0);
    for (place, part) in parts(content).iter().enumerate() {
        let at = format!("{at}.parts[{place}]");
        check(part, fields::PART, &at)?;
        let (call, response) = (field(part, "functionCall"), field(part, "functionResponse"));
        if call.is_object() {
            check(call, fields::CALL, &format!("{at}.function_call"))?;
            let name = name_of(call, &format!("{at}.function_call"))?;
            check_signature(part, name, signed && made.is_empty())?;
            made.push(name.to_owned());
            text.push_str(&format!("{name}{}", call["args"]));
        } else if response.is_object() {
            check(
                response,
                fields::RESPONSE,
                &format!("{at}.function_response"),
            )?;
            name_of(response, &format!("{at}.function_response"))?;
            if !response["response"].is_object() {
                let message = format!(
                    "Invalid value at '{at}.function_response.response' (type.googleapis.com/google.protobuf.Struct)"
                );
                return Err(Refusal::new(400, message));
            }
            answered += 1;
            text.push_str(&response["response"].to_string());
        } else if let Some(said) = part["text"].as_str() {
            text.push_str(said);
        } else if part
            .as_object()
            .is_none_or(|part| part.len() == usize::from(part.contains_key("thought")))
        {
            let message = format!(
                "* GenerateContentRequest.{at}.data: required oneof field 'data' must have one initialized field"
            );
            return Err(Refusal::new(400, message));
        }
    }
    if answered > 0 && calls.is_empty() {
        return Err(Refusal::new(400, RESPONSE_PLACE));
    }
    if answered != calls.len() {
        return Err(Refusal::new(400, PAIRS));
    }
    let speaker = match (by_model, answered) {
        (true, _) => Speaker::Assistant,
        (false, 0) => Speaker::User,
        (false, _) => Speaker::Tool,
    };
    asked.turns.push(Turn { speaker, text });
    Ok(made)
}

fn name_of<'a>(value: &'a Value, at: &str) -> Result<&'a str, Refusal> {
    let name = value["name"].as_str().filter(|name| !name.is_empty());
    name.ok_or_else(|| {
        Refusal::new(
            400,
            format!("* GenerateContentRequest.{at}.name: Name cannot be empty."),
        )
    })
}

/// The signature of a call, in either alphabet of base64.
fn check_signature(part: &Value, name: &str, demanded: bool) -> Result<(), Refusal> {
    match field(part, "thoughtSignature").as_str() {
        None if demanded => Err(Refusal::new(
            400,
            format!(
                "Function call is missing a thought_signature in functionCall parts. This is required for tools to work correctly. Additional data, function call `{name}`."
            ),
        )),
        None => Ok(()),
        Some(SIGNATURE_SKIPPED) => Ok(()),
        Some(given) if given.replace('-', "+").replace('_', "/") == thought_signature(name) => {
            Ok(())
        }
        Some(_) => Err(Refusal::new(400, "Corrupted thought signature.")),
    }
}
