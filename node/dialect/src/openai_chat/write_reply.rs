//! An answer as chat-completion chunks, and as a whole completion.

use super::write_request::put_call;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::reply::{Reply, Stop, Usage};
use crate::sanitize_call_id::wire_id;
use crate::writer::{ReplyHeader, WriteReply, frame};

const SELF: Dialect = Dialect::OpenaiChat;
const ID_BYTES_MAX: usize = 40;

/// Writes a whole completion. Text, refusal and reasoning each become one string: so is the dialect.
pub(super) fn whole(reply: &Reply) -> Result<Vec<u8>, Error> {
    let (mut text, mut refusal, mut reasoning) = (String::new(), String::new(), String::new());
    let mut calls = Vec::new();
    for block in &reply.content {
        match block {
            Block::Text { text: said } => text.push_str(said),
            Block::Refusal { text: said } => refusal.push_str(said),
            Block::Thinking { text: said, .. } => reasoning.push_str(said),
            Block::RedactedThinking { .. } => {}
            Block::ToolUse { .. } | Block::Other { dialect: SELF, .. } => calls.push(block),
            other => return Err(unsupported(other)),
        }
    }
    let some = |text: String| Some(text).filter(|text| !text.is_empty());
    let mut out = JsonText::object();
    let head = ReplyHeader::new(&reply.id, &reply.model, reply.created_s);
    put_head(&head, "chat.completion", &mut out);
    out.key("choices").open_list().open().put("index", 0);
    out.key("message").open().put("role", "assistant");
    out.put("content", some(text)).put("refusal", some(refusal));
    out.put_some("reasoning_content", some(reasoning));
    if !calls.is_empty() {
        out.key("tool_calls").open_list();
        for call in calls {
            put_call(call, &mut out);
        }
        out.close_list();
    }
    out.close().put("logprobs", ());
    out.put("finish_reason", reason(&reply.stop))
        .close()
        .close_list();
    put_usage(&reply.usage, &mut out);
    Ok(out.finish())
}

fn unsupported(block: &Block) -> Error {
    let hint = "choose a model whose provider uses the same API format as the client";
    Error::unsupported(block.kind(), SELF, hint)
}

const fn reason(stop: &Stop) -> &'static str {
    match stop {
        Stop::End | Stop::Sequence(_) | Stop::Pause => "stop",
        Stop::ToolUse => "tool_calls",
        Stop::Length | Stop::ContextFull => "length",
        Stop::Refusal => "content_filter",
        // clients know these words alone
        Stop::Other(_) => "stop",
    }
}

fn put_usage(usage: &Usage, out: &mut JsonText) {
    out.key("usage").open();
    out.put("prompt_tokens", usage.input);
    out.put("completion_tokens", usage.output);
    out.put("total_tokens", usage.total());
    out.key("prompt_tokens_details").open();
    out.put("cached_tokens", usage.cache_read);
    out.put("cache_write_tokens", usage.cache_write).close();
    out.key("completion_tokens_details").open();
    out.put("reasoning_tokens", usage.thinking).close().close();
}

fn put_head(head: &ReplyHeader, object: &str, out: &mut JsonText) {
    out.put("id", &head.id).put("object", object);
    out.put("created", head.created_s).put("model", &head.model);
}

/// Writes chunks.
#[derive(Debug)]
pub(super) struct Writer {
    head: ReplyHeader,
    /// Whether the client asked for a last chunk with the usage.
    usage: bool,
    /// The field of the open block's deltas; none for a call.
    field: Option<&'static str>,
    silent: bool,
    calls: usize,
}

impl Writer {
    pub(super) const fn new(usage: bool) -> Self {
        Self {
            head: ReplyHeader {
                id: String::new(),
                model: String::new(),
                created_s: 0,
            },
            usage,
            field: None,
            silent: false,
            calls: 0,
        }
    }

    /// Writes a chunk whose delta is what `fill` writes.
    fn chunk(&self, stop: Option<&Stop>, out: &mut Vec<u8>, fill: impl FnOnce(&mut JsonText)) {
        let mut data = JsonText::object();
        put_head(&self.head, "chat.completion.chunk", &mut data);
        data.key("choices").open_list().open().put("index", 0);
        data.key("delta").open();
        fill(&mut data);
        data.close().put("logprobs", ());
        data.put("finish_reason", stop.map(reason))
            .close()
            .close_list();
        if self.usage {
            data.put("usage", ());
        }
        frame(out, "", data);
    }

    fn call(&self, out: &mut Vec<u8>, fill: impl FnOnce(&mut JsonText)) {
        self.chunk(None, out, |delta| {
            delta.key("tool_calls").open_list().open();
            delta.put("index", self.calls);
            fill(delta);
            delta.close().close_list();
        });
    }
}

impl WriteReply for Writer {
    fn event(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error> {
        match event {
            Event::Started {
                id,
                model,
                created_s,
                ..
            } => {
                self.head = ReplyHeader::new(id, model, *created_s);
                self.chunk(None, out, |delta| {
                    delta.put("role", "assistant").put("content", "");
                });
            }
            Event::BlockStarted(block) => {
                self.silent = false;
                self.field = match block {
                    Block::Text { .. } => Some("content"),
                    Block::Refusal { .. } => Some("refusal"),
                    Block::Thinking { .. } => Some("reasoning_content"),
                    Block::ToolUse { id, name, .. } => {
                        self.call(out, |call| {
                            call.put("id", wire_id(id, ID_BYTES_MAX));
                            call.put("type", "function").key("function").open();
                            call.put("name", name).put("arguments", "").close();
                        });
                        None
                    }
                    Block::RedactedThinking { .. } => {
                        self.silent = true;
                        None
                    }
                    other => return Err(unsupported(other)),
                };
            }
            Event::Delta(text) => match self.field {
                Some(field) => self.chunk(None, out, |delta| {
                    delta.put(field, text);
                }),
                None => self.call(out, |call| {
                    call.key("function").open().put("arguments", text).close();
                }),
            },
            Event::Signed(_) => {}
            Event::BlockEnded => {
                self.calls += usize::from(self.field.is_none() && !self.silent);
            }
            Event::Finished { stop, usage } => {
                self.chunk(Some(stop), out, |_| {});
                if self.usage {
                    let mut data = JsonText::object();
                    put_head(&self.head, "chat.completion.chunk", &mut data);
                    data.key("choices").raw("[]");
                    put_usage(usage, &mut data);
                    frame(out, "", data);
                }
                out.extend_from_slice(b"data: [DONE]\n\n");
            }
            Event::Failed(refusal) => {
                let body = refusal.to_body(SELF);
                out.extend_from_slice(&[b"data: ", body.as_slice(), b"\n\n"].concat());
            }
        }
        Ok(())
    }
}
