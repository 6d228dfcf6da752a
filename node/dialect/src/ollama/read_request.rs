//! A client's chat body as a request.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::message::{Block, Message, Role, Source};
use crate::pair_tool_results::OpenCalls;
use crate::raw_json::{Fields, Json};
use crate::request::{Effort, Extra, Function, OutputFormat, Request, Thinking, Tool};

const SELF: Dialect = Dialect::Ollama;
/// Options that say how a server runs, not what it answers.
const SERVER_OPTIONS: [&str; 12] = [
    "num_ctx",
    "num_batch",
    "num_gpu",
    "num_keep",
    "num_thread",
    "main_gpu",
    "low_vram",
    "f16_kv",
    "use_mmap",
    "use_mlock",
    "numa",
    "vocab_only",
];

pub(super) fn read(body: &[u8]) -> Result<Request, Error> {
    let mut fields = Fields::from_body(body)?;
    let mut request = Request {
        model: fields.need("model")?,
        stream: fields.flag("stream")?.unwrap_or(true),
        stream_usage: true,
        ..Request::default()
    };
    let mut calls = OpenCalls::default();
    fields.each("messages", |text| {
        request.messages.push(message(text, &mut calls)?);
        Ok(())
    })?;
    fields.each("tools", |text| {
        request.tools.push(tool(text)?);
        Ok(())
    })?;
    fields.inside("options", |options| read_options(options, &mut request))?;
    request.output_format = match fields.take("format") {
        None | Some("\"\"") => None,
        Some("\"json\"") => Some(OutputFormat::JsonObject),
        Some(schema) => Some(OutputFormat::JsonSchema {
            name: None,
            description: None,
            schema: Json::parse(schema)?,
            strict: None,
        }),
    };
    match fields.take("think") {
        None => {}
        Some("true") => request.thinking = Some(Thinking::Auto),
        Some("false") => request.thinking = Some(Thinking::Off),
        Some(level) => {
            request.effort = Effort::from_name(level.trim_matches('"'));
            let known = request.effort.map(|_| Thinking::Auto);
            request.thinking = Some(known.ok_or_else(|| Error::invalid("think", "unknown"))?);
        }
    }
    request.extra = Extra::rest(fields, SELF)?;
    Ok(request)
}

fn message(text: &str, calls: &mut OpenCalls) -> Result<Message, Error> {
    let mut fields = Fields::read(text, "")?;
    let role = fields.need("role")?;
    let mut content = Vec::new();
    if let Some(text) = fields.text("thinking")?.filter(|text| !text.is_empty()) {
        content.push(Block::Thinking {
            text,
            signature: None,
        });
    }
    let text = fields.text("content")?.filter(|text| !text.is_empty());
    content.extend(text.map(|text| Block::Text { text }));
    let images: Vec<String> = fields
        .value("images", "not a list of strings")?
        .unwrap_or_default();
    content.extend(images.into_iter().map(image));
    for call in fields.list("tool_calls")? {
        let mut call = Fields::read(call, "tool_calls")?;
        let function = call.object("function")?;
        let mut function =
            function.ok_or_else(|| Error::invalid("tool_calls.function", "missing"))?;
        let name = function.need("name")?;
        content.push(Block::ToolUse {
            id: calls.begin(call.text("id")?, &name),
            arguments: function.take("arguments").unwrap_or("{}").to_owned(),
            name,
        });
    }
    let role = match role.as_str() {
        "system" => Role::System,
        "user" => Role::User,
        "assistant" => Role::Assistant,
        "tool" => {
            let name = fields.text("tool_name")?;
            let id = calls.answer(fields.text("tool_call_id")?, name.as_deref());
            content = vec![Block::ToolResult {
                id: id.ok_or_else(|| {
                    Error::invalid("tool_name", "the tool result matches no earlier tool call")
                })?,
                content,
                is_error: false,
            }];
            Role::User
        }
        _ => {
            let problem = "neither system, user, assistant nor tool";
            return Err(Error::invalid("role", problem));
        }
    };
    fields.finish(SELF)?;
    Ok(Message { role, content })
}

/// The dialect sends images without their type, and servers look at the bytes.
fn image(data: String) -> Block {
    Block::Image {
        source: Source::inline("image/png", data),
        detail: None,
    }
}

fn tool(text: &str) -> Result<Tool, Error> {
    let function = Fields::read(text, "")?.object("function")?;
    let function = function.ok_or_else(|| Error::invalid("function", "missing"))?;
    Function::read(function, SELF).map(Tool::Function)
}

fn read_options(mut options: Fields<'_>, request: &mut Request) -> Result<(), Error> {
    request.temperature = options.number("temperature")?;
    request.top_p = options.number("top_p")?;
    request.top_k = options.count("top_k")?;
    request.seed = options.value("seed", "not a whole number")?;
    request.presence_penalty = options.number("presence_penalty")?;
    request.frequency_penalty = options.number("frequency_penalty")?;
    request.stop_sequences = options
        .value("stop", "not a list of strings")?
        .unwrap_or_default();
    // negative means without a limit
    let limit: Option<i64> = options.value("num_predict", "not a whole number")?;
    request.output_tokens_max = limit.and_then(|limit| u64::try_from(limit).ok());
    let mut unknown = options
        .rest()
        .filter(|(name, _)| !SERVER_OPTIONS.contains(&name.as_ref()));
    match unknown.next() {
        Some((name, _)) => Err(Error::peculiar(name, SELF)),
        None => Ok(()),
    }
}
