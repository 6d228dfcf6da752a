//! Response events, and whole responses, as an answer.

use super::items::{PHASE, reasoning_text};
use crate::deinterleave_blocks::BlockOrder;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::json_edit::value_at;
use crate::message::Block;
use crate::raw_json::{Fields, Json, elements};
use crate::reader::{ReadReply, parse};
use crate::refusal::Refusal;
use crate::reply::{Stop, Usage};
use crate::signature::Signature;
use crate::tier::Tier;
use serde::Deserialize;
use serde_json::value::RawValue;

const SELF: Dialect = Dialect::OpenaiResponses;
const BROKEN: Error = Error::Malformed("an output item has an unexpected JSON structure");

#[derive(Deserialize)]
struct ResponsesEvent<'a> {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    output_index: usize,
    #[serde(default)]
    content_index: usize,
    #[serde(default)]
    summary_index: usize,
    #[serde(default)]
    delta: Option<String>,
    #[serde(default, borrow)]
    item: Option<&'a RawValue>,
    #[serde(default, borrow)]
    response: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Response<'a> {
    #[serde(default)]
    id: Option<String>,
    #[serde(default)]
    model: Option<String>,
    #[serde(default)]
    created_at: Option<f64>,
    #[serde(default)]
    status: Option<String>,
    #[serde(default)]
    incomplete_details: Option<Incomplete>,
    #[serde(default)]
    usage: Option<ResponsesUsage>,
    #[serde(default, borrow)]
    service_tier: Option<&'a RawValue>,
    #[serde(default, borrow)]
    output: Option<&'a RawValue>,
}

#[derive(Default, Deserialize)]
struct Incomplete {
    #[serde(default)]
    reason: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ResponsesUsage {
    input_tokens: u64,
    input_tokens_details: Option<InputDetails>,
    output_tokens: u64,
    output_tokens_details: Option<OutputDetails>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct InputDetails {
    cached_tokens: Option<u64>,
    cache_write_tokens: Option<u64>,
    cache_write_tokens_details: Option<WriteDetails>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct WriteDetails {
    ttl_12h_tokens: Option<u64>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct OutputDetails {
    reasoning_tokens: Option<u64>,
}

impl From<ResponsesUsage> for Usage {
    fn from(wire: ResponsesUsage) -> Self {
        let input = wire.input_tokens_details.unwrap_or_default();
        let output = wire.output_tokens_details.unwrap_or_default();
        let written = input.cache_write_tokens_details.unwrap_or_default();
        Self {
            input: wire.input_tokens,
            cache_read: input.cached_tokens.unwrap_or_default(),
            cache_write: input.cache_write_tokens.unwrap_or_default(),
            cache_write_long: written.ttl_12h_tokens.unwrap_or_default(),
            output: wire.output_tokens,
            thinking: output.reasoning_tokens.unwrap_or_default(),
            ..Self::default()
        }
    }
}

/// A part of an item under way: the server's two indexes, and its number here.
struct OpenPart {
    place: (usize, usize),
    number: usize,
    /// Whether anything of its text has come.
    fed: bool,
    /// Which summary the last fragment belonged to.
    summary: usize,
}

/// Reads response events.
#[derive(Default)]
pub(super) struct Reader {
    open: Vec<OpenPart>,
    refused: bool,
    searches: u64,
    end: Option<(Stop, Usage)>,
}

impl ReadReply for Reader {
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error> {
        if frame.data.trim() == "[DONE]" {
            return Ok(true); // some servers that resemble this dialect send it
        }
        let wire: ResponsesEvent<'_> = parse(&frame.data)?;
        let place = (wire.output_index, wire.content_index);
        let item = (wire.output_index, 0);
        let text = wire.delta.unwrap_or_default();
        match wire.kind.as_str() {
            "response.created" => {
                let response: Response<'_> = parse(wire.response.ok_or(BROKEN)?.get())?;
                start(&response, blocks);
            }
            "response.output_item.added" => self.begin(item, wire.item.ok_or(BROKEN)?, blocks)?,
            "response.output_text.delta" => {
                self.add(place, Block::text(""), &text, blocks)?;
            }
            "response.refusal.delta" => {
                self.add(place, refusal(), &text, blocks)?;
            }
            "response.function_call_arguments.delta" => {
                let open = self.open.iter_mut().find(|open| open.place == item);
                let open = open.ok_or(Error::Malformed("streamed arguments match no tool call"))?;
                open.fed = true;
                blocks.add(open.number, &text)?;
            }
            "response.reasoning_summary_text.delta" | "response.reasoning_text.delta" => {
                let part = wire.summary_index.max(wire.content_index);
                let known = self.open.iter_mut().find(|open| open.place == item);
                if let Some(open) = known
                    && std::mem::replace(&mut open.summary, part) != part
                    && open.fed
                {
                    blocks.add(open.number, "\n\n")?;
                }
                self.add(item, thinking(), &text, blocks)?;
            }
            "response.output_item.done" => {
                self.done(wire.output_index, wire.item.ok_or(BROKEN)?.get(), blocks)?;
            }
            "response.completed" | "response.incomplete" | "response.failed" => {
                let raw = wire.response.ok_or(BROKEN)?.get();
                refuse_failed(raw)?;
                let response = serde_json::from_str(raw).map_err(|_| BROKEN)?;
                self.conclude(response);
                return Ok(true);
            }
            _ => {} // what repeats a text, and what may come
        }
        Ok(false)
    }

    fn whole(&mut self, text: String, blocks: &mut BlockOrder) -> Result<(), Error> {
        let response: Response<'_> = parse(&text)?;
        refuse_failed(&text)?;
        start(&response, blocks);
        let output = response.output.map_or("[]", RawValue::get);
        for (index, item) in elements(output, "").map_err(|_| BROKEN)?.iter().enumerate() {
            self.done(index, item, blocks)?;
        }
        self.conclude(response);
        Ok(())
    }

    fn end(&mut self, calls: usize) -> Result<(Stop, Usage), Error> {
        match self.end.take().ok_or(Error::Cut)? {
            (Stop::End, usage) if self.refused => Ok((Stop::Refusal, usage)),
            (Stop::End, usage) if calls > 0 => Ok((Stop::ToolUse, usage)),
            other => Ok(other),
        }
    }
}

fn start(response: &Response<'_>, blocks: &mut BlockOrder) {
    blocks.push(Event::Started {
        id: response.id.clone().unwrap_or_default(),
        model: response.model.clone().unwrap_or_default(),
        // the cast saturates; a date has no sign
        created_s: response.created_at.unwrap_or_default() as u64,
        usage: Usage::default(),
    });
}

/// A response that failed carries its error inside.
fn refuse_failed(response: &str) -> Result<(), Error> {
    let mut fields = Fields::read(response, "").map_err(|_| BROKEN)?;
    if fields.text("status").ok().flatten().as_deref() != Some("failed") {
        return Ok(());
    }
    let refusal = Refusal::from_frame(response)
        .unwrap_or_else(|| Refusal::new(crate::RefusalKind::Server, "the provider failed"));
    Err(Error::Refused(Box::new(refusal)))
}

/// As a seal behind the text, so that it goes back to this dialect alone.
fn keep_phase(item: &str, blocks: &mut BlockOrder) -> Result<(), Error> {
    let phase = blocks
        .keeps_own_fields
        .then(|| serde_json::from_str::<String>(value_at(item, &["phase"])?).ok());
    phase.flatten().map_or(Ok(()), |phase| {
        blocks.whole(Block::RedactedThinking {
            data: Signature::new(SELF, format!("{PHASE}{phase}")),
        })
    })
}

const fn refusal() -> Block {
    Block::Refusal {
        text: String::new(),
    }
}

const fn thinking() -> Block {
    Block::Thinking {
        text: String::new(),
        signature: None,
    }
}

impl Reader {
    /// Begins an item whose names are known at its start.
    fn begin(
        &mut self,
        place: (usize, usize),
        item: &RawValue,
        blocks: &mut BlockOrder,
    ) -> Result<(), Error> {
        let mut fields = Fields::read(item.get(), "").map_err(|_| BROKEN)?;
        if fields.need("type").map_err(|_| BROKEN)? == "function_call" {
            self.add(place, call(&mut fields)?, "", blocks)?;
        }
        Ok(())
    }

    /// Adds to the block at `place`, which begins as `new` when there is none.
    fn add(
        &mut self,
        place: (usize, usize),
        new: Block,
        text: &str,
        blocks: &mut BlockOrder,
    ) -> Result<usize, Error> {
        self.refused |= matches!(new, Block::Refusal { .. });
        let at = match self.open.iter().position(|open| open.place == place) {
            Some(at) => at,
            None => {
                self.open.push(OpenPart {
                    place,
                    number: blocks.begin(new)?,
                    fed: false,
                    summary: 0,
                });
                self.open.len() - 1
            }
        };
        let open = &mut self.open[at];
        open.fed |= !text.is_empty();
        blocks.add(open.number, text)?;
        Ok(open.number)
    }

    /// Ends an item. What no event told of its text is taken from the item itself.
    fn done(&mut self, index: usize, item: &str, blocks: &mut BlockOrder) -> Result<(), Error> {
        let mut fields = Fields::read(item, "").map_err(|_| BROKEN)?;
        let kind = fields.need("type").map_err(|_| BROKEN)?;
        let fed =
            |open: &[OpenPart], place| open.iter().any(|open| open.place == place && open.fed);
        match kind.as_str() {
            "message" => {
                for (part, text) in fields
                    .list("content")
                    .map_err(|_| BROKEN)?
                    .iter()
                    .enumerate()
                {
                    let place = (index, part);
                    let mut fields = Fields::read(text, "").map_err(|_| BROKEN)?;
                    let (new, said) = match fields.take("refusal") {
                        Some(said) => (refusal(), Some(said)),
                        None => (Block::text(""), fields.take("text")),
                    };
                    let said: String = said
                        .filter(|_| !fed(&self.open, place))
                        .and_then(|said| serde_json::from_str(said).ok())
                        .unwrap_or_default();
                    let number = self.add(place, new, &said, blocks)?;
                    blocks.end(number);
                    keep_phase(item, blocks)?;
                }
            }
            "reasoning" => {
                let place = (index, 0);
                let said = reasoning_text(&mut fields).map_err(|_| BROKEN)?;
                let sealed = fields.take("encrypted_content").is_some();
                let told = fed(&self.open, place);
                let signature = Signature::new(SELF, item);
                if said.is_empty() && !told {
                    return match sealed {
                        true => blocks.whole(Block::RedactedThinking { data: signature }),
                        false => Ok(()),
                    };
                }
                let said = if told { "" } else { said.as_str() };
                let number = self.add(place, thinking(), said, blocks)?;
                if sealed {
                    blocks.sign(number, signature)?;
                }
                blocks.end(number);
            }
            "function_call" => {
                let place = (index, 0);
                let arguments = fields.text("arguments").map_err(|_| BROKEN)?;
                let arguments = arguments.filter(|_| !fed(&self.open, place));
                let new = call(&mut fields)?;
                let number = self.add(place, new, &arguments.unwrap_or_default(), blocks)?;
                blocks.end(number);
            }
            _ => {
                self.searches +=
                    u64::from(value_at(item, &["type"]) == Some(r#""web_search_call""#));
                blocks.whole(Block::Other {
                    dialect: SELF,
                    value: Json::parse(item).map_err(|_| BROKEN)?,
                })?;
            }
        }
        // some servers number every item 0, one behind another
        self.open.retain(|open| open.place.0 != index);
        Ok(())
    }

    fn conclude(&mut self, response: Response<'_>) {
        let reason = response
            .incomplete_details
            .and_then(|details| details.reason);
        let stop = match (response.status.as_deref(), reason.as_deref()) {
            (_, Some("max_output_tokens")) => Stop::Length,
            (_, Some("content_filter")) => Stop::Refusal,
            (_, Some(other)) => Stop::Other(other.to_owned()),
            (None | Some("completed"), None) => Stop::End,
            (Some(status), None) => Stop::Other(status.to_owned()),
        };
        let usage = response.usage.map(|usage| Usage {
            tier: response
                .service_tier
                .map(|tier| Tier::of_service(tier.get())),
            searches: self.searches,
            ..usage.into()
        });
        self.end = Some((stop, usage.unwrap_or_default()));
    }
}

/// A call without its arguments.
fn call(fields: &mut Fields<'_>) -> Result<Block, Error> {
    let id = fields.text("call_id").map_err(|_| BROKEN)?;
    let id = id.unwrap_or_default();
    let name = fields.need("name");
    let name = name.map_err(|_| Error::Malformed("a tool call has no name"))?;
    Ok(Block::ToolUse {
        id,
        name,
        arguments: String::new(),
    })
}
