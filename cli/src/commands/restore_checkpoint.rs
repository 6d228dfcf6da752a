//! `aiex restore checkpoint NAME`

use super::checkpoints::with_store;
use crate::approval::confirm;
use crate::args::ChangeOptions;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::checkpoint_diff::{PathDiff, between, text};
use aiex_checkpoints::ObjectId;
use aiex_proto::code::ErrorCode;
use serde_json::json;

pub(super) fn run(
    invocation: &Invocation,
    name: &str,
    before: bool,
    options: ChangeOptions,
) -> Result<Exit, Error> {
    let found = with_store(invocation, |store| Ok(store.find(name)?))?;
    let (tree, flag) = if before {
        (found.before, " --before")
    } else {
        (found.tree(), "")
    };
    let changes = agreed(invocation, tree, options)?;
    let step = match options.dry_run {
        true => None,
        false => restore(
            invocation,
            tree,
            &format!("restore checkpoint {}{flag}", found.number),
        )?,
    };
    let document = json!({"changes": changes, "checkpoint": step, "dry_run": options.dry_run});
    invocation
        .output
        .either(&document, |theme| text(&changes, options.dry_run, theme))?;
    if let Some(number) = step {
        invocation.output.note(&format!(
            "take it back with: aiex restore checkpoint {number} --before"
        ));
    }
    Ok(Exit::Done)
}

/// What a restore would change, once the person has agreed to it.
pub(super) fn agreed(
    invocation: &Invocation,
    tree: ObjectId,
    options: ChangeOptions,
) -> Result<Vec<PathDiff>, Error> {
    let changes = with_store(invocation, |store| {
        let present = store.present(Some(tree))?;
        between(store, present, tree)
    })?;
    let preview = text(&changes, false, invocation.output.side_theme);
    if options.dry_run
        || options.yes
        || changes.is_empty()
        || confirm(invocation, "restore", &preview)?
    {
        return Ok(changes);
    }
    Err(Error::refused(
        ErrorCode::ApprovalDenied,
        "no file was put back",
        "see what would change with --dry-run, agree with --yes",
    ))
}

/// Gives the number of the checkpoint that takes it back, if anything changed.
pub(super) fn restore(
    invocation: &Invocation,
    tree: ObjectId,
    label: &str,
) -> Result<Option<u64>, Error> {
    let restored = with_store(invocation, |store| Ok(store.restore(tree, label)?))?;
    for path in &restored.kept {
        invocation.output.warn(&format!(
            "{path:?} stays: it is or holds something that checkpoints leave out"
        ));
    }
    Ok(restored.checkpoint.map(|step| step.number))
}
