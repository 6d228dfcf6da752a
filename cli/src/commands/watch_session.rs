//! `aiex watch session [ID]`

use super::json_replies;
use crate::args::WatchWhat;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::transcript::Transcriber;
use crate::session_history;
use aiex_proto::v1::WatchRequest;
use std::time::Duration;

const RECONNECT_AFTER: Duration = Duration::from_millis(500);

pub(super) fn run(
    invocation: &Invocation,
    WatchWhat::Session { session, tail }: WatchWhat,
) -> Result<Exit, Error> {
    let session_id = invocation.session_id(session.id.as_deref())?;
    let output = &invocation.output;
    let mut transcript = Transcriber::new(output.theme);
    output.note(&format!("watching session {session_id}; Ctrl-C stops"));
    let mut seen = None;
    invocation.call(async |client| {
        loop {
            // this call also finds another node, or says why the stream ended
            let head = session_history::summary(&client, &session_id)
                .await?
                .head_seq;
            let after_seq = *seen.get_or_insert(head.saturating_sub(tail));
            let watched = client
                .watch(WatchRequest {
                    session_id: session_id.clone(),
                    after_seq,
                    summary_only: false,
                })
                .await;
            let mut watched = match watched {
                Err(error) if error.retryable => {
                    tokio::time::sleep(RECONNECT_AFTER).await;
                    continue;
                }
                watched => watched?,
            };
            while let Ok(Some(update)) = watched.update().await {
                for event in update.events {
                    seen = Some(event.seq);
                    if output.json {
                        output.line(&json_replies::event(&event))?;
                    } else if let Some(text) = transcript.text(&event) {
                        output.result(&text)?;
                    }
                }
            }
            tokio::time::sleep(RECONNECT_AFTER).await;
        }
    })
}
