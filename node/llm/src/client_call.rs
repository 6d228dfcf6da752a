//! What somebody's own tool asks, in the dialect that tool speaks, and the steps of its answer.

use crate::error::Error;
use crate::metering_trait::Payer;
use crate::translate;
use aiex_dialect::{Dialect, Effort, Event, Glance, Refusal, Request, Thinking, Usage};
use bytes::Bytes;
use futures_util::stream::BoxStream;
use http::{HeaderMap, HeaderName};

/// Headers that belong to what a body says; a provider of the same dialect gets them.
static MEANINGFUL_HEADERS: [HeaderName; 3] = [
    HeaderName::from_static("anthropic-version"),
    HeaderName::from_static("anthropic-beta"),
    HeaderName::from_static("openai-beta"),
];

/// A request as it came from a client, looked at but not taken apart.
#[derive(Debug, Clone)]
pub struct ClientCall {
    pub(crate) dialect: Dialect,
    pub(crate) body: Bytes,
    pub(crate) headers: HeaderMap,
    pub(crate) glance: Glance,
    /// The route asked for.
    pub(crate) model: String,
    pub(crate) call_id: String,
    pub(crate) now_s: u64,
    pub(crate) payer: Payer,
}

impl ClientCall {
    /// Looks at a body. `call_id` names the call to providers; `now_s` is seconds since 1970, for dialects
    /// that date their answers.
    ///
    /// # Errors
    /// What is wrong with the body, with the field.
    pub fn new(
        dialect: Dialect,
        body: Bytes,
        headers: &HeaderMap,
        call_id: String,
        now_s: u64,
    ) -> Result<Self, Refusal> {
        let mut glance = Glance::of(dialect, &body)?;
        let model = glance.model.take().unwrap_or_default();
        let kept = MEANINGFUL_HEADERS.iter().filter_map(|name| {
            let value = headers.get(name)?;
            Some((name.clone(), value.clone()))
        });
        Ok(Self {
            dialect,
            headers: kept.collect(),
            glance,
            model,
            call_id,
            now_s,
            body,
            payer: Payer::default(),
        })
    }

    /// Takes model and streaming from the address, where the dialect has them there.
    #[must_use]
    pub fn addressed(mut self, model: &str, stream: bool) -> Self {
        model.clone_into(&mut self.model);
        self.glance.stream = stream;
        self
    }

    /// Says on whose account it is made.
    #[must_use]
    pub fn paid_by(mut self, payer: Payer) -> Self {
        self.payer = payer;
        self
    }

    /// The route asked for.
    pub fn model(&self) -> &str {
        &self.model
    }

    /// Whether the answer comes piece by piece.
    pub const fn is_streamed(&self) -> bool {
        self.glance.stream
    }

    /// An estimate of the tokens a model has to read.
    pub const fn input_tokens(&self) -> u64 {
        self.glance.input.tokens()
    }

    /// The most tokens the client allows the answer; none when it leaves that to the provider.
    pub const fn output_tokens_max(&self) -> Option<u64> {
        self.glance.output_tokens_max
    }

    /// The request taken apart, for a provider that speaks `provider`.
    pub(crate) fn request(&self, model: &str, provider: Dialect) -> Result<Request, Error> {
        let mut request = self
            .dialect
            .parse_request(&self.body)
            .map_err(|error| translate::error(error.towards(provider)))?;
        model.clone_into(&mut request.model);
        // these keep their thoughts to themselves unless asked, where the client's dialect shows them
        let reserved = matches!(
            provider,
            Dialect::Gemini | Dialect::OpenaiResponses | Dialect::Anthropic
        );
        let thinks = request.effort.is_some_and(|effort| effort != Effort::None)
            || request.thinking.is_some_and(|much| much != Thinking::Off);
        if reserved && thinks && self.dialect != provider {
            request.thinking_shown.get_or_insert(true);
        }
        Ok(request)
    }
}

/// One step of an answer, as a provider gives it.
#[derive(Debug, Clone)]
pub enum ClientStep {
    /// The provider speaks the client's dialect: its own bytes, and what they say.
    Untouched { bytes: Bytes, events: Vec<Event> },
    /// What it said in another dialect.
    Said(Vec<Event>),
}

impl ClientStep {
    pub(crate) fn events(&self) -> &[Event] {
        match self {
            Self::Untouched { events, .. } | Self::Said(events) => events,
        }
    }

    /// How many bytes the model said in it.
    pub(crate) fn said_bytes(&self) -> u64 {
        let said = |event: &Event| match event {
            Event::Delta(text) => text.len() as u64,
            _ => 0,
        };
        self.events().iter().map(said).sum()
    }

    /// How the answer ended, when this is its last step.
    pub(crate) fn end(&self) -> Option<Result<Usage, Error>> {
        self.events().iter().rev().find_map(|event| match event {
            Event::Finished { usage, .. } => Some(Ok(*usage)),
            Event::Failed(refusal) => Some(Err(translate::refused((**refusal).clone()))),
            _ => None,
        })
    }
}

/// The steps of an answer. The first holds the model's first output, or the whole answer when the client
/// wants it whole.
pub type ClientSteps = BoxStream<'static, Result<ClientStep, Error>>;
