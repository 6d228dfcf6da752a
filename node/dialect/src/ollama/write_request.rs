//! A request as a chat body.

use crate::dialect::Dialect;
use crate::droppable_fields::{put_extra, refuse};
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::merge_turns::{CacheableBlock, Turn, called_names, turns};
use crate::message::{Block, Role, Source};
use crate::openai_chat::put_function;
use crate::request::{Effort, Function, OutputFormat, Request, Thinking, ToolChoice};
use crate::request_peek::InputSize;
use crate::tool_arguments::as_object;
use crate::tool_results::told;
use crate::tools::put_tools;
use std::collections::HashMap;

const SELF: Dialect = Dialect::Ollama;
/// The smallest window asked for, in tokens.
const WINDOW_MIN: u64 = 8_192;
/// Room for an answer without a limit.
const OUTPUT_TOKENS_DEFAULT: u64 = 4_096;

/// The tools of calls by id.
type ToolsByCall<'a> = HashMap<&'a str, &'a str>;

pub(super) fn write(request: &Request) -> Result<Vec<u8>, Error> {
    let names = called_names(&request.messages);
    let forced = matches!(
        request.tool_choice,
        Some(ToolChoice::Any | ToolChoice::Named(_))
    );
    let hint = "leave it out: this provider cannot force a tool call";
    refuse("tool_choice", forced, SELF, hint)?;
    let mut said = JsonText::default();
    said.open_list();
    let turns = turns(&request.messages);
    let asks = |turn: &Turn<'_>| {
        let mut blocks = turn.blocks.iter();
        turn.role == Role::User && blocks.any(|it| !matches!(it.block, Block::ToolResult { .. }))
    };
    let question = turns.iter().rposition(asks);
    for (number, turn) in turns.iter().enumerate() {
        // a model that uses tools reads its thoughts of the same task, and none of earlier ones
        let thinks_on = question.is_none_or(|question| number > question);
        put_turn(&names, turn, thinks_on, &mut said)?;
    }
    said.close_list();
    let mut out = JsonText::object();
    out.put("model", &request.model)
        .key("messages")
        .append(&said);
    // without tools nothing can be called
    if request.tool_choice != Some(ToolChoice::None) {
        put_tools(&request.tools, SELF, &mut out, put_tool)?;
    }
    out.put("stream", request.stream);
    // a beginning that does not fit is refused instead of cut off unseen
    let own = |name: &str| {
        request
            .extra
            .iter()
            .any(|it| it.dialect == SELF && it.name == name)
    };
    if !own("truncate") {
        out.put("truncate", false);
    }
    match &request.output_format {
        None => {}
        Some(OutputFormat::JsonObject) => {
            out.put("format", "json");
        }
        Some(OutputFormat::JsonSchema { schema, .. }) => {
            out.key("format").raw(schema.as_str());
        }
    }
    put_think(request, &mut out);
    let size = InputSize::of(out.as_bytes());
    put_options(request, size.tokens(), &mut out);
    put_extra(request, SELF, &mut out)?;
    Ok(out.finish())
}

fn put_turn(
    names: &ToolsByCall<'_>,
    turn: &Turn<'_>,
    thinks_on: bool,
    out: &mut JsonText,
) -> Result<(), Error> {
    let mut said = Vec::new();
    for piece in &turn.blocks {
        let Block::ToolResult {
            id,
            content,
            is_error,
        } = piece.block
        else {
            said.push(piece);
            continue;
        };
        let name = names.get(id.as_str()).ok_or_else(|| {
            Error::invalid(piece.path(), "the tool result matches no earlier tool call")
        })?;
        let content = told(content, *is_error, is_told);
        out.open().put("role", "tool").put("tool_name", name);
        put_said(content.iter().map(|block| (block, *piece)), out)?;
        out.close();
    }
    if said.is_empty() {
        return Ok(());
    }
    let role = match turn.role {
        Role::System => "system",
        Role::User => "user",
        Role::Assistant => "assistant",
    };
    out.open().put("role", role);
    put_said(said.iter().map(|piece| (piece.block, **piece)), out)?;
    if turn.role == Role::Assistant {
        let thoughts = said.iter().filter_map(|piece| match piece.block {
            Block::Thinking { text, .. } if thinks_on && !text.is_empty() => Some(text.as_str()),
            _ => None,
        });
        let thoughts: Vec<&str> = thoughts.collect();
        if !thoughts.is_empty() {
            out.put("thinking", thoughts.join("\n\n"));
        }
        put_calls(said.iter().map(|piece| piece.block), out);
    }
    out.close();
    Ok(())
}

/// True for parts of a result that this dialect has a place for.
const fn is_told(block: &Block) -> bool {
    match block {
        Block::Image { source, .. } => matches!(source, Source::Base64 { .. }),
        block => matches!(block, Block::Text { .. }),
    }
}

/// Texts become one, as the dialect has one field for them; images stand beside it.
fn put_said<'a>(
    blocks: impl Iterator<Item = (&'a Block, CacheableBlock<'a>)>,
    out: &mut JsonText,
) -> Result<(), Error> {
    let (mut texts, mut images) = (Vec::new(), Vec::new());
    for (block, piece) in blocks {
        match block {
            Block::Text { text } | Block::Refusal { text } => texts.push(text.as_str()),
            Block::Image {
                source: Source::Base64 { data, .. },
                ..
            } => images.push(data),
            Block::Image { .. } => {
                let hint = "send the image itself: this provider does not fetch image URLs";
                return Err(Error::unsupported(piece.path(), SELF, hint));
            }
            Block::Document { .. } => {
                let hint =
                    "send the document as text: this provider does not accept attached documents";
                return Err(Error::unsupported(piece.path(), SELF, hint));
            }
            Block::Other { dialect, .. } => return Err(Error::peculiar(piece.path(), *dialect)),
            Block::ToolResult { .. } => {
                return Err(Error::invalid(piece.path(), "not valid for message role"));
            }
            Block::Thinking { .. }
            | Block::RedactedThinking { .. }
            | Block::ToolUse { .. }
            | Block::CachePoint { .. } => {}
        }
    }
    out.put("content", texts.join("\n\n"));
    if !images.is_empty() {
        out.put("images", images);
    }
    Ok(())
}

/// Writes calls as they stand in requests and replies alike.
pub(super) fn put_calls<'a>(blocks: impl Iterator<Item = &'a Block>, out: &mut JsonText) {
    let mut calls = JsonText::default();
    for block in blocks {
        if let Block::ToolUse {
            id,
            name,
            arguments,
        } = block
        {
            calls.open().put("id", id).key("function").open();
            calls.put("name", name);
            calls.key("arguments").raw(&as_object(arguments));
            calls.close().close();
        }
    }
    if !calls.is_empty() {
        out.key("tool_calls")
            .open_list()
            .append(&calls)
            .close_list();
    }
}

fn put_tool(function: &Function, _cache: Option<&Option<String>>, out: &mut JsonText) {
    out.open().put("type", "function").key("function").open();
    put_function(function, out);
    out.close().close();
}

fn put_think(request: &Request, out: &mut JsonText) {
    match (request.effort, request.thinking) {
        (Some(Effort::None), _) | (None, Some(Thinking::Off)) => out.put("think", false),
        (Some(Effort::Minimal | Effort::Low), _) => out.put("think", "low"),
        (Some(Effort::Medium), _) => out.put("think", "medium"),
        (Some(_), _) => out.put("think", "high"),
        (None, Some(_)) => out.put("think", true),
        (None, None) => out,
    };
}

/// The window is asked for by size: without it the server has room for a short conversation alone. With a third more than
/// estimated, as code has more tokens than prose. Powers of two, as every change loads the model anew.
fn put_options(request: &Request, input_tokens: u64, out: &mut JsonText) {
    let output = request.output_tokens_max.unwrap_or(OUTPUT_TOKENS_DEFAULT);
    let input = input_tokens.saturating_add(input_tokens / 3);
    let window = input.saturating_add(output).max(WINDOW_MIN);
    out.key("options").open();
    out.put(
        "num_ctx",
        window.checked_next_power_of_two().unwrap_or(window),
    );
    out.put_some("num_predict", request.output_tokens_max);
    out.put_some("temperature", request.temperature);
    out.put_some("top_p", request.top_p);
    out.put_some("top_k", request.top_k);
    out.put_some("seed", request.seed);
    out.put_some("presence_penalty", request.presence_penalty);
    out.put_some("frequency_penalty", request.frequency_penalty);
    if !request.stop_sequences.is_empty() {
        out.put("stop", &request.stop_sequences);
    }
    out.close();
}
