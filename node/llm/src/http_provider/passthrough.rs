//! Passes a client's call on: its own bytes where the provider speaks its dialect, a translation elsewhere.
//!
//! What comes before the model's first output is held, so that the gateway can still go elsewhere.

use super::{ANSWER_BYTES_MAX, Attempt, Body, HttpProvider};
use crate::client_call::{ClientCall, ClientStep, ClientSteps};
use crate::clock::MonotonicClock;
use crate::error::Error;
use crate::translate;
use aiex_dialect::{Block, Event, Relay, StreamReader, ToolNames, without_half_characters};
use bytes::Bytes;
use futures_util::future::{self, BoxFuture};
use futures_util::{FutureExt, StreamExt, stream};

/// Most bytes held back until the first output; an answer that has more of them begins without one.
const HELD_BYTES_MAX: usize = 256 << 10;
/// Longest time that a living provider's client hears nothing: many give up then.
const QUIET_MS_MAX: u64 = 15_000;

/// Starts one call.
pub(super) fn pass(
    provider: &HttpProvider,
    model: &str,
    call: &ClientCall,
) -> BoxFuture<'static, Result<ClientSteps, Error>> {
    let options = &provider.options;
    let mut attempt = provider.attempt(model, &call.call_id);
    let dialect = attempt.dialect;
    // a server that cannot stream, or wants fields renamed, does not get the client's bytes
    let untouched = call.dialect == dialect
        && !options.legacy_max_tokens
        && (options.stream || !call.is_streamed());
    let streamed = call.is_streamed() && options.stream;
    attempt.own_words = untouched;
    let mut request = match provider.prepared(&attempt, streamed) {
        Ok(request) => request,
        Err(error) => return future::ready(Err(error)).boxed(),
    };
    let mut names = ToolNames::default();
    if untouched {
        let body = attempt.amended(call.glance.splice(&call.body, model));
        request = request.headers(call.headers.clone()).body(body);
    } else {
        let written = call.request(model, dialect).and_then(|mut asked| {
            asked.stream = streamed;
            asked.stream_usage = streamed;
            let body = dialect.write_request(&asked, provider.quirks(model));
            let names = ToolNames::of(&asked, dialect);
            let body = Bytes::from(body.map_err(translate::error)?);
            Ok((attempt.amended(body), names))
        });
        match written {
            Ok((body, given)) => (request, names) = (request.body(body), given),
            Err(error) => return future::ready(Err(error)).boxed(),
        }
    }
    let reading = match untouched {
        true => Reading::Relay(Relay::new(call.dialect, call.glance.adds_usage())),
        false => Reading::Reader(StreamReader::new(dialect, &attempt.call_id), names),
    };
    start(attempt, request, reading, streamed).boxed()
}

async fn start(
    attempt: Attempt,
    request: reqwest::RequestBuilder,
    reading: Reading,
    streamed: bool,
) -> Result<ClientSteps, Error> {
    let patience_ms = match streamed {
        true => attempt.timeouts.first_byte_ms,
        // the headers come with the whole answer
        false => attempt.timeouts.total_ms,
    };
    let (mut body, is_whole) = attempt.ask(request, patience_ms).await?;
    if streamed && !is_whole {
        return Ok(Passing::new(body, reading).into_steps());
    }
    let text = body.collect(ANSWER_BYTES_MAX).await;
    let text = text.map_err(Error::billed)?;
    let reply = attempt.dialect.parse_reply(&text, &attempt.call_id);
    let reply = reply.map_err(|error| translate::error(error).billed())?;
    if !matches!(reading, Reading::Relay(_)) {
        translate::withdrawn(&reply.stop).map_err(Error::billed)?;
    }
    let mut events = reply.into_events();
    let step = match reading {
        // asked for a stream, answered whole: the client still gets a stream
        Reading::Relay(_) if !streamed => ClientStep::Untouched {
            bytes: aiex_dialect::CallIds::unique_in_answer(
                without_half_characters(Bytes::from(text)),
                &events,
            ),
            events,
        },
        Reading::Relay(_) => ClientStep::Said(events),
        Reading::Reader(_, names) => {
            events.iter_mut().for_each(|event| names.give_back(event));
            ClientStep::Said(events)
        }
    };
    Ok(stream::iter([Ok(step)]).boxed())
}

/// Who reads the answer.
pub(super) enum Reading {
    /// The client gets the bytes.
    Relay(Relay),
    /// The client gets what they say, with its own names for its tools.
    Reader(StreamReader, ToolNames),
}

/// A streamed answer on its way.
pub(super) struct Passing {
    body: Body,
    reading: Reading,
    committed: bool,
    /// Runs since the last step.
    quiet: MonotonicClock,
    /// Comes behind the step that was read before it.
    failure: Option<Error>,
    over: bool,
}

impl Passing {
    pub(super) fn new(body: Body, reading: Reading) -> Self {
        Self {
            body,
            reading,
            committed: false,
            quiet: MonotonicClock::start(),
            failure: None,
            over: false,
        }
    }

    pub(super) fn into_steps(self) -> ClientSteps {
        let steps = stream::unfold(self, |mut passing| async move {
            let step = passing.next().await?;
            Some((step, passing))
        });
        steps.boxed()
    }

    /// The next step. After an error or the end there is nothing more.
    async fn next(&mut self) -> Option<Result<ClientStep, Error>> {
        if self.over {
            return None;
        }
        let step = match self.failure.take() {
            Some(error) => Err(error),
            None => self.step().await,
        };
        self.over |= step.is_err();
        if self.over {
            // taking the end of the body, when it is here already, keeps the connection for the next call
            let _end = self.body.chunks.next().now_or_never();
        }
        Some(step.map_err(Error::billed))
    }

    async fn step(&mut self) -> Result<ClientStep, Error> {
        let (mut held, mut events) = (Bytes::new(), Vec::new());
        loop {
            // the first output waits for nothing
            let chunk = match self.committed {
                true => self.body.next_joined().await?,
                false => self.body.next().await?,
            };
            let is_last = chunk.is_none();
            let bytes = match self.read(chunk, &mut events) {
                Ok(bytes) => bytes,
                // behind what was read before the failure
                Err(error) if self.committed && !events.is_empty() => {
                    self.failure = Some(error);
                    Bytes::new()
                }
                Err(error) => return Err(error),
            };
            held = joined(held, bytes);
            self.over = self.failure.is_none() && (is_last || events.iter().any(is_end));
            if let (false, Some(Event::Failed(refusal))) = (self.committed, events.last()) {
                return Err(translate::refused((**refusal).clone()));
            }
            let waits = self.quiet.now_ms() > QUIET_MS_MAX;
            self.committed |=
                self.over || waits || held.len() > HELD_BYTES_MAX || events.iter().any(is_output);
            // what came is a sign of life, though it may say nothing in the client's dialect
            let says = self.over || waits || !held.is_empty() || !events.is_empty();
            if self.committed && says {
                self.quiet = MonotonicClock::start();
                return Ok(match &self.reading {
                    Reading::Relay(_) => ClientStep::Untouched {
                        bytes: held,
                        events,
                    },
                    Reading::Reader(..) => ClientStep::Said(events),
                });
            }
        }
    }

    /// Takes a chunk, or the end; gives the bytes for the client.
    fn read(&mut self, chunk: Option<Bytes>, events: &mut Vec<Event>) -> Result<Bytes, Error> {
        let read = match (&mut self.reading, chunk) {
            (Reading::Relay(relay), Some(chunk)) => Ok(relay.feed(chunk, events)),
            (Reading::Relay(relay), None) => relay.finish(events),
            (Reading::Reader(reader, names), chunk) => {
                let known = events.len();
                let read = match chunk {
                    Some(chunk) => reader.feed(&chunk, events),
                    None => reader.finish(events),
                };
                let new = events.iter_mut().skip(known);
                new.for_each(|event| names.give_back(event));
                if let Some(Event::Finished { stop, .. }) = events.last()
                    && let Err(error) = translate::withdrawn(stop)
                {
                    events.pop();
                    return Err(error);
                }
                read.map(|()| Bytes::new())
            }
        };
        read.map_err(translate::error)
    }
}

fn joined(held: Bytes, more: Bytes) -> Bytes {
    match (held.is_empty(), more.is_empty()) {
        (true, _) => more,
        (_, true) => held,
        _ => Bytes::from([held, more].concat()),
    }
}

const fn is_end(event: &Event) -> bool {
    matches!(event, Event::Finished { .. } | Event::Failed(_))
}

/// Whether the model has said something: what announces an answer is none.
const fn is_output(event: &Event) -> bool {
    match event {
        Event::Delta(text) => !text.is_empty(),
        Event::Signed(_) => true,
        Event::BlockStarted(block) => !matches!(
            block,
            Block::Text { .. } | Block::Thinking { .. } | Block::Refusal { .. }
        ),
        _ => false,
    }
}
