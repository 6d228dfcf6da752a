//! `aiex undo` after a take. What goes back is the merge: the worker's own calls were made on other files.

use crate::args::ChangeOptions;
use crate::commands::checkpoints::with_store;
use crate::commands::restore_checkpoint::TakeBack;
use crate::error::Error;
use crate::exit_code::Exit;
use crate::invocation::Invocation;
use crate::present::take_back::Telling;
use crate::session_calls::leave_note;
use aiex_checkpoints::{Checkpoint, Plan, TakeBackScope, is_merge_reverted, merge_label};
use aiex_contract::background::BackgroundEvent;
use aiex_contract::{ErrorCode, Event};
use serde_json::json;
use std::collections::BTreeSet;
use std::path::Path;

fn undo_label(take: &Checkpoint) -> String {
    format!("undo the take of checkpoint {}", take.number)
}

/// The newest take that is not undone yet, unless `turn` has changed files since.
pub(crate) fn last_take(
    invocation: &Invocation,
    id: &str,
    events: &[(u64, Event)],
    turn: Option<u32>,
) -> Result<Option<Checkpoint>, Error> {
    let since = events
        .iter()
        .rev()
        .map(|it| &it.1)
        .take_while(|event| match event {
            Event::TurnStarted { turn: number, .. } => Some(*number) != turn,
            Event::ToolCallFinished {
                turn: number,
                changes,
                ..
            } => Some(*number) != turn || changes.is_empty(),
            _ => true,
        });
    Ok(standing_takes(invocation, id, since)?.pop())
}

/// A worker's turns record only texts, so whatever else its merge has brought stays when only some of them are reverted.
pub(crate) fn warn_of_unrecorded(
    invocation: &Invocation,
    id: &str,
    events: &[(u64, Event)],
    turn: u32,
    plan: &Plan,
) -> Result<(), Error> {
    let since = events.iter().map(|it| &it.1).skip_while(
        |event| !matches!(event, Event::TurnStarted { turn: number, .. } if *number == turn),
    );
    let mut takes = standing_takes(invocation, id, since)?;
    takes.retain(|take| !plan.reverts_merge(take));
    for take in takes {
        let paths = with_store(invocation, |store| {
            let texts = store.changed_texts(take.before, take.tree())?;
            let texts = BTreeSet::from_iter(texts.iter().map(|it| Path::new(&it.path)));
            let mut changes = store.changes(take.before, take.tree())?;
            changes.retain(|it| {
                let is_recorded = it.is_of_content_alone() && texts.contains(&*it.path);
                !is_recorded && !it.is_of_directory()
            });
            Ok(Vec::from_iter(changes.into_iter().map(|it| it.path)))
        })?;
        if !paths.is_empty() {
            invocation.output.warn(&format!(
                "links, modes and binary files stay, as the worker's merge also holds other turns: {}; `aiex undo` without --turn reverts a whole merge, here checkpoint {}",
                aiex_checkpoints::named(&paths),
                take.number
            ));
        }
    }
    Ok(())
}

/// The takes among the events that are not undone, oldest first.
fn standing_takes<'e>(
    invocation: &Invocation,
    id: &str,
    events: impl Iterator<Item = &'e Event>,
) -> Result<Vec<Checkpoint>, Error> {
    let labels = Vec::from_iter(events.filter_map(|event| match event {
        Event::Background(BackgroundEvent::SessionTaken { tree }) => Some(merge_label(id, tree)),
        _ => None,
    }));
    if labels.is_empty() {
        return Ok(Vec::new());
    }
    let all = with_store(invocation, |store| Ok(store.list()?))?;
    let stands = |take: &&Checkpoint| {
        labels.contains(&take.label)
            && !is_merge_reverted(take, &all)
            && all.iter().all(|it| it.label != undo_label(take))
    };
    Ok(all.iter().filter(stands).cloned().collect())
}

pub(crate) fn run(
    invocation: &Invocation,
    id: &str,
    take: &Checkpoint,
    options: ChangeOptions,
) -> Result<Exit, Error> {
    let mut planned = TakeBack::plan(invocation, |store| {
        store.plan_return(take, TakeBackScope::Own)
    })?;
    if let Some(left) = planned.plan.left.first() {
        let message = format!(
            "the files were not restored: {:?} changed since aiex take session, and the changes cannot be merged",
            left.path
        );
        return Err(Error::refused(
            ErrorCode::Conflict,
            message,
            format!(
                "to drop your later changes too: aiex restore checkpoint {} --before",
                take.number
            ),
        ));
    }
    planned.ask(invocation, options)?;
    let mut telling = Telling::AheadWithPatches;
    if !options.dry_run {
        planned.carry_out(invocation, &undo_label(take))?;
        invocation.call(async |client| {
            leave_note(&client, id, "I took back the worker's changes.".to_owned()).await
        })?;
        crate::commands::show_conflicts::warn(invocation, &invocation.workplace()?);
        telling = Telling::Done;
    }
    let document = planned
        .view
        .document(json!({"type": "result", "exit_code": 0, "dry_run": options.dry_run}));
    invocation
        .output
        .either(&document, |theme| planned.view.text(telling, theme))
        .map(|()| Exit::Done)
}
