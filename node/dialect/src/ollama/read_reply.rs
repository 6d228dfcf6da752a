//! Chat lines as an answer; an answer that is not streamed is one line.

use crate::deinterleave_blocks::BlockOrder;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::http_dates::from_rfc3339;
use crate::message::Block;
use crate::reader::{ReadReply, parse};
use crate::reply::{Stop, Usage};
use crate::text_deltas::{DeltaKind, Speech};
use serde::Deserialize;
use serde_json::value::RawValue;

#[derive(Deserialize)]
struct OllamaLine<'a> {
    #[serde(default)]
    model: Option<String>,
    #[serde(default)]
    created_at: Option<String>,
    #[serde(default, borrow)]
    message: Option<WireMessage<'a>>,
    #[serde(default)]
    done: bool,
    #[serde(default)]
    done_reason: Option<String>,
    #[serde(default)]
    prompt_eval_count: Option<u64>,
    #[serde(default)]
    eval_count: Option<u64>,
}

#[derive(Deserialize)]
struct WireMessage<'a> {
    #[serde(default)]
    content: Option<String>,
    #[serde(default)]
    thinking: Option<String>,
    #[serde(default, borrow)]
    tool_calls: Option<Vec<OllamaCall<'a>>>,
}

#[derive(Deserialize)]
struct OllamaCall<'a> {
    #[serde(default)]
    id: Option<String>,
    #[serde(borrow)]
    function: OllamaFunction<'a>,
}

#[derive(Deserialize)]
struct OllamaFunction<'a> {
    name: String,
    #[serde(default, borrow)]
    arguments: Option<&'a RawValue>,
}

/// Reads lines.
#[derive(Default)]
pub(super) struct Reader {
    started: bool,
    speech: Speech,
    end: Option<(Stop, Usage)>,
}

impl ReadReply for Reader {
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error> {
        let line: OllamaLine<'_> = parse(&frame.data)?;
        if !std::mem::replace(&mut self.started, true) {
            let created_s = line.created_at.as_deref().and_then(from_rfc3339);
            blocks.push(Event::Started {
                id: String::new(),
                model: line.model.unwrap_or_default(),
                created_s: created_s.unwrap_or_default().unsigned_abs(),
                usage: Usage::default(),
            });
        }
        if let Some(message) = line.message {
            let thinking = message.thinking.unwrap_or_default();
            self.speech.say(DeltaKind::Thinking, &thinking, blocks)?;
            let text = message.content.unwrap_or_default();
            self.speech.say(DeltaKind::Text, &text, blocks)?;
            for call in message.tool_calls.unwrap_or_default() {
                self.call(call, blocks)?;
            }
        }
        if !line.done {
            return Ok(false);
        }
        let stop = match line.done_reason.as_deref() {
            None | Some("stop") => Stop::End,
            Some("length") => Stop::Length,
            Some(other) => Stop::Other(other.to_owned()),
        };
        // either figure may be missing, such as when the whole prompt was cached
        let usage = Usage {
            input: line.prompt_eval_count.unwrap_or_default(),
            output: line.eval_count.unwrap_or_default(),
            ..Usage::default()
        };
        self.end = Some((stop, usage));
        Ok(true)
    }

    fn end(&mut self, calls: usize) -> Result<(Stop, Usage), Error> {
        match self.end.take().ok_or(Error::Cut)? {
            (Stop::End, usage) if calls > 0 => Ok((Stop::ToolUse, usage)),
            other => Ok(other),
        }
    }
}

impl Reader {
    fn call(&mut self, call: OllamaCall<'_>, blocks: &mut BlockOrder) -> Result<(), Error> {
        self.speech.end(blocks);
        let number = blocks.begin(Block::ToolUse {
            id: call.id.unwrap_or_default(),
            name: call.function.name,
            arguments: String::new(),
        })?;
        blocks.add(number, call.function.arguments.map_or("{}", RawValue::get))?;
        blocks.end(number);
        Ok(())
    }
}
