//! What earlier calls left behind, whose executor ended before it answered. Carries nothing out.

use std::fs;

use aiex_project::Lock;

use super::Executor;
use crate::{
    ToolCall, ToolOutcome,
    error::Result,
    ledger::{CallKey, CallRecord, IntendedFile, Intent},
};

impl Executor {
    /// What became of a call that began earlier; carries nothing out. `None` when this executor does not know it, or
    /// another one works on it.
    pub fn recall(&self, call: &ToolCall) -> Option<ToolOutcome> {
        let recalled = self.recalled(call);
        recalled.unwrap_or_else(|error| {
            tracing::warn!(%error, "could not check whether this tool call has run before");
            None
        })
    }

    /// Paths of files that a call changed whose executor ended before it answered, as long as they are as it left them.
    /// Each call is told once.
    pub fn left_unverified(&self) -> Vec<String> {
        let left = self.ledger.unanswered_writes().unwrap_or_else(|error| {
            tracing::warn!(%error, "could not read the local log of executed tool calls");
            Vec::new()
        });
        let file = self.config.state_dir.join("told");
        let told = fs::read_to_string(&file).unwrap_or_default();
        let (mut ids, mut paths) = (Vec::new(), Vec::new());
        for (key, intent) in &left {
            if told.contains(key.id()) {
                ids.push(key.id());
            } else if matches!(
                Lock::attempt(&self.call_lock(key)),
                Ok(Some(_nobody_works_on_it))
            ) {
                ids.push(key.id());
                paths.extend(self.as_left_by(intent));
            }
        }
        if !paths.is_empty() {
            // one that is told again does no harm
            fs::write(&file, ids.join("\n")).ok();
        }
        paths.sort();
        paths.dedup();
        paths
    }

    /// The files of a write that are as it left them.
    fn as_left_by(&self, intent: &Intent) -> Vec<String> {
        let Intent::Write {
            files,
            put_back: None,
            ..
        } = intent
        else {
            return Vec::new();
        };
        let is_there = |file: &&IntendedFile| {
            let place = self.workspace.place(&file.path).ok();
            let text = place.and_then(|place| place.root.read_text_if_any(&place.path).ok());
            text.is_some_and(|text| text.map(|text| text.hash) == file.after)
        };
        let there = files.iter().filter(is_there);
        there.map(|file| file.path.clone()).collect()
    }

    fn recalled(&self, call: &ToolCall) -> Result<Option<ToolOutcome>> {
        let key = CallKey::new(&call.call_id, &call.name, &call.arguments);
        let Some(_call) = Lock::attempt(&self.call_lock(&key))? else {
            return Ok(None);
        };
        let outcome = match self.ledger.look_up(&key)? {
            CallRecord::Answered(outcome) => return Ok(Some(*outcome)),
            CallRecord::Applied(intent) => self.conclude_unverified(&intent),
            _ => return Ok(None),
        };
        self.ledger.answer(&key, &outcome)?;
        Ok(Some(outcome))
    }
}
