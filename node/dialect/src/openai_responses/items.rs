//! Output items, as they stand in requests, whole answers and events alike.

use super::namespace::parted;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::raw_json::Fields;
use crate::sanitize_call_id::wire_id;
use crate::signature::Signature;
use crate::tool_arguments::is_object;

const SELF: Dialect = Dialect::OpenaiResponses;
/// Begins a seal that holds the `phase` of the message before it.
pub(super) const PHASE: &str = "phase:";
/// Longest id of a call.
const ID_BYTES_MAX: usize = 64;

/// The text of a reasoning item: its summary, else its content; parts are separated by a blank line.
pub(super) fn reasoning_text(fields: &mut Fields<'_>) -> Result<String, Error> {
    for name in ["summary", "content"] {
        let mut texts = Vec::new();
        for part in fields.list(name)? {
            texts.extend(Fields::read(part, name)?.text("text")?);
        }
        if !texts.is_empty() {
            return Ok(texts.join("\n\n"));
        }
    }
    Ok(String::new())
}

/// The reasoning item a provider of this dialect sealed. It came back through a client, who may have
/// written anything into its place: only an object is passed on.
pub(super) fn sealed_item(signature: &Signature) -> Option<&str> {
    signature.for_provider(SELF).filter(|item| is_object(item))
}

/// Writes one block as an output item. `done` is false for an item that only begins.
pub(super) fn put_item(
    block: &Block,
    id: &str,
    done: bool,
    out: &mut JsonText,
) -> Result<(), Error> {
    let status = if done { "completed" } else { "in_progress" };
    match block {
        Block::Text { .. } | Block::Refusal { .. } => {
            out.open().put("id", id).put("type", "message");
            out.put("status", status).put("role", "assistant");
            out.key("content").open_list();
            if done {
                put_part(block, out);
            }
            out.close_list().close();
        }
        Block::Thinking { text, signature } => {
            let own = signature.as_ref().and_then(sealed_item);
            let sealed = signature.as_ref().map(|it| it.for_client(SELF));
            put_reasoning(text, own, sealed, id, out);
        }
        Block::RedactedThinking { data } => {
            let data = Some(data).filter(|_| done);
            let sealed = data.map(|data| data.redacted_for_client(SELF));
            put_reasoning("", data.and_then(sealed_item), sealed, id, out);
        }
        Block::ToolUse {
            id: call,
            name,
            arguments,
        } => {
            out.open().put("id", id).put("type", "function_call");
            out.put("status", status);
            let (namespace, name) = parted(name);
            out.put_some("namespace", namespace);
            put_call(call, name, arguments, out);
        }
        Block::Other {
            dialect: SELF,
            value,
        } => {
            out.raw(value.as_str());
        }
        other => {
            let hint = "choose a model whose provider uses the same API format as the client";
            return Err(Error::unsupported(other.kind(), SELF, hint));
        }
    }
    Ok(())
}

/// Writes the rest of a call and closes it.
pub(super) fn put_call(id: &str, name: &str, arguments: &str, out: &mut JsonText) {
    out.put("call_id", wire_id(id, ID_BYTES_MAX));
    out.put("name", name).put("arguments", arguments).close();
}

/// Writes a text or refusal as a part of a message.
pub(super) fn put_part(block: &Block, out: &mut JsonText) {
    match block {
        Block::Refusal { text } => {
            out.open()
                .put("type", "refusal")
                .put("refusal", text)
                .close();
        }
        Block::Text { text } => {
            out.open().put("type", "output_text").put("text", text);
            out.key("annotations").raw("[]").close();
        }
        _ => {}
    }
}

/// Writes the item as its provider sealed it, or one of our own.
fn put_reasoning(
    text: &str,
    own: Option<&str>,
    sealed: Option<String>,
    id: &str,
    out: &mut JsonText,
) {
    if let Some(item) = own {
        out.raw(item);
        return;
    }
    out.open().put("id", id).put("type", "reasoning");
    out.key("summary").open_list();
    if !text.is_empty() {
        out.open()
            .put("type", "summary_text")
            .put("text", text)
            .close();
    }
    out.close_list();
    out.put("encrypted_content", sealed).close();
}
