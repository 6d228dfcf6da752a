//! An answer as chat lines; an answer that is not streamed is one line.

use super::write_request::put_calls;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::http_dates::to_rfc3339;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::reply::{Reply, Stop, Usage};
use crate::writer::WriteReply;

const SELF: Dialect = Dialect::Ollama;

/// Writes a whole answer.
pub(super) fn whole(reply: &Reply) -> Result<Vec<u8>, Error> {
    let writer = Writer {
        model: reply.model.clone(),
        created: to_rfc3339(reply.created_s),
        open: None,
    };
    let (mut text, mut thinking) = (String::new(), String::new());
    for block in &reply.content {
        match block {
            Block::Text { text: said } | Block::Refusal { text: said } => text.push_str(said),
            Block::Thinking { text: said, .. } => thinking.push_str(said),
            Block::ToolUse { .. } | Block::RedactedThinking { .. } => {}
            other => return Err(unsupported(other)),
        }
    }
    let mut line = writer.line(&text, &thinking, &reply.content);
    put_end(&reply.stop, &reply.usage, &mut line);
    Ok(line.finish())
}

fn unsupported(block: &Block) -> Error {
    let hint = "choose a model whose provider uses the same API format as the client";
    Error::unsupported(block.kind(), SELF, hint)
}

fn put_end(stop: &Stop, usage: &Usage, line: &mut JsonText) {
    let reason = match stop {
        Stop::Length | Stop::ContextFull => "length",
        Stop::Other(reason) => reason,
        _ => "stop",
    };
    line.put("done", true).put("done_reason", reason);
    line.put("prompt_eval_count", usage.input);
    line.put("eval_count", usage.output);
}

/// Writes lines. A call is whole here, so it waits for its end.
#[derive(Debug, Default)]
pub(super) struct Writer {
    model: String,
    created: String,
    open: Option<Block>,
}

impl Writer {
    /// A line up to its message.
    fn line(&self, text: &str, thinking: &str, calls: &[Block]) -> JsonText {
        let mut line = JsonText::object();
        line.put("model", &self.model)
            .put("created_at", &self.created);
        line.key("message").open().put("role", "assistant");
        line.put("content", text);
        line.put_some("thinking", Some(thinking).filter(|text| !text.is_empty()));
        put_calls(calls.iter(), &mut line);
        line.close();
        line
    }

    fn send(&self, mut line: JsonText, out: &mut Vec<u8>) {
        line.put("done", false);
        out.extend_from_slice(&line.finish());
        out.push(b'\n');
    }
}

impl WriteReply for Writer {
    fn event(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error> {
        match event {
            Event::Started {
                model, created_s, ..
            } => {
                self.model.clone_from(model);
                self.created = to_rfc3339(*created_s);
            }
            Event::BlockStarted(block) => match block {
                Block::Image { .. } | Block::Other { .. } => return Err(unsupported(block)),
                known => self.open = Some(known.clone()),
            },
            Event::Delta(text) => match &mut self.open {
                Some(Block::ToolUse { arguments, .. }) => arguments.push_str(text),
                Some(Block::Thinking { .. }) => self.send(self.line("", text, &[]), out),
                _ => self.send(self.line(text, "", &[]), out),
            },
            Event::Signed(_) => {}
            Event::BlockEnded => {
                if let Some(call @ Block::ToolUse { .. }) = self.open.take() {
                    self.send(self.line("", "", &[call]), out);
                }
            }
            Event::Finished { stop, usage } => {
                let mut line = self.line("", "", &[]);
                put_end(stop, usage, &mut line);
                out.extend_from_slice(&line.finish());
                out.push(b'\n');
            }
            Event::Failed(refusal) => {
                out.extend_from_slice(&refusal.to_body(SELF));
                out.push(b'\n');
            }
        }
        Ok(())
    }
}
