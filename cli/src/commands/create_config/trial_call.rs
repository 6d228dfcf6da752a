//! One call of the default model through the private node, without any code: it shows that the key and the model work.

use crate::error::Error;
use crate::invocation::Invocation;
use aiex_client::{OpenSession, SessionStream, StreamItem, event_of};
use aiex_contract::{AskOptions, Event, Task, TurnEnd, TurnLimits, Usage};
use aiex_proto::v1::{ArchiveSessionRequest, CreateSessionRequest, Prompt};
use std::path::Path;

/// Gives a line that says what it cost.
pub(super) fn run(invocation: &Invocation, file: &Path) -> Result<String, Error> {
    let settings = invocation.settings(None)?;
    if settings.endpoint.is_some() {
        return Ok(
            "the model was not tried: an endpoint is set, so the private node is not used"
                .to_owned(),
        );
    }
    let route = invocation.route(&settings)?;
    let id = || uuid::Uuid::now_v7().to_string();
    invocation.output.progress("trying the model");
    invocation.block_on(async {
        let client = route.connect().await?;
        let session_id = client
            .create(CreateSessionRequest {
                request_id: id(),
                title: "trial call".to_owned(),
                project: "aiex-config".to_owned(),
            })
            .await?
            .session_id;
        let mut stream =
            SessionStream::open(&client, OpenSession::new(session_id.clone(), 0)).await?;
        let options = AskOptions {
            limits: TurnLimits {
                model_calls: Some(1),
                minutes: Some(5),
                micro_usd: None,
            },
            ..AskOptions::default()
        };
        let task = Task::Ask {
            text: "Reply with the word OK.".to_owned(),
            options,
        };
        stream.prompt(Prompt {
            request_id: id(),
            task_json: serde_json::json!(task).to_string(),
            ..Prompt::default()
        });
        let (end, usage) = outcome(invocation, &mut stream).await?;
        client
            .archive(ArchiveSessionRequest {
                request_id: id(),
                session_id,
            })
            .await?;
        let cause = match (end, usage) {
            (TurnEnd::Failed { message, .. }, _) => message,
            (_, Some(usage)) => {
                return Ok(format!(
                    "the model answered: {}",
                    crate::cost::line(&usage, usage.micro_usd)
                ));
            }
            (_, None) => "no answer came in time".to_owned(),
        };
        Err(Error::refused(
            aiex_contract::ErrorCode::ProviderFailed,
            format!("the settings were written, but the model failed: {cause}"),
            format!(
                "check the key, or put another route first in {}",
                file.display()
            ),
        ))
    })
}

async fn outcome(
    invocation: &Invocation,
    stream: &mut SessionStream,
) -> Result<(TurnEnd, Option<Usage>), Error> {
    let mut usage = None;
    let end = loop {
        let event = match stream.next().await? {
            StreamItem::Event(event) => event_of(&event),
            StreamItem::Delta(delta) if delta.text.starts_with(aiex_contract::RETRYING) => {
                invocation.output.progress(&delta.text);
                continue;
            }
            _ => continue,
        };
        match event {
            Some(Event::ModelReplied { usage: told, .. }) => usage = Some(told),
            // nobody would run it
            Some(Event::ToolCallIntended { .. }) => {
                stream.cancel_turn("the trial call is over");
            }
            Some(Event::TurnFinished { end, .. }) => break end,
            _ => {}
        }
    };
    Ok((end, usage))
}
