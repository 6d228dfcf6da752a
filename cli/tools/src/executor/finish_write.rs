//! The end of a write: its files are changed; now it is verified, put back if it was asked to prove itself and does
//! not, and answered. An interrupted end begins again from the ledger.

use aiex_project::{
    Lock,
    digest::{content_hash, short},
};
use aiex_tool_calls::{Terms, edit::unified_diff};
use aiex_verify::failure;

use super::{Executor, apply::no_write, outcome_builder::OutcomeBuilder};
use crate::{
    FileChange, PutBack, ToolOutcome, ToolStatus, UNCHANGED, Verdict,
    access_log::AccessLog,
    error::Result,
    ledger::{CallKey, IntendedFile, Intent},
};

impl Executor {
    /// Verifies what was written and makes the answer.
    pub(super) fn conclude(
        &self,
        terms: &Terms,
        key: &CallKey,
        intent: &Intent,
        mut trail: AccessLog,
    ) -> Result<ToolOutcome> {
        let (mut output, changes) = self.written(intent, &mut trail);
        if let (true, Intent::Write { summary, .. }) = (terms.without_diffs, intent) {
            output.clone_from(summary);
        }
        if let Some(reason) = put_back_for(intent) {
            return Ok(put_back(reason, None, trail));
        }
        if terms.put_back && !changes.is_empty() && changes.iter().all(|it| it.before == it.after) {
            return Ok(OutcomeBuilder::ok(format!("{UNCHANGED}\n"), trail));
        }

        self.note_ignore_rules(&changes);
        let is_scratch = matches!(intent, Intent::Write { files, .. } if files.iter().all(|file| file.path.starts_with(aiex_project::SCRATCH)));
        let verdict = (!terms.unverified && !is_scratch)
            .then(|| self.verify_edit(&changes, terms, &mut trail));
        let reason = match &verdict {
            _ if self.cancellation.is_wanted() => Some("it was cancelled".to_owned()),
            Some(verdict) => failure(verdict).or_else(|| {
                let unwanted = verdict.obstacle().is_some() && !self.config.policy.allow_unchecked;
                unwanted.then(|| "it could not be checked".to_owned())
            }),
            None => None,
        };
        if let Some(reason) = reason.filter(|_| terms.put_back) {
            if self.config.policy.keep_failed && !self.cancellation.is_wanted() {
                return Ok(answer(
                    PutBack::Failed(PutBack::UNWANTED).line() + &output,
                    changes,
                    verdict,
                    trail,
                ));
            }
            return match self.take_back(key, intent, &reason) {
                Ok(backwards) => {
                    self.written(&backwards, &mut trail);
                    Ok(put_back(&reason, verdict, trail))
                }
                Err(error) => {
                    let reason = error.to_string();
                    let told = PutBack::Failed(&reason).line() + &output;
                    Ok(answer(told, changes, verdict, trail))
                }
            };
        }
        Ok(answer(output, changes, verdict, trail))
    }

    /// The answer to a write whose executor ended before it was verified: what it changed, and no verdict.
    pub(super) fn conclude_unverified(&self, intent: &Intent) -> ToolOutcome {
        let mut trail = AccessLog::default();
        let (output, changes) = self.written(intent, &mut trail);
        if let Some(reason) = put_back_for(intent) {
            return put_back(reason, None, trail);
        }
        let output = format!("interrupted before it was verified\n{output}");
        answer(output, changes, None, trail)
    }

    /// Gives the files before and after, and the lines about them.
    fn written(&self, intent: &Intent, trail: &mut AccessLog) -> (String, Vec<FileChange>) {
        let Intent::Write { files, summary, .. } = intent else {
            return (no_write().to_string(), Vec::new());
        };
        let (mut output, mut changes) = (summary.clone(), Vec::new());
        for file in files {
            let text =
                |hash: &Option<String>| hash.as_deref().and_then(|hash| self.contents.get(hash));
            let (before, after) = (text(&file.before), text(&file.after));
            record(trail, file, after.as_deref());
            if (before.is_some(), after.is_some()) != (file.before.is_some(), file.after.is_some())
            {
                // dropped from the store since the crash; half a change must not look like a deletion
                output.push_str(&format!("{}: the diff is no longer available\n", file.path));
                continue;
            }
            if let Some(after) = &after {
                self.contents.saw(&file.path, after);
            }
            output.push_str(&describe(file, before.as_deref(), after.as_deref()));
            changes.push(FileChange {
                path: file.path.clone(),
                before,
                after,
            });
        }
        changes.iter().for_each(|it| self.note_change(it));
        changes.retain(|change| !change.path.starts_with(aiex_project::SCRATCH));
        (output, changes)
    }

    /// Writes the old texts again, recorded like any write: a crash in between rolls it forward.
    fn take_back(&self, key: &CallKey, intent: &Intent, reason: &str) -> Result<Intent> {
        let Intent::Write { files, .. } = intent else {
            return Err(no_write());
        };
        let back = |file: &IntendedFile| IntendedFile {
            path: file.path.clone(),
            before: file.after.clone(),
            after: file.before.clone(),
        };
        let files: Vec<IntendedFile> = files.iter().rev().map(back).collect();
        let backwards = Intent::Write {
            files: files.clone(),
            summary: String::new(),
            put_back: Some(reason.to_owned()),
        };
        let _tree = Lock::wait(&self.tree_lock())?;
        self.ledger.intend(key, &backwards)?;
        match self.apply_all(key, &files) {
            Ok(()) => {
                self.ledger.applied(key, &backwards)?;
                Ok(backwards)
            }
            Err(error) => {
                self.ledger.applied(key, intent)?;
                Err(error)
            }
        }
    }
}

/// Why the call's files were put back, when that was the last it did.
fn put_back_for(intent: &Intent) -> Option<&str> {
    match intent {
        Intent::Write { put_back, .. } => put_back.as_deref(),
        Intent::Command { .. } => None,
    }
}

fn answer(
    mut output: String,
    changes: Vec<FileChange>,
    verdict: Option<Verdict>,
    trail: AccessLog,
) -> ToolOutcome {
    if let Some(verdict) = verdict.as_ref().filter(|it| it.applies()) {
        output.push_str(&aiex_verify::describe(verdict));
    }
    OutcomeBuilder::with(ToolStatus::Ok, output, trail, changes, verdict)
}

/// The answer of a change that did not stay.
fn put_back(reason: &str, verdict: Option<Verdict>, trail: AccessLog) -> ToolOutcome {
    let told = verdict
        .as_ref()
        .map(aiex_verify::describe)
        .unwrap_or_default();
    let output = PutBack::Done(reason).line() + &told;
    OutcomeBuilder::with(ToolStatus::Failed, output, trail, Vec::new(), verdict)
}

fn record(trail: &mut AccessLog, file: &IntendedFile, after: Option<&str>) {
    let operation = match (&file.before, &file.after) {
        (None, _) => "create",
        (Some(_), None) => "delete",
        (Some(_), Some(_)) => "write",
    };
    trail.allowed(
        operation,
        &file.path,
        after.map_or(0, |text| text.len() as u64),
    );
}

fn describe(file: &IntendedFile, before: Option<&str>, after: Option<&str>) -> String {
    let hash = after.map_or_else(String::new, |text| {
        format!("hash {} {}\n", short(&content_hash(text)), file.path)
    });
    format!("{hash}{}", unified_diff(&file.path, before, after))
}
