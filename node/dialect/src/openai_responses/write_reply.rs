//! An answer as response events, and as a whole response.

use super::items::{put_item, put_part};
use crate::error::Error;
use crate::event::Event;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::refusal::Refusal;
use crate::reply::{Reply, Stop, Usage};
use crate::writer::{ReplyHeader, WriteReply, frame};

/// Writes a whole response.
pub(super) fn whole(reply: &Reply) -> Result<Vec<u8>, Error> {
    let mut items = JsonText::default();
    for (index, block) in reply.content.iter().enumerate() {
        put_item(block, &item_id(block, &reply.id, index), true, &mut items)?;
    }
    let head = ReplyHeader::new(&reply.id, &reply.model, reply.created_s);
    let mut out = JsonText::object();
    put_response(
        &head,
        State::Over(&reply.stop, &reply.usage),
        &items,
        &mut out,
    );
    Ok(out.finish())
}

fn item_id(block: &Block, reply: &str, index: usize) -> String {
    let prefix = match block {
        Block::ToolUse { .. } => "fc",
        Block::Thinking { .. } | Block::RedactedThinking { .. } => "rs",
        _ => "msg",
    };
    format!("{prefix}_{reply}_{index}")
}

/// How far a response is.
enum State<'a> {
    Under,
    Over(&'a Stop, &'a Usage),
    Failed(&'a Refusal),
}

/// Why an answer is incomplete, if it is.
fn missing(stop: &Stop) -> Option<&str> {
    match stop {
        Stop::Length | Stop::ContextFull => Some("max_output_tokens"),
        Stop::Refusal => Some("content_filter"),
        Stop::Other(reason) => Some(reason),
        Stop::End | Stop::ToolUse | Stop::Sequence(_) | Stop::Pause => None,
    }
}

/// Writes the fields of a response. What the client asked for is not repeated: SDKs want the
/// fields to be there, and nobody reads them.
fn put_response(head: &ReplyHeader, state: State<'_>, items: &JsonText, out: &mut JsonText) {
    out.put("id", &head.id).put("object", "response");
    out.put("created_at", head.created_s);
    let (status, reason) = match &state {
        State::Under => ("in_progress", None),
        State::Failed(_) => ("failed", None),
        State::Over(stop, _) => match missing(stop) {
            None => ("completed", None),
            reason => ("incomplete", reason),
        },
    };
    out.put("status", status).key("error");
    match &state {
        State::Failed(refusal) => {
            out.open().put("code", refusal.code());
            out.put("message", &refusal.message).close();
        }
        _ => {
            out.push(());
        }
    }
    out.key("incomplete_details");
    match reason {
        Some(reason) => {
            out.open().put("reason", reason).close();
        }
        None => {
            out.push(());
        }
    }
    out.put("instructions", ()).key("metadata").raw("{}");
    out.put("model", &head.model);
    out.key("output").open_list().append(items).close_list();
    out.put("parallel_tool_calls", true).put("temperature", ());
    out.put("tool_choice", "auto").key("tools").raw("[]");
    out.put("top_p", ()).key("usage");
    match state {
        State::Over(_, usage) => put_usage(usage, out),
        _ => {
            out.push(());
        }
    }
}

fn put_usage(usage: &Usage, out: &mut JsonText) {
    out.open().put("input_tokens", usage.input);
    out.key("input_tokens_details").open();
    out.put("cached_tokens", usage.cache_read);
    out.put("cache_write_tokens", usage.cache_write).close();
    out.put("output_tokens", usage.output);
    out.key("output_tokens_details").open();
    out.put("reasoning_tokens", usage.thinking).close();
    out.put("total_tokens", usage.total()).close();
}

/// Writes events. Keeps the items that are done, as the last event repeats them all.
#[derive(Debug, Default)]
pub(super) struct Writer {
    head: ReplyHeader,
    sequence: u64,
    index: usize,
    items: JsonText,
    /// The item under way, with the text so far, and its id.
    open: Option<(Block, String)>,
}

/// The events of a kind of block: its delta, its end, and the field of its text there.
const fn words(block: &Block) -> Option<(&'static str, &'static str, &'static str)> {
    Some(match block {
        Block::Text { .. } => (
            "response.output_text.delta",
            "response.output_text.done",
            "text",
        ),
        Block::Refusal { .. } => ("response.refusal.delta", "response.refusal.done", "refusal"),
        Block::Thinking { .. } => (
            "response.reasoning_summary_text.delta",
            "response.reasoning_summary_text.done",
            "text",
        ),
        Block::ToolUse { .. } => (
            "response.function_call_arguments.delta",
            "response.function_call_arguments.done",
            "arguments",
        ),
        _ => return None,
    })
}

impl Writer {
    /// Writes an event whose own fields are what `fill` writes.
    fn send(&mut self, kind: &str, out: &mut Vec<u8>, fill: impl FnOnce(&mut JsonText)) {
        let mut data = JsonText::object();
        data.put("type", kind).put("sequence_number", self.sequence);
        fill(&mut data);
        self.sequence += 1;
        frame(out, kind, data);
    }

    fn send_response(&mut self, kind: &str, state: State<'_>, out: &mut Vec<u8>) {
        let (head, items) = (
            std::mem::take(&mut self.head),
            std::mem::take(&mut self.items),
        );
        self.send(kind, out, |data| {
            data.key("response").open();
            put_response(&head, state, &items, data);
            data.close();
        });
        (self.head, self.items) = (head, items);
    }

    /// Writes an event about the part under way: of a message by content, of reasoning by summary.
    fn send_part(
        &mut self,
        kind: &str,
        open: &(Block, String),
        out: &mut Vec<u8>,
        fill: impl FnOnce(&mut JsonText),
    ) {
        let index = self.index;
        self.send(kind, out, |data| {
            data.put("item_id", &open.1).put("output_index", index);
            match open.0 {
                Block::Thinking { .. } => data.put("summary_index", 0),
                Block::ToolUse { .. } => data,
                _ => data.put("content_index", 0),
            };
            fill(data);
        });
    }

    fn begin(&mut self, block: &Block, out: &mut Vec<u8>) -> Result<(), Error> {
        let id = item_id(block, &self.head.id, self.index);
        let mut item = JsonText::default();
        put_item(block, &id, false, &mut item)?;
        let index = self.index;
        self.send("response.output_item.added", out, |data| {
            data.put("output_index", index).key("item").append(&item);
        });
        let open = (block.clone(), id);
        self.part(&open, true, out);
        self.open = Some(open);
        Ok(())
    }

    /// Tells that a part begins or ends; calls have none.
    fn part(&mut self, open: &(Block, String), begins: bool, out: &mut Vec<u8>) {
        let kind = match (&open.0, begins) {
            (Block::Text { .. } | Block::Refusal { .. }, true) => "response.content_part.added",
            (Block::Text { .. } | Block::Refusal { .. }, false) => "response.content_part.done",
            (Block::Thinking { .. }, true) => "response.reasoning_summary_part.added",
            (Block::Thinking { .. }, false) => "response.reasoning_summary_part.done",
            _ => return,
        };
        self.send_part(kind, open, out, |data| {
            data.key("part");
            match &open.0 {
                Block::Thinking { text, .. } => {
                    data.open()
                        .put("type", "summary_text")
                        .put("text", text)
                        .close();
                }
                other => put_part(other, data),
            }
        });
    }

    fn end(&mut self, out: &mut Vec<u8>) -> Result<(), Error> {
        let open = self.open.take().ok_or(Error::Malformed(
            "streamed content arrived outside a content block",
        ))?;
        if let Some((_, done, field)) = words(&open.0) {
            self.send_part(done, &open, out, |data| {
                data.put(field, said(&open.0));
                if matches!(open.0, Block::Text { .. }) {
                    data.key("logprobs").raw("[]");
                }
            });
        }
        self.part(&open, false, out);
        let mut item = JsonText::default();
        put_item(&open.0, &open.1, true, &mut item)?;
        let index = self.index;
        self.send("response.output_item.done", out, |data| {
            data.put("output_index", index).key("item").append(&item);
        });
        self.items.append(&item);
        self.index += 1;
        Ok(())
    }
}

fn said(block: &Block) -> &str {
    match block {
        Block::Text { text }
        | Block::Refusal { text }
        | Block::Thinking { text, .. }
        | Block::ToolUse {
            arguments: text, ..
        } => text,
        _ => "",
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
                self.send_response("response.created", State::Under, out);
                self.send_response("response.in_progress", State::Under, out);
            }
            Event::BlockStarted(block) => self.begin(block, out)?,
            Event::Delta(delta) => {
                let mut open = self.open.take().ok_or(Error::Malformed(
                    "streamed content arrived outside a content block",
                ))?;
                let (kind, ..) = words(&open.0).ok_or(Error::Malformed(
                    "text arrived for a content block that cannot contain text",
                ))?;
                self.send_part(kind, &open, out, |data| {
                    data.put("delta", delta);
                    if matches!(open.0, Block::Text { .. }) {
                        data.key("logprobs").raw("[]");
                    }
                });
                if let Some(text) = open.0.text_mut() {
                    text.push_str(delta);
                }
                self.open = Some(open);
            }
            Event::Signed(signed) => {
                if let Some((Block::Thinking { signature, .. }, _)) = &mut self.open {
                    *signature = Some(signed.clone());
                }
            }
            Event::BlockEnded => self.end(out)?,
            Event::Finished { stop, usage } => {
                let kind = match missing(stop) {
                    Some(_) => "response.incomplete",
                    None => "response.completed",
                };
                self.send_response(kind, State::Over(stop, usage), out);
            }
            Event::Failed(refusal) => {
                self.send_response("response.failed", State::Failed(refusal), out);
            }
        }
        Ok(())
    }

    fn follow(&mut self, frames: &[u8]) {
        let text = String::from_utf8_lossy(frames);
        let Some((_, rest)) = text.rsplit_once("\"sequence_number\":") else {
            return;
        };
        let rest = rest.trim_start();
        let end = rest.find(|it: char| !it.is_ascii_digit());
        if let Ok(last) = rest[..end.unwrap_or(rest.len())].parse::<u64>() {
            self.sequence = last.saturating_add(1);
        }
    }
}
