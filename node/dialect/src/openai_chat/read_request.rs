//! A client's chat-completions body as a request.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::{Block, Message, Role, Source, cache_point, read_content};
use crate::raw_json::{Fields, Json};
use crate::request::{Effort, Extra, Function, OutputFormat, Request, Thinking, Tool, ToolChoice};

const SELF: Dialect = Dialect::OpenaiChat;

pub(super) fn read(body: &[u8]) -> Result<Request, Error> {
    let mut fields = Fields::from_body(body)?;
    let legacy_max = fields.count("max_tokens")?;
    let mut request = Request {
        model: fields.need("model")?,
        output_tokens_max: fields.count("max_completion_tokens")?.or(legacy_max),
        temperature: fields.number("temperature")?,
        top_p: fields.number("top_p")?,
        presence_penalty: fields.number("presence_penalty")?,
        frequency_penalty: fields.number("frequency_penalty")?,
        seed: fields.value("seed", "not a whole number")?,
        parallel_tools: fields.flag("parallel_tool_calls")?,
        stream: fields.flag("stream")?.unwrap_or_default(),
        ..Request::default()
    };
    if let Some(mut options) = fields.object("stream_options")? {
        request.stream_usage = options.flag("include_usage")?.unwrap_or_default();
    }
    if fields.count("n")?.is_some_and(|count| count > 1) {
        return Err(Error::unsupported(
            "n",
            SELF,
            "request only one completion per call",
        ));
    }
    fields.each("messages", |text| {
        request.messages.push(message(text)?);
        Ok(())
    })?;
    fields.each("tools", |text| {
        request.tools.push(tool(text)?);
        Ok(())
    })?;
    request.tool_choice = match fields.take("tool_choice") {
        Some(choice) => {
            Some(tool_choice(choice).map_err(|error| error.within("tool_choice", None))?)
        }
        None => None,
    };
    request.stop_sequences = match fields.take("stop") {
        Some(one) if one.starts_with('"') => serde_json::from_str(one).map(|one| vec![one]),
        Some(many) => serde_json::from_str(many),
        None => Ok(Vec::new()),
    }
    .map_err(|_| Error::invalid("stop", "must be a string or a list of strings"))?;
    if let Some(effort) = fields.text("reasoning_effort")? {
        set_effort(&effort, &mut request)
            .ok_or_else(|| Error::invalid("reasoning_effort", "unknown"))?;
    }
    let format = fields.object("response_format")?;
    if let Some(format) = format.filter(|format| !format.is_empty()) {
        request.output_format =
            response_format(format).map_err(|error| error.within("response_format", None))?;
    }
    request.extra = Extra::rest(fields, SELF)?;
    Ok(request)
}

/// In the OpenAI dialects an effort also asks for thinking.
pub(crate) fn set_effort(name: &str, request: &mut Request) -> Option<()> {
    let effort = Effort::from_name(name)?;
    request.effort = Some(effort);
    request.thinking = Some(match effort {
        Effort::None => Thinking::Off,
        _ => Thinking::Auto,
    });
    Some(())
}

fn message(text: &str) -> Result<Message, Error> {
    let mut fields = Fields::read(text, "")?;
    let role = fields.need("role")?;
    let cache = cache_point(&mut fields)?;
    let mut said = match fields.take("content") {
        Some(text) => content(text).map_err(|error| error.within("content", None))?,
        None => Vec::new(),
    };
    let mut message = match role.as_str() {
        "system" | "developer" => Message {
            role: Role::System,
            content: said,
        },
        "user" => Message {
            role: Role::User,
            content: said,
        },
        "tool" => {
            fields.take("name"); // the call says it too
            let result = Block::ToolResult {
                id: fields.need("tool_call_id")?,
                content: said,
                is_error: false,
            };
            Message {
                role: Role::User,
                content: vec![result],
            }
        }
        "assistant" => {
            let reasoning = fields.text("reasoning_content")?;
            let mut content: Vec<Block> = reasoning
                .filter(|text| !text.is_empty())
                .map(|text| Block::Thinking {
                    text,
                    signature: None,
                })
                .into_iter()
                .collect();
            content.append(&mut said);
            let refusal = fields.text("refusal")?;
            content.extend(refusal.map(|text| Block::Refusal { text }));
            fields.each("tool_calls", |call| {
                content.push(tool_call(call)?);
                Ok(())
            })?;
            Message {
                role: Role::Assistant,
                content,
            }
        }
        _ => {
            let problem = "neither system, developer, user, assistant nor tool";
            return Err(Error::invalid("role", problem));
        }
    };
    let cache = cache.map(|ttl| Block::CachePoint { ttl });
    message.content.extend(cache);
    // what a reply carries beside its content, and clients send back
    for echoed in [
        "annotations",
        "reasoning",
        "reasoning_details",
        "thinking_blocks",
    ] {
        fields.take(echoed);
    }
    fields.finish(SELF)?;
    Ok(message)
}

/// One text, or parts.
fn content(text: &str) -> Result<Vec<Block>, Error> {
    read_content(text, |text, blocks| {
        let mut fields = Fields::read(text, "")?;
        let cache = cache_point(&mut fields)?;
        blocks.push(part(text, fields)?);
        blocks.extend(cache.map(|ttl| Block::CachePoint { ttl }));
        Ok(())
    })
}

fn part(text: &str, mut fields: Fields<'_>) -> Result<Block, Error> {
    let kind = fields.need("type")?;
    let mut inner = |name: &str| {
        let inner = fields.object(name)?;
        inner.ok_or_else(|| Error::invalid(name, "missing"))
    };
    Ok(match kind.as_str() {
        "text" => Block::Text {
            text: fields.need("text")?,
        },
        "refusal" => Block::Refusal {
            text: fields.need("refusal")?,
        },
        "image_url" => {
            let mut image = inner("image_url")?;
            Block::Image {
                source: Source::from_url(image.need("url")?),
                detail: image.text("detail")?,
            }
        }
        "file" => {
            let mut file = inner("file")?;
            let source = match (file.text("file_data")?, file.text("file_id")?) {
                (Some(data), _) => Source::from_url(data),
                (None, Some(id)) => Source::File { dialect: SELF, id },
                (None, None) => return Err(Error::invalid("file.file_data", "missing")),
            };
            Block::Document {
                source,
                name: file.text("filename")?,
            }
        }
        _ => Block::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        },
    })
}

fn tool_call(text: &str) -> Result<Block, Error> {
    let mut fields = Fields::read(text, "")?;
    let Some(mut function) = fields.object("function")? else {
        return Ok(Block::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        });
    };
    Ok(Block::ToolUse {
        id: fields.need("id")?,
        name: function.need("name")?,
        arguments: function.text("arguments")?.unwrap_or_default(),
    })
}

fn tool(text: &str) -> Result<Tool, Error> {
    let mut fields = Fields::read(text, "")?;
    let Some(function) = fields.object("function")? else {
        return Ok(Tool::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        });
    };
    Function::read(function, SELF).map(Tool::Function)
}

/// A word, or an object that names a tool.
fn tool_choice(text: &str) -> Result<ToolChoice, Error> {
    if let Some(choice) = choice_word(text) {
        return choice;
    }
    let mut fields = Fields::read(text, "")?;
    match fields.object("function")? {
        Some(mut function) => Ok(ToolChoice::Named(function.need("name")?)),
        None => Err(Error::peculiar("type", SELF)),
    }
}

/// Reads the words both OpenAI dialects use; none for an object.
pub(crate) fn choice_word(text: &str) -> Option<Result<ToolChoice, Error>> {
    text.starts_with('"').then(|| match text {
        "\"auto\"" => Ok(ToolChoice::Auto),
        "\"none\"" => Ok(ToolChoice::None),
        "\"required\"" => Ok(ToolChoice::Any),
        _ => Err(Error::invalid("", "must be auto, none or required")),
    })
}

fn response_format(mut format: Fields<'_>) -> Result<Option<OutputFormat>, Error> {
    let kind = format.need("type")?;
    match (kind.as_str(), format.object("json_schema")?) {
        ("json_schema", Some(schema)) => read_schema(schema).map(Some),
        ("json_schema", None) => Err(Error::invalid("json_schema", "missing")),
        ("json_object", _) => Ok(Some(OutputFormat::JsonObject)),
        ("text", _) => Ok(None),
        _ => Err(Error::peculiar("type", SELF)),
    }
}

/// Reads the schema of an answer, which both OpenAI dialects write alike.
pub(crate) fn read_schema(mut fields: Fields<'_>) -> Result<OutputFormat, Error> {
    Ok(OutputFormat::JsonSchema {
        name: fields.text("name")?,
        description: fields.text("description")?,
        schema: fields
            .json("schema")?
            .ok_or_else(|| Error::invalid("schema", "missing"))?,
        strict: fields.flag("strict")?,
    })
}
