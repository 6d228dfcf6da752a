//! A client's messages body as a request.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::{Block, Message, Role, Source, cache_point, read_content};
use crate::raw_json::{Fields, Json};
use crate::request::{Effort, Extra, Function, OutputFormat, Request, Thinking, Tool, ToolChoice};
use crate::signature::Signature;

const SELF: Dialect = Dialect::Anthropic;

pub(super) fn read(body: &[u8]) -> Result<Request, Error> {
    let mut fields = Fields::from_body(body)?;
    let mut request = Request {
        model: fields.need("model")?,
        output_tokens_max: fields.count("max_tokens")?,
        temperature: fields.number("temperature")?,
        top_p: fields.number("top_p")?,
        top_k: fields.count("top_k")?,
        stop_sequences: fields
            .value("stop_sequences", "not a list of strings")?
            .unwrap_or_default(),
        stream: fields.flag("stream")?.unwrap_or_default(),
        stream_usage: true,
        ..Request::default()
    };
    if let Some(system) = fields.take("system") {
        request.system_apart = true;
        request.messages.push(Message {
            role: Role::System,
            content: content(system, false).map_err(|error| error.within("system", None))?,
        });
    }
    fields.each("messages", |text| {
        request.messages.push(message(text)?);
        Ok(())
    })?;
    fields.each("tools", |text| tool(text, &mut request.tools))?;
    fields.inside("tool_choice", |choice| tool_choice(choice, &mut request))?;
    fields.inside("thinking", |thinking| read_thinking(thinking, &mut request))?;
    fields.inside("output_config", |config| {
        output_config(config, &mut request)
    })?;
    request.extra = Extra::rest(fields, SELF)?;
    Ok(request)
}

fn message(text: &str) -> Result<Message, Error> {
    let mut fields = Fields::read(text, "")?;
    let role = match fields.need("role")?.as_str() {
        "user" => Role::User,
        "assistant" => Role::Assistant,
        "system" => Role::System,
        _ => return Err(Error::invalid("role", "must be user, assistant or system")),
    };
    let said = fields
        .take("content")
        .ok_or_else(|| Error::invalid("content", "missing"))?;
    let content = content(said, false).map_err(|error| error.within("content", None))?;
    Ok(Message { role, content })
}

/// One text, or blocks with their marks. A result inside a result is refused: depth is the client's choice.
fn content(text: &str, in_result: bool) -> Result<Vec<Block>, Error> {
    read_content(text, |text, blocks| {
        let mut fields = Fields::read(text, "")?;
        let cache = cache_point(&mut fields)?;
        blocks.push(block(text, fields, in_result)?);
        blocks.extend(cache.map(|ttl| Block::CachePoint { ttl }));
        Ok(())
    })
}

/// Reads a block. One with fields this version does not know is kept whole.
fn block(text: &str, mut fields: Fields<'_>, in_result: bool) -> Result<Block, Error> {
    let kind = fields.need("type")?;
    let block = match kind.as_str() {
        "text" => Block::Text {
            text: fields.need("text")?,
        },
        "image" => match source(&mut fields)? {
            Some(source) => Block::Image {
                source,
                detail: None,
            },
            None => return other(text),
        },
        "document" => {
            let (source, name) = (source(&mut fields)?, fields.text("title")?);
            match (source, plain_text(text)) {
                (Some(source), _) => Block::Document { source, name },
                (None, Some(said)) => Block::Text {
                    text: [name.unwrap_or_default(), said].join("\n"),
                },
                (None, None) => return other(text),
            }
        }
        "thinking" => Block::Thinking {
            text: fields.text("thinking")?.unwrap_or_default(),
            signature: fields
                .text("signature")?
                .filter(|signature| !signature.is_empty())
                .map(|signature| Signature::from_client(SELF, &signature)),
        },
        "redacted_thinking" => Block::RedactedThinking {
            data: Signature::from_client(SELF, &fields.need("data")?),
        },
        "tool_use" => {
            let caller = fields.object("caller")?;
            let direct =
                caller.is_none_or(|mut caller| caller.text("type") == Ok(Some("direct".into())));
            if !direct {
                return other(text);
            }
            Block::ToolUse {
                id: fields.need("id")?,
                name: fields.need("name")?,
                arguments: fields.take("input").unwrap_or("{}").to_owned(),
            }
        }
        "tool_result" if in_result => {
            return Err(Error::invalid(
                "type",
                "a tool_result cannot contain another tool_result",
            ));
        }
        "tool_result" => Block::ToolResult {
            id: fields.need("tool_use_id")?,
            content: match fields.take("content") {
                Some(said) => content(said, true).map_err(|error| error.within("content", None))?,
                None => Vec::new(),
            },
            is_error: fields.flag("is_error")?.unwrap_or_default(),
        },
        _ => return other(text),
    };
    if fields.rest().next().is_some() {
        return other(text);
    }
    Ok(block)
}

fn other(text: &str) -> Result<Block, Error> {
    Ok(Block::Other {
        dialect: SELF,
        value: Json::parse(text)?,
    })
}

/// What a document says that is written into the request itself.
fn plain_text(document: &str) -> Option<String> {
    let mut document = Fields::read(document, "").ok()?;
    let mut source = document.object("source").ok()??;
    let kind = source.text("type").ok()??;
    source.text("data").ok()?.filter(|_| kind == "text")
}

fn source(fields: &mut Fields<'_>) -> Result<Option<Source>, Error> {
    let mut source = fields
        .object("source")?
        .ok_or_else(|| Error::invalid("source", "missing"))?;
    Ok(match source.need("type")?.as_str() {
        "base64" => {
            let media_type = source.need("media_type")?;
            Some(Source::inline(&media_type, source.need("data")?))
        }
        "url" => Some(Source::Url {
            url: source.need("url")?,
        }),
        "file" => Some(Source::File {
            dialect: SELF,
            id: source.need("file_id")?,
        }),
        _ => None,
    })
}

fn tool(text: &str, tools: &mut Vec<Tool>) -> Result<(), Error> {
    let mut fields = Fields::read(text, "")?;
    let cache = cache_point(&mut fields)?;
    let kind = fields.text("type")?.unwrap_or_else(|| "custom".to_owned());
    let strict = fields.flag("strict")?;
    let name = fields.need("name")?;
    let description = fields.text("description")?;
    let schema = fields.json("input_schema")?;
    // faster delivery of arguments, no other arguments
    fields.take("eager_input_streaming");
    // Claude Code's: offered at once, it costs more and is the same tool
    fields.take("defer_loading");
    let known = kind == "custom" && fields.rest().next().is_none();
    tools.push(if known {
        Tool::Function(Function {
            name,
            description,
            schema,
            strict,
        })
    } else {
        Tool::Other {
            dialect: SELF,
            value: Json::parse(text)?,
        }
    });
    tools.extend(cache.filter(|_| known).map(|ttl| Tool::CachePoint { ttl }));
    Ok(())
}

fn tool_choice(mut choice: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    request.tool_choice = Some(match choice.need("type")?.as_str() {
        "auto" => ToolChoice::Auto,
        "none" => ToolChoice::None,
        "any" => ToolChoice::Any,
        "tool" => ToolChoice::Named(choice.need("name")?),
        _ => return Err(Error::invalid("type", "must be auto, any, tool or none")),
    });
    request.parallel_tools = choice
        .flag("disable_parallel_tool_use")?
        .map(|disabled| !disabled);
    Ok(())
}

fn read_thinking(mut thinking: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    request.thinking = Some(match thinking.need("type")?.as_str() {
        "disabled" => Thinking::Off,
        "adaptive" | "between_tools" => Thinking::Auto,
        "enabled" => Thinking::Tokens(
            thinking
                .count("budget_tokens")?
                .ok_or_else(|| Error::invalid("budget_tokens", "missing"))?,
        ),
        _ => return Err(Error::invalid("type", "unknown thinking type")),
    });
    request.thinking_shown = thinking
        .text("display")?
        .map(|display| display != "omitted");
    Ok(())
}

fn output_config(mut config: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    if let Some(effort) = config.text("effort")? {
        let effort = Effort::from_name(&effort);
        request.effort = Some(effort.ok_or_else(|| Error::invalid("effort", "unknown"))?);
    }
    if let Some(mut format) = config.object("format")? {
        let schema = format.json("schema")?;
        request.output_format = Some(OutputFormat::JsonSchema {
            name: None,
            description: None,
            schema: schema.ok_or_else(|| Error::invalid("format.schema", "missing"))?,
            strict: None,
        });
    }
    config.finish(SELF)
}
