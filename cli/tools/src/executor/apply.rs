//! Carries a planned write out once: intent, effect, mark, answer; and finishes what a crash cut short.
//!
//! All files of a call change or none: a failure puts the earlier ones back, and a crash is rolled
//! forward from the texts kept with the intent, by hash, never by guess.

use std::sync::Arc;

use aiex_project::{Lock, digest::parts_hash};
use aiex_tool_calls::{Tool, edit::Grade};

use super::{
    Executor,
    outcome_builder::OutcomeBuilder,
    plan_writes::{PlannedFile, WritePlan},
};
use crate::{
    ToolOutcome,
    access_log::AccessLog,
    content_store::Keep,
    error::{Error, Result},
    ledger::{CallKey, IntendedFile, Intent},
};

impl Executor {
    /// Plans and carries out a write.
    pub(super) fn write(&self, tool: Tool, key: &CallKey) -> Result<ToolOutcome> {
        let mut trail = AccessLog::default();
        let mut terms = tool.terms();
        let intent = {
            let lock = Lock::wait_unless(&self.tree_lock(), &self.cancellation)?;
            self.recover(&lock)?;
            let plan = match self.write_plan(tool, &mut trail) {
                Ok(plan) => plan,
                Err(Error::Outdated) => return Err(Error::Outdated),
                Err(error) => return Ok(OutcomeBuilder::error(&error, trail)),
            };
            if let Err(cancelled) = self.cancellation.check() {
                return Ok(OutcomeBuilder::error(&cancelled.into(), trail));
            }
            if let Some(refactoring) = &plan.refactoring {
                terms.claim.clone_from(&refactoring.claim);
            }
            let intent = self.keep_texts(&plan)?;
            self.ledger.intend(key, &intent)?;
            let Intent::Write { files, .. } = &intent else {
                return Err(no_write());
            };
            if let Err(error) = self.apply_all(key, files) {
                trail.refused("write", files.first().map_or("", |file| &file.path), &error);
                return Ok(OutcomeBuilder::error(&error, trail));
            }
            self.ledger.applied(key, &intent)?;
            intent
        };
        self.conclude(&terms, key, &intent, trail)
    }

    /// Completes every write whose executor died between intent and effect.
    pub(super) fn recover(&self, lock: &Lock) -> Result<()> {
        for (key, intent) in self.ledger.unfinished_writes()? {
            self.complete_write(&key, &intent, lock)?;
        }
        Ok(())
    }

    /// Rolls one interrupted write forward; needs the tree lock, which proves its executor dead.
    pub(super) fn complete_write(
        &self,
        key: &CallKey,
        intent: &Intent,
        _tree: &Lock,
    ) -> Result<()> {
        let Intent::Write { files, .. } = intent else {
            return Ok(());
        };
        match self.apply_all(key, files) {
            Ok(()) => self.ledger.applied(key, intent),
            Err(error) => {
                tracing::warn!(%error, "an interrupted file write could not be completed");
                let mut trail = AccessLog::default();
                for file in files {
                    trail.refused("write", &file.path, &error);
                }
                self.ledger
                    .answer(key, &OutcomeBuilder::error(&error, trail))
            }
        }
    }

    /// Puts every text a crash might need in safety.
    fn keep_texts(&self, plan: &WritePlan) -> Result<Intent> {
        let keep = |text: &Option<String>| {
            text.as_deref()
                .map(|text| self.contents.put(text, Keep::Durably))
                .transpose()
        };
        let files = plan
            .files
            .iter()
            .map(|file| {
                Ok(IntendedFile {
                    path: file.path.clone(),
                    before: keep(&file.before)?,
                    after: keep(&file.after)?,
                })
            })
            .collect::<Result<_>>()?;
        Ok(Intent::Write {
            files,
            summary: match &plan.refactoring {
                Some(refactoring) => refactoring.summary.clone(),
                None => {
                    plan.not_applied.clone() + &String::from_iter(plan.files.iter().map(summarise))
                }
            },
            put_back: None,
        })
    }

    /// Brings every file from its old to its new text; on an error puts back those already changed.
    pub(super) fn apply_all(&self, key: &CallKey, files: &[IntendedFile]) -> Result<()> {
        for (done, file) in files.iter().enumerate() {
            if let Err(error) = self.apply_one(
                key,
                &file.path,
                file.before.as_deref(),
                file.after.as_deref(),
            ) {
                for file in files[..done].iter().rev() {
                    if let Err(undo) = self.apply_one(
                        key,
                        &file.path,
                        file.after.as_deref(),
                        file.before.as_deref(),
                    ) {
                        tracing::error!(path = file.path, error = %undo, "a file could not be restored");
                    }
                }
                return Err(error);
            }
        }
        Ok(())
    }

    /// Does nothing when the file already is what it should become.
    fn apply_one(
        &self,
        key: &CallKey,
        path: &str,
        from: Option<&str>,
        to: Option<&str>,
    ) -> Result<()> {
        // judged when it was planned: the rules of a later call must not leave an interrupted write half done
        let workspace = self.workspace.under(&Arc::default());
        let place = workspace.place(path)?;
        let present = place.root.read_text_if_any(&place.path)?;
        let hash = present.as_ref().map(|file| file.hash.as_str());
        if hash == to {
            return Ok(());
        }
        if hash != from {
            return Err(Error::RecoveryConflict {
                path: path.to_owned(),
            });
        }
        let Some(to) = to else {
            return Ok(place.root.remove_file(&place.path)?);
        };
        let text = self
            .contents
            .get(to)
            .ok_or_else(|| Error::RecoveryConflict {
                path: path.to_owned(),
            })?;
        let temporary = format!(".aiex-{}.tmp", &parts_hash(&[key.id(), path])[..32]);
        Ok(place.root.write_text(
            &place.path,
            &text,
            present.map(|file| file.owner),
            &temporary,
        )?)
    }
}

fn summarise(file: &PlannedFile) -> String {
    let verb = match (&file.before, &file.after) {
        (None, _) => "created",
        (Some(_), None) => "deleted",
        (Some(_), Some(_)) => "changed",
    };
    let loose: Vec<String> = file
        .grades
        .iter()
        .enumerate()
        .filter(|(_, grade)| **grade > Grade::Exact)
        .map(|(index, grade)| format!("edit {} matched: {grade}", index + 1))
        .collect();
    let remark = if loose.is_empty() {
        String::new()
    } else {
        format!(" ({})", loose.join("; "))
    };
    format!("{verb} {}{remark}\n", file.path)
}

pub(super) fn no_write() -> Error {
    Error::io(
        "internal error: cannot finish the file write",
        std::io::Error::other("its entry in aiex's local log of tool calls is invalid"),
    )
}
