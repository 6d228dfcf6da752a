//! An answer as generateContent frames; an answer that is not streamed is one frame.

use super::write_request::{put_call, put_signature};
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::json_writer::JsonText;
use crate::message::{Block, Source};
use crate::reply::{Reply, Stop, Usage};
use crate::writer::{WriteReply, frame};

const SELF: Dialect = Dialect::Gemini;

/// Writes a whole answer.
pub(super) fn whole(reply: &Reply) -> Result<Vec<u8>, Error> {
    let mut writer = Writer {
        id: reply.id.clone(),
        model: reply.model.clone(),
        ..Writer::default()
    };
    let mut parts = JsonText::default();
    for block in &reply.content {
        writer.put_block(block, &mut parts)?;
    }
    put_signature(writer.signature.take().as_deref(), &mut parts);
    Ok(writer
        .answer(&parts, Some((&reply.stop, &reply.usage)))
        .finish())
}

/// Writes frames. A call is whole here, so it waits for its end.
#[derive(Debug, Default)]
pub(super) struct Writer {
    id: String,
    model: String,
    open: Option<Block>,
    /// A signature that waits for the call it belongs to.
    signature: Option<String>,
}

impl Writer {
    fn answer(&self, parts: &JsonText, end: Option<(&Stop, &Usage)>) -> JsonText {
        let mut data = JsonText::object();
        data.key("candidates")
            .open_list()
            .open()
            .key("content")
            .open();
        data.put("role", "model").key("parts").open_list();
        data.append(parts).close_list().close();
        if let Some((stop, _)) = end {
            data.put("finishReason", reason(stop));
        }
        data.put("index", 0).close().close_list();
        if let Some((_, usage)) = end {
            put_usage(usage, &mut data);
        }
        data.put("modelVersion", &self.model);
        data.put("responseId", &self.id);
        data
    }

    fn put_block(&mut self, block: &Block, parts: &mut JsonText) -> Result<(), Error> {
        let signature = self.signature.take();
        if let Block::ToolUse {
            id,
            name,
            arguments,
        } = block
        {
            put_call(id, name, arguments, signature.as_deref(), parts);
            return Ok(());
        }
        put_signature(signature.as_deref(), parts);
        match block {
            Block::Text { text } | Block::Refusal { text } => {
                parts.open().put("text", text).close();
            }
            Block::Thinking { text, .. } => {
                parts.open().put("text", text).put("thought", true).close();
            }
            Block::RedactedThinking { data } => {
                self.signature = data.for_provider(SELF).map(str::to_owned);
            }
            Block::Image {
                source: Source::Base64 { media_type, data },
                ..
            } => {
                parts.open().key("inlineData").open();
                parts.put("mimeType", media_type).put("data", data);
                parts.close().close();
            }
            Block::Other {
                dialect: SELF,
                value,
            } => {
                parts.raw(value.as_str());
            }
            other => {
                let hint = "choose a model whose provider uses the same API format as the client";
                return Err(Error::unsupported(other.kind(), SELF, hint));
            }
        }
        Ok(())
    }
}

fn reason(stop: &Stop) -> &str {
    match stop {
        Stop::End | Stop::ToolUse | Stop::Sequence(_) | Stop::Pause => "STOP",
        Stop::Length | Stop::ContextFull => "MAX_TOKENS",
        Stop::Refusal => "SAFETY",
        // this dialect writes its reasons in capitals; what is not so came from another
        Stop::Other(reason) if !reason.contains(|ch: char| ch.is_ascii_lowercase()) => reason,
        Stop::Other(_) => "OTHER",
    }
}

/// Thoughts stand beside the candidates' tokens here.
fn put_usage(usage: &Usage, out: &mut JsonText) {
    out.key("usageMetadata").open();
    out.put("promptTokenCount", usage.input);
    out.put("cachedContentTokenCount", usage.cache_read);
    let said = usage.output.saturating_sub(usage.thinking);
    out.put("candidatesTokenCount", said);
    out.put("thoughtsTokenCount", usage.thinking);
    out.put("totalTokenCount", usage.total()).close();
}

impl WriteReply for Writer {
    fn event(&mut self, event: &Event, out: &mut Vec<u8>) -> Result<(), Error> {
        let mut parts = JsonText::default();
        match event {
            Event::Started { id, model, .. } => {
                self.id.clone_from(id);
                self.model.clone_from(model);
            }
            Event::BlockStarted(block) => self.open = Some(block.clone()),
            Event::Delta(text) => match &mut self.open {
                Some(Block::ToolUse { arguments, .. }) => arguments.push_str(text),
                Some(block) => {
                    let mut piece = block.clone();
                    if let Some(said) = piece.text_mut() {
                        said.clone_from(text);
                    }
                    self.put_block(&piece, &mut parts)?;
                }
                None => {
                    return Err(Error::Malformed(
                        "streamed content arrived outside a content block",
                    ));
                }
            },
            Event::Signed(_) => {}
            Event::BlockEnded => {
                let mut block = self.open.take().ok_or(Error::Malformed(
                    "streamed content arrived outside a content block",
                ))?;
                let whole = matches!(block, Block::ToolUse { .. }) || block.text_mut().is_none();
                if whole {
                    self.put_block(&block, &mut parts)?;
                }
            }
            Event::Finished { stop, usage } => {
                put_signature(self.signature.take().as_deref(), &mut parts);
                frame(out, "", self.answer(&parts, Some((stop, usage))));
                return Ok(());
            }
            Event::Failed(refusal) => {
                // this dialect's servers say it without a field name, and its clients look for that
                out.extend_from_slice(&refusal.to_body(SELF));
                out.extend_from_slice(b"\n\n");
            }
        }
        if !parts.is_empty() {
            frame(out, "", self.answer(&parts, None));
        }
        Ok(())
    }
}
