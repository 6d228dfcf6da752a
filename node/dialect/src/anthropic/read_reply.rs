//! Message events, and whole messages, as an answer.

use super::read_usage::AnthropicUsage;
use crate::deinterleave_blocks::BlockOrder;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::json_writer::JsonText;
use crate::message::Block;
use crate::raw_json::{Fields, Json};
use crate::reader::{ReadReply, parse};
use crate::reply::{Stop, Usage};
use crate::signature::Signature;
use serde::Deserialize;
use serde_json::value::RawValue;

const SELF: Dialect = Dialect::Anthropic;
const BROKEN: Error = Error::Malformed("a content block has an unexpected JSON structure");

#[derive(Deserialize)]
struct AnthropicEvent<'a> {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    index: usize,
    #[serde(default, borrow)]
    message: Option<WireMessage<'a>>,
    #[serde(default, borrow)]
    content_block: Option<&'a RawValue>,
    #[serde(default)]
    delta: Option<WireDelta>,
    #[serde(default)]
    usage: Option<AnthropicUsage>,
}

/// A whole message, and what a stream says of it at its start.
#[derive(Deserialize)]
struct WireMessage<'a> {
    #[serde(default)]
    id: Option<String>,
    #[serde(default)]
    model: Option<String>,
    #[serde(default, borrow)]
    content: Vec<&'a RawValue>,
    #[serde(default)]
    stop_reason: Option<String>,
    #[serde(default)]
    stop_sequence: Option<String>,
    #[serde(default)]
    usage: Option<AnthropicUsage>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct WireDelta {
    #[serde(rename = "type")]
    kind: Option<String>,
    text: Option<String>,
    thinking: Option<String>,
    signature: Option<String>,
    partial_json: Option<String>,
    stop_details: serde_json::Value,
    stop_reason: Option<String>,
    stop_sequence: Option<String>,
}

/// A block under way, by the server's index.
struct OpenBlock {
    index: usize,
    state: State,
    /// The input given at the start, used when no fragment follows.
    input: String,
    fragments: bool,
}

enum State {
    /// Passed on under this number.
    Known(usize),
    /// A block this version does not know: kept until it is whole.
    Unknown(Json),
    Ended,
}

/// Reads message events.
#[derive(Default)]
pub(super) struct Reader {
    blocks: Vec<OpenBlock>,
    stop: Option<Stop>,
    usage: AnthropicUsage,
}

impl ReadReply for Reader {
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error> {
        let wire: AnthropicEvent<'_> = parse(&frame.data)?;
        match wire.kind.as_str() {
            "message_start" => {
                if let Some(message) = wire.message {
                    self.start(&message, blocks);
                }
            }
            "content_block_start" => self.begin(wire.index, wire.content_block, blocks)?,
            "content_block_delta" => {
                self.delta(wire.index, wire.delta.unwrap_or_default(), blocks)?;
            }
            "content_block_stop" => self.close(wire.index, blocks)?,
            "message_delta" => {
                let delta = wire.delta.unwrap_or_default();
                if let Some(why) = delta.stop_details["explanation"]
                    .as_str()
                    .filter(|_| blocks.keeps_own_fields)
                {
                    let number = blocks.begin(Block::Refusal {
                        text: String::new(),
                    })?;
                    blocks.add(number, &format!("\n[{why}]"))?;
                    blocks.end(number);
                }
                self.set_stop(delta.stop_reason, delta.stop_sequence);
                self.usage.update(wire.usage.unwrap_or_default());
            }
            "message_stop" => return Ok(true),
            _ => {} // ping, and what may come
        }
        Ok(false)
    }

    fn whole(&mut self, text: String, blocks: &mut BlockOrder) -> Result<(), Error> {
        let message: WireMessage<'_> = parse(&text)?;
        self.start(&message, blocks);
        for (index, block) in message.content.iter().enumerate() {
            self.begin(index, Some(block), blocks)?;
            self.close(index, blocks)?;
        }
        self.set_stop(message.stop_reason, message.stop_sequence);
        Ok(())
    }

    fn end(&mut self, _calls: usize) -> Result<(Stop, Usage), Error> {
        let ended = |block: &OpenBlock| matches!(block.state, State::Ended);
        match self.stop.take() {
            Some(stop) if self.blocks.iter().all(ended) => Ok((stop, self.usage.normalised())),
            _ => Err(Error::Cut),
        }
    }
}

impl Reader {
    fn start(&mut self, message: &WireMessage<'_>, blocks: &mut BlockOrder) {
        self.usage.update(message.usage.clone().unwrap_or_default());
        blocks.push(Event::Started {
            id: message.id.clone().unwrap_or_default(),
            model: message.model.clone().unwrap_or_default(),
            created_s: 0,
            usage: self.usage.normalised(),
        });
    }

    fn begin(
        &mut self,
        index: usize,
        raw: Option<&RawValue>,
        blocks: &mut BlockOrder,
    ) -> Result<(), Error> {
        // some servers number every block 0, one behind another
        let open = |block: &OpenBlock| !matches!(block.state, State::Ended);
        if self.find(index).is_some_and(|block| open(block)) {
            return Err(Error::Malformed(
                "a streamed content block was started twice",
            ));
        }
        let raw = raw.ok_or(BROKEN)?;
        let mut fields = Fields::read(raw.get(), "").map_err(|_| BROKEN)?;
        let mut text = |name| {
            fields
                .text(name)
                .map(Option::unwrap_or_default)
                .map_err(|_| BROKEN)
        };
        let (block, said) = match text("type")?.as_str() {
            "text" => (Block::text(""), text("text")?),
            "thinking" => {
                let signature = text("signature")?;
                let thinking = Block::Thinking {
                    text: String::new(),
                    signature: None,
                };
                let number = blocks.begin(thinking)?;
                blocks.add(number, &text("thinking")?)?;
                if !signature.is_empty() {
                    blocks.sign(number, Signature::new(SELF, signature))?;
                }
                self.open(index, State::Known(number), "");
                return Ok(());
            }
            "redacted_thinking" => {
                let data = Signature::new(SELF, text("data")?);
                (Block::RedactedThinking { data }, String::new())
            }
            "tool_use" => {
                let (id, name) = (text("id")?, text("name")?);
                if name.is_empty() {
                    return Err(Error::Malformed("a tool call has no name"));
                }
                let call = Block::ToolUse {
                    id,
                    name,
                    arguments: String::new(),
                };
                let number = blocks.begin(call)?;
                self.open(
                    index,
                    State::Known(number),
                    fields.take("input").unwrap_or("{}"),
                );
                return Ok(());
            }
            _ => {
                self.open(index, State::Unknown(Json::from(raw)), "");
                return Ok(());
            }
        };
        let number = blocks.begin(block)?;
        blocks.add(number, &said)?;
        self.open(index, State::Known(number), "");
        Ok(())
    }

    /// The block that has this index now.
    fn find(&mut self, index: usize) -> Option<&mut OpenBlock> {
        let mut blocks = self.blocks.iter_mut().rev();
        blocks.find(|block| block.index == index)
    }

    fn open(&mut self, index: usize, state: State, input: &str) {
        self.blocks.push(OpenBlock {
            index,
            state,
            input: input.to_owned(),
            fragments: false,
        });
    }

    fn delta(
        &mut self,
        index: usize,
        delta: WireDelta,
        blocks: &mut BlockOrder,
    ) -> Result<(), Error> {
        let open = self.find(index);
        let open = open.ok_or(Error::Malformed(
            "a streamed delta refers to an unknown content block",
        ))?;
        let number = match open.state {
            State::Known(number) => number,
            State::Unknown(_) => {
                let fragment = delta.partial_json.unwrap_or_default();
                open.input.push_str(&fragment);
                return blocks.count(fragment.len());
            }
            State::Ended => {
                return Err(Error::Malformed(
                    "a streamed delta refers to a content block that has ended",
                ));
            }
        };
        match delta.kind.as_deref().unwrap_or_default() {
            "text_delta" => blocks.add(number, &delta.text.unwrap_or_default()),
            "thinking_delta" => blocks.add(number, &delta.thinking.unwrap_or_default()),
            "signature_delta" => {
                let signature = delta.signature.unwrap_or_default();
                blocks.sign(number, Signature::new(SELF, signature))
            }
            "input_json_delta" => {
                let fragment = delta.partial_json.unwrap_or_default();
                open.fragments |= !fragment.is_empty();
                blocks.add(number, &fragment)
            }
            _ => Ok(()), // citations, and what may come
        }
    }

    /// Closes a block; closing it twice changes nothing.
    fn close(&mut self, index: usize, blocks: &mut BlockOrder) -> Result<(), Error> {
        let open = self.find(index);
        let open = open.ok_or(Error::Malformed(
            "the stream ends a content block that it never started",
        ))?;
        match std::mem::replace(&mut open.state, State::Ended) {
            State::Known(number) => {
                if !open.fragments {
                    blocks.add(number, &open.input)?;
                }
                blocks.end(number);
                Ok(())
            }
            State::Unknown(value) => blocks.whole(Block::Other {
                dialect: SELF,
                value: with_input(value, &open.input)?,
            }),
            State::Ended => Ok(()),
        }
    }

    fn set_stop(&mut self, reason: Option<String>, sequence: Option<String>) {
        let Some(reason) = reason else { return };
        self.stop = Some(match reason.as_str() {
            "end_turn" => Stop::End,
            "tool_use" => Stop::ToolUse,
            "max_tokens" => Stop::Length,
            "model_context_window_exceeded" => Stop::ContextFull,
            "stop_sequence" => Stop::Sequence(sequence),
            "refusal" => Stop::Refusal,
            "pause_turn" => Stop::Pause,
            _ => Stop::Other(reason),
        });
    }
}

/// Puts the input that came in fragments into a block that began without it.
fn with_input(value: Json, input: &str) -> Result<Json, Error> {
    if input.is_empty() {
        return Ok(value);
    }
    let input = Json::parse(input).map_err(|_| BROKEN)?;
    let mut fields = Fields::read(value.as_str(), "").map_err(|_| BROKEN)?;
    fields.take("input");
    let mut out = JsonText::object();
    for (name, text) in fields.rest() {
        out.key(&name).raw(text);
    }
    out.key("input").raw(input.as_str());
    let text = String::from_utf8(out.finish()).map_err(|_| BROKEN)?;
    Json::parse(&text).map_err(|_| BROKEN)
}
