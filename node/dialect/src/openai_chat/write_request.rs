//! A request as a chat-completions body.

use super::reasoning_details::ReasoningDetails;
use crate::dialect::{Dialect, Quirks};
use crate::droppable_fields::put_extra;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::merge_turns::{CacheableBlock, Turn, turns};
use crate::message::{Block, Message, Role, Source};
use crate::request::{Function, OutputFormat, Request, Thinking, ToolChoice};
use crate::sanitize_call_id::wire_id;
use crate::tool_arguments::parameters;
use crate::tool_results::{part_media, told};
use crate::tools::put_tools;

const SELF: Dialect = Dialect::OpenaiChat;
/// Longest id of a call.
const ID_BYTES_MAX: usize = 40;

pub(super) fn write(request: &Request, quirks: Quirks) -> Result<Vec<u8>, Error> {
    let mut out = JsonText::object();
    out.put("model", &request.model).key("messages").open_list();
    for mut turn in turns(&request.messages) {
        if !quirks.cache_marks {
            turn.blocks.iter_mut().for_each(|piece| piece.cache = None);
        }
        match turn.role {
            Role::System => put_said("system", &turn.blocks, &mut out)?,
            Role::User => put_user(&turn, &mut out)?,
            Role::Assistant => put_assistant(&turn, quirks, &mut out)?,
        }
    }
    out.close_list();
    put_tools(&request.tools, SELF, &mut out, put_tool)?;
    match &request.tool_choice {
        Some(ToolChoice::Named(name)) => {
            out.key("tool_choice").open().put("type", "function");
            out.key("function").open().put("name", name).close().close();
        }
        choice => {
            out.put_some("tool_choice", choice.as_ref().map(choice_name));
        }
    }
    if !request.tools.is_empty() {
        out.put_some("parallel_tool_calls", request.parallel_tools);
    }
    let limit = match quirks.legacy_max_tokens {
        true => "max_tokens",
        false => "max_completion_tokens",
    };
    out.put_some(limit, request.output_tokens_max);
    out.put_some("temperature", request.temperature);
    out.put_some("top_p", request.top_p);
    out.put_some("presence_penalty", request.presence_penalty);
    out.put_some("frequency_penalty", request.frequency_penalty);
    out.put_some("seed", request.seed);
    if !request.stop_sequences.is_empty() {
        out.put("stop", &request.stop_sequences);
    }
    let effort = request
        .effort
        .or_else(|| request.thinking.and_then(Thinking::effort));
    out.put_some("reasoning_effort", effort.map(|effort| effort.name()));
    put_format(request.output_format.as_ref(), &mut out);
    if request.stream {
        out.put("stream", true).key("stream_options").open();
        out.put("include_usage", true).close();
    }
    put_extra(request, SELF, &mut out)?;
    Ok(out.finish())
}

/// The words both OpenAI dialects use.
pub(crate) const fn choice_name(choice: &ToolChoice) -> &'static str {
    match choice {
        ToolChoice::None => "none",
        ToolChoice::Any => "required",
        ToolChoice::Auto | ToolChoice::Named(_) => "auto",
    }
}

/// Results stand right behind the calls they answer, each in a message of its own. Their images follow in one of the
/// user, who alone may show some here.
fn put_user(turn: &Turn<'_>, out: &mut JsonText) -> Result<(), Error> {
    let results = turn
        .blocks
        .iter()
        .take_while(|piece| matches!(piece.block, Block::ToolResult { .. }))
        .count();
    let (results, said) = turn.blocks.split_at(results);
    let mut shown = Vec::new();
    for piece in results {
        let Block::ToolResult {
            id,
            content,
            is_error,
        } = piece.block
        else {
            continue;
        };
        let inner = [Message {
            role: Role::User,
            content: match told(content, *is_error, is_told) {
                parts if parts.iter().any(is_media) => part_media(parts, &mut shown),
                parts => parts,
            },
        }];
        out.open().put("role", "tool");
        out.put("tool_call_id", wire_id(id, ID_BYTES_MAX));
        out.key("content");
        match turns(&inner).first_mut() {
            Some(turn) => {
                let mut cache = piece.cache;
                turn.blocks
                    .iter_mut()
                    .rev()
                    .for_each(|part| part.cache = cache.take());
                put_texts("tool", &turn.blocks, out)
                    .map_err(|error| error.in_result(&piece.path()))?;
            }
            None => {
                out.push("");
            }
        }
        out.close();
    }
    let Some(first) = results.first().filter(|_| !shown.is_empty()) else {
        return match said {
            [] => Ok(()),
            said => put_said("user", said, out),
        };
    };
    let shown = shown.iter().map(|block| CacheableBlock {
        block,
        cache: None,
        ..*first
    });
    let all: Vec<CacheableBlock<'_>> = shown.chain(said.iter().copied()).collect();
    put_said("user", &all, out)
}

const fn is_media(block: &Block) -> bool {
    matches!(block, Block::Image { .. } | Block::Document { .. })
}

/// True for parts of a result that this dialect has a place for, if only behind it.
const fn is_told(block: &Block) -> bool {
    match block {
        Block::Text { .. } => true,
        Block::Image { source, .. } => !matches!(source, Source::File { .. }),
        Block::Document { source, .. } => match source {
            Source::Base64 { .. } => true,
            Source::File { dialect, .. } => is_openai(*dialect),
            Source::Url { .. } => false,
        },
        Block::Other { dialect, .. } => matches!(dialect, Dialect::OpenaiChat),
        _ => false,
    }
}

fn put_said(role: &str, pieces: &[CacheableBlock<'_>], out: &mut JsonText) -> Result<(), Error> {
    out.open().put("role", role).key("content");
    put_texts(role, pieces, out)?;
    out.close();
    Ok(())
}

fn put_part(role: &str, piece: &CacheableBlock<'_>, out: &mut JsonText) -> Result<(), Error> {
    if is_media(piece.block) && role != "user" {
        let hint = "send images and documents in a user message";
        return Err(Error::unsupported(piece.path(), SELF, hint));
    }
    match piece.block {
        Block::Text { text } | Block::Refusal { text } => {
            out.open().put("type", "text").put("text", text);
            if let Some(ttl) = piece.cache {
                out.key("cache_control").open().put("type", "ephemeral");
                out.put_some("ttl", ttl.as_ref()).close();
            }
            out.close();
        }
        Block::Image { source, detail } => {
            let url = source.to_url().ok_or_else(|| foreign_file(piece, source))?;
            out.open().put("type", "image_url").key("image_url");
            out.open()
                .put("url", url)
                .put_some("detail", detail.as_ref());
            out.close().close();
        }
        Block::Document { source, name } => {
            out.open().put("type", "file").key("file").open();
            match source {
                Source::File { dialect, id } if is_openai(*dialect) => {
                    out.put("file_id", id);
                }
                Source::Base64 { .. } => {
                    out.put("filename", name.as_deref().unwrap_or("document"));
                    out.put("file_data", source.to_url());
                }
                _ => return Err(foreign_file(piece, source)),
            }
            out.close().close();
        }
        Block::Other { dialect, value } if *dialect == SELF => {
            out.raw(value.as_str());
        }
        Block::Other { dialect, .. } => return Err(Error::peculiar(piece.path(), *dialect)),
        _ => {
            return Err(Error::invalid(piece.path(), "not valid for message role"));
        }
    }
    Ok(())
}

/// Both OpenAI dialects see the same uploaded files.
pub(crate) const fn is_openai(dialect: Dialect) -> bool {
    matches!(dialect, Dialect::OpenaiChat | Dialect::OpenaiResponses)
}

fn foreign_file(piece: &CacheableBlock<'_>, source: &Source) -> Error {
    let hint = match source {
        Source::File { .. } => "send the file itself: it was uploaded to another provider",
        _ => "send the file itself: this provider accepts URLs only for images",
    };
    Error::unsupported(piece.path(), SELF, hint)
}

/// One text stays a string, as every server reads it; several stay several.
fn put_texts(role: &str, pieces: &[CacheableBlock<'_>], out: &mut JsonText) -> Result<(), Error> {
    match pieces {
        [] => {
            out.push("");
        }
        [
            CacheableBlock {
                block: Block::Text { text },
                cache: None,
                ..
            },
        ] => {
            out.push(text);
        }
        many => {
            out.open_list();
            for piece in many {
                put_part(role, piece, out)?;
            }
            out.close_list();
        }
    }
    Ok(())
}

fn put_assistant(turn: &Turn<'_>, quirks: Quirks, out: &mut JsonText) -> Result<(), Error> {
    let (mut said, mut calls, mut reasoning) = (Vec::new(), Vec::new(), String::new());
    let mut sealed = ReasoningDetails::default();
    for piece in &turn.blocks {
        match piece.block {
            Block::Text { text } if text.is_empty() => {}
            Block::Text { .. } | Block::Refusal { .. } => said.push(piece),
            Block::ToolUse { .. } => calls.push(piece),
            Block::Other { dialect, .. } if *dialect == SELF => calls.push(piece),
            // signed reasoning is another dialect's and means nothing here
            Block::Thinking {
                text,
                signature: None,
            } => reasoning.push_str(text),
            Block::Thinking { .. } => {}
            Block::RedactedThinking { data } => sealed.add_sealed(data),
            Block::Other { dialect, .. } => return Err(Error::peculiar(piece.path(), *dialect)),
            _ => {
                return Err(Error::invalid(piece.path(), "not valid for message role"));
            }
        }
    }
    let echoed = quirks.echo_reasoning && !reasoning.is_empty();
    if said.is_empty() && calls.is_empty() && !echoed {
        return Ok(());
    }
    out.open().put("role", "assistant");
    match said.as_slice() {
        [] if calls.is_empty() => out.put("content", ""),
        [] => out.put("content", ()),
        [one] => out.put("content", text_of(one.block)),
        many => {
            out.key("content").open_list();
            for piece in many {
                out.open().put("type", "text");
                out.put("text", text_of(piece.block)).close();
            }
            out.close_list()
        }
    };
    out.put_some("reasoning_content", Some(reasoning).filter(|_| echoed));
    if !sealed.details.is_empty() {
        out.put("reasoning_details", &sealed.details);
    }
    if !calls.is_empty() {
        out.key("tool_calls").open_list();
        for (position, piece) in calls.iter().enumerate() {
            put_sealed_call(piece.block, sealed.extra_content.get(&position), out);
        }
        out.close_list();
    }
    out.close();
    Ok(())
}

fn text_of(block: &Block) -> &str {
    match block {
        Block::Text { text } | Block::Refusal { text } => text,
        _ => "",
    }
}

/// Writes a call as it stands in messages, of a request as of a reply.
pub(super) fn put_call(block: &Block, out: &mut JsonText) {
    put_sealed_call(block, None, out);
}

fn put_sealed_call(block: &Block, extra: Option<&serde_json::Value>, out: &mut JsonText) {
    match block {
        Block::ToolUse {
            id,
            name,
            arguments,
        } => {
            out.open().put("id", wire_id(id, ID_BYTES_MAX));
            out.put("type", "function").key("function").open();
            out.put("name", name).put("arguments", arguments);
            out.close().put_some("extra_content", extra).close();
        }
        Block::Other { value, .. } => {
            out.raw(value.as_str());
        }
        _ => {}
    }
}

fn put_tool(function: &Function, _cache: Option<&Option<String>>, out: &mut JsonText) {
    out.open().put("type", "function").key("function").open();
    put_function(function, out);
    out.put_some("strict", function.strict).close().close();
}

/// Writes name, description and parameters, as several dialects call them.
pub(crate) fn put_function(function: &Function, out: &mut JsonText) {
    out.put("name", &function.name);
    out.put_some("description", function.description.as_ref());
    if let Some(schema) = &function.schema {
        out.key("parameters").raw(&parameters(schema));
    }
}

fn put_format(format: Option<&OutputFormat>, out: &mut JsonText) {
    match format {
        None => {}
        Some(OutputFormat::JsonObject) => {
            out.key("response_format").open();
            out.put("type", "json_object").close();
        }
        Some(schema) => {
            out.key("response_format").open().put("type", "json_schema");
            out.key("json_schema").open();
            put_schema(schema, out);
            out.close().close();
        }
    }
}

/// Writes the schema of an answer; both OpenAI dialects want a name.
pub(crate) fn put_schema(format: &OutputFormat, out: &mut JsonText) {
    if let OutputFormat::JsonSchema {
        name,
        description,
        schema,
        strict,
    } = format
    {
        out.put("name", name.as_deref().unwrap_or("answer"));
        out.put_some("description", description.as_ref());
        out.key("schema").raw(schema.as_str());
        out.put_some("strict", *strict);
    }
}
