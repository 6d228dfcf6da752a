//! Puts outcomes together, each within its bounds.

use aiex_sandbox::output_sanitizing::bounded;

use crate::{FileChange, ToolOutcome, ToolStatus, Verdict, access_log::AccessLog, error::Error};

pub(super) struct OutcomeBuilder;

impl OutcomeBuilder {
    pub(super) fn ok(output: String, trail: AccessLog) -> ToolOutcome {
        Self::with(ToolStatus::Ok, output, trail, Vec::new(), None)
    }

    /// An image and a report in JSON take none.
    pub(super) fn add_remarks(outcome: &mut ToolOutcome, remarks: &[String]) {
        if aiex_contract::text_and_image(&outcome.output).is_none()
            && !outcome.output.starts_with('{')
        {
            outcome
                .output
                .extend(remarks.iter().map(|remark| format!("\n[{remark}]")));
        }
    }

    pub(super) fn error(error: &Error, trail: AccessLog) -> ToolOutcome {
        let output = format!("{error}\nhint: {}", error.hint());
        Self::with(error.status(), output, trail, Vec::new(), None)
    }

    pub(super) fn with(
        status: ToolStatus,
        output: String,
        trail: AccessLog,
        changes: Vec<FileChange>,
        verdict: Option<Verdict>,
    ) -> ToolOutcome {
        ToolOutcome {
            status,
            output: bounded(output),
            accesses: trail.into_records(),
            changes,
            verdict,
        }
    }
}
