//! Tools that another program carries out. They get what commands get: one run for each id.

use super::{Executor, outcome_builder::OutcomeBuilder};
use crate::{
    ToolCall, ToolOutcome, ToolStatus,
    access_log::AccessLog,
    error::Result,
    ledger::{CallKey, CallRecord, Intent},
    lock::Lock,
};

impl Executor {
    /// Runs `work` unless the call was begun before; the ledger answers then.
    pub fn run_external(
        &self,
        call: &ToolCall,
        work: impl FnOnce() -> (ToolStatus, String),
    ) -> ToolOutcome {
        match self.first_run(call, work) {
            Ok(outcome) => outcome.unwrap_or_else(|| self.run(call)),
            Err(error) => OutcomeBuilder::error(&error, AccessLog::default()),
        }
    }

    fn first_run(
        &self,
        call: &ToolCall,
        work: impl FnOnce() -> (ToolStatus, String),
    ) -> Result<Option<ToolOutcome>> {
        let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
        let _call = Lock::wait(&self.call_lock(&key))?;
        if !matches!(self.ledger.look_up(&key)?, CallRecord::Nothing) {
            return Ok(None);
        }
        self.cancellation.check()?;
        self.note_yes(call);
        self.ledger
            .intend(&key, &Intent::Command { repeatable: false })?;
        let (status, output) = work();
        let mut trail = AccessLog::default();
        trail.allowed("execute", &call.name, output.len() as u64);
        let outcome = OutcomeBuilder::with(status, output, trail, Vec::new(), None);
        self.ledger.answer(&key, &outcome).map(|()| Some(outcome))
    }
}
