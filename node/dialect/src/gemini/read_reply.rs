//! generateContent answers: each frame is a whole one, and so is an answer that was not streamed.

use crate::deinterleave_blocks::BlockOrder;
use crate::dialect::Dialect;
use crate::error::Error;
use crate::event::Event;
use crate::frames::Frame;
use crate::http_dates::from_rfc3339;
use crate::message::{Block, Source};
use crate::raw_json::Json;
use crate::reader::{ReadReply, parse};
use crate::reply::{Stop, Usage};
use crate::signature::Signature;
use crate::text_deltas::{DeltaKind, Speech};
use crate::tier::Tier;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

const SELF: Dialect = Dialect::Gemini;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct GeminiResponse<'a> {
    #[serde(default, borrow)]
    candidates: Vec<Candidate<'a>>,
    #[serde(default)]
    prompt_feedback: Option<Feedback>,
    #[serde(default)]
    usage_metadata: Option<GeminiUsage>,
    #[serde(default)]
    model_version: Option<String>,
    #[serde(default)]
    response_id: Option<String>,
    #[serde(default)]
    create_time: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Candidate<'a> {
    #[serde(default, borrow)]
    content: Option<Content<'a>>,
    #[serde(default)]
    finish_reason: Option<String>,
    #[serde(default)]
    index: u32,
    #[serde(default)]
    grounding_metadata: Option<GroundingMetadata>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct GroundingMetadata {
    web_search_queries: Vec<IgnoredAny>,
}

#[derive(Deserialize)]
struct Content<'a> {
    #[serde(default, borrow)]
    parts: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Feedback {
    #[serde(default)]
    block_reason: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Part<'a> {
    #[serde(default)]
    text: Option<String>,
    #[serde(default)]
    thought: Option<bool>,
    #[serde(default)]
    thought_signature: Option<String>,
    #[serde(default, borrow)]
    function_call: Option<FunctionCall<'a>>,
    #[serde(default)]
    inline_data: Option<Inline>,
}

#[derive(Deserialize)]
struct FunctionCall<'a> {
    #[serde(default)]
    id: Option<String>,
    #[serde(default)]
    name: Option<String>,
    #[serde(default, borrow)]
    args: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Inline {
    mime_type: String,
    data: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct GeminiUsage {
    prompt_token_count: u64,
    tool_use_prompt_token_count: u64,
    cached_content_token_count: u64,
    candidates_token_count: u64,
    thoughts_token_count: u64,
    service_tier: Option<String>,
    traffic_type: Option<String>,
    prompt_tokens_details: Option<Vec<ModalityTokens>>,
    candidates_tokens_details: Option<Vec<ModalityTokens>>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct ModalityTokens {
    modality: String,
}

impl From<GeminiUsage> for Usage {
    /// This dialect counts thoughts, and the prompts of its own tools, beside the totals; ours counts them inside.
    fn from(wire: GeminiUsage) -> Self {
        let mut read = wire.prompt_tokens_details.iter().flatten();
        let mut written = wire.candidates_tokens_details.iter().flatten();
        Self {
            input: wire
                .prompt_token_count
                .saturating_add(wire.tool_use_prompt_token_count),
            cache_read: wire.cached_content_token_count,
            output: wire
                .candidates_token_count
                .saturating_add(wire.thoughts_token_count),
            thinking: wire.thoughts_token_count,
            tier: wire
                .traffic_type
                .or(wire.service_tier)
                .as_deref()
                .map(Tier::of_service),
            has_other_tokens: read.any(|it| it.modality == "AUDIO")
                || written.any(|it| it.modality != "TEXT"),
            ..Self::default()
        }
    }
}

/// Reads frames.
#[derive(Default)]
pub(super) struct Reader {
    started: bool,
    speech: Speech,
    stop: Option<Stop>,
    usage: Usage,
}

impl ReadReply for Reader {
    fn frame(&mut self, frame: &Frame, blocks: &mut BlockOrder) -> Result<bool, Error> {
        let wire: GeminiResponse<'_> = parse(&frame.data)?;
        if !std::mem::replace(&mut self.started, true) {
            let created_s = wire.create_time.as_deref().and_then(from_rfc3339);
            blocks.push(Event::Started {
                id: wire.response_id.unwrap_or_default(),
                model: wire.model_version.unwrap_or_default(),
                created_s: created_s.unwrap_or_default().unsigned_abs(),
                usage: Usage::default(),
            });
        }
        // every frame repeats the figures so far
        if let Some(usage) = wire.usage_metadata {
            self.usage = Usage {
                searches: self.usage.searches,
                ..usage.into()
            };
        }
        if wire
            .prompt_feedback
            .is_some_and(|feedback| feedback.block_reason.is_some())
        {
            self.stop = Some(Stop::Refusal);
        }
        for candidate in wire.candidates {
            let queries = candidate
                .grounding_metadata
                .unwrap_or_default()
                .web_search_queries;
            self.usage.searches = self.usage.searches.max(queries.len() as u64);
            if candidate.index != 0 {
                continue; // only one answer was asked for
            }
            for part in candidate
                .content
                .map(|content| content.parts)
                .unwrap_or_default()
            {
                self.part(part, blocks)?;
            }
            if let Some(reason) = candidate.finish_reason {
                self.stop = Some(stop(reason));
            }
        }
        Ok(false)
    }

    fn end(&mut self, calls: usize) -> Result<(Stop, Usage), Error> {
        match self.stop.take().ok_or(Error::Cut)? {
            // the dialect says STOP also when a tool is called
            Stop::End if calls > 0 => Ok((Stop::ToolUse, self.usage)),
            stop => Ok((stop, self.usage)),
        }
    }
}

fn stop(reason: String) -> Stop {
    match reason.as_str() {
        "STOP" => Stop::End,
        "MAX_TOKENS" => Stop::Length,
        "SAFETY" | "RECITATION" | "BLOCKLIST" | "PROHIBITED_CONTENT" | "SPII" | "IMAGE_SAFETY"
        | "MODEL_ARMOR" => Stop::Refusal,
        _ => Stop::Other(reason),
    }
}

impl Reader {
    fn part(&mut self, raw: &RawValue, blocks: &mut BlockOrder) -> Result<(), Error> {
        let part: Part<'_> = serde_json::from_str(raw.get())
            .map_err(|_| Error::Malformed("a content part has an unexpected JSON structure"))?;
        let signed = part.thought_signature.map(|value| Block::RedactedThinking {
            data: Signature::new(SELF, value),
        });
        if let Some(text) = part.text {
            let kind = match part.thought {
                Some(true) => DeltaKind::Thinking,
                _ => DeltaKind::Text,
            };
            self.speech.say(kind, &text, blocks)?;
            if let Some(signed) = signed {
                self.speech.end(blocks);
                blocks.whole(signed)?;
            }
            return Ok(());
        }
        self.speech.end(blocks);
        if let Some(signed) = signed {
            blocks.whole(signed)?;
        }
        if let Some(call) = part.function_call {
            let name = call.name.filter(|name| !name.is_empty());
            let number = blocks.begin(Block::ToolUse {
                id: call.id.unwrap_or_default(),
                name: name.ok_or(Error::Malformed("a tool call has no name"))?,
                arguments: String::new(),
            })?;
            blocks.add(number, call.args.map_or("{}", RawValue::get))?;
            blocks.end(number);
            return Ok(());
        }
        blocks.whole(match part.inline_data {
            Some(Inline { mime_type, data }) => Block::Image {
                source: Source::Base64 {
                    media_type: mime_type,
                    data,
                },
                detail: None,
            },
            None => Block::Other {
                dialect: SELF,
                value: Json::from(raw),
            },
        })
    }
}
