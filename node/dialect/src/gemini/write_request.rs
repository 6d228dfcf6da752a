//! A request as a generateContent body.

use crate::dialect::Dialect;
use crate::droppable_fields::put_extra;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::merge_turns::{
    CacheableBlock, Turn, called_names, says_something, system_count, turns_where, with_one_prompt,
};
use crate::message::{Block, Message, Role, Source};
use crate::request::{Effort, OutputFormat, Request, Thinking, Tool, ToolChoice};
use crate::sanitize_call_id::wire_id;
use crate::tool_arguments::{as_object, parameters};
use crate::tool_results::told;
use crate::tools::{Offer, offers};
use std::collections::HashMap;

const SELF: Dialect = Dialect::Gemini;
const ID_BYTES_MAX: usize = 64;
/// What the provider accepts in place of a signature for a call that another model made.
const FOREIGN_CALL: &str = "skip_thought_signature_validator";

/// The tools of calls by id.
type ToolsByCall<'a> = HashMap<&'a str, &'a str>;

pub(super) fn write(request: &Request) -> Result<Vec<u8>, Error> {
    let names = called_names(&request.messages);
    let mut out = JsonText::object();
    let messages = &*with_one_prompt(&request.messages);
    let system = system_count(messages);
    let says = |message: &Message| says_something(message, is_silent);
    for turn in turns_where(messages, |number, it| number < system && says(it)) {
        out.key("systemInstruction").open();
        put_parts(&names, &turn, &mut out)?;
        out.close();
    }
    out.key("contents").open_list();
    for turn in turns_where(messages, |number, it| number >= system && says(it)) {
        let role = match turn.role {
            Role::Assistant => "model",
            _ => "user",
        };
        // text behind a result is refused, so results are a content of their own
        let is_result =
            |piece: &CacheableBlock<'_>| matches!(piece.block, Block::ToolResult { .. });
        let parts = turn
            .blocks
            .chunk_by(|one, next| is_result(one) == is_result(next));
        for blocks in parts.filter(|blocks| !blocks.iter().all(|it| is_silent(it.block))) {
            out.open().put("role", role);
            put_parts(
                &names,
                &Turn {
                    role: turn.role,
                    blocks: blocks.to_vec(),
                },
                &mut out,
            )?;
            out.close();
        }
    }
    out.close_list();
    put_tools(&request.tools, &mut out)?;
    if let Some(choice) = &request.tool_choice {
        let (mode, name) = match choice {
            ToolChoice::Auto => ("AUTO", None),
            ToolChoice::None => ("NONE", None),
            ToolChoice::Any => ("ANY", None),
            ToolChoice::Named(name) => ("ANY", Some([name])),
        };
        out.key("toolConfig")
            .open()
            .key("functionCallingConfig")
            .open();
        out.put("mode", mode).put_some("allowedFunctionNames", name);
        out.close().close();
    }
    put_generation(request, &mut out);
    put_extra(request, SELF, &mut out)?;
    Ok(out.finish())
}

/// True for what is no part here: a turn without any is refused.
fn is_silent(block: &Block) -> bool {
    match block {
        Block::Text { text } | Block::Refusal { text } => text.is_empty(),
        Block::Thinking { .. } => true,
        Block::RedactedThinking { data } => data.for_provider(SELF).is_none(),
        _ => false,
    }
}

fn put_parts(names: &ToolsByCall<'_>, turn: &Turn<'_>, out: &mut JsonText) -> Result<(), Error> {
    out.key("parts").open_list();
    let (mut signature, mut calls) = (None, 0);
    for piece in &turn.blocks {
        if let Block::RedactedThinking { data } = piece.block {
            put_signature(signature.take(), out);
            signature = data.for_provider(SELF);
            continue;
        }
        if let Block::ToolUse { .. } = piece.block {
            // the provider looks for a signature at the first call of a turn
            signature = signature.or((calls == 0).then_some(FOREIGN_CALL));
            calls += 1;
        } else {
            put_signature(signature.take(), out);
        }
        put_part(names, turn.role, piece, signature.take(), out)?;
    }
    put_signature(signature, out);
    out.close_list();
    Ok(())
}

/// A signature that belongs to no call stands alone, as the provider itself streams it.
pub(super) fn put_signature(signature: Option<&str>, out: &mut JsonText) {
    if let Some(signature) = signature {
        out.open().put("text", "");
        out.put("thoughtSignature", signature).close();
    }
}

fn put_part(
    names: &ToolsByCall<'_>,
    role: Role,
    piece: &CacheableBlock<'_>,
    signature: Option<&str>,
    out: &mut JsonText,
) -> Result<(), Error> {
    match piece.block {
        Block::Text { text } | Block::Refusal { text } if text.is_empty() => {}
        Block::Text { text } | Block::Refusal { text } => {
            out.open().put("text", text).close();
        }
        // thoughts are for people; the signatures carry them on
        Block::Thinking { .. } => {}
        Block::Image { source, .. } | Block::Document { source, .. } => {
            put_source(source, piece, out)?;
        }
        Block::ToolUse {
            id,
            name,
            arguments,
        } if role == Role::Assistant => put_call(id, name, arguments, signature, out),
        Block::ToolResult {
            id,
            content,
            is_error,
        } if role == Role::User => {
            let name = names.get(id.as_str()).ok_or_else(|| {
                Error::invalid(piece.path(), "the tool result matches no earlier tool call")
            })?;
            out.open().key("functionResponse").open();
            out.put("id", wire_id(id, ID_BYTES_MAX)).put("name", name);
            put_result(content, *is_error, piece, out)?;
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

/// Writes a call as it stands in requests and replies alike.
pub(super) fn put_call(
    id: &str,
    name: &str,
    arguments: &str,
    signature: Option<&str>,
    out: &mut JsonText,
) {
    out.open().key("functionCall").open();
    out.put("id", wire_id(id, ID_BYTES_MAX)).put("name", name);
    out.key("args").raw(&as_object(arguments)).close();
    out.put_some("thoughtSignature", signature).close();
}

fn put_result(
    content: &[Block],
    is_error: bool,
    piece: &CacheableBlock<'_>,
    out: &mut JsonText,
) -> Result<(), Error> {
    let (mut texts, mut files) = (Vec::new(), Vec::new());
    let content = told(content, false, is_told);
    for block in &content {
        match block {
            Block::Text { text } => texts.push(text.as_str()),
            Block::Image { source, .. } | Block::Document { source, .. } => files.push(source),
            _ => {
                return Err(Error::invalid(
                    piece.path(),
                    "this content type is not allowed in a tool result",
                ));
            }
        }
    }
    let name = if is_error { "error" } else { "output" };
    out.key("response")
        .open()
        .put(name, texts.join("\n\n"))
        .close();
    if !files.is_empty() {
        out.key("parts").open_list();
        for source in files {
            put_source(source, piece, out)?;
        }
        out.close_list();
    }
    Ok(())
}

/// True for parts of a result that this dialect has a place for.
const fn is_told(block: &Block) -> bool {
    match block {
        Block::Image { source, .. } | Block::Document { source, .. } => {
            !matches!(source, Source::File { .. })
        }
        block => matches!(block, Block::Text { .. }),
    }
}

fn put_source(
    source: &Source,
    piece: &CacheableBlock<'_>,
    out: &mut JsonText,
) -> Result<(), Error> {
    out.open();
    match source {
        Source::Base64 { media_type, data } => {
            out.key("inlineData").open().put("mimeType", media_type);
            out.put("data", data).close();
        }
        Source::Url { url } => {
            out.key("fileData").open().put("fileUri", url).close();
        }
        Source::File { dialect, .. } => {
            let hint = "send the file itself: it was uploaded to another provider";
            return Err(Error::unsupported(piece.path(), *dialect, hint));
        }
    }
    out.close();
    Ok(())
}

/// Functions share one tool; every tool of the provider is one of its own.
fn put_tools(tools: &[Tool], out: &mut JsonText) -> Result<(), Error> {
    if tools.is_empty() {
        return Ok(());
    }
    let (mut functions, mut own) = (JsonText::default(), JsonText::default());
    for offer in offers(tools, SELF)? {
        match offer {
            Offer::Function(function, _) => {
                functions.open().put("name", &function.name);
                functions.put_some("description", function.description.as_ref());
                if let Some(schema) = &function.schema {
                    functions
                        .key("parametersJsonSchema")
                        .raw(&parameters(schema));
                }
                functions.close();
            }
            Offer::Own(tool) => {
                own.raw(tool);
            }
        }
    }
    out.key("tools").open_list();
    if !functions.is_empty() {
        out.open().key("functionDeclarations").open_list();
        out.append(&functions).close_list().close();
    }
    out.append(&own).close_list();
    Ok(())
}

fn put_generation(request: &Request, out: &mut JsonText) {
    out.key("generationConfig").open();
    out.put_some("temperature", request.temperature);
    out.put_some("topP", request.top_p);
    out.put_some("topK", request.top_k);
    out.put_some("maxOutputTokens", request.output_tokens_max);
    out.put_some("seed", request.seed);
    // none is the default, and newer models know no penalty
    let asked = |penalty: &f64| *penalty != 0.0;
    out.put_some("presencePenalty", request.presence_penalty.filter(asked));
    out.put_some("frequencyPenalty", request.frequency_penalty.filter(asked));
    if !request.stop_sequences.is_empty() {
        out.put("stopSequences", &request.stop_sequences);
    }
    if let Some(format) = &request.output_format {
        out.put("responseMimeType", "application/json");
        if let OutputFormat::JsonSchema { schema, .. } = format {
            out.key("responseJsonSchema").raw(schema.as_str());
        }
    }
    let level = request.effort.and_then(|effort| match effort {
        Effort::None => None,
        Effort::Minimal => Some("MINIMAL"),
        Effort::Low => Some("LOW"),
        Effort::Medium => Some("MEDIUM"),
        Effort::High => Some("HIGH"),
        Effort::Xhigh | Effort::Max => Some("XHIGH"),
    });
    // the provider takes a level or a budget, not both
    let budget = request
        .thinking
        .filter(|_| level.is_none())
        .map(|thinking| match thinking {
            Thinking::Off => 0,
            Thinking::Auto => -1,
            Thinking::Tokens(tokens) => i64::try_from(tokens).unwrap_or(i64::MAX),
        });
    if level.is_some() || budget.is_some() || request.thinking_shown.is_some() {
        out.key("thinkingConfig").open();
        out.put_some("thinkingLevel", level);
        out.put_some("thinkingBudget", budget);
        out.put_some("includeThoughts", request.thinking_shown)
            .close();
    }
    out.close();
}
