//! A request as a responses body.

use super::items::{PHASE, put_call, sealed_item};
use crate::dialect::Dialect;
use crate::droppable_fields::{put_extra, refuse, refuse_penalties};
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::merge_turns::{CacheableBlock, Turn, system_count, turns, turns_where};
use crate::message::{Block, Message, Role, Source};
use crate::openai_chat::{choice_name, is_openai, put_function, put_schema};
use crate::request::{Effort, Function, OutputFormat, Request, Thinking, ToolChoice};
use crate::sanitize_call_id::wire_id;
use crate::tool_arguments::NO_PARAMETERS;
use crate::tool_results::told;
use crate::tools::put_tools;

const SELF: Dialect = Dialect::OpenaiResponses;
const ID_BYTES_MAX: usize = 64;

pub(super) fn write(request: &Request) -> Result<Vec<u8>, Error> {
    refuse_figures(request)?;
    let mut out = JsonText::object();
    out.put("model", &request.model);
    let messages = &request.messages;
    let system = system_count(messages);
    if system > 0 {
        out.put("instructions", instructions(&messages[..system])?);
    }
    out.key("input").open_list();
    for turn in turns_where(messages, |number, _| number >= system) {
        match turn.role {
            Role::Assistant => put_assistant(&turn, &mut out)?,
            _ => put_asked(&turn, &mut out)?,
        }
    }
    out.close_list();
    put_tools(&request.tools, SELF, &mut out, put_tool)?;
    match &request.tool_choice {
        Some(ToolChoice::Named(name)) => {
            out.key("tool_choice").open().put("type", "function");
            out.put("name", name).close();
        }
        choice => {
            out.put_some("tool_choice", choice.as_ref().map(choice_name));
        }
    }
    out.put_some("parallel_tool_calls", request.parallel_tools);
    out.put_some("max_output_tokens", request.output_tokens_max);
    out.put_some("temperature", request.temperature);
    // the default, which models that reason refuse even so
    out.put_some("top_p", request.top_p.filter(|share| *share != 1.0));
    put_reasoning(request, &mut out);
    put_format(request.output_format.as_ref(), &mut out);
    if request.stream {
        out.put("stream", true);
    }
    let own = |name: &str| {
        let extra = request.extra.iter();
        extra
            .filter(|extra| extra.dialect == SELF)
            .any(|extra| extra.name == name)
    };
    if !own("store") {
        out.put("store", false);
    }
    // sealed reasoning comes only when asked for, and only models that reason know the word
    let thinks = match request.thinking {
        Some(thinking) => thinking != Thinking::Off,
        None => request.effort.is_some_and(|effort| effort != Effort::None),
    };
    if thinks && !own("include") {
        out.put("include", ["reasoning.encrypted_content"]);
    }
    put_extra(request, SELF, &mut out)?;
    Ok(out.finish())
}

fn refuse_figures(request: &Request) -> Result<(), Error> {
    let hint = "leave it out: the OpenAI Responses API supports only temperature and top_p";
    refuse_penalties(request, SELF, hint)?;
    let hint = "leave them out: the OpenAI Responses API has no stop sequences";
    refuse("stop", !request.stop_sequences.is_empty(), SELF, hint)
}

fn instructions(system: &[Message]) -> Result<String, Error> {
    let mut texts = Vec::new();
    for turn in turns(system) {
        for piece in turn.blocks {
            match piece.block {
                Block::Text { text } => texts.push(text.as_str()),
                _ => return Err(Error::invalid(piece.path(), "only text is allowed here")),
            }
        }
    }
    Ok(texts.join("\n\n"))
}

/// What is not said by the model: results as items, the rest as one message.
fn put_asked(turn: &Turn<'_>, out: &mut JsonText) -> Result<(), Error> {
    let mut said = Vec::new();
    for piece in &turn.blocks {
        match piece.block {
            Block::ToolResult {
                id,
                content,
                is_error,
            } => {
                out.open().put("type", "function_call_output");
                out.put("call_id", wire_id(id, ID_BYTES_MAX)).key("output");
                match told(content, *is_error, is_told).as_slice() {
                    [] => {
                        out.push("");
                    }
                    [Block::Text { text }] => {
                        out.push(text);
                    }
                    many => {
                        out.open_list();
                        for block in many {
                            put_part(block, piece, out)?;
                        }
                        out.close_list();
                    }
                }
                out.close();
            }
            Block::Other { dialect, value } if *dialect == SELF && is_item(value.as_str()) => {
                out.raw(value.as_str());
            }
            _ => said.push(piece),
        }
    }
    if said.is_empty() {
        return Ok(());
    }
    let role = match turn.role {
        Role::System => "developer",
        _ => "user",
    };
    out.open().put("type", "message").put("role", role);
    out.key("content").open_list();
    for piece in said {
        put_part(piece.block, piece, out)?;
    }
    out.close_list().close();
    Ok(())
}

/// True for parts of a result that this dialect has a place for.
const fn is_told(block: &Block) -> bool {
    match block {
        Block::Text { .. } => true,
        Block::Image { source, .. } | Block::Document { source, .. } => match source {
            Source::File { dialect, .. } => is_openai(*dialect),
            _ => true,
        },
        Block::Other { dialect, .. } => matches!(dialect, Dialect::OpenaiResponses),
        _ => false,
    }
}

/// Tells an item from a part of a message: parts of the client are named after their direction.
fn is_item(value: &str) -> bool {
    let kind = crate::raw_json::Fields::read(value, "").and_then(|mut fields| fields.need("type"));
    kind.is_ok_and(|kind| !kind.starts_with("input_"))
}

fn put_part(block: &Block, piece: &CacheableBlock<'_>, out: &mut JsonText) -> Result<(), Error> {
    let foreign = || {
        let hint = "send the file itself: it was uploaded to another provider";
        Error::unsupported(piece.path(), SELF, hint)
    };
    match block {
        Block::Text { text } | Block::Refusal { text } => {
            out.open()
                .put("type", "input_text")
                .put("text", text)
                .close();
        }
        Block::Image { source, detail } => {
            out.open().put("type", "input_image");
            out.put_some("detail", detail.as_ref());
            match source {
                Source::File { dialect, id } if is_openai(*dialect) => out.put("file_id", id),
                _ => out.put("image_url", source.to_url().ok_or_else(foreign)?),
            };
            out.close();
        }
        Block::Document { source, name } => {
            out.open().put("type", "input_file");
            match source {
                Source::File { dialect, id } if is_openai(*dialect) => out.put("file_id", id),
                Source::Url { url } => out.put("file_url", url),
                _ => {
                    out.put("filename", name.as_deref().unwrap_or("document"));
                    out.put("file_data", source.to_url().ok_or_else(foreign)?)
                }
            };
            out.close();
        }
        Block::Other { dialect, value } if *dialect == SELF => {
            out.raw(value.as_str());
        }
        Block::Other { dialect, .. } => return Err(Error::peculiar(piece.path(), *dialect)),
        Block::CachePoint { .. } => {}
        _ => {
            return Err(Error::invalid(piece.path(), "not valid for message role"));
        }
    }
    Ok(())
}

fn put_assistant(turn: &Turn<'_>, out: &mut JsonText) -> Result<(), Error> {
    for (at, piece) in turn.blocks.iter().enumerate() {
        match piece.block {
            Block::Text { text } if text.is_empty() => {}
            Block::Text { .. } | Block::Refusal { .. } => {
                out.open().put("type", "message").put("role", "assistant");
                if let Some(Block::RedactedThinking { data }) =
                    turn.blocks.get(at + 1).map(|it| it.block)
                {
                    out.put_some(
                        "phase",
                        data.for_provider(SELF)
                            .and_then(|it| it.strip_prefix(PHASE)),
                    );
                }
                out.key("content").open_list();
                super::items::put_part(piece.block, out);
                out.close_list().close();
            }
            Block::Thinking {
                signature: Some(data),
                ..
            }
            | Block::RedactedThinking { data } => {
                // reasoning of another dialect means nothing here
                if let Some(item) = sealed_item(data) {
                    out.raw(item);
                }
            }
            Block::Thinking { .. } => {}
            Block::ToolUse {
                id,
                name,
                arguments,
            } => {
                out.open().put("type", "function_call");
                put_call(id, name, arguments, out);
            }
            Block::Other { dialect, value } if *dialect == SELF => {
                out.raw(value.as_str());
            }
            Block::Other { dialect, .. } => return Err(Error::peculiar(piece.path(), *dialect)),
            _ => {
                return Err(Error::invalid(piece.path(), "not valid for message role"));
            }
        }
    }
    Ok(())
}

fn put_tool(function: &Function, _cache: Option<&Option<String>>, out: &mut JsonText) {
    out.open().put("type", "function");
    put_function(function, out);
    if function.schema.is_none() {
        out.key("parameters").raw(NO_PARAMETERS);
    }
    // absent means true here, which most schemas do not satisfy
    let strict = function.strict.unwrap_or_default();
    out.put("strict", strict).close();
}

fn put_reasoning(request: &Request, out: &mut JsonText) {
    let effort = request
        .effort
        .or_else(|| request.thinking.and_then(Thinking::effort));
    let summary = request.thinking_shown == Some(true);
    if effort.is_none() && !summary {
        return;
    }
    out.key("reasoning").open();
    out.put_some("effort", effort.map(|effort| effort.name()));
    out.put_some("summary", summary.then_some("auto")).close();
}

fn put_format(format: Option<&OutputFormat>, out: &mut JsonText) {
    let Some(format) = format else { return };
    out.key("text").open().key("format").open();
    match format {
        OutputFormat::JsonObject => {
            out.put("type", "json_object");
        }
        schema => {
            out.put("type", "json_schema");
            put_schema(schema, out);
        }
    }
    out.close().close();
}
