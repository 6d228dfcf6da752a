//! A client's generateContent body as a request.

use super::to_json_schema::to_json_schema;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::{Block, Message, Role, Source};
use crate::pair_tool_results::OpenCalls;
use crate::raw_json::{Fields, Json};
use crate::request::{Effort, Extra, Function, OutputFormat, Request, Thinking, Tool, ToolChoice};
use crate::signature::Signature;

const SELF: Dialect = Dialect::Gemini;

pub(super) fn read(body: &[u8]) -> Result<Request, Error> {
    let mut fields = Fields::from_body(body)?.camel();
    let mut request = Request {
        stream_usage: true,
        ..Request::default()
    };
    fields.inside("systemInstruction", |system| {
        request.system_apart = true;
        request.messages.push(Message {
            role: Role::System,
            content: parts(system, &mut OpenCalls::default())?,
        });
        Ok(())
    })?;
    let mut calls = OpenCalls::default();
    fields.each("contents", |text| {
        request.messages.push(message(text, &mut calls)?);
        Ok(())
    })?;
    fields.each("tools", |text| tools(text, &mut request.tools))?;
    fields.inside("toolConfig", |config| {
        tool_config(config.camel(), &mut request)
    })?;
    fields.inside("generationConfig", |config| {
        generation(config.camel(), &mut request)
    })?;
    request.extra = Extra::rest(fields, SELF)?;
    Ok(request)
}

fn message(text: &str, calls: &mut OpenCalls) -> Result<Message, Error> {
    let mut fields = Fields::read(text, "")?;
    let role = match fields.text("role")?.as_deref() {
        None | Some("user" | "function") => Role::User,
        Some("model") => Role::Assistant,
        Some(_) => return Err(Error::invalid("role", "must be user or model")),
    };
    let content = parts(fields, calls)?;
    Ok(Message { role, content })
}

fn parts(mut fields: Fields<'_>, calls: &mut OpenCalls) -> Result<Vec<Block>, Error> {
    let mut blocks = Vec::new();
    fields.each("parts", |text| part(text, calls, &mut blocks))?;
    Ok(blocks)
}

fn part(text: &str, calls: &mut OpenCalls, blocks: &mut Vec<Block>) -> Result<(), Error> {
    let mut fields = Fields::read(text, "")?.camel();
    let signature = fields.text("thoughtSignature")?;
    let signed = signature.map(|signature| Block::RedactedThinking {
        data: Signature::from_client(SELF, &signature),
    });
    let thought = fields.flag("thought")?.unwrap_or_default();
    if let Some(text) = fields.text("text")? {
        match thought {
            true => blocks.push(Block::Thinking {
                text,
                signature: None,
            }),
            false if text.is_empty() => {}
            false => blocks.push(Block::Text { text }),
        }
        blocks.extend(signed);
        return fields.finish(SELF);
    }
    let before = blocks.len();
    blocks.extend(signed);
    if let Some(call) = fields.object("functionCall")? {
        let mut call = call.camel();
        let name = call.need("name")?;
        blocks.push(Block::ToolUse {
            id: calls.begin(call.text("id")?, &name),
            arguments: call.take("args").unwrap_or("{}").to_owned(),
            name,
        });
    } else if let Some(result) = fields.object("functionResponse")? {
        blocks.push(tool_result(result.camel(), calls)?);
    } else if let Some(source) = source(&mut fields)? {
        blocks.push(source);
    } else {
        blocks.truncate(before); // kept whole, its signature inside
        blocks.push(Block::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        });
        return Ok(());
    }
    fields.finish(SELF)
}

/// `{"output": "…"}` and `{"error": "…"}` are the text itself; any other object is a text of JSON.
fn tool_result(mut result: Fields<'_>, calls: &mut OpenCalls) -> Result<Block, Error> {
    let name = result.need("name")?;
    let id = calls
        .answer(result.text("id")?, Some(&name))
        .ok_or_else(|| {
            Error::invalid(
                "functionResponse",
                "the tool result matches no earlier tool call",
            )
        })?;
    let response = result.take("response").unwrap_or("{}");
    let mut fields = Fields::read(response, "response")?;
    let plain = |raw: Option<&str>| raw.and_then(|raw| serde_json::from_str::<String>(raw).ok());
    let (output, error) = (plain(fields.take("output")), plain(fields.take("error")));
    let alone = fields.rest().next().is_none();
    let (text, is_error) = match (output, error) {
        (Some(output), None) if alone => (output, false),
        (None, Some(error)) if alone => (error, true),
        _ => (response.to_owned(), false),
    };
    let mut content = vec![Block::Text { text }];
    for part in result.list("parts")? {
        let part = source(&mut Fields::read(part, "parts")?.camel())?;
        content.push(part.ok_or_else(|| Error::peculiar("functionResponse.parts", SELF))?);
    }
    Ok(Block::ToolResult {
        id,
        content,
        is_error,
    })
}

fn source(fields: &mut Fields<'_>) -> Result<Option<Block>, Error> {
    let (source, media_type) = if let Some(data) = fields.object("inlineData")? {
        let mut data = data.camel();
        let media_type = data.need("mimeType")?;
        let source = Source::inline(&media_type, data.need("data")?);
        (source, media_type)
    } else if let Some(file) = fields.object("fileData")? {
        let mut file = file.camel();
        let source = Source::Url {
            url: file.need("fileUri")?,
        };
        (source, file.text("mimeType")?.unwrap_or_default())
    } else {
        return Ok(None);
    };
    Ok(Some(match media_type.starts_with("image/") {
        true => Block::Image {
            source,
            detail: None,
        },
        false => Block::Document { source, name: None },
    }))
}

fn tools(text: &str, tools: &mut Vec<Tool>) -> Result<(), Error> {
    let mut fields = Fields::read(text, "")?.camel();
    for declaration in fields.list("functionDeclarations")? {
        let mut function = Fields::read(declaration, "functionDeclarations")?.camel();
        let schema = match function.json("parametersJsonSchema")? {
            Some(schema) => Some(schema),
            None => {
                let older = function.json("parameters")?;
                older.as_ref().map(to_json_schema).transpose()?
            }
        };
        // what a function gives back is told by its results
        for described in ["response", "responseJsonSchema"] {
            function.take(described);
        }
        tools.push(Tool::Function(Function {
            name: function.need("name")?,
            description: function.text("description")?,
            schema,
            strict: None,
        }));
        function.finish(SELF)?;
    }
    for (name, value) in fields.rest() {
        let name = serde_json::Value::from(&*name);
        let value = Json::parse(&format!("{{{name}:{value}}}"))?;
        tools.push(Tool::Other {
            dialect: SELF,
            value,
        });
    }
    Ok(())
}

fn tool_config(mut config: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    let Some(calling) = config.object("functionCallingConfig")? else {
        return Ok(());
    };
    let mut calling = calling.camel();
    let mode = calling.text("mode")?.unwrap_or_default();
    let mut names: Vec<String> = calling
        .value("allowedFunctionNames", "not a list of strings")?
        .unwrap_or_default();
    request.tool_choice = match (mode.as_str(), names.len()) {
        ("NONE", _) => Some(ToolChoice::None),
        ("ANY", 0) => Some(ToolChoice::Any),
        ("ANY", 1) => names.pop().map(ToolChoice::Named),
        ("AUTO" | "VALIDATED", 0) => Some(ToolChoice::Auto),
        ("" | "MODE_UNSPECIFIED", 0) => None,
        _ => return Err(Error::peculiar("allowedFunctionNames", SELF)),
    };
    Ok(())
}

fn generation(mut config: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    request.temperature = config.number("temperature")?;
    request.top_p = config.number("topP")?;
    // a number with a point here; the cast saturates
    request.top_k = config.number("topK")?.map(|count| count as u64);
    request.output_tokens_max = config.count("maxOutputTokens")?;
    request.seed = config.value("seed", "not a whole number")?;
    request.presence_penalty = config.number("presencePenalty")?;
    request.frequency_penalty = config.number("frequencyPenalty")?;
    request.stop_sequences = config
        .value("stopSequences", "not a list of strings")?
        .unwrap_or_default();
    if config
        .count("candidateCount")?
        .is_some_and(|count| count > 1)
    {
        let hint = "request only one completion per call";
        return Err(Error::unsupported("candidateCount", SELF, hint));
    }
    let schema = match config.json("responseJsonSchema")? {
        Some(schema) => Some(schema),
        None => {
            let older = config.json("responseSchema")?;
            older.as_ref().map(to_json_schema).transpose()?
        }
    };
    let json = match config.text("responseMimeType")?.as_deref() {
        Some("application/json") => true,
        Some("text/plain" | "") | None => false,
        Some(_) => return Err(Error::peculiar("responseMimeType", SELF)),
    };
    request.output_format = match schema {
        Some(schema) => Some(OutputFormat::JsonSchema {
            name: None,
            description: None,
            schema,
            strict: None,
        }),
        None => json.then_some(OutputFormat::JsonObject),
    };
    if let Some(thinking) = config.object("thinkingConfig")? {
        read_thinking(thinking.camel(), request)
            .map_err(|error| error.within("thinkingConfig", None))?;
    }
    config.finish(SELF)
}

fn read_thinking(mut thinking: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    request.thinking_shown = thinking.flag("includeThoughts")?;
    if let Some(level) = thinking.text("thinkingLevel")? {
        request.effort = Effort::from_name(&level);
        request.thinking = Some(Thinking::Auto);
    }
    match thinking.value::<i64>("thinkingBudget", "not a whole number")? {
        Some(0) => request.thinking = Some(Thinking::Off),
        Some(budget) => {
            let tokens = u64::try_from(budget);
            request.thinking = Some(tokens.map_or(Thinking::Auto, Thinking::Tokens));
        }
        None => {}
    }
    thinking.finish(SELF)
}
