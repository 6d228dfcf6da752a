//! `aiex create note TEXT`

use crate::args::CreateNote;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::standard_input;
use aiex_proto::v1::AddNoteRequest;
use serde_json::json;
use uuid::Uuid;

pub(super) fn run(invocation: &Invocation, args: CreateNote) -> Result<Exit, Error> {
    let text = standard_input::text(invocation, &args.text)?;
    let session_id = invocation.session_id(None)?;
    let request = AddNoteRequest {
        session_id: session_id.clone(),
        request_id: Uuid::now_v7().hyphenated().to_string(),
        expected_seq: args.expected_seq,
        text,
    };
    let added = invocation.call(async |client| Ok(client.add_note(request).await?))?;
    let document = json!({"session_id": session_id, "seq": added.seq, "repeated": added.repeated});
    invocation.output.either(&document, |_| {
        format!("note left in {session_id} as event {}", added.seq)
    })?;
    Ok(Exit::Done)
}
