//! Chat-completion chunks, and whole completions, as an answer.

use super::reasoning_details::ReasoningDetails;
use crate::deinterleave_blocks::BlockOrder;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::message::Block;
use crate::raw_json::Json;
use crate::reader::{ReadReply, parse};
use crate::reply::{Stop, Usage};
use crate::text_deltas::{DeltaKind, Speech};
use crate::tier::Tier;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use std::borrow::Cow;

/// Most tool calls of one answer.
const TOOL_CALLS_MAX: usize = 128;

/// Borrowed from the frame unless it has escapes; serde would copy a `Cow` inside an `Option`.
#[derive(Default, Deserialize)]
struct FrameText<'a>(#[serde(borrow)] Cow<'a, str>);

#[derive(Deserialize)]
struct CompletionChunk<'a> {
    #[serde(default, borrow)]
    id: Option<FrameText<'a>>,
    #[serde(default, borrow)]
    model: Option<FrameText<'a>>,
    #[serde(default)]
    created: Option<u64>,
    #[serde(default, borrow)]
    choices: Option<Vec<Choice<'a>>>,
    #[serde(default)]
    usage: Option<ChatUsage>,
    #[serde(default, borrow)]
    service_tier: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Choice<'a> {
    #[serde(default)]
    index: u32,
    /// `delta` in a chunk, `message` in a whole completion: the same fields.
    #[serde(default, alias = "message", borrow)]
    delta: Option<Delta<'a>>,
    #[serde(default)]
    finish_reason: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Delta<'a> {
    #[serde(borrow)]
    content: Option<FrameText<'a>>,
    #[serde(borrow)]
    refusal: Option<FrameText<'a>>,
    #[serde(borrow)]
    reasoning_content: Option<FrameText<'a>>,
    #[serde(borrow)]
    reasoning: Option<FrameText<'a>>,
    #[serde(borrow)]
    tool_calls: Option<Vec<&'a RawValue>>,
    #[serde(borrow)]
    reasoning_details: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct CallDelta<'a> {
    #[serde(default)]
    index: Option<usize>,
    #[serde(default)]
    id: Option<String>,
    #[serde(default, borrow)]
    function: Option<FunctionDelta<'a>>,
    #[serde(default)]
    extra_content: Option<serde_json::Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct FunctionDelta<'a> {
    name: Option<String>,
    /// A string of fragments; some servers send a whole object.
    #[serde(borrow)]
    arguments: Option<&'a RawValue>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct ChatUsage {
    prompt_tokens: Option<u64>,
    completion_tokens: Option<u64>,
    prompt_tokens_details: Option<PromptDetails>,
    completion_tokens_details: Option<CompletionDetails>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct PromptDetails {
    cached_tokens: Option<u64>,
    cache_write_tokens: Option<u64>,
    audio_tokens: Option<u64>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct CompletionDetails {
    reasoning_tokens: Option<u64>,
    audio_tokens: Option<u64>,
}

impl From<ChatUsage> for Usage {
    fn from(wire: ChatUsage) -> Self {
        let prompt = wire.prompt_tokens_details.unwrap_or_default();
        let completion = wire.completion_tokens_details.unwrap_or_default();
        Self {
            input: wire.prompt_tokens.unwrap_or_default(),
            cache_read: prompt.cached_tokens.unwrap_or_default(),
            cache_write: prompt.cache_write_tokens.unwrap_or_default(),
            output: wire.completion_tokens.unwrap_or_default(),
            thinking: completion.reasoning_tokens.unwrap_or_default(),
            has_other_tokens: prompt.audio_tokens.max(completion.audio_tokens) > Some(0),
            ..Self::default()
        }
    }
}

/// One call under way: index and id as the server gave them, and its number here.
struct OpenCall {
    index: usize,
    /// May be none, or one for all.
    id: String,
    name: String,
    number: usize,
    arguments: String,
    /// The server said the name again behind whole arguments: what follows may be another call.
    named_again: bool,
}

impl OpenCall {
    /// True when nothing can belong to the arguments any more.
    fn is_whole(&self) -> bool {
        serde_json::from_str::<IgnoredAny>(&self.arguments).is_ok()
    }
}

/// A piece of a call, or all of it.
struct CallFragment {
    index: Option<usize>,
    id: String,
    name: String,
    arguments: String,
}

/// Reads chunks.
#[derive(Default)]
pub(super) struct Reader {
    /// The answer comes at once: every call in it is another one.
    is_whole: bool,
    started: bool,
    speech: Speech,
    calls: Vec<OpenCall>,
    stop: Option<Stop>,
    refused: bool,
    sealed: ReasoningDetails,
    tier: Option<Tier>,
    usage: Usage,
}

impl ReadReply for Reader {
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error> {
        if frame.data.trim() == "[DONE]" {
            return Ok(true);
        }
        let chunk: CompletionChunk<'_> = parse(&frame.data)?;
        if !std::mem::replace(&mut self.started, true) {
            blocks.push(Event::Started {
                id: chunk.id.unwrap_or_default().0.into_owned(),
                model: chunk.model.unwrap_or_default().0.into_owned(),
                created_s: chunk.created.unwrap_or_default(),
                usage: Usage::default(),
            });
        }
        // every chunk repeats it
        if let Some(tier) = chunk
            .service_tier
            .filter(|_| self.tier.is_none() || chunk.usage.is_some())
        {
            self.tier = Some(Tier::of_service(tier.get()));
        }
        if let Some(usage) = chunk.usage {
            self.usage = Usage {
                tier: self.tier,
                ..usage.into()
            };
        }
        for choice in chunk.choices.unwrap_or_default() {
            if choice.index != 0 {
                continue; // only one answer was asked for
            }
            self.delta(choice.delta.unwrap_or_default(), blocks)?;
            if let Some(reason) = choice.finish_reason {
                self.stop = Some(match reason.as_str() {
                    "stop" => Stop::End,
                    "length" => Stop::Length,
                    "tool_calls" | "function_call" => Stop::ToolUse,
                    "content_filter" => Stop::Refusal,
                    _ => Stop::Other(reason),
                });
            }
        }
        if self.stop.is_some()
            && !self.calls.is_empty()
            && let Some(sealed) = self.sealed.take_block()
        {
            blocks.whole(sealed)?;
        }
        Ok(false)
    }

    fn whole(&mut self, text: String, blocks: &mut BlockOrder) -> Result<(), Error> {
        self.is_whole = true;
        self.frame(&Frame::whole(text), blocks).map(drop)
    }

    fn end(&mut self, calls: usize) -> Result<(Stop, Usage), Error> {
        let stop = match self.stop.take().ok_or(Error::Cut)? {
            _ if self.refused => Stop::Refusal,
            // some servers say "stop" although they call a tool
            Stop::End if calls > 0 => Stop::ToolUse,
            other => other,
        };
        Ok((stop, self.usage))
    }
}

impl Reader {
    fn delta(&mut self, delta: Delta<'_>, blocks: &mut BlockOrder) -> Result<(), Error> {
        if let Some(details) = delta.reasoning_details {
            blocks.count(details.get().len())?;
            self.sealed.add(details.get());
        }
        // servers that know both names send the same text under both
        let reasoning = delta.reasoning_content.or(delta.reasoning);
        let parts = [
            (DeltaKind::Thinking, reasoning),
            (DeltaKind::Text, delta.content),
            (DeltaKind::Refusal, delta.refusal),
        ];
        for (kind, text) in parts {
            let FrameText(text) = text.unwrap_or_default();
            if !text.is_empty() {
                self.refused |= kind == DeltaKind::Refusal;
                self.end_call(blocks);
                self.speech.say(kind, &text, blocks)?;
            }
        }
        let before = self.calls.len();
        for call in delta.tool_calls.unwrap_or_default() {
            self.call(call, before, blocks)?;
        }
        Ok(())
    }

    /// Ends the last call if its arguments are whole, as something new begins. Any other call may
    /// still get fragments, and what begins behind it waits.
    fn end_call(&mut self, blocks: &mut BlockOrder) {
        if let Some(call) = self.calls.last().filter(|call| call.is_whole()) {
            blocks.end(call.number);
        }
    }

    /// Takes a call of a list, or a piece of it; `before` is how many calls there were before the list.
    fn call(
        &mut self,
        raw: &RawValue,
        before: usize,
        blocks: &mut BlockOrder,
    ) -> Result<(), Error> {
        let call: CallDelta<'_> = serde_json::from_str(raw.get())
            .map_err(|_| Error::Malformed("a tool call has an unexpected JSON structure"))?;
        let Some(function) = call.function else {
            return blocks.whole(Block::Other {
                dialect: Dialect::OpenaiChat,
                value: Json::from(raw),
            });
        };
        let arguments = function.arguments.map_or("null", RawValue::get);
        let text: Option<String> =
            serde_json::from_str(arguments).unwrap_or_else(|_| Some(arguments.to_owned()));
        let mut piece = CallFragment {
            index: call.index,
            id: call.id.unwrap_or_default(),
            name: function.name.unwrap_or_default(),
            arguments: text.unwrap_or_default(),
        };
        let at = match self.continued(&mut piece, before) {
            Some(at) => at,
            None => self.begin_call(&piece, blocks)?,
        };
        if let Some(extra) = call.extra_content {
            blocks.count(raw.get().len())?;
            self.sealed.extra_content.insert(at, extra);
        }
        let open = &mut self.calls[at];
        open.arguments.push_str(&piece.arguments);
        blocks.add(open.number, &piece.arguments)
    }

    /// The call that a piece goes on with; none when it begins another one. Not every server tells calls apart by
    /// index and id: some leave both out, or give all the same.
    fn continued(&mut self, piece: &mut CallFragment, before: usize) -> Option<usize> {
        let at = self.calls.iter().rposition(|open| {
            // an index is taken at its word unless a new id comes with it, as some servers number
            // every parallel call 0
            piece.index.is_none_or(|index| index == open.index)
                && (piece.id.is_empty() || piece.id == open.id)
        })?;
        let open = &mut self.calls[at];
        if self.is_whole || !piece.name.is_empty() && (at >= before || piece.name != open.name) {
            return None;
        }
        open.named_again |= !piece.name.is_empty() && open.is_whole();
        if open.named_again && !piece.arguments.trim().is_empty() {
            piece.name.clone_from(&open.name);
            return None;
        }
        Some(at)
    }

    fn begin_call(
        &mut self,
        piece: &CallFragment,
        blocks: &mut BlockOrder,
    ) -> Result<usize, Error> {
        let count = self.calls.len();
        if count == TOOL_CALLS_MAX {
            return Err(Error::too_large("tool_calls", TOOL_CALLS_MAX, "calls"));
        }
        if piece.name.is_empty() {
            return Err(Error::Malformed("a tool call has no name"));
        }
        self.speech.end(blocks);
        self.end_call(blocks);
        let number = blocks.begin(Block::ToolUse {
            id: piece.id.clone(),
            name: piece.name.clone(),
            arguments: String::new(),
        })?;
        self.calls.push(OpenCall {
            index: piece.index.unwrap_or(count),
            id: piece.id.clone(),
            name: piece.name.clone(),
            number,
            arguments: String::new(),
            named_again: false,
        });
        Ok(count)
    }
}
