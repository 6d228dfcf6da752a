//! An executor's answer, in the session's own terms.

use crate::error::Error;
use aiex_contract::ToolOutcome;
use aiex_session::{Content, ErrorCode, FileChange, ToolCallOutcome};

/// Most bytes of one outcome as it arrives.
pub(crate) const OUTCOME_BYTES_MAX: usize = 24 << 20;

/// Reads the JSON of a [`ToolOutcome`].
///
/// # Errors
/// [`Error::Rejected`] when it is not one, [`Error::LimitReached`] above [`OUTCOME_BYTES_MAX`].
pub(crate) fn to_session_outcome(json: &str) -> Result<ToolCallOutcome, Error> {
    if json.len() > OUTCOME_BYTES_MAX {
        return Err(Error::Rejected {
            code: ErrorCode::LimitReached,
            message: format!(
                "the tool result has {} bytes, over the limit of {OUTCOME_BYTES_MAX}",
                json.len()
            ),
            hint: "change fewer or smaller files in one call".to_owned(),
        });
    }
    let outcome: ToolOutcome = serde_json::from_str(json).map_err(|error| Error::Rejected {
        code: ErrorCode::InvalidArgument,
        message: format!("the tool result cannot be parsed: {error}"),
        hint: "the aiex client and the node may be different versions".to_owned(),
    })?;
    Ok(ToolCallOutcome {
        status: outcome.status.as_str().to_owned(),
        output: Content::Inline(outcome.output),
        accesses: outcome.accesses,
        changes: outcome.changes.into_iter().map(change).collect(),
        verdict: outcome.verdict,
    })
}

/// Stands in for an outcome that the log does not take.
pub(crate) fn too_large_to_record(error: &Error) -> ToolCallOutcome {
    ToolCallOutcome {
        status: "failed".to_owned(),
        output: Content::Inline(format!(
            "The call was carried out, but its outcome is too large to be recorded ({error}). \
             Look at what it changed, and ask for less in one call."
        )),
        accesses: Vec::new(),
        changes: Vec::new(),
        verdict: None,
    }
}

/// An executor sends plain texts; the session may move them out of its log.
fn change(change: FileChange<String>) -> FileChange {
    FileChange {
        path: change.path,
        before: change.before.map(Content::Inline),
        after: change.after.map(Content::Inline),
    }
}
