//! `aiex compact session [ID]`

use crate::args::{CompactSession, CompactStrategy};
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::transcript::compaction_line;
use crate::{session_calls, session_history};
use aiex_contract::{CompactionStrategy, Event, SessionChange};
use serde_json::json;

pub(super) fn run(invocation: &Invocation, args: &CompactSession) -> Result<Exit, Error> {
    let session_id = invocation.session_id(args.session.id.as_deref())?;
    let strategy = match args.strategy {
        CompactStrategy::Summary => CompactionStrategy::Summary,
        CompactStrategy::Requests => CompactionStrategy::Requests,
        CompactStrategy::Window => CompactionStrategy::Window,
    };
    let (head_seq, compaction) = invocation.call(async |client| {
        let before = session_history::summary(&client, &session_id)
            .await?
            .head_seq;
        let change = SessionChange::Compact { strategy };
        let head = session_calls::update(&client, &session_id, &change).await?;
        let reach =
            |events: &[(u64, Event)]| Ok(events.first().is_some_and(|(seq, _)| *seq <= before + 1));
        let events = session_history::recent(&client, &session_id, reach)
            .await?
            .events;
        // the compaction need not be the newest event: another client may have written behind it
        let compaction = events
            .into_iter()
            .rev()
            .find_map(|(seq, event)| match event {
                Event::ConversationCompacted(compaction) if before < seq && seq <= head => {
                    Some(compaction)
                }
                _ => None,
            });
        Ok((head, compaction))
    })?;
    let document =
        json!({"session_id": session_id, "head_seq": head_seq, "compaction": compaction});
    invocation.output.either(&document, |_| {
        let unchanged = || "not compacted: the prompt would not get shorter".to_owned();
        compaction.as_ref().map_or_else(unchanged, compaction_line)
    })?;
    Ok(Exit::Done)
}
