//! `aiex restore checkpoint NAME`, and the question that it shares with undo and rewind.

use super::checkpoints::with_store;
use crate::approval::confirm;
use crate::args::ChangeOptions;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::take_back::{PlanView, Telling};
use aiex_checkpoints::{Checkpoints, Plan};
use aiex_proto::code::ErrorCode;
use serde_json::json;

/// A plan as it is shown and carried out.
#[derive(Debug, Default)]
pub(super) struct TakeBack {
    pub(super) plan: Plan,
    pub(super) view: PlanView,
}

pub(super) fn run(
    invocation: &Invocation,
    name: &str,
    before: bool,
    options: ChangeOptions,
) -> Result<Exit, Error> {
    let found = with_store(invocation, |store| Ok(store.find(name)?))?;
    let mut restore = TakeBack::plan(invocation, |store| store.plan_restore(&found, before))?;
    restore.ask(invocation, options)?;
    let flag = if before { " --before" } else { "" };
    let (step, telling) = if options.dry_run {
        (None, Telling::AheadWithPatches)
    } else {
        let label = format!("restore checkpoint {}{flag}", found.number);
        (restore.carry_out(invocation, &label)?, Telling::Done)
    };
    let document = restore
        .view
        .document(json!({"checkpoint": step, "dry_run": options.dry_run}));
    invocation
        .output
        .either(&document, |theme| restore.view.text(telling, theme))?;
    if let Some(number) = step {
        invocation.output.note(&format!(
            "undo this with: aiex restore checkpoint {number} --before"
        ));
    }
    Ok(Exit::Done)
}

impl TakeBack {
    pub(super) fn plan(
        invocation: &Invocation,
        plan: impl FnOnce(&mut Checkpoints<'_>) -> Result<Plan, aiex_checkpoints::Error>,
    ) -> Result<Self, Error> {
        with_store(invocation, |store| {
            let plan = plan(store)?;
            let view = PlanView::of(store, &plan)?;
            Ok(Self { plan, view })
        })
    }

    /// Ends well when the person agrees, or when nothing is going to change.
    pub(super) fn ask(&self, invocation: &Invocation, options: ChangeOptions) -> Result<(), Error> {
        let preview = self.view.text(Telling::Ahead, invocation.output.side_theme);
        if options.dry_run
            || options.yes
            || self.plan.changes.is_empty() && !self.view.changes_git()
            || confirm(invocation, "restore", &preview)?
        {
            return Ok(());
        }
        Err(Error::refused(
            ErrorCode::ApprovalDenied,
            "the files were not restored",
            "preview with --dry-run, confirm with --yes",
        ))
    }

    /// Gives the number of the checkpoint that takes it back, if anything changed.
    pub(super) fn carry_out(
        &mut self,
        invocation: &Invocation,
        label: &str,
    ) -> Result<Option<u64>, Error> {
        let restored = with_store(invocation, |store| {
            Ok(store.carry_out(&self.plan, label, "")?)
        })?;
        self.view.leave(&restored.left);
        Ok(restored.checkpoint.map(|step| step.number))
    }
}
