//! Tools that another program carries out. They get what commands get: one run for each id.

use aiex_project::Lock;
use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{
    Executor,
    forbidden_files::{Breaches, ForbiddenFiles},
    outcome_builder::OutcomeBuilder,
};
use crate::{
    ToolCall, ToolOutcome, ToolStatus,
    access_log::AccessLog,
    error::Result,
    ledger::{CallKey, CallRecord, Intent},
};

impl Executor {
    /// Runs `work` unless the call was begun before; the ledger answers then.
    /// It reaches `hosts`, and gives a text and images in base64.
    pub fn run_external(
        &self,
        call: &ToolCall,
        restrictions: &crate::Restrictions,
        hosts: &[String],
        work: impl FnOnce() -> (ToolStatus, String, Vec<String>),
    ) -> ToolOutcome {
        match self.under(restrictions).first_run(call, hosts, work) {
            Ok(outcome) => outcome.unwrap_or_else(|| self.run(call)),
            Err(error) => OutcomeBuilder::error(&error, AccessLog::default()),
        }
    }

    fn first_run(
        &self,
        call: &ToolCall,
        hosts: &[String],
        work: impl FnOnce() -> (ToolStatus, String, Vec<String>),
    ) -> Result<Option<ToolOutcome>> {
        let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
        let _call = Lock::wait(&self.call_lock(&key))?;
        if !matches!(self.ledger.look_up(&key)?, CallRecord::Nothing) {
            return Ok(None);
        }
        self.cancellation.check()?;
        hosts
            .iter()
            .try_for_each(|it| self.check_policy_on(&aiex_contract::Need::Host(it.clone())))?;
        self.note_yes(call);
        self.ledger.intend(&key, &Intent::command(false))?;
        // where masks cannot be had, no server runs in the sandbox
        let masks = self.project_masks().ok().flatten();
        let (status, output, images) = work();
        let mut trail = AccessLog::default();
        trail.allowed("execute", &call.name, output.len() as u64);
        hosts
            .iter()
            .for_each(|it| trail.allowed("grant", &format!("host {it}"), 0));
        let mut outcome = OutcomeBuilder::with(status, output, trail, Vec::new(), None);
        if let Some(before) = masks {
            let changed = ForbiddenFiles::of(self).changed_since(&before, |_| true);
            Breaches::of(&changed, "the tool").add_to(&mut outcome);
        }
        self.hooks_after(call, &mut outcome);
        // a node before 0.4.0 would send an image as text
        let first = images
            .first()
            .filter(|_| self.rules.restrictions.covers_needs)
            .and_then(|it| crate::images::fitted(STANDARD.decode(it).ok()?).ok());
        if let left_out @ 1.. = images.len() - usize::from(first.is_some()) {
            outcome.output += &format!("\n[images left out: {left_out}]");
        }
        outcome
            .output
            .extend(first.map(|(kind, data)| format!("\ndata:{kind};base64,{data}")));
        self.ledger.answer(&key, &outcome).map(|()| Some(outcome))
    }
}
