//! The calls about a session that several commands make.

use crate::error::Error;
use aiex_client::Client;
use aiex_contract::SessionChange;
pub(crate) use aiex_executor::request_id;
use aiex_proto::v1::{AddNoteRequest, SessionSummary, UpdateSessionRequest};

/// Makes a change; gives the number of the last event afterwards.
pub(crate) async fn update(
    client: &Client,
    session_id: &str,
    change: &SessionChange,
) -> Result<u64, Error> {
    let request = UpdateSessionRequest {
        session_id: session_id.to_owned(),
        change_json: serde_json::json!(change).to_string(),
    };
    Ok(client.update(request).await?.head_seq)
}

/// Tells the next prompt of something that happened beside the session.
pub(crate) async fn leave_note(
    client: &Client,
    session_id: &str,
    text: String,
) -> Result<(), Error> {
    let request = AddNoteRequest {
        session_id: session_id.to_owned(),
        request_id: request_id(),
        expected_seq: None,
        text,
    };
    Ok(client.add_note(request).await.map(drop)?)
}

pub(crate) fn is_running(summary: &SessionSummary) -> bool {
    matches!(summary.state.as_str(), "running" | "waiting")
}

/// Of the command and of its output; together they fit a note.
const NOTED_LINE_BYTES: usize = 1 << 10;
const NOTED_OUTPUT_BYTES: usize = 6 << 10;

/// Tells the model of a command that the person ran.
pub(crate) fn command_note(line: &str, said: &str) -> String {
    let line = &line[..line.floor_char_boundary(NOTED_LINE_BYTES)];
    let end = &said[said.ceil_char_boundary(said.len().saturating_sub(NOTED_OUTPUT_BYTES))..];
    format!("I ran: {line}\n{end}")
}
