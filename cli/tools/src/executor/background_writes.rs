//! What background commands write after their calls is the session's work, too. It becomes a step of the latest call.

use std::{collections::BTreeSet, path::PathBuf};

use aiex_checkpoints::{Checkpoints, Config, Error, ObjectId, TakeBackScope, WorkStep};
use aiex_contract::Writers;
use aiex_project::clock::today_ms;
use aiex_sandbox::{BackgroundProcess, WriteWatch};
use serde::{Deserialize, Serialize};

use super::{
    background_guard::BackgroundGuard, forbidden_files::Breaches, ignored_files::IgnoredFiles,
    session_record::SessionRecord,
};
use crate::ToolOutcome;

/// The commands whose writes are not all recorded yet.
#[derive(Default)]
pub(crate) struct BackgroundWrites {
    commands: Vec<WatchedCommand>,
    session: Option<(Config, SessionRecord)>,
    /// Recorded, and not yet named to the person.
    unnamed: BTreeSet<PathBuf>,
    /// The same for remarks on forbidden files, and on settings and repositories that were disabled.
    remarks: Vec<String>,
    /// Not yet in the outcome of a call, by which they reach the model and the audit log.
    breaches: Breaches,
    ignored: IgnoredFiles,
}

struct WatchedCommand {
    watch: Option<WriteWatch>,
    guard: BackgroundGuard,
    has_ended: Box<dyn Fn() -> bool + Send>,
}

/// How far the writes are recorded. It is on disk, so that the next program takes up what a killed one left.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct BackgroundMark {
    call_id: String,
    tree: ObjectId,
}

impl BackgroundWrites {
    pub(super) fn add(
        &mut self,
        watch: Option<WriteWatch>,
        guard: BackgroundGuard,
        process: &BackgroundProcess,
    ) {
        self.commands
            .retain(|command| self.session.is_some() || !(command.has_ended)());
        self.commands.push(WatchedCommand {
            watch,
            guard,
            has_ended: process.end_test(),
        });
    }

    pub(super) fn follow(&mut self, store: &Config, record: &SessionRecord) {
        self.session = Some((store.clone(), record.clone()));
    }

    /// True when more may be written.
    pub(super) const fn is_active(&self) -> bool {
        !self.commands.is_empty()
    }

    /// Before a call that starts a command.
    pub(super) fn mark(&mut self, call_id: &str) {
        let mut ignored = std::mem::take(&mut self.ignored);
        if !self.is_active() {
            ignored.forget_changes();
        }
        self.attempt(|store, record| {
            ignored.copy_unchanged(store)?;
            record.set_background_mark(Some(&BackgroundMark {
                call_id: call_id.to_owned(),
                tree: store.present(None)?,
            }));
            Ok(false)
        });
        self.ignored = ignored;
    }

    /// After an edit. What it wrote was approved, so the commands' guards leave it.
    pub(super) fn accept(&mut self, edit: &ToolOutcome) {
        for command in &mut self.commands {
            command.guard.accept(edit);
        }
    }

    /// Since the last record, as far as the commands are watched.
    pub(super) fn written_by_commands(&self) -> BTreeSet<PathBuf> {
        let watched = self.writers(WriteWatch::peek).into_iter().flatten();
        watched.flat_map(|writers| writers.alone).collect()
    }

    /// Makes a step of what was written since the last time; true when there was some.
    pub(crate) fn record(&mut self) -> bool {
        self.record_after(None)
    }

    /// The same right after a call with a checkpoint of its own.
    pub(super) fn record_after(&mut self, call_id: Option<&str>) -> bool {
        // before the look, so that a command's last write is in it
        let have_ended = Vec::from_iter(self.commands.iter().map(|command| (command.has_ended)()));
        let mut seen = self.writers(WriteWatch::take);
        self.run_guards(&seen);
        let mark = self
            .session
            .as_ref()
            .and_then(|(_, record)| record.background_mark());
        let Some(mark) = mark else {
            // the commands came from another session, as after a rewind
            if let Some(call_id) = call_id.filter(|_| self.is_active()) {
                self.mark(call_id);
            }
            return false;
        };
        let mut written = Vec::new();
        let mut ignored = std::mem::take(&mut self.ignored);
        let has_written = self.attempt(|store, record| {
            let next = BackgroundMark {
                tree: store.present(None)?,
                call_id: call_id.unwrap_or(&mark.call_id).to_owned(),
            };
            // a write during the scan may be on either side of it, so it counts now and the next time
            seen.extend(self.writers(WriteWatch::peek));
            let writers = together(seen);
            // without a watch, the call's own checkpoint says all that is known
            let kept = if writers.is_none() && call_id.is_some() {
                None
            } else {
                ignored.keep(store, &next.call_id, |path| {
                    writers
                        .as_ref()
                        .is_none_or(|writers| writers.may_have_written(path))
                })?;
                store.keep_background(&next.call_id, [mark.tree, next.tree], writers.as_ref())?
            };
            if let Some((kept, paths)) = &kept {
                written.clone_from(paths);
                record.set_unchecked(true);
                record.set_step(
                    kept.number,
                    Some(WorkStep {
                        number: kept.number,
                        call_id: kept.call_id.clone(),
                        scope: TakeBackScope::AlsoUnknown,
                    }),
                );
            }
            let goes_on = have_ended.contains(&false);
            if goes_on {
                ignored.copy_unchanged(store)?;
            }
            record.set_background_mark(goes_on.then_some(&next));
            Ok(kept.is_some())
        });
        self.ignored = ignored;
        let mut have_ended = have_ended.into_iter();
        self.commands.retain(|_| have_ended.next() != Some(true));
        self.unnamed.extend(written);
        has_written
    }

    /// Names each recorded write once.
    pub(super) fn take_notice(&mut self) -> Option<String> {
        let paths = Vec::from_iter(std::mem::take(&mut self.unnamed));
        let names = aiex_checkpoints::named(&paths);
        let mut notices = self.take_remarks();
        notices.extend(
            (!paths.is_empty()).then(|| format!("changed while a background command ran: {names}")),
        );
        (!notices.is_empty()).then(|| notices.join("; "))
    }

    pub(super) fn take_breaches(&mut self) -> Breaches {
        std::mem::take(&mut self.breaches)
    }

    /// On what was disabled, and on forbidden and ignored files.
    pub(crate) fn take_remarks(&mut self) -> Vec<String> {
        let mut remarks = std::mem::take(&mut self.remarks);
        remarks.extend(self.ignored.take_notices("a background command"));
        remarks
    }

    /// `seen` has the writers of each command.
    fn run_guards(&mut self, seen: &[Option<Writers>]) {
        for (command, writers) in self.commands.iter_mut().zip(seen) {
            self.remarks.extend(command.guard.look(writers.as_ref()));
            let breaches = command.guard.breaches(writers.as_ref());
            self.remarks.extend_from_slice(&breaches.remarks);
            self.breaches.remarks.extend(breaches.remarks);
            self.breaches.accesses.extend(breaches.accesses);
        }
    }

    fn writers(&self, read: fn(&WriteWatch) -> Option<Writers>) -> Vec<Option<Writers>> {
        self.commands
            .iter()
            .map(|command| command.watch.as_ref().and_then(read))
            .collect()
    }

    /// After a failure, anything may have been written.
    fn attempt(
        &self,
        work: impl FnOnce(&mut Checkpoints<'_>, &SessionRecord) -> Result<bool, Error>,
    ) -> bool {
        let Some((store, record)) = &self.session else {
            return false;
        };
        Checkpoints::open(store, today_ms())
            .and_then(|mut store| work(&mut store, record))
            .unwrap_or_else(|error| {
                tracing::warn!(%error, "could not record what background commands wrote");
                record.note_gap();
                record.set_unchecked(true);
                record.set_background_mark(None);
                true
            })
    }
}

/// `None` when one command was not watched, or the watches died with an earlier program.
fn together(each: Vec<Option<Writers>>) -> Option<Writers> {
    let each: Option<Vec<Writers>> = each.into_iter().collect();
    each?.into_iter().reduce(|one, other| {
        let shared = &one.shared | &other.shared;
        Writers {
            alone: &(&one.alone | &other.alone) - &shared,
            shared,
            has_gaps: one.has_gaps || other.has_gaps,
        }
    })
}
