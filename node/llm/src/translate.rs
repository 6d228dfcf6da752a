//! The agent's requests and answers in the words of `aiex-dialect`, and back.
//!
//! A session keeps no note of which provider wrote a signature, so it is treated as a client of the
//! Anthropic dialect: signatures of others are wrapped with their home and go nowhere else.

pub(crate) mod fit_to_target;
pub(crate) mod tools_as_text;

use crate::config::ProviderConfig;
use crate::error::{Error, ErrorKind, Stage};
use crate::request::ModelRequest;
use crate::stream::StreamEvent;
use aiex_dialect::{
    Block, Dialect, Effort, Event, Function, Json, Message, Refusal, RefusalKind, Reply, Request,
    Role, Signature, Stop, Thinking, Tool,
};
use aiex_session::{ContentBlock, StopReason, Usage};
use std::collections::HashMap;

/// The dialect whose clients a session resembles.
const KEPT: Dialect = Dialect::Anthropic;
/// Fewest thinking tokens worth asking for.
const THINKING_TOKENS_MIN: u32 = 1_024;

/// What a model said, before the provider puts its name on it.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct UnnamedReply {
    pub(crate) content: Vec<ContentBlock>,
    pub(crate) stop: StopReason,
    pub(crate) usage: Usage,
}

/// The request as a provider with these options gets it.
pub(crate) fn request(
    model: &str,
    asked: &ModelRequest,
    options: &ProviderConfig,
) -> Result<Request, Error> {
    let cache = options.prompt_cache;
    let ttl = || asked.has_long_cache(model).then(|| "1h".to_owned());
    let mut messages = Vec::with_capacity(asked.messages.len() + 1);
    if !asked.system.is_empty() {
        let mut system = Message::text(Role::System, &*asked.system);
        system
            .content
            .extend(cache.then_some(Block::CachePoint { ttl: ttl() }));
        messages.push(system);
    }
    for message in &asked.messages {
        messages.push(self::message(message)?);
    }
    restore_call_ids(&mut messages);
    // the conversation so far is the next call's prefix
    if let Some(last) = messages.last_mut().filter(|_| cache) {
        last.content.push(Block::CachePoint { ttl: ttl() });
    }
    let mut tools = Vec::with_capacity(asked.tools.len() + 1);
    for spec in &asked.tools {
        tools.push(Tool::Function(Function {
            name: spec.name.clone(),
            description: Some(spec.description.clone()),
            schema: Some(
                Json::parse(&fit_to_target::flat_schema(&spec.input_schema)).map_err(error)?,
            ),
            strict: None,
        }));
    }
    if cache && !tools.is_empty() {
        tools.push(Tool::CachePoint { ttl: ttl() });
    }
    // half of the output at most, so that an answer still fits
    let thinking = options
        .thinking_tokens
        .map(|tokens| tokens.min(asked.output_tokens_max / 2))
        .filter(|tokens| *tokens >= THINKING_TOKENS_MIN);
    let thinking = thinking.map(|tokens| Thinking::Tokens(tokens.into()));
    let of_turn = asked.task.ask_options().and_then(|it| it.effort.as_deref());
    let thinking = thinking.filter(|_| of_turn.is_none());
    let effort = of_turn.or(options.reasoning_effort.as_deref());
    let effort = effort.and_then(Effort::from_name);
    let as_hard = effort.map(|effort| match effort {
        Effort::None => Thinking::Off,
        _ => Thinking::Auto,
    });
    let thinking = thinking.or(as_hard);
    Ok(Request {
        model: model.to_owned(),
        messages,
        tools,
        output_tokens_max: Some(asked.output_tokens_max.into()),
        temperature: asked.temperature.map(shortest),
        effort,
        thinking,
        // some keep their thoughts to themselves unless asked, which looks like a hang
        thinking_shown: (thinking == Some(Thinking::Auto)).then_some(true),
        stream: options.stream,
        ..Request::default()
    })
}

/// A call gets the id that its provider gave it, unless an earlier one has that.
fn restore_call_ids(messages: &mut [Message]) {
    let mut owners: HashMap<String, String> = HashMap::new();
    for block in messages.iter_mut().flat_map(|message| &mut message.content) {
        if let Block::ToolUse { id, .. } | Block::ToolResult { id, .. } = block
            && let Some(given) = aiex_session::given_call_id(id).map(str::to_owned)
            && owners.entry(given.clone()).or_insert_with(|| id.clone()) == id
        {
            *id = given;
        }
    }
}

/// 0.7 stays 0.7, where a plain widening gives 0.699999988079071.
fn shortest(figure: f32) -> f64 {
    figure.to_string().parse().unwrap_or_else(|_| figure.into())
}

/// Results come first, as dialects demand, so that a mark at the end stays at the end.
fn message(message: &aiex_session::Message) -> Result<Message, Error> {
    let role = match message.role {
        aiex_session::Role::User => Role::User,
        aiex_session::Role::Assistant => Role::Assistant,
    };
    let blocks: Result<Vec<Block>, Error> = message.content.iter().map(block).collect();
    let mut content = blocks?;
    content.sort_by_key(|block| !matches!(block, Block::ToolResult { .. }));
    Ok(Message { role, content })
}

fn block(block: &ContentBlock) -> Result<Block, Error> {
    Ok(match block {
        ContentBlock::Text { text } => Block::text(text),
        ContentBlock::Image { media_type, data } => Block::Image {
            source: aiex_dialect::Source::Base64 {
                media_type: media_type.clone(),
                data: data.clone(),
            },
            detail: None,
        },
        ContentBlock::Thinking { text, signature } => Block::Thinking {
            text: text.clone(),
            signature: signature
                .as_ref()
                .map(|signature| Signature::from_client(KEPT, signature)),
        },
        ContentBlock::RedactedThinking { data } => Block::RedactedThinking {
            data: Signature::from_client(KEPT, data),
        },
        ContentBlock::ToolUse {
            id,
            name,
            arguments,
        } => Block::ToolUse {
            id: id.clone(),
            name: name.clone(),
            arguments: arguments.clone(),
        },
        ContentBlock::ToolResult {
            id,
            output,
            is_error,
            ..
        } => Block::ToolResult {
            id: id.clone(),
            content: vec![Block::text(output)],
            is_error: *is_error,
        },
        ContentBlock::Other { value } => Block::Other {
            dialect: KEPT,
            value: Json::parse(&value.to_string()).map_err(error)?,
        },
    })
}

/// The failure of an answer that its provider wants thrown away.
pub(crate) fn withdrawn(stop: &Stop) -> Result<(), Error> {
    match stop.is_withdrawal() {
        true => {
            let message = "the provider withdrew its answer: it does not match the schema";
            Err(Error::new(ErrorKind::Malformed, message))
        }
        false => Ok(()),
    }
}

/// A whole answer as a session keeps it.
pub(crate) fn answer(reply: Reply) -> Result<UnnamedReply, Error> {
    withdrawn(&reply.stop)?;
    let content: Result<Vec<_>, Error> = reply.content.into_iter().map(kept).collect();
    Ok(UnnamedReply {
        content: content?,
        stop: match reply.stop {
            Stop::End => StopReason::EndTurn,
            Stop::ToolUse => StopReason::ToolUse,
            Stop::Length | Stop::ContextFull => StopReason::MaxTokens,
            Stop::Sequence(_) => StopReason::StopSequence,
            Stop::Refusal => StopReason::Refusal,
            Stop::Pause | Stop::Other(_) => StopReason::Other,
        },
        usage: Usage {
            input_tokens: reply.usage.input,
            output_tokens: reply.usage.output,
            cache_read_tokens: reply.usage.cache_read,
            cache_write_tokens: reply.usage.cache_write,
            cache_write_long_tokens: reply.usage.cache_write_long,
            thinking_tokens: reply.usage.thinking,
            micro_usd: None,
        },
    })
}

fn kept(block: Block) -> Result<ContentBlock, Error> {
    Ok(match block {
        Block::Text { text } | Block::Refusal { text } => ContentBlock::Text { text },
        Block::Thinking { text, signature } => ContentBlock::Thinking {
            text,
            signature: signature.map(|signature| signature.for_client(KEPT)),
        },
        Block::RedactedThinking { data } => ContentBlock::RedactedThinking {
            data: data.for_client(KEPT),
        },
        Block::ToolUse {
            id,
            name,
            arguments,
        } => ContentBlock::ToolUse {
            id,
            name,
            arguments: match arguments.is_empty() {
                true => "{}".to_owned(),
                false => arguments,
            },
        },
        Block::Other {
            dialect: KEPT,
            value,
        } => ContentBlock::Other {
            value: serde_json::from_str(value.as_str()).map_err(|_| {
                Error::new(ErrorKind::Malformed, "a content block is nested too deeply")
            })?,
        },
        _ => {
            let message =
                "the model's answer contains a content block of a kind that was not requested";
            return Err(Error::new(ErrorKind::Malformed, message));
        }
    })
}

/// What a person sees of the block under way.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum VisibleBlock {
    Text,
    Thinking,
    #[default]
    Nothing,
}

impl VisibleBlock {
    /// The step a person sees, if any.
    pub(crate) fn step(&mut self, event: &Event) -> Option<StreamEvent> {
        match event {
            Event::BlockStarted(block) => {
                *self = match block {
                    Block::Text { .. } | Block::Refusal { .. } => Self::Text,
                    Block::Thinking { .. } => Self::Thinking,
                    _ => Self::Nothing,
                };
                match block {
                    Block::ToolUse { id, name, .. } => Some(StreamEvent::ToolUseStarted {
                        id: id.clone(),
                        name: name.clone(),
                    }),
                    _ => None,
                }
            }
            Event::Delta(text) => match self {
                Self::Text => Some(StreamEvent::TextDelta(text.clone())),
                Self::Thinking => Some(StreamEvent::ThinkingDelta(text.clone())),
                Self::Nothing => None,
            },
            _ => None,
        }
    }
}

/// The figures of a session in the words of the dialects.
pub(crate) fn usage_of(usage: &Usage) -> aiex_dialect::Usage {
    aiex_dialect::Usage {
        input: usage.input_tokens,
        cache_read: usage.cache_read_tokens,
        cache_write: usage.cache_write_tokens,
        cache_write_long: usage.cache_write_long_tokens,
        output: usage.output_tokens,
        thinking: usage.thinking_tokens,
        ..aiex_dialect::Usage::default()
    }
}

/// What a failure of a dialect means to the gateway.
pub(crate) fn error(error: aiex_dialect::Error) -> Error {
    let kind = match &error {
        aiex_dialect::Error::Refused(refusal) => return refused((**refusal).clone()),
        aiex_dialect::Error::Unsupported { .. } => ErrorKind::Unsupported,
        aiex_dialect::Error::Invalid { .. } => ErrorKind::BadRequest,
        aiex_dialect::Error::TooLarge { .. } => ErrorKind::Limit { limit: "answer" },
        aiex_dialect::Error::Malformed(_) => ErrorKind::Malformed,
        aiex_dialect::Error::Cut => ErrorKind::Cut,
    };
    let refusal = Refusal::from(error);
    let mut error = Error::new(kind, refusal.message.clone());
    error.refusal = Some(Box::new(refusal));
    error
}

/// What a provider's refusal means to the gateway.
pub(crate) fn refused(refusal: Refusal) -> Error {
    let retry_after_ms = refusal.retry_after_ms;
    let kind = match refusal.kind {
        RefusalKind::Invalid => ErrorKind::BadRequest,
        RefusalKind::NotFound => ErrorKind::Retired,
        RefusalKind::TooLarge => ErrorKind::ContextTooLong {
            window_tokens: refusal.window_tokens(),
        },
        RefusalKind::Authentication | RefusalKind::Permission => ErrorKind::Auth,
        RefusalKind::Billing => ErrorKind::Quota,
        RefusalKind::RateLimited => ErrorKind::RateLimited { retry_after_ms },
        // llama-server, until the model is read from its disk
        RefusalKind::Overloaded if refusal.message.contains("Loading model") => ErrorKind::Loading,
        RefusalKind::Overloaded => ErrorKind::Overloaded { retry_after_ms },
        RefusalKind::Timeout => ErrorKind::Timeout {
            stage: Stage::FirstOutput,
        },
        RefusalKind::Server => ErrorKind::Server,
    };
    let mut error = Error::new(kind, refusal.message.clone());
    error.refusal = Some(Box::new(refusal));
    error
}

#[cfg(test)]
mod tests;
