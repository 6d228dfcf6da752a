//! A request as a messages body.

use crate::dialect::{Dialect, Quirks};
use crate::droppable_fields::{put_extra, refuse, refuse_penalties};
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::merge_turns::{
    CacheableBlock, Turn, says_something, system_count, turns, turns_where, with_one_prompt,
};
use crate::message::{Block, Message, Role, Source};
use crate::output_schema::closed;
use crate::request::{Effort, Function, OutputFormat, Request, Thinking, ToolChoice};
use crate::sanitize_call_id::wire_id;
use crate::tool_arguments::{NO_PARAMETERS, as_object, parameters};
use crate::tool_results::told;
use crate::tools::put_tools;

const SELF: Dialect = Dialect::Anthropic;
/// Most output tokens when the client sets no limit: this dialect demands one.
const OUTPUT_TOKENS_DEFAULT: u64 = 32_000;
/// Fewest thinking tokens the provider accepts.
const THINKING_TOKENS_MIN: u64 = 1_024;
/// Longest id of a call.
const ID_BYTES_MAX: usize = 64;

pub(super) fn write(request: &Request, quirks: Quirks) -> Result<Vec<u8>, Error> {
    let hint = "leave it out: this provider does not support frequency or presence penalties";
    refuse_penalties(request, SELF, hint)?;
    let mut out = JsonText::object();
    out.put("model", &request.model);
    let limit = request.output_tokens_max.or(quirks.output_tokens);
    let limit = limit.unwrap_or(OUTPUT_TOKENS_DEFAULT);
    out.put("max_tokens", limit);
    put_tools(&request.tools, SELF, &mut out, |function, cache, out| {
        put_tool(function, cache, quirks, out);
    })?;
    put_messages(&with_one_prompt(&request.messages), &mut out)?;
    put_tool_choice(request, &mut out);
    let thinking = put_thinking(request, &mut out);
    // the provider refuses a temperature beside thinking
    let temperature = request.temperature.filter(|_| !thinking);
    out.put_some("temperature", temperature);
    // newer models refuse it beside a temperature, and 1 is what it is without
    out.put_some("top_p", request.top_p.filter(|share| *share != 1.0));
    out.put_some("top_k", request.top_k);
    let blank = request.stop_sequences.iter().any(|it| is_blank(it));
    let hint = "leave it out: this provider rejects stop sequences that are only white space";
    refuse("stop", blank, SELF, hint)?;
    if !request.stop_sequences.is_empty() {
        out.put("stop_sequences", &request.stop_sequences);
    }
    put_output_config(request, &mut out)?;
    if request.stream {
        out.put("stream", true);
    }
    put_extra(request, SELF, &mut out)?;
    Ok(out.finish())
}

/// Writes the system prompt and the conversation.
fn put_messages(messages: &[Message], out: &mut JsonText) -> Result<(), Error> {
    let system = system_count(messages);
    let says = |message: &Message| says_something(message, is_silent);
    for turn in turns_where(messages, |number, it| number < system && says(it)) {
        out.key("system");
        put_content(&turn, false, out)?;
    }
    let mut turns = turns_where(messages, |number, it| number >= system && says(it));
    turns.retain_mut(ends_with_words);
    let blank = |block: &Block| matches!(block, Block::Text { text } if is_blank(text));
    let asks = |message: &&Message| message.role != Role::Assistant;
    let question = messages.last().filter(asks);
    let is_blank_question = question.is_some_and(|it| it.content.iter().any(blank) && !says(it));
    // left out, it would have the model go on with its own words
    if is_blank_question && turns.last().is_none_or(|it| it.role == Role::Assistant) {
        let field = format!("messages[{}].content", messages.len() - 1);
        return Err(Error::invalid(
            field,
            "the message contains only white space",
        ));
    }
    out.key("messages").open_list();
    for (number, turn) in turns.iter().enumerate() {
        out.open().put("role", role(turn.role)).key("content");
        put_content(turn, number + 1 == turns.len(), out)?;
        out.close();
    }
    out.close_list();
    Ok(())
}

/// Leaves out thinking that led to nothing, as when an answer was cut off: the provider refuses it at the end of a turn. False
/// for a turn of nothing else.
fn ends_with_words(turn: &mut Turn<'_>) -> bool {
    let is_thought = |piece: &CacheableBlock<'_>| {
        let thinks = matches!(
            piece.block,
            Block::Thinking { .. } | Block::RedactedThinking { .. }
        );
        thinks || is_silent(piece.block)
    };
    let words = turn.blocks.iter().rposition(|piece| !is_thought(piece));
    if turn.role == Role::Assistant {
        turn.blocks.truncate(words.map_or(0, |last| last + 1));
    }
    !turn.blocks.is_empty()
}

fn is_blank(text: &str) -> bool {
    text.trim().is_empty()
}

const fn role(role: Role) -> &'static str {
    match role {
        Role::System => "system",
        Role::User => "user",
        Role::Assistant => "assistant",
    }
}

/// True for what this provider is not given: text of white space is refused, and thinking it did not
/// sign means nothing to it.
fn is_silent(block: &Block) -> bool {
    match block {
        Block::Text { text } | Block::Refusal { text } => is_blank(text),
        Block::Thinking { signature, .. } => signature
            .as_ref()
            .is_none_or(|signature| signature.for_provider(SELF).is_none()),
        Block::RedactedThinking { data } => data.for_provider(SELF).is_none(),
        _ => false,
    }
}

/// Writes the blocks of a turn. The last one of a conversation is gone on with when it is the model's, and may not end in
/// white space then.
fn put_content(turn: &Turn<'_>, is_last: bool, out: &mut JsonText) -> Result<(), Error> {
    out.open_list();
    let said = turn.blocks.iter().filter(|it| !is_silent(it.block));
    let mut said = said.peekable();
    while let Some(piece) = said.next() {
        let goes_on = is_last && turn.role == Role::Assistant && said.peek().is_none();
        match piece.block {
            Block::Text { text } if goes_on => {
                let block = Block::text(text.trim_end());
                put_block(
                    turn.role,
                    &CacheableBlock {
                        block: &block,
                        ..*piece
                    },
                    out,
                )?;
            }
            _ => put_block(turn.role, piece, out)?,
        }
    }
    out.close_list();
    Ok(())
}

fn put_block(role: Role, piece: &CacheableBlock<'_>, out: &mut JsonText) -> Result<(), Error> {
    if let Block::Other { dialect, value } = piece.block {
        if *dialect != SELF {
            return Err(Error::peculiar(piece.path(), *dialect));
        }
        out.raw(value.as_str());
        return Ok(());
    }
    let misplaced = match piece.block {
        Block::ToolUse { .. } | Block::Thinking { .. } | Block::RedactedThinking { .. } => {
            role != Role::Assistant
        }
        Block::ToolResult { .. } => role != Role::User,
        Block::Image { .. } | Block::Document { .. } => role == Role::System,
        _ => false,
    };
    if misplaced {
        return Err(Error::invalid(piece.path(), "not valid for message role"));
    }
    out.open();
    match piece.block {
        Block::Text { text } | Block::Refusal { text } => {
            out.put("type", "text").put("text", text);
        }
        Block::Image { source, .. } => {
            out.put("type", "image");
            put_source(source, piece, out)?;
        }
        Block::Document { source, name } => {
            out.put("type", "document");
            put_source(source, piece, out)?;
            out.put_some("title", name.as_ref());
        }
        Block::Thinking { text, signature } => {
            let signature = signature.as_ref().map(|signature| &signature.value);
            out.put("type", "thinking").put("thinking", text);
            out.put_some("signature", signature);
        }
        Block::RedactedThinking { data } => {
            out.put("type", "redacted_thinking")
                .put("data", &data.value);
        }
        Block::ToolUse {
            id,
            name,
            arguments,
        } => {
            out.put("type", "tool_use");
            out.put("id", wire_id(id, ID_BYTES_MAX)).put("name", name);
            out.key("input").raw(&as_object(arguments));
        }
        Block::ToolResult {
            id,
            content,
            is_error,
        } => {
            out.put("type", "tool_result");
            out.put("tool_use_id", wire_id(id, ID_BYTES_MAX));
            put_result(content, piece, out)?;
            if *is_error {
                out.put("is_error", true);
            }
        }
        Block::CachePoint { .. } | Block::Other { .. } => {}
    }
    if let Some(ttl) = piece.cache {
        put_cache_mark(ttl.as_deref(), out);
    }
    out.close();
    Ok(())
}

fn put_cache_mark(ttl: Option<&str>, out: &mut JsonText) {
    out.key("cache_control").open().put("type", "ephemeral");
    out.put_some("ttl", ttl).close();
}

fn put_source(
    source: &Source,
    piece: &CacheableBlock<'_>,
    out: &mut JsonText,
) -> Result<(), Error> {
    out.key("source").open();
    match source {
        Source::Base64 { media_type, data } => {
            out.put("type", "base64").put("media_type", media_type);
            out.put("data", data);
        }
        Source::Url { url } => {
            out.put("type", "url").put("url", url);
        }
        Source::File { dialect, id } if *dialect == SELF => {
            out.put("type", "file").put("file_id", id);
        }
        Source::File { dialect, .. } => {
            let hint = "send the file itself: it was uploaded to another provider";
            return Err(Error::unsupported(piece.path(), *dialect, hint));
        }
    }
    out.close();
    Ok(())
}

/// True for parts of a result that this dialect has a place for.
const fn is_told(block: &Block) -> bool {
    match block {
        Block::Text { .. } | Block::CachePoint { .. } => true,
        Block::Image { source, .. } | Block::Document { source, .. } => match source {
            Source::File { dialect, .. } => matches!(dialect, Dialect::Anthropic),
            _ => true,
        },
        Block::Other { dialect, .. } => matches!(dialect, Dialect::Anthropic),
        _ => false,
    }
}

/// One text is written plainly, as most clients do.
fn put_result(
    content: &[Block],
    piece: &CacheableBlock<'_>,
    out: &mut JsonText,
) -> Result<(), Error> {
    let all_told = content.iter().all(is_told);
    let others;
    let content = if all_told {
        content
    } else {
        others = told(content, false, is_told);
        &others
    };
    match content {
        [] => {}
        [Block::Text { text }] => {
            out.put("content", text);
        }
        many => {
            let inner = [Message {
                role: Role::User,
                content: many.to_vec(),
            }];
            out.key("content");
            for turn in turns(&inner) {
                put_content(&turn, false, out).map_err(|error| error.in_result(&piece.path()))?;
            }
        }
    }
    Ok(())
}

fn put_tool(
    function: &Function,
    cache: Option<&Option<String>>,
    quirks: Quirks,
    out: &mut JsonText,
) {
    out.open().put("name", &function.name);
    out.put_some("description", function.description.as_ref());
    let schema = function.schema.as_ref().map(parameters);
    let schema = schema.as_deref().unwrap_or(NO_PARAMETERS);
    out.key("input_schema").raw(schema);
    out.put_some("strict", function.strict.filter(|strict| *strict));
    out.put_some(
        "eager_input_streaming",
        quirks.eager_arguments.then_some(true),
    );
    if let Some(ttl) = cache {
        put_cache_mark(ttl.as_deref(), out);
    }
    out.close();
}

fn put_tool_choice(request: &Request, out: &mut JsonText) {
    let alone = request.parallel_tools == Some(false);
    let choice = match &request.tool_choice {
        None if !alone || request.tools.is_empty() => return,
        None => &ToolChoice::Auto,
        Some(choice) => choice,
    };
    let (kind, name) = match choice {
        ToolChoice::Auto => ("auto", None),
        ToolChoice::None => ("none", None),
        ToolChoice::Any => ("any", None),
        ToolChoice::Named(name) => ("tool", Some(name)),
    };
    out.key("tool_choice").open().put("type", kind);
    out.put_some("name", name);
    if alone && *choice != ToolChoice::None {
        out.put("disable_parallel_tool_use", true);
    }
    out.close();
}

/// Writes what is asked of thinking, and says whether it is on.
fn put_thinking(request: &Request, out: &mut JsonText) -> bool {
    // the provider refuses a forced tool beside thinking
    let forced = matches!(
        request.tool_choice,
        Some(ToolChoice::Any | ToolChoice::Named(_))
    );
    let asked = match request.thinking {
        None | Some(Thinking::Off) => request.thinking,
        _ if forced => None,
        Some(Thinking::Tokens(_)) if !may_think(&request.messages) => None,
        asked => asked,
    };
    let Some(thinking) = asked else { return false };
    out.key("thinking").open();
    match thinking {
        Thinking::Off => out.put("type", "disabled"),
        Thinking::Auto => out.put("type", "adaptive"),
        Thinking::Tokens(tokens) => out
            .put("type", "enabled")
            .put("budget_tokens", tokens.max(THINKING_TOKENS_MIN)),
    };
    if thinking == Thinking::Off {
        out.close();
        return false;
    }
    let display = request.thinking_shown.map(|shown| match shown {
        true => "summarized",
        false => "omitted",
    });
    out.put_some("display", display).close();
    true
}

/// False while tools run that were called without thinking of this provider: with a budget it cannot begin there.
fn may_think(messages: &[Message]) -> bool {
    let called = messages
        .iter()
        .rev()
        .find(|message| message.role == Role::Assistant);
    called.is_none_or(|message| {
        let calls = |block: &Block| matches!(block, Block::ToolUse { .. });
        !message.content.iter().any(calls)
            || message.content.iter().any(|block| {
                matches!(
                    block,
                    Block::Thinking { .. } | Block::RedactedThinking { .. }
                ) && !is_silent(block)
            })
    })
}

fn put_output_config(request: &Request, out: &mut JsonText) -> Result<(), Error> {
    let effort = match request.effort {
        None | Some(Effort::None) => None,
        Some(Effort::Minimal) => Some(Effort::Low),
        effort => effort,
    };
    if effort.is_none() && request.output_format.is_none() {
        return Ok(());
    }
    out.key("output_config").open();
    out.put_some("effort", effort.map(Effort::name));
    match &request.output_format {
        Some(OutputFormat::JsonSchema { schema, .. }) => {
            out.key("format").open().put("type", "json_schema");
            out.key("schema").raw(&closed(schema.as_str())?).close();
        }
        Some(OutputFormat::JsonObject) => {
            let hint = "send a JSON schema: this provider has no plain JSON mode";
            return Err(Error::unsupported("response_format", SELF, hint));
        }
        None => {}
    }
    out.close();
    Ok(())
}
