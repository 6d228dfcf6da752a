//! A client's responses body as a request.

use super::namespace::joined;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::{Block, Message, Role, Source, read_content};
use crate::openai_chat::{choice_word, read_schema, set_effort};
use crate::raw_json::{Fields, Json, each_element};
use crate::request::{Extra, Function, OutputFormat, Request, Tool, ToolChoice};
use crate::signature::Signature;

const SELF: Dialect = Dialect::OpenaiResponses;

pub(super) fn read(body: &[u8]) -> Result<Request, Error> {
    let mut fields = Fields::from_body(body)?;
    let mut request = Request {
        model: fields.need("model")?,
        output_tokens_max: fields.count("max_output_tokens")?,
        temperature: fields.number("temperature")?,
        top_p: fields.number("top_p")?,
        parallel_tools: fields.flag("parallel_tool_calls")?,
        stream: fields.flag("stream")?.unwrap_or_default(),
        stream_usage: true,
        ..Request::default()
    };
    if let Some(text) = fields.text("instructions")?.filter(|text| !text.is_empty()) {
        request.system_apart = true;
        request.messages.push(Message::text(Role::System, text));
    }
    match fields.take("input") {
        Some(text) if text.starts_with('"') => {
            let text: String =
                serde_json::from_str(text).map_err(|_| Error::invalid("input", "not a string"))?;
            request.messages.push(Message::text(Role::User, text));
        }
        Some(list) => {
            each_element(list, "input", |text| {
                request.messages.push(item(text)?);
                Ok(())
            })?;
        }
        None => return Err(Error::invalid("input", "missing")),
    }
    fields.each("tools", |text| read_tools(text, &mut request.tools))?;
    request.tool_choice = match fields.take("tool_choice") {
        Some(choice) => {
            Some(tool_choice(choice).map_err(|error| error.within("tool_choice", None))?)
        }
        None => None,
    };
    fields.inside("reasoning", |fields| read_reasoning(fields, &mut request))?;
    fields.inside("text", |mut text| {
        text.inside("format", |format| {
            request.output_format = text_format(format)?;
            Ok(())
        })
    })?;
    request.extra = Extra::rest(fields, SELF)?;
    Ok(request)
}

/// Each item is a message of its own; neighbours are joined where a dialect wants turns.
fn item(text: &str) -> Result<Message, Error> {
    let mut fields = Fields::read(text, "")?;
    let kind = fields.text("type")?.unwrap_or_else(|| "message".to_owned());
    let (role, block) = match kind.as_str() {
        "message" => return message(fields),
        "reasoning" => (Role::Assistant, reasoning(text, fields)?),
        "function_call" => {
            let call = Block::ToolUse {
                id: fields.need("call_id")?,
                name: joined(fields.text("namespace")?.as_deref(), fields.need("name")?),
                arguments: fields.need("arguments")?,
            };
            (Role::Assistant, call)
        }
        "function_call_output" => {
            let output = fields
                .take("output")
                .ok_or_else(|| Error::invalid("output", "missing"))?;
            let result = Block::ToolResult {
                id: fields.need("call_id")?,
                content: content(output).map_err(|error| error.within("output", None))?,
                is_error: false,
            };
            (Role::User, result)
        }
        "item_reference" => {
            let hint = "send the item itself, not its id: Aiex does not store response items";
            return Err(Error::unsupported("id", SELF, hint));
        }
        _ => {
            let role = match kind.ends_with("_output") {
                true => Role::User,
                false => Role::Assistant,
            };
            let value = Json::parse(text)?;
            (
                role,
                Block::Other {
                    dialect: SELF,
                    value,
                },
            )
        }
    };
    Ok(Message {
        role,
        content: vec![block],
    })
}

fn message(mut fields: Fields<'_>) -> Result<Message, Error> {
    let role = match fields.need("role")?.as_str() {
        "system" | "developer" => Role::System,
        "user" => Role::User,
        "assistant" => Role::Assistant,
        _ => {
            let problem = "neither system, developer, user nor assistant";
            return Err(Error::invalid("role", problem));
        }
    };
    let said = fields
        .take("content")
        .ok_or_else(|| Error::invalid("content", "missing"))?;
    let content = content(said).map_err(|error| error.within("content", None))?;
    Ok(Message { role, content })
}

/// One text, or parts.
fn content(text: &str) -> Result<Vec<Block>, Error> {
    read_content(text, |text, blocks| {
        blocks.push(part(text)?);
        Ok(())
    })
}

fn part(text: &str) -> Result<Block, Error> {
    let mut fields = Fields::read(text, "")?;
    let kind = fields.need("type")?;
    Ok(match kind.as_str() {
        "input_text" | "output_text" | "text" => Block::Text {
            text: fields.need("text")?,
        },
        "refusal" => Block::Refusal {
            text: fields.need("refusal")?,
        },
        "input_image" => Block::Image {
            source: source(&mut fields, "image_url")?,
            detail: fields.text("detail")?,
        },
        "input_file" => {
            let address = match fields.text("file_url")? {
                Some(url) => Source::Url { url },
                None => source(&mut fields, "file_data")?,
            };
            Block::Document {
                source: address,
                name: fields.text("filename")?,
            }
        }
        _ => Block::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        },
    })
}

fn source(fields: &mut Fields<'_>, name: &str) -> Result<Source, Error> {
    match (fields.text(name)?, fields.text("file_id")?) {
        (Some(url), _) => Ok(Source::from_url(url)),
        (None, Some(id)) => Ok(Source::File { dialect: SELF, id }),
        (None, None) => Err(Error::invalid(name, "missing")),
    }
}

/// Reasoning sealed by a provider of this dialect is kept as the whole item: it must go back unchanged.
fn reasoning(text: &str, mut fields: Fields<'_>) -> Result<Block, Error> {
    let said = super::items::reasoning_text(&mut fields)?;
    let sealed = fields.text("encrypted_content")?;
    if let Some(data) = sealed.as_deref().and_then(Signature::from_redacted) {
        return Ok(Block::RedactedThinking { data });
    }
    let signature = sealed.map(|sealed| {
        let signature = Signature::from_client(SELF, &sealed);
        match signature.dialect {
            SELF => Signature::new(SELF, text),
            _ => signature,
        }
    });
    Ok(match signature {
        // Claude's thinking without text is no redacted thinking
        Some(data) if said.is_empty() && data.dialect != Dialect::Anthropic => {
            Block::RedactedThinking { data }
        }
        signature => Block::Thinking {
            text: said,
            signature,
        },
    })
}

/// Reads a tool, or those of a namespace.
fn read_tools(text: &str, tools: &mut Vec<Tool>) -> Result<(), Error> {
    let mut fields = Fields::read(text, "")?;
    if fields.text("type")?.as_deref() != Some("namespace") {
        tools.push(tool(text, None)?);
        return Ok(());
    }
    let namespace = fields.need("name")?;
    fields.each("tools", |text| {
        tools.push(tool(text, Some(&namespace))?);
        Ok(())
    })
}

fn tool(text: &str, namespace: Option<&str>) -> Result<Tool, Error> {
    let mut fields = Fields::read(text, "")?;
    if fields.need("type")? != "function" {
        return Ok(Tool::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        });
    }
    let mut function = Function::read(fields, SELF)?;
    function.name = joined(namespace, function.name);
    Ok(Tool::Function(function))
}

fn tool_choice(text: &str) -> Result<ToolChoice, Error> {
    if let Some(choice) = choice_word(text) {
        return choice;
    }
    let mut fields = Fields::read(text, "")?;
    match fields.need("type")?.as_str() {
        "function" => Ok(ToolChoice::Named(fields.need("name")?)),
        _ => Err(Error::peculiar("type", SELF)),
    }
}

fn read_reasoning(mut reasoning: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    if let Some(effort) = reasoning.text("effort")? {
        set_effort(&effort, request).ok_or_else(|| Error::invalid("effort", "unknown"))?;
    }
    let summary = reasoning.text("summary")?;
    request.thinking_shown = summary
        .or(reasoning.text("generate_summary")?)
        .map(|_| true);
    reasoning.take("context"); // every provider sees the reasoning that is sent to it
    reasoning.finish(SELF)
}

fn text_format(mut format: Fields<'_>) -> Result<Option<OutputFormat>, Error> {
    match format.need("type")?.as_str() {
        "json_schema" => read_schema(format).map(Some),
        "json_object" => Ok(Some(OutputFormat::JsonObject)),
        "text" => Ok(None),
        _ => Err(Error::peculiar("type", SELF)),
    }
}
