//! An answer as message events, and as a whole message.

use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::reply::{Reply, Stop, Usage};
use crate::sanitize_call_id::wire_id;
use crate::signature::Signature;
use crate::tool_arguments::as_object;
use crate::writer::{WriteReply, frame};

const SELF: Dialect = Dialect::Anthropic;
const ID_BYTES_MAX: usize = 64;

/// Writes a whole message.
pub(super) fn whole(reply: &Reply) -> Result<Vec<u8>, Error> {
    let mut out = JsonText::object();
    put_head(&reply.id, &reply.model, &mut out);
    out.key("content").open_list();
    for block in reply.content.iter().filter(|block| is_said(block)) {
        put_block(block, true, &mut out)?;
    }
    out.close_list();
    put_stop(&reply.stop, &mut out);
    put_usage(&reply.usage, &mut out);
    Ok(out.finish())
}

/// Clients give empty text back, and providers refuse it then.
fn is_said(block: &Block) -> bool {
    !matches!(block, Block::Text { text } | Block::Refusal { text } if text.is_empty())
}

fn put_head(id: &str, model: &str, out: &mut JsonText) {
    out.put("id", id)
        .put("type", "message")
        .put("role", "assistant");
    out.put("model", model);
}

/// Writes a block: whole, or as it begins in a stream, where its text is still empty.
fn put_block(block: &Block, whole: bool, out: &mut JsonText) -> Result<(), Error> {
    if let Block::Other {
        dialect: SELF,
        value,
    } = block
    {
        out.raw(value.as_str());
        return Ok(());
    }
    out.open();
    match block {
        Block::Text { text } | Block::Refusal { text } => {
            out.put("type", "text").put("text", text);
        }
        Block::Thinking { text, signature } => {
            let signature = signature
                .as_ref()
                .map(|signature| signature.for_client(SELF));
            out.put("type", "thinking").put("thinking", text);
            out.put("signature", signature.unwrap_or_default());
        }
        Block::RedactedThinking { data } => {
            out.put("type", "redacted_thinking");
            out.put("data", data.for_client(SELF));
        }
        Block::ToolUse {
            id,
            name,
            arguments,
        } => {
            out.put("type", "tool_use");
            out.put("id", wire_id(id, ID_BYTES_MAX)).put("name", name);
            let arguments = if whole { arguments.as_str() } else { "" };
            out.key("input").raw(&as_object(arguments));
        }
        other => {
            let hint = "choose a model whose provider uses the same API format as the client";
            return Err(Error::unsupported(other.kind(), SELF, hint));
        }
    }
    out.close();
    Ok(())
}

fn put_stop(stop: &Stop, out: &mut JsonText) {
    let (reason, sequence) = match stop {
        Stop::End => ("end_turn", None),
        Stop::ToolUse => ("tool_use", None),
        Stop::Length => ("max_tokens", None),
        Stop::ContextFull => ("model_context_window_exceeded", None),
        Stop::Sequence(sequence) => ("stop_sequence", sequence.as_deref()),
        Stop::Refusal => ("refusal", None),
        Stop::Pause => ("pause_turn", None),
        Stop::Other(reason) => (reason.as_str(), None),
    };
    out.put("stop_reason", reason)
        .put("stop_sequence", sequence);
}

/// Cached input stands beside `input_tokens` here.
fn put_usage(usage: &Usage, out: &mut JsonText) {
    out.key("usage").open();
    out.put("input_tokens", usage.uncached());
    out.put("cache_creation_input_tokens", usage.cache_write);
    out.put("cache_read_input_tokens", usage.cache_read);
    if usage.cache_write_long > 0 {
        let short = usage.cache_write.saturating_sub(usage.cache_write_long);
        out.key("cache_creation").open();
        out.put("ephemeral_5m_input_tokens", short);
        out.put("ephemeral_1h_input_tokens", usage.cache_write_long);
        out.close();
    }
    out.put("output_tokens", usage.output);
    if usage.thinking > 0 {
        out.key("output_tokens_details").open();
        out.put("thinking_tokens", usage.thinking).close();
    }
    out.close();
}

/// Writes events; every one has its name, without which clients drop it.
#[derive(Debug, Default)]
pub(super) struct Writer {
    index: usize,
    /// The name and field of the open block's deltas.
    delta: Option<(&'static str, &'static str)>,
}

impl Writer {
    fn put_delta(&self, kind: &str, field: &str, text: &str, out: &mut Vec<u8>) {
        let mut data = JsonText::object();
        data.put("type", "content_block_delta")
            .put("index", self.index);
        data.key("delta")
            .open()
            .put("type", kind)
            .put(field, text)
            .close();
        frame(out, "content_block_delta", data);
    }
}

impl WriteReply for Writer {
    fn event(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error> {
        let mut data = JsonText::object();
        match event {
            Event::Started {
                id, model, usage, ..
            } => {
                data.put("type", "message_start").key("message").open();
                put_head(id, model, &mut data);
                data.key("content").raw("[]");
                data.put("stop_reason", ()).put("stop_sequence", ());
                put_usage(usage, &mut data);
                data.close();
                frame(out, "message_start", data);
            }
            Event::BlockStarted(block) => {
                self.delta = match block {
                    Block::Text { .. } | Block::Refusal { .. } => Some(("text_delta", "text")),
                    Block::Thinking { .. } => Some(("thinking_delta", "thinking")),
                    Block::ToolUse { .. } => Some(("input_json_delta", "partial_json")),
                    _ => None,
                };
                data.put("type", "content_block_start")
                    .put("index", self.index);
                data.key("content_block");
                put_block(block, false, &mut data)?;
                frame(out, "content_block_start", data);
            }
            Event::Delta(text) => {
                let (kind, field) = self.delta.ok_or(Error::Malformed(
                    "streamed content arrived outside a content block",
                ))?;
                self.put_delta(kind, field, text, out);
            }
            Event::Signed(signature) => {
                let signature = Signature::for_client(signature, SELF);
                self.put_delta("signature_delta", "signature", &signature, out);
            }
            Event::BlockEnded => {
                data.put("type", "content_block_stop")
                    .put("index", self.index);
                frame(out, "content_block_stop", data);
                self.index += 1;
                self.delta = None;
            }
            Event::Finished { stop, usage } => {
                data.put("type", "message_delta").key("delta").open();
                put_stop(stop, &mut data);
                data.close();
                put_usage(usage, &mut data);
                frame(out, "message_delta", data);
                let mut data = JsonText::object();
                data.put("type", "message_stop");
                frame(out, "message_stop", data);
            }
            Event::Failed(refusal) => {
                let body = refusal.to_body(SELF);
                out.extend_from_slice(
                    &[b"event: error\ndata: ", body.as_slice(), b"\n\n"].concat(),
                );
            }
        }
        Ok(())
    }
}
