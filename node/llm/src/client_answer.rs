//! The answer to a client in the client's own dialect, whoever gave it.

use crate::client_call::{ClientCall, ClientStep, ClientSteps};
use crate::error::{Error, ErrorKind};
use crate::translate;
use aiex_dialect::{Dialect, Event, Refusal, Reply, StreamWriter, Usage};
use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::future::{self, BoxFuture, Either};
use futures_util::stream::{self, BoxStream};

/// A comment of an event stream, which clients skip: the provider lives and has nothing to say.
const ALIVE: &[u8] = b": alive\n\n";

/// What a client gets.
pub struct ClientAnswer {
    /// The `provider/model` that answers.
    pub target: String,
    pub body: ClientBody,
    /// The output limit that a budget put into a request without one.
    pub added_output_limit: Option<u64>,
}

/// The bytes for the client, at once or as they come.
pub enum ClientBody {
    Whole {
        bytes: Bytes,
        usage: Usage,
    },
    /// Ends behind the first chunk with an end. Dropping it cancels the call.
    Stream(BoxStream<'static, ClientChunk>),
}

/// Bytes of a streamed answer.
#[derive(Debug)]
pub struct ClientChunk {
    pub bytes: Bytes,
    /// Set on the last one. An error has been told to the client in `bytes`.
    pub end: Option<Result<Usage, Error>>,
}

/// Puts a committed answer into the client's words.
pub(crate) async fn answer(
    call: &ClientCall,
    target: String,
    mut steps: ClientSteps,
) -> Result<ClientAnswer, Error> {
    let body = if call.is_streamed() {
        let speaker = Speaker {
            dialect: call.dialect,
            model: call.model.clone(),
            call_id: call.call_id.clone(),
            now_s: call.now_s,
            // a client that did not ask for a usage breaks at one
            writer: StreamWriter::new(call.dialect, !call.glance.adds_usage()),
            untouched: None,
            steps: Some(steps),
        };
        let chunks = stream::unfold(speaker, |mut speaker| async move {
            let chunk = speaker.next().await?;
            Some((chunk, speaker))
        });
        ClientBody::Stream(chunks.boxed())
    } else {
        // whole by now: see `CallKind::patience_ms`
        let cut = || {
            Error::new(
                ErrorKind::Cut,
                "the provider's response ended before any output",
            )
        };
        match steps.next().await.ok_or_else(cut)?? {
            ClientStep::Untouched { bytes, events } => ClientBody::Whole {
                bytes,
                usage: usage(&events),
            },
            ClientStep::Said(events) => whole(call, events).map_err(translate::error)?,
        }
    };
    Ok(ClientAnswer {
        target,
        body,
        added_output_limit: None,
    })
}

/// The same steps, until `ended` resolves: its error is then the last one.
pub(crate) fn broken_off(steps: ClientSteps, ended: BoxFuture<'static, Error>) -> ClientSteps {
    // polled only when it was woken itself, not with every piece
    let ended = stream::FuturesUnordered::from_iter([ended]);
    let going = stream::unfold(Some((steps, ended)), |going| async move {
        let (mut steps, mut ended) = going?;
        match future::select(ended.select_next_some(), steps.next()).await {
            Either::Left((error, _)) => Some((Err(error.billed()), None)),
            Either::Right((step, _)) => Some((step?, Some((steps, ended)))),
        }
    });
    going.boxed()
}

fn usage(events: &[Event]) -> Usage {
    let told = events.iter().rev().find_map(|event| match event {
        Event::Finished { usage, .. } => Some(*usage),
        _ => None,
    });
    told.unwrap_or_default()
}

fn whole(call: &ClientCall, events: Vec<Event>) -> Result<ClientBody, aiex_dialect::Error> {
    let mut reply = Reply::from_events(events)?;
    call.model.clone_into(&mut reply.model);
    reply.created_s = call.now_s;
    name(&mut reply.id, &call.call_id);
    Ok(ClientBody::Whole {
        bytes: Bytes::from(call.dialect.write_reply(&reply)?),
        usage: reply.usage,
    })
}

/// Ollama names no answer, and clients tell answers apart by their names.
fn name(id: &mut String, call_id: &str) {
    if id.is_empty() {
        call_id.clone_into(id);
    }
}

/// A streamed answer under way.
struct Speaker {
    dialect: Dialect,
    model: String,
    call_id: String,
    now_s: u64,
    writer: StreamWriter,
    /// How an answer began whose bytes are the provider's, and the last of them.
    untouched: Option<(Event, Bytes)>,
    /// None behind the end.
    steps: Option<ClientSteps>,
}

impl Speaker {
    async fn next(&mut self) -> Option<ClientChunk> {
        let steps = self.steps.as_mut()?;
        let chunk = match steps.next().await {
            Some(Ok(step)) => self.say(step),
            Some(Err(error)) => self.fail(Vec::new(), error),
            None => return None,
        };
        if chunk.end.is_some() {
            self.steps = None;
        }
        Some(chunk)
    }

    fn say(&mut self, step: ClientStep) -> ClientChunk {
        let end = step.end();
        let bytes = match step {
            ClientStep::Untouched { bytes, events } => {
                let began = |event: &Event| matches!(event, Event::Started { .. });
                match &mut self.untouched {
                    Some((_, last)) if !bytes.is_empty() => *last = bytes.clone(),
                    Some(_) => {}
                    none => {
                        let started = events.into_iter().find(began);
                        *none = started.map(|started| (started, bytes.clone()));
                    }
                }
                bytes
            }
            ClientStep::Said(events) => {
                let mut out = Vec::new();
                if events.is_empty() && self.dialect.stream_type() == "text/event-stream" {
                    out.extend_from_slice(ALIVE);
                }
                for event in events {
                    if let Err(error) = self.writer.write(&self.dated(event), &mut out) {
                        return self.fail(out, translate::error(error));
                    }
                }
                Bytes::from(out)
            }
        };
        ClientChunk { bytes, end }
    }

    /// The client's name for the model, the time, and a name of its own for an answer that the provider gave none.
    fn dated(&self, mut event: Event) -> Event {
        if let Event::Started {
            id,
            model,
            created_s,
            ..
        } = &mut event
        {
            name(id, &self.call_id);
            self.model.clone_into(model);
            *created_s = self.now_s;
        }
        event
    }

    /// Ends the answer with an error in the client's dialect.
    fn fail(&mut self, mut out: Vec<u8>, error: Error) -> ClientChunk {
        let refusal = Event::Failed(Box::new(Refusal::from(&error)));
        let follows = match self.untouched.take() {
            Some((started, last)) => self.writer.follow(&started, &last),
            None => Ok(()),
        };
        if let Err(unsaid) = follows.and_then(|()| self.writer.write(&refusal, &mut out)) {
            tracing::error!(%unsaid, dialect = self.dialect.name(), "could not encode an error for the client");
        }
        ClientChunk {
            bytes: Bytes::from(out),
            end: Some(Err(error)),
        }
    }
}

#[cfg(test)]
mod tests;
